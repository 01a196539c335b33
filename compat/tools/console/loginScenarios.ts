import { doesNotMatch, equal, ok } from "node:assert/strict";
import type { Locator, Page } from "playwright-core";
import { connect, type ZooKeeper } from "../../../src/client/node/nodeClient.ts";
import { TestEnsemble } from "../../../test/ensemble/testEnsemble.ts";
import { allocatePort, superUser, superUserSettings } from "../../harness/server.ts";
import { ConsoleServer } from "./consoleServer.ts";
import { formatProxyUrl, startNginx } from "./nginx.ts";
import { expectAccessible } from "./pageChecks.ts";
import { getDataField, getTreeRow, reload, waitForData, type Scenario } from "./scenario.ts";

const bobCredentials = "bob:password";
/** Matches every name and value that only bob may read. */
const secretPattern = /classified/;

interface ProxiedConsole {
  readonly page: Page;
  readonly url: string;
  /** A client of the user bob, who owns `/vault` and its child. */
  readonly bob: ZooKeeper;
}

async function connectAsBob(connectString: string): Promise<ZooKeeper> {
  const bob = await connect(connectString, { auth: [{ scheme: "digest", auth: bobCredentials }] });
  await bob.create("/vault", "classified value", { acl: "creator" });
  await bob.create("/vault/classified-name", "classified too", { acl: "creator" });
  return bob;
}

/** Creates a scenario that reaches a standalone server through nginx. */
function createScenario(title: string, test: (proxied: ProxiedConsole) => Promise<void>): Scenario {
  return {
    title: `nginx: ${title}`,
    needsNginx: true,
    async run({ page }) {
      const server = await ConsoleServer.create(superUserSettings);
      try {
        const port = await allocatePort();
        await using _nginx = await startNginx(port, [server.adminPort]);
        await using bob = await connectAsBob(server.connectString);
        await test({ page, url: formatProxyUrl(port), bob });
      } finally {
        await server.destroy();
      }
    },
  };
}

const getButton = (page: Page, name: string): Locator => page.getByRole("button", { name });

async function openView(page: Page, name: string): Promise<void> {
  const link = page.getByRole("navigation").getByRole("link", { name });
  await link.click();
  await link.and(page.locator("[aria-current]")).waitFor();
}

async function submitCredentials(form: Locator, credentials: string): Promise<void> {
  const [name, password] = credentials.split(":");
  await form.getByLabel("Username").fill(name);
  await form.getByLabel("Password").fill(password);
  await form.getByRole("button", { name: "Log in" }).click();
  await form.getByLabel("Password").waitFor({ state: "detached" });
}

async function logIn(page: Page, credentials = bobCredentials): Promise<void> {
  await page.getByRole("banner").getByRole("button", { name: "Log in" }).click();
  await submitCredentials(page.getByRole("dialog"), credentials);
}

const logInAsAdmin = (page: Page): Promise<void> => submitCredentials(page.getByRole("main"), superUser);

/** Checks the document, its fields, the URL and the browser's storage. */
async function expectNoSecret(page: Page): Promise<void> {
  const text = await page.evaluate<string>(`JSON.stringify([
    document.documentElement.outerHTML, location.href, { ...sessionStorage }, { ...localStorage },
    Array.from(document.querySelectorAll("input, textarea"), ({ value }) => value),
  ])`);
  doesNotMatch(text, secretPattern);
}

async function expectVaultDenied(page: Page): Promise<void> {
  await getTreeRow(page, "vault").click();
  await page.getByText("permission denied by the ACL").first().waitFor();
  await expectNoSecret(page);
}

export const loginScenarios: readonly Scenario[] = [
  createScenario("forgets editors, names and locations on logout", async ({ page, url }) => {
    await page.goto(`${url}#/tree/vault`);
    await logIn(page);
    await waitForData(page, "classified value");
    await getButton(page, "Edit").click();
    await getTreeRow(page, "vault").click();
    await getTreeRow(page, "classified-name").click();
    await waitForData(page, "classified too");
    await openView(page, "Charts");
    await getButton(page, "Log out (bob)").click();
    await page.goBack();
    await getTreeRow(page, "vault").waitFor();
    await expectNoSecret(page);
    await expectVaultDenied(page);
    await logIn(page, "eve:password");
    await expectVaultDenied(page);
  }),
  createScenario("asks before a logout or a reload discards a login's text", async ({ page, url }) => {
    await page.goto(`${url}#/tree/vault`);
    const typeSecret = async (): Promise<void> => {
      await logIn(page);
      await getButton(page, "Edit").click();
      await getDataField(page).fill("classified draft");
    };
    await typeSecret();
    await getButton(page, "Log out").click();
    await page.getByRole("dialog").getByRole("button", { name: "Cancel" }).click();
    await waitForData(page, "classified draft");
    await getButton(page, "Log out").click();
    await getButton(page, "Discard and log out").click();
    await expectVaultDenied(page);
    await typeSecret();
    // The console removes stored drafts when it starts, so read the storage before that.
    await page.addInitScript("window.storedAtLoad = JSON.stringify({ ...sessionStorage })");
    ok(await reload(page), "the browser did not ask for confirmation");
    equal(await page.evaluate("storedAtLoad"), "{}");
    await expectVaultDenied(page);
  }),
  createScenario("shows the administrator login and ends it on logout", async ({ page, url }) => {
    await page.goto(`${url}#/configuration`);
    for (const hasUserLogin of [false, true]) {
      await logInAsAdmin(page);
      await page.getByRole("rowheader", { name: "tickTime" }).waitFor();
      if (hasUserLogin) await logIn(page);
      await expectAccessible(page, "logged in");
      await getButton(page, `Log out (${hasUserLogin ? "bob, " : ""}administrator super)`).click();
      // The new feed connection must not have the credentials either.
      await page.getByRole("status").getByText("Healthy").waitFor();
      for (const view of ["Sessions", "Transactions", "Configuration"]) {
        await openView(page, view);
        await page.getByRole("heading", { name: "Administrator login" }).waitFor();
      }
    }
  }),
  createScenario("reveals earlier transactions on login and forgets them", async ({ page, url, bob }) => {
    await page.goto(`${url}#/transactions`);
    await logInAsAdmin(page);
    const log = page.getByRole("log");
    await log.getByText("createSession").first().waitFor();
    await bob.create("/vault/classified-live", "", { acl: "creator" });
    await bob.create("/marker");
    await log.getByText("/marker").waitFor();
    await expectNoSecret(page);
    await logIn(page);
    await log.getByText("/vault/classified-live").waitFor();
    await openView(page, "Ensemble");
    await bob.create("/vault/classified-replay", "", { acl: "creator" });
    await page.locator("option", { hasText: "classified-replay" }).waitFor({ state: "attached" });
    await getButton(page, "Log out").click();
    await page.getByRole("status").getByText("Healthy").waitFor();
    await expectNoSecret(page);
    await openView(page, "Transactions");
    await logInAsAdmin(page);
    await log.getByText("/marker").waitFor();
    await expectNoSecret(page);
  }),
  createScenario("follows changes of read access to the children", async ({ page, url, bob }) => {
    await bob.setAcl("/vault", "open");
    await page.goto(url);
    await getTreeRow(page, "vault").click();
    await getTreeRow(page, "classified-name").waitFor();
    await bob.setAcl("/vault", "creator");
    await getTreeRow(page, "classified-name").waitFor({ state: "detached" });
    await bob.setAcl("/vault", "open");
    await getTreeRow(page, "classified-name").waitFor();
  }),
  {
    title: "nginx: counts the watchers of a restricted znode on all members",
    needsNginx: true,
    async run({ page }) {
      const port = await allocatePort();
      const ensemble = await TestEnsemble.create(3, [], {
        "zabra.console": true,
        "zabra.consoles": [1, 2, 3].map((id) => formatProxyUrl(port, id)).join(),
        "admin.serverPort": 0,
      });
      try {
        await ensemble.start();
        const adminPorts = ensemble.members.map(({ adminPort }) => adminPort);
        await using _nginx = await startNginx(port, adminPorts);
        await using bob = await connectAsBob(ensemble.member(2).connectString);
        bob.watch("/vault");
        await page.goto(`${formatProxyUrl(port)}#/tree/vault`);
        await logIn(page);
        const watchers = page.getByRole("definition").filter({ hasText: "other session" });
        await watchers.filter({ hasText: /^1 other session$/ }).waitFor();
      } finally {
        await ensemble.close();
      }
    },
  },
];
