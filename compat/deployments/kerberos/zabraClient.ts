import { deepStrictEqual, match, ok, rejects } from "node:assert/strict";
import { execFile } from "node:child_process";
import { createRequire } from "node:module";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { ConnectOptions, ZooKeeper } from "../../../src/client/node/nodeClient.ts";
import { findFreePort } from "../../../test/harness/freePorts.ts";
import { TcpProxy } from "../../../test/harness/tcpProxy.ts";
import { zabraBin } from "../../harness/paths.ts";
import { CliProcess } from "../../tools/console/cliProcess.ts";
import { realmName, type Realm } from "./realm.ts";

/* Kerberos authentication checks for the built client library and `zabra shell`. */

const { connect }: typeof import("../../../src/client/node/nodeClient.ts") = createRequire(import.meta.url)(
  "../../../dist/package/client.js",
);

/** Fixtures for the checks. The servers use the principal `zookeeper/localhost`. */
export interface KerberosFixture {
  readonly realm: Realm;
  /** Keytab that contains the keys of the `app` principal. */
  readonly keyTab: string;
  /** JAAS file that contains the `App` section. */
  readonly jaasFile: string;
  /** A krb5.conf whose KDC never responds. */
  readonly unresponsiveConfig: string;
}

const expectedPrincipal = `app@${realmName}`;

async function getSaslId(zk: ZooKeeper): Promise<string | undefined> {
  return (await zk.whoAmI()).find(({ scheme }) => scheme === "sasl")?.id;
}

/** Calls `run` with the given environment variables set for the Kerberos library. */
async function withEnv(env: Record<string, string>, run: () => Promise<void>): Promise<void> {
  const originalEnv = { ...process.env };
  Object.assign(process.env, env);
  try {
    await run();
  } finally {
    for (const name of Object.keys(env))
      if (originalEnv[name] === undefined) delete process.env[name];
      else process.env[name] = originalEnv[name];
  }
}

function runShell(args: readonly string[], env: Record<string, string>): Promise<string> {
  const options = { env: { ...process.env, ...env }, timeout: 60_000 };
  return new Promise((resolve) =>
    execFile(process.execPath, [zabraBin, "shell", ...args], options, (error, stdout, stderr) =>
      resolve(`${stdout}${stderr}exit code ${error?.code ?? 0}`),
    ),
  );
}

/**
 * Checks that every way of specifying a principal yields the expected ID, in both the client library and
 * `zabra shell`.
 */
export async function checkCredentialSources(
  { realm, keyTab, jaasFile }: KerberosFixture,
  port: number,
): Promise<void> {
  const ticketCache = realm.obtainTicket("app", keyTab);
  const connectString = `localhost:${port}`;
  const cases: readonly (readonly [string, NonNullable<ConnectOptions["kerberos"]>])[] = [
    [connectString, true],
    [connectString, { ticketCache }],
    [connectString, { principal: "app", keyTab }],
    [
      connectString,
      { principal: expectedPrincipal, keyTab, serverPrincipal: `zookeeper/_HOST@${realmName}` },
    ],
    [`127.0.0.1:${port}`, { serverPrincipal: "zookeeper/localhost" }],
  ];
  await withEnv({ KRB5_CONFIG: realm.config, KRB5CCNAME: ticketCache }, async () => {
    for (const [address, kerberos] of cases) {
      await using zk = await connect(address, { kerberos });
      deepStrictEqual(await getSaslId(zk), expectedPrincipal, JSON.stringify(kerberos));
    }
    const clients = await Promise.all(
      Array.from({ length: 20 }, () => connect(connectString, { kerberos: true })),
    );
    deepStrictEqual(new Set(await Promise.all(clients.map(getSaslId))), new Set([expectedPrincipal]));
    await Promise.all(clients.map((zk) => zk.close()));
  });
  const systemProperties = [
    `-Djava.security.auth.login.config=${jaasFile}`,
    `-Djava.security.krb5.conf=${realm.config}`,
  ];
  const noCredentialsEnv = { KRB5_CONFIG: "/none", KRB5CCNAME: join(realm.dir, "none") };
  for (const [args, env] of [
    [["--kerberos"], { KRB5_CONFIG: realm.config, KRB5CCNAME: ticketCache }],
    [["--principal", "app", "--keytab", keyTab], { ...noCredentialsEnv, KRB5_CONFIG: realm.config }],
    [[...systemProperties, "-Dzookeeper.sasl.clientconfig=App"], noCredentialsEnv],
  ] as const)
    match(
      await runShell(["--server", connectString, ...args, "whoami"], env),
      /^sasl: app@\S+\n[^]*exit code 0/m,
    );
}

/**
 * Checks that a browser session in `zabra console` authenticates as the principal given on the command line.
 */
export async function checkConsoleAuthentication(
  { realm, keyTab }: KerberosFixture,
  port: number,
): Promise<void> {
  const args = [zabraBin, "console", `localhost:${port}`, "--principal", "app", "--keytab", keyTab];
  const consoleProcess = new CliProcess([process.execPath, ...args], { KRB5_CONFIG: realm.config });
  try {
    const address = (await consoleProcess.firstLine).replace("console: http", "ws");
    ok(address !== "", consoleProcess.stderr);
    await using zk = await connect(`${address}zk`);
    deepStrictEqual(await getSaslId(zk), expectedPrincipal);
  } finally {
    await consoleProcess.stop();
  }
}

/**
 * Checks that a session with expired tickets survives while the KDC is unreachable, and reauthenticates once
 * the KDC is reachable again.
 */
export async function checkKdcOutage({ realm }: KerberosFixture, port: number): Promise<void> {
  const lifetimeSeconds = 2;
  realm.addPrincipal("brief", "-maxlife", `${lifetimeSeconds} seconds`);
  const keyTab = realm.writeKeytab("brief.keytab", ["brief"]);
  const kerberos = { principal: "brief", keyTab, serverPrincipal: "zookeeper/localhost" };
  const unreachableConfig = realm.writeConfigForKdc("away.conf", `127.0.0.1:${await findFreePort()}`);
  const proxy = await TcpProxy.start(port);
  await withEnv({ KRB5_CONFIG: realm.config }, async () => {
    await using zk = await connect(proxy.connectString, { kerberos });
    await zk.create("/brief", "", { mode: "ephemeral", acl: "creator" });
    await sleep(1000 * lifetimeSeconds + 200);
    await withEnv({ KRB5_CONFIG: unreachableConfig }, async () => {
      proxy.disconnect();
      deepStrictEqual((await Promise.race([zk.closed, sleep(1000)]))?.error, undefined);
      deepStrictEqual(zk.session.state, "connecting");
    });
    await zk.get("/brief");
    deepStrictEqual(await getSaslId(zk), `brief@${realmName}`);
  }).finally(() => void proxy.close());
}

/**
 * Checks that each error message states the cause of the failure. The server at `noSaslPort` has SASL
 * disabled.
 */
export async function checkErrorMessages(
  fixture: KerberosFixture,
  port: number,
  noSaslPort: number,
): Promise<void> {
  const { realm, keyTab, unresponsiveConfig } = fixture;
  const missingFile = join(realm.dir, "none");
  const assertAuthFails = (
    options: ConnectOptions,
    messagePattern: RegExp,
    connectString = `localhost:${port}`,
  ): Promise<void> =>
    rejects(connect(connectString, options), { name: "AuthFailedError", message: messagePattern });
  const appCredentials = { principal: "app", keyTab };
  await withEnv({ KRB5_CONFIG: realm.config, KRB5CCNAME: missingFile }, async () => {
    await assertAuthFails(
      { kerberos: true },
      /No Kerberos credentials available.*; run kinit to get a ticket$/,
    );
    await assertAuthFails(
      { kerberos: { ...appCredentials, keyTab: missingFile } },
      /cannot read keytab \S+none \(ENOENT\)/,
    );
    await assertAuthFails(
      { kerberos: { ...appCredentials, principal: "nobody" } },
      /the keytab has no key for nobody; run klist -k/,
    );
    const address = `127.0.0.1:${port}`;
    await assertAuthFails(
      { kerberos: appCredentials },
      /zookeeper\/127.0.0.1@\S+ not found.*; connect using the host name/,
      address,
    );
    await assertAuthFails(
      { kerberos: { ...appCredentials, serverPrincipal: "zookeeper/elsewhere" } },
      /the server rejected app@/,
    );
    await assertAuthFails(
      { kerberos: appCredentials },
      /does not support SASL authentication/,
      `localhost:${noSaslPort}`,
    );
    const unreachableConfig = realm.writeConfigForKdc("away.conf", `127.0.0.1:${await findFreePort()}`);
    const kerberos = { principal: "app/host", keyTab };
    // An unreachable KDC must cause a ConnectionLossError, because `keepSession` retries on that error.
    await withEnv({ KRB5_CONFIG: unreachableConfig }, () =>
      rejects(connect(`localhost:${port}`, { kerberos }), {
        name: "ConnectionLossError",
        message: /Cannot contact any KDC.*; check that the KDC is running/,
      }),
    );
    const output = await runShell(["--server", `localhost:${port}`, "--kerberos", "ls", "/"], {});
    match(
      output,
      /Kerberos authentication to localhost failed: .*; run kinit to get a ticket\n.*AuthFailed\nexit code 1$/,
    );
  });
  // Use a separate process, which must exit even though one of its threads is still waiting for the KDC.
  const args = [
    "--server",
    `localhost:${port}`,
    "--timeout",
    "2000",
    "--principal",
    "app",
    "--keytab",
    keyTab,
  ];
  const startMs = performance.now();
  const output = await runShell([...args, "ls", "/"], { KRB5_CONFIG: unresponsiveConfig });
  match(output, /Cannot contact any KDC within 1000 ms; check that the KDC is running[^]*\nexit code 1$/);
  ok(performance.now() - startMs < 8000, "the shell blocked on the KDC instead of exiting");
}
