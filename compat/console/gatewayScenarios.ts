import { equal, match, ok } from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import type { Page } from "playwright-core";
import { startTestServer } from "../../src/testing/startTestServer.ts";
import { freePorts } from "../../test/support/freePorts.ts";
import { fitsEveryReader, press, typeInto } from "./readers.ts";
import { RunningProgram } from "./runningProgram.ts";
import { dataOf, rowOf, until, untilData, type Scenario } from "./scenario.ts";

const pathOf = (name: string): string => fileURLToPath(new URL(name, import.meta.url));
const fixture = (name: string): string => pathOf(`../../test/fixtures/tls/${name}`);
const push = (page: Page, name: string): Promise<void> =>
  press(page, page.getByRole("button", { name, exact: true }));

/** Runs `zabra console`. `use` receives the URL that it prints. */
async function withConsole(page: Page, words: string[], use: (url: string) => Promise<void>): Promise<void> {
  const program = RunningProgram.zabra("console", ...words);
  try {
    const line = await program.firstLine;
    match(line, /^console: http:\/\/127\.0\.0\.1:\d+\/[\da-f]{32}\/1\/$/, program.stderr);
    await use(line.slice("console: ".length));
  } finally {
    await page.goto("about:blank");
    await program.stop();
  }
}

/** Resolves with the error output of `zabra console` if it fails to start, or with "" if it starts. */
async function refusalOf(...words: string[]): Promise<string> {
  const program = RunningProgram.zabra("console", ...words);
  await program.firstLine;
  await program.stop();
  return program.stderr;
}

async function save(page: Page, text: string): Promise<void> {
  await push(page, "Edit");
  await typeInto(page, dataOf(page), text);
  await push(page, "Save");
  await page.getByRole("button", { name: "Edit", exact: true }).waitFor();
}

/** Starts a ZooKeeper server that uses TLS and requires SASL authentication. */
async function startApache(folder: string, port: number): Promise<RunningProgram> {
  const store = (kind: string, file: string): string[] => [
    `ssl.${kind}.location=${fixture(file)}`,
    `ssl.${kind}.password=changeit`,
  ];
  const lines = [
    `dataDir=${folder}`,
    `secureClientPort=${port}`,
    "secureClientPortAddress=127.0.0.1",
    "serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory",
    "authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider",
    "sessionRequireClientSASLAuth=true",
    // DIGEST-MD5 is unavailable in FIPS mode.
    "fips-mode=false",
    "4lw.commands.whitelist=mntr",
    ...store("keyStore", "server.p12"),
    ...store("trustStore", "trust.p12"),
  ];
  const module = "org.apache.zookeeper.server.auth.DigestLoginModule required";
  const client = (name: string, password: string): string =>
    `${name} { ${module} username="bob" password="${password}"; };`;
  await writeFile(join(folder, "zoo.cfg"), lines.join("\n"));
  await writeFile(
    join(folder, "jaas"),
    [`Server { ${module} user_bob="right"; };`, client("Client", "right"), client("Wrong", "wrong")].join(
      "\n",
    ),
  );
  return new RunningProgram([pathOf("../launch/apache"), join(folder, "zoo.cfg")], {
    APACHE_PROPS: `-Djava.security.auth.login.config=${join(folder, "jaas")}`,
  });
}

async function showApache(page: Page, folder: string, address: string): Promise<void> {
  const own = ["--cert", fixture("client.pem"), "--key", fixture("client.pem")];
  const tls = ["--ca", fixture("ca.pem"), ...own];
  const jaas = `-Djava.security.auth.login.config=${join(folder, "jaas")}`;
  // The JVM is slow to start, and the first run downloads the JARs.
  for (let tries = 0; /nothing listens|no answer/.test(await refusalOf(address, ...tls, jaas)); tries++) {
    ok(tries < 120, "Apache's server does not start");
    await sleep(1000);
  }
  match(await refusalOf(address, jaas), /^zabra console: .*--tls.*\n$/);
  match(await refusalOf(address, ...own, jaas), /^zabra console: .*name its authority with --ca\n$/);
  match(await refusalOf(address, ...tls), /^zabra console: .*require authentication.*\n$/);
  const wrong = "-Dzookeeper.sasl.clientconfig=Wrong";
  match(
    await refusalOf(address, ...tls, jaas, wrong),
    /^zabra console: .*rejected the credentials of sasl:bob\n$/,
  );
  await withConsole(page, [address, ...tls, jaas], async (url) => {
    await page.goto(url);
    await rowOf(page, "zookeeper").waitFor();
    await save(page, "through TLS and SASL");
    await page.reload();
    await untilData(page, "through TLS and SASL");
    await press(page, page.getByRole("link", { name: "Ensemble" }));
    await page.getByRole("row", { name: /standalone.* 3\.\d+\.\d+$/ }).waitFor();
    await push(page, "Run");
    await page.getByText("zk_znode_count").waitFor();
    await press(page, page.getByRole("combobox", { name: "Command" }), "ArrowDown");
    await push(page, "Run");
    await page.getByText("conf is not executed").waitFor();
  });
}

export const gatewayScenarios: readonly Scenario[] = [
  {
    title: "zabra console shows two ensembles, and a change or a login goes to one",
    async run({ page, server, zk }) {
      await using other = await startTestServer();
      await other.load({ "/app/twice": "second" });
      await zk.create("/twice", "first");
      const names = [`127.0.0.1:${server.port}`, `${other.connectString}/app`];
      await withConsole(page, names, async (url) => {
        await page.goto(`${url}#/tree/twice`);
        await untilData(page, "first");
        await push(page, "Log in");
        await typeInto(page, page.getByLabel("Username", { exact: true }), "bob");
        await page.keyboard.press("Enter");
        await page.getByRole("button", { name: "log out" }).waitFor();
        await press(page, page.getByRole("link", { name: names[1] }));
        await page.getByText(`Writes go to ${names[1]}`).waitFor();
        await page.getByRole("button", { name: "Log in" }).waitFor();
        await rowOf(page, "twice").click();
        await untilData(page, "second");
        await save(page, "changed");
        equal(page.url(), new URL("../2/#/tree/twice", url).href);
        equal(JSON.stringify(await other.tree("/app")).includes("changed"), true);
        equal((await zk.get("/twice")).stat.version, 0);
        await fitsEveryReader(page, "two ensembles");
        await page.goto(`${url}#/charts`);
        await page.getByText("are only available in").waitFor();
      });
    },
  },
  {
    title:
      "zabra console moves to another server, and tells an outage in numbers, also when it starts in one",
    async run({ page }) {
      const ensemble = await startTestServer({ servers: 3 });
      const outage = /No reachable leader since .* 1 of 3 servers reachable\./;
      try {
        await withConsole(page, [ensemble.connectString], async (url) => {
          await page.goto(url);
          await rowOf(page, "zookeeper").waitFor();
          const [{ server: first }] = await ensemble.sessions();
          await ensemble.server(first).stop();
          await page.getByText("2 of 3 servers reachable.").waitFor();
          await until(
            () =>
              ensemble.load({ "/after": "" }).then(
                () => true,
                () => false,
              ),
            Boolean,
          );
          await rowOf(page, "after").waitFor();
          await ensemble.server((first % 3) + 1).stop();
          await page.getByText(outage).getByText("A quorum needs 2 of 3").waitFor();
        });
        await withConsole(page, [ensemble.connectString], async (url) => {
          await page.goto(`${url}#/ensemble`);
          await page.getByRole("status").getByText(outage).waitFor();
          await page.getByRole("row", { name: "looking" }).waitFor();
          await fitsEveryReader(page, "an outage through zabra console");
          await press(page, page.getByRole("link", { name: "Tree" }));
          await ensemble.reset();
          await rowOf(page, "zookeeper").waitFor();
        });
      } finally {
        await ensemble.stop();
      }
    },
  },
  {
    title: "zabra console shows Apache's server through TLS and SASL, and names what is wrong with either",
    isLong: true,
    async run({ page }) {
      const missing = ["java", "mvn"].find((tool) => spawnSync("which", [tool]).status !== 0);
      if (missing !== undefined) return void process.stdout.write(`skipped: no ${missing} on the PATH\n`);
      const folder = await mkdtemp(join(tmpdir(), "console-apache-"));
      const [port] = await freePorts(1);
      const apache = await startApache(folder, port);
      try {
        await showApache(page, folder, `127.0.0.1:${port}`);
      } finally {
        await apache.stop();
        await rm(folder, { recursive: true, force: true });
      }
    },
  },
];
