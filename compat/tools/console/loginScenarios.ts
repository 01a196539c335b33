import { doesNotMatch, equal, match, ok } from "node:assert/strict";
import { fileURLToPath } from "node:url";
import type { Locator, Page } from "playwright-core";
import { connect, type ZooKeeper } from "../../../src/client/node/nodeClient.ts";
import { TestEnsemble } from "../../../test/ensemble/testEnsemble.ts";
import { allocatePort, superUser, superUserSettings, type Settings } from "../../harness/server.ts";
import { findChromium, launchChromium } from "./chromium.ts";
import { ConsoleServer } from "./consoleServer.ts";
import { formatProxyUrl, startNginx } from "./nginx.ts";
import { expectAccessible } from "./pageChecks.ts";
import { getDataField, getTreeRow, pollUntil, reload, waitForData, type Scenario } from "./scenario.ts";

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

/** Creates a scenario that reaches a server with authentication settings through nginx. */
function createSecuredScenario(
  title: string,
  getSettings: () => Promise<Settings>,
  test: (page: Page, server: ConsoleServer) => Promise<void>,
): Scenario {
  return {
    title: `nginx: ${title}`,
    needsNginx: true,
    async run({ page }) {
      const server = await ConsoleServer.create({
        ...superUserSettings,
        "4lw.commands.whitelist": "mntr",
        ...(await getSettings()),
      });
      try {
        const port = await allocatePort();
        await using _nginx = await startNginx(port, [server.adminPort]);
        await page.goto(formatProxyUrl(port));
        await test(page, server);
      } finally {
        await server.destroy();
      }
    },
  };
}

const getTlsFixture = (name: string): string =>
  fileURLToPath(new URL(`../../../test/fixtures/tls/${name}`, import.meta.url));

/** Returns the settings of a server whose only client port requires a certificate. */
const createCertificateSettings = async (): Promise<Settings> => ({
  clientPort: undefined,
  clientPortAddress: undefined,
  secureClientPort: await allocatePort(),
  secureClientPortAddress: "127.0.0.1",
  "ssl.keyStore.location": getTlsFixture("server.pem"),
  "ssl.trustStore.location": getTlsFixture("ca.pem"),
});

const getButton = (page: Page, name: string): Locator => page.getByRole("button", { name });

async function openView(page: Page, name: string): Promise<void> {
  const link = page.getByRole("navigation").getByRole("link", { name });
  await link.click();
  await link.and(page.locator("[aria-current]")).waitFor();
}

async function enterCredentials(form: Locator, credentials: string): Promise<void> {
  const [name, password] = credentials.split(":");
  await form.getByLabel("Username").fill(name);
  await form.getByLabel("Password").fill(password);
  await form.getByRole("button", { name: "Log in" }).click();
}

async function submitCredentials(form: Locator, credentials: string): Promise<void> {
  await enterCredentials(form, credentials);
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
  createScenario("does not restore a login from the back/forward cache", async ({ url }) => {
    await using browser = await launchChromium(findChromium() ?? "", { hasBackForwardCache: true });
    const page = await browser.newPage({ ignoreHTTPSErrors: true });
    await page.addInitScript(`addEventListener("pageshow", ({ persisted }) => {
      if (persisted) sessionStorage.restoredHtml = document.body.outerHTML;
    })`);
    await page.goto(`${url}#/tree/vault`);
    await logIn(page);
    await waitForData(page, "classified value");
    await getTreeRow(page, "vault").click();
    await getTreeRow(page, "classified-name").waitFor();
    await page.goto(`${url}readyz`);
    await page.evaluate("history.back()");
    // The evaluation fails while a navigation is in progress.
    const hasReturned = "'restoredHtml' in sessionStorage && document.querySelector('main') !== null";
    await pollUntil(() => page.evaluate(hasReturned).catch(() => false), Boolean);
    await expectNoSecret(page);
    await expectVaultDenied(page);
  }),
  createSecuredScenario(
    "explains that the server requires a certificate",
    createCertificateSettings,
    async (page, server) => {
      await page
        .getByRole("status")
        .getByText(/requires a certificate.*run zabra console/)
        .waitFor();
      await pollUntil(
        async () => server.readLog(),
        (log) => /rejected a WebSocket .* requires a certificate/.test(log),
      );
    },
  ),
  createSecuredScenario(
    "explains that no password works if the server requires SASL",
    async () => ({
      "authProvider.sasl": "org.apache.zookeeper.server.auth.SASLAuthenticationProvider",
      sessionRequireClientSASLAuth: true,
    }),
    async (page, server) => {
      await page
        .getByRole("status")
        .getByText(/requires sasl authentication.*run zabra console/)
        .waitFor();
      await getButton(page, "Log in").click();
      await enterCredentials(page.getByRole("dialog"), superUser);
      await page.getByRole("dialog").getByText("no password can open a session").waitFor();
      await getButton(page, "Cancel").click();
      await openView(page, "Sessions");
      await logInAsAdmin(page);
      await page.getByText("0 sessions").waitFor();
      equal(await server.getMetric("connection_request_count"), "0");
    },
  ),
  createSecuredScenario(
    "waits for a login if the server requires a password",
    async () => ({ "enforce.auth.enabled": true, "enforce.auth.schemes": "digest" }),
    async (page, server) => {
      const prompt = page.getByRole("status").getByText("Log in to browse znodes");
      await prompt.waitFor();
      await logIn(page);
      await getTreeRow(page, "zookeeper").waitFor();
      await getButton(page, "Log out").click();
      await prompt.waitFor();
      equal(await server.getMetric("connection_request_count"), "1");
    },
  ),
  {
    title: "lets a certificate protect a znode, and never stores an edit of its data",
    async run({ page: plainPage }) {
      const server = await ConsoleServer.create({
        ...(await createCertificateSettings()),
        "ssl.quorum.keyStore.location": getTlsFixture("server.pem"),
        "ssl.quorum.trustStore.location": getTlsFixture("ca.pem"),
        "admin.portUnification": true,
        "admin.needClientAuth": true,
      });
      const [origin, pemFile] = [`https://127.0.0.1:${server.adminPort}`, getTlsFixture("client.pem")];
      const page = await plainPage
        .context()
        .browser()
        ?.newPage({
          ignoreHTTPSErrors: true,
          clientCertificates: [{ origin, certPath: pemFile, keyPath: pemFile }],
        });
      try {
        ok(page);
        await page.goto(origin);
        await getTreeRow(page, "zookeeper").waitFor();
        await getButton(page, "New child").click();
        const dialog = page.getByRole("dialog");
        await dialog.getByLabel("Name").fill("vault");
        match(await dialog.getByRole("option", { name: "Creator only" }).innerText(), /CN=/);
        await dialog.getByLabel("ACL").selectOption("creator");
        await getButton(page, "Create").click();
        await page.getByText(/^x509:/).waitFor();
        await getButton(page, "Edit").click();
        await getDataField(page).fill("classified draft");
        await page.addInitScript("window.storedAtLoad = JSON.stringify({ ...sessionStorage })");
        ok(await reload(page), "the browser did not ask for confirmation");
        equal(await page.evaluate("storedAtLoad"), "{}");
      } finally {
        await page?.close();
        await server.destroy();
      }
    },
  },
  createScenario("shows the administrator login and ends it on logout", async ({ page, url }) => {
    await page.goto(`${url}#/configuration`);
    await enterCredentials(page.getByRole("main"), "super:typo");
    await page.getByText("Wrong username or password").waitFor();
    doesNotMatch(await page.getByRole("main").innerText(), /Authorization|openToAnyone/);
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
