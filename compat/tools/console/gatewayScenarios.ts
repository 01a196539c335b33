import { equal, match } from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import type { Page } from "playwright-core";
import { startTestServer } from "../../../src/testing/startTestServer.ts";
import { findFreePorts } from "../../../test/harness/freePorts.ts";
import { waitFor } from "../../../test/harness/poll.ts";
import { tlsFixtureDir } from "../../harness/paths.ts";
import { createStandalone, type Server } from "../../harness/server.ts";
import { CliProcess } from "./cliProcess.ts";
import { expectAccessible, focusAndPress, typeInto } from "./pageChecks.ts";
import { getDataField, getTreeRow, pollUntil, waitForData, type Scenario } from "./scenario.ts";

const getFixturePath = (name: string): string => join(tlsFixtureDir, name);
const pressButton = (page: Page, name: string): Promise<void> =>
  focusAndPress(page, page.getByRole("button", { name, exact: true }));

/** Runs `zabra console`. `run` receives the URL that it prints. */
async function withConsole(page: Page, args: string[], run: (url: string) => Promise<void>): Promise<void> {
  const consoleProcess = CliProcess.spawnZabra("console", ...args);
  try {
    const line = await consoleProcess.firstLine;
    match(line, /^console: http:\/\/127\.0\.0\.1:\d+\/[\da-f]{32}\/1\/$/, consoleProcess.stderr);
    await run(line.slice("console: ".length));
  } finally {
    await page.goto("about:blank");
    await consoleProcess.stop();
  }
}

/** Resolves with the error output of `zabra console` if it fails to start, or with "" if it starts. */
async function getStartupError(...args: string[]): Promise<string> {
  const consoleProcess = CliProcess.spawnZabra("console", ...args);
  await consoleProcess.firstLine;
  await consoleProcess.stop();
  return consoleProcess.stderr;
}

async function saveData(page: Page, text: string): Promise<void> {
  await pressButton(page, "Edit");
  await typeInto(page, getDataField(page), text);
  await pressButton(page, "Save");
  await page.getByRole("button", { name: "Edit", exact: true }).waitFor();
}

/** Starts a ZooKeeper server that uses TLS and requires SASL authentication. */
async function startApache(dir: string, port: number): Promise<Server> {
  const settings = {
    tickTime: undefined,
    clientPort: undefined,
    clientPortAddress: undefined,
    secureClientPort: port,
    secureClientPortAddress: "127.0.0.1",
    serverCnxnFactory: "org.apache.zookeeper.server.NettyServerCnxnFactory",
    "authProvider.1": "org.apache.zookeeper.server.auth.SASLAuthenticationProvider",
    sessionRequireClientSASLAuth: true,
    // DIGEST-MD5 is unavailable in FIPS mode.
    "fips-mode": false,
    "4lw.commands.whitelist": "mntr",
    "ssl.keyStore.location": getFixturePath("server.p12"),
    "ssl.keyStore.password": "changeit",
    "ssl.trustStore.location": getFixturePath("trust.p12"),
    "ssl.trustStore.password": "changeit",
  };
  const loginModule = "org.apache.zookeeper.server.auth.DigestLoginModule required";
  const formatClientSection = (name: string, password: string): string =>
    `${name} { ${loginModule} username="bob" password="${password}"; };`;
  await writeFile(
    join(dir, "jaas"),
    [
      `Server { ${loginModule} user_bob="right"; };`,
      formatClientSection("Client", "right"),
      formatClientSection("Wrong", "wrong"),
    ].join("\n"),
  );
  const props = [`-Djava.security.auth.login.config=${join(dir, "jaas")}`];
  const server = await createStandalone("apache", { dir, profile: "plain", settings, props });
  await server.launch();
  return server;
}

async function checkApacheConsole(page: Page, dir: string, address: string): Promise<void> {
  const certArgs = ["--cert", getFixturePath("client.pem"), "--key", getFixturePath("client.pem")];
  const tlsArgs = ["--ca", getFixturePath("ca.pem"), ...certArgs];
  const jaasArg = `-Djava.security.auth.login.config=${join(dir, "jaas")}`;
  // The JVM is slow to start, and the first run downloads the JARs.
  let startupError = "";
  await waitFor(
    () => `zabra console connects to ZooKeeper: ${startupError}`,
    async () => (startupError = await getStartupError(address, ...tlsArgs, jaasArg)) === "",
    { timeoutMs: 180_000, intervalMs: 1000 },
  );
  match(await getStartupError(address, jaasArg), /^zabra console: .*--tls.*\n$/);
  match(
    await getStartupError(address, ...certArgs, jaasArg),
    /^zabra console: .*specify the CA certificate with --ca\n$/,
  );
  match(await getStartupError(address, ...tlsArgs), /^zabra console: .*require authentication.*\n$/);
  const wrongSectionArg = "-Dzookeeper.sasl.clientconfig=Wrong";
  match(
    await getStartupError(address, ...tlsArgs, jaasArg, wrongSectionArg),
    /^zabra console: .*rejected the credentials for sasl:bob\n$/,
  );
  await withConsole(page, [address, ...tlsArgs, jaasArg], async (url) => {
    await page.goto(url);
    await getTreeRow(page, "zookeeper").waitFor();
    await saveData(page, "through TLS and SASL");
    await page.reload();
    await waitForData(page, "through TLS and SASL");
    await focusAndPress(page, page.getByRole("link", { name: "Ensemble" }));
    await page.getByRole("row", { name: /standalone.* 3\.\d+\.\d+$/ }).waitFor();
    await pressButton(page, "Run");
    await page.getByText("zk_znode_count").waitFor();
    await focusAndPress(page, page.getByRole("combobox", { name: "Command" }), "ArrowDown");
    await pressButton(page, "Run");
    await page.getByText("conf is not executed").waitFor();
  });
}

export const gatewayScenarios: readonly Scenario[] = [
  {
    title: "zabra console keeps the writes and credentials of two ensembles separate",
    async run({ page, server, zk }) {
      await using otherServer = await startTestServer();
      await otherServer.load({ "/app/twice": "second" });
      await zk.create("/twice", "first");
      const connectStrings = [`127.0.0.1:${server.port}`, `${otherServer.connectString}/app`];
      await withConsole(page, connectStrings, async (url) => {
        await page.goto(`${url}#/tree/twice`);
        await waitForData(page, "first");
        await pressButton(page, "Log in");
        await typeInto(page, page.getByLabel("Username", { exact: true }), "bob");
        await page.keyboard.press("Enter");
        await page.getByRole("button", { name: "log out" }).waitFor();
        await focusAndPress(page, page.getByRole("link", { name: connectStrings[1] }));
        await page.getByText(`Writes go to ${connectStrings[1]}`).waitFor();
        await page.getByRole("button", { name: "Log in" }).waitFor();
        await getTreeRow(page, "twice").click();
        await waitForData(page, "second");
        await saveData(page, "changed");
        equal(page.url(), new URL("../2/#/tree/twice", url).href);
        equal(JSON.stringify(await otherServer.tree("/app")).includes("changed"), true);
        equal((await zk.get("/twice")).stat.version, 0);
        await expectAccessible(page, "two ensembles");
        await page.goto(`${url}#/charts`);
        await page.getByText("are only available in").waitFor();
      });
    },
  },
  {
    title: "zabra console fails over when the server that it is connected to stops",
    async run({ page }) {
      const ensemble = await startTestServer({ servers: 3 });
      const outagePattern = /No reachable leader since .* 1 of 3 servers reachable\./;
      try {
        await withConsole(page, [ensemble.connectString], async (url) => {
          await page.goto(url);
          await getTreeRow(page, "zookeeper").waitFor();
          const [{ server: firstServerId }] = await ensemble.sessions();
          await ensemble.server(firstServerId).stop();
          await page.getByText("2 of 3 servers reachable.").waitFor();
          await pollUntil(
            () =>
              ensemble.load({ "/after": "" }).then(
                () => true,
                () => false,
              ),
            Boolean,
          );
          await getTreeRow(page, "after").waitFor();
          await ensemble.server((firstServerId % 3) + 1).stop();
          await page.getByText(outagePattern).getByText("A quorum needs 2 of 3").waitFor();
        });
        await withConsole(page, [ensemble.connectString], async (url) => {
          await page.goto(`${url}#/ensemble`);
          await page.getByRole("status").getByText(outagePattern).waitFor();
          await page.getByRole("row", { name: "looking" }).waitFor();
          await expectAccessible(page, "outage shown by zabra console");
          await focusAndPress(page, page.getByRole("link", { name: "Tree" }));
          await ensemble.reset();
          await getTreeRow(page, "zookeeper").waitFor();
        });
      } finally {
        await ensemble.stop();
      }
    },
  },
  {
    title: "zabra console connects to a ZooKeeper server that requires TLS and SASL",
    isLong: true,
    async run({ page }) {
      const missingTool = ["java", "mvn"].find((tool) => spawnSync("which", [tool]).status !== 0);
      if (missingTool !== undefined)
        return void process.stdout.write(`skipped: no ${missingTool} on the PATH\n`);
      const dir = await mkdtemp(join(tmpdir(), "console-apache-"));
      const [port] = await findFreePorts(1);
      const apache = await startApache(dir, port);
      try {
        await checkApacheConsole(page, dir, `127.0.0.1:${port}`);
      } finally {
        await apache.stop();
        await rm(dir, { recursive: true, force: true });
      }
    },
  },
];
