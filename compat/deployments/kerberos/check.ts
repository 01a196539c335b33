// End-to-end tests of Kerberos authentication, using a private KDC on the loopback interface.
//
//   npx tsx compat/deployments/kerberos/check.ts [substring of a check name]
import { execFile, execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { createServer, type AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { startServer } from "../../../src/index.ts";
import { check as checkAny, finishAndExit } from "../../../test/harness/results.ts";
import { Ensemble, type Member } from "../../harness/ensemble.ts";
import { controlVersion } from "../../harness/paths.ts";
import { startStandalone, type Server, type ServerOptions } from "../../harness/server.ts";
import { checkNoNativeLeak } from "./memoryLeak.ts";
import { Realm, realmName } from "./realm.ts";
import { checkKeyRotation, checkTicketRenewal } from "./tickets.ts";
import { checkBlockedAuthDoesNotDelayClients } from "./unresponsiveKdc.ts";
import {
  checkConsoleAuthentication,
  checkCredentialSources,
  checkErrorMessages,
  checkKdcOutage,
} from "./zabraClient.ts";

const dir = mkdtempSync(join(tmpdir(), "zabra-kerberos-"));
const scriptDir = fileURLToPath(new URL(".", import.meta.url));
const clientsDir = join(scriptDir, "../../clients");
const execFileAsync = promisify(execFile);
const [, , filter = ""] = process.argv;

const check = (name: string, test: () => Promise<void>): Promise<void> =>
  name.includes(filter) ? checkAny(name, test) : Promise.resolve();

const loginModule = "com.sun.security.auth.module.Krb5LoginModule required";
const providerSettings = { "authProvider.1": "org.apache.zookeeper.server.auth.SASLAuthenticationProvider" };

const realm = await Realm.start(join(dir, "realm"));
for (const name of ["zookeeper/localhost", "zookeeper/elsewhere", "zkquorum/localhost", "zkquorum/stranger"])
  realm.addPrincipal(name);
for (const name of ["app", "app/host"]) realm.addPrincipal(name);
const keytabs = {
  server: realm.writeKeytab("server.keytab", ["zookeeper/localhost"]),
  member: realm.writeKeytab("member.keytab", ["zkquorum/localhost", "zkquorum/stranger"]),
  app: realm.writeKeytab("app.keytab", ["app", "app/host"]),
};
const jaasFile = join(dir, "jaas.conf");

function formatJaasSection(name: string, keyTab: string, principal: string): string {
  const options = `useKeyTab=true storeKey=true useTicketCache=false keyTab="${keyTab}" principal="${principal}"`;
  return `${name} {\n  ${loginModule} ${options};\n};\n`;
}

writeFileSync(
  jaasFile,
  formatJaasSection("Server", keytabs.server, "zookeeper/localhost") +
    formatJaasSection("App", keytabs.app, "app") +
    formatJaasSection("AppOnHost", keytabs.app, `app/host@${realmName}`) +
    formatJaasSection("QuorumServer", keytabs.member, "zkquorum/localhost") +
    formatJaasSection("QuorumLearner", keytabs.member, "zkquorum/localhost") +
    formatJaasSection("Stranger", keytabs.member, "zkquorum/stranger"),
);

const getSystemProperties = (krb5Config: string): string[] => [
  `-Djava.security.auth.login.config=${jaasFile}`,
  `-Djava.security.krb5.conf=${krb5Config}`,
];
const defaultSystemProperties = getSystemProperties(realm.config);

function assertMatches(actual: string, pattern: RegExp): void {
  if (!pattern.test(actual))
    throw new Error(`expected ${JSON.stringify(actual)} to match ${String(pattern)}`);
}

let serverCount = 0;

/** Runs `action` against a server that authenticates clients with Kerberos. */
async function withServer(
  kind: string,
  options: ServerOptions,
  action: (server: Server) => Promise<void>,
): Promise<void> {
  const serverDir = join(dir, `server-${++serverCount}`);
  const server = await startStandalone(kind, {
    dir: serverDir,
    ...options,
    settings: { ...providerSettings, ...options.settings },
    props: [...defaultSystemProperties, ...(options.props ?? [])],
  });
  try {
    await action(server);
  } finally {
    await server.kill();
  }
}

const jarsDir = execFileSync(join(clientsDir, "java", "client-jars"), [controlVersion], {
  encoding: "utf8",
}).trim();

/** Runs the official Java client and returns its output. */
async function runJavaClient(server: { readonly port: number }, ...args: string[]): Promise<string> {
  const jvmArgs = [
    "-XX:TieredStopAtLevel=1",
    "-Dorg.slf4j.simpleLogger.defaultLogLevel=off",
    ...defaultSystemProperties,
  ];
  const programArgs = ["-cp", `${jarsDir}/*`, join(scriptDir, "Login.java"), `localhost:${server.port}`];
  return (await execFileAsync("java", [...jvmArgs, ...programArgs, ...args], { timeout: 60_000 })).stdout;
}

const modulesDir = execFileSync(join(scriptDir, "modules"), { encoding: "utf8" }).trim();

async function runKazooClient(server: Server, path: string): Promise<string> {
  const pythonEnvDir = execFileSync(join(clientsDir, "python", "environment"), { encoding: "utf8" }).trim();
  const [sitePackages] = execFileSync("find", [pythonEnvDir, "-name", "site-packages"], {
    encoding: "utf8",
  }).split("\n");
  const env = {
    ...process.env,
    PYTHONPATH: `${sitePackages}:${modulesDir}/usr/lib/python3/dist-packages`,
    KRB5_CONFIG: realm.config,
    KRB5CCNAME: realm.obtainTicket("app", keytabs.app),
  };
  const args = [join(scriptDir, "login.py"), `localhost:${server.port}`, path];
  return (await execFileAsync("/usr/bin/python3", args, { env, timeout: 60_000 })).stdout;
}

async function runCClient(server: Server, path: string): Promise<string> {
  const libraryDir = execFileSync(join(clientsDir, "c", "library"), { encoding: "utf8" }).trim();
  const program = join(dir, "login");
  const compilerFlags = [
    "-DTHREADED",
    "-DHAVE_CYRUS_SASL_H",
    `-I${libraryDir}/include`,
    `-I${libraryDir}/sasl/usr/include`,
  ];
  const linkerFlags = [`-L${libraryDir}/sasl`, "-lsasl2", "-lssl", "-lcrypto", "-lpthread", "-lm"];
  const staticLibrary = `${libraryDir}/lib/libzookeeper_mt.a`;
  await execFileAsync("gcc", [
    "-w",
    ...compilerFlags,
    join(scriptDir, "login.c"),
    staticLibrary,
    ...linkerFlags,
    "-o",
    program,
  ]);
  const env = {
    ...process.env,
    SASL_PATH: `${modulesDir}/usr/lib/x86_64-linux-gnu/sasl2`,
    KRB5_CONFIG: realm.config,
    KRB5CCNAME: realm.obtainTicket("app", keytabs.app),
  };
  return (await execFileAsync(program, [`localhost:${server.port}`, path], { env, timeout: 60_000 })).stdout;
}

const expectedAuthId = `sasl:app@${realmName}`;

await check("clients: the Java, kazoo and C clients authenticate with Kerberos", () =>
  withServer("zabra", {}, async (server) => {
    const [javaOutput, kazooOutput, cOutput] = await Promise.all([
      runJavaClient(server, "App"),
      runKazooClient(server, "/python"),
      runCClient(server, "/c"),
    ]);
    assertMatches(javaOutput, new RegExp(`^SaslAuthenticated\n[^]*^${expectedAuthId}$`, "m"));
    assertMatches(kazooOutput, new RegExp(`^${expectedAuthId}\n$`));
    assertMatches(cOutput, new RegExp(`^${expectedAuthId}\n$`));
  }),
);

const principalMappingProps = [
  "-Dzookeeper.kerberos.removeHostFromPrincipal=true",
  "-Dzookeeper.security.auth_to_local=RULE:[2:$1.$2](app.*)s/host/x/g",
];
await check("names: auth_to_local maps a host-based principal to the same ID as in ZooKeeper", async () => {
  const ids: string[] = [];
  for (const kind of ["zabra", "apache"])
    await withServer(kind, { props: principalMappingProps }, async (server) => {
      ids.push(/^sasl:.*$/m.exec(await runJavaClient(server, "AppOnHost"))?.[0] ?? "none");
    });
  assertMatches(ids[0], /^sasl:app\.x@/);
  if (ids[0] !== ids[1]) throw new Error(ids.join(" differs from "));
});

const createFakeTimeEnv = (offset: string): Record<string, string> => ({
  LD_PRELOAD: `${modulesDir}/usr/lib/x86_64-linux-gnu/faketime/libfaketimeMT.so.1`,
  FAKETIME: offset,
  FAKETIME_DONT_FAKE_MONOTONIC: "1",
});

for (const [name, environment, args, causePattern] of [
  [
    "a clock skew of ten minutes",
    createFakeTimeEnv("+10m"),
    ["App"],
    /Clock skew too great; synchronize the clocks/,
  ],
  [
    "an expired ticket",
    createFakeTimeEnv("+3d"),
    ["App"],
    /Ticket expired; run kinit on the peer to get a new ticket/,
  ],
  [
    "a ticket for another host",
    {},
    ["App", "zookeeper/elsewhere"],
    /requested principal zookeeper.elsewhere@ZABRA.TEST, but this server is zookeeper.localhost@ZABRA.TEST/,
  ],
] as const)
  await check(`failures: the server logs the cause when authentication fails due to ${name}`, () =>
    withServer("zabra", { environment }, async (server) => {
      assertMatches(await runJavaClient(server, ...args), /^AuthFailed$/m);
      assertMatches(server.readLog(), causePattern);
    }),
  );

await check("keytabs: a rotated key takes effect without a restart", () =>
  withServer("zabra", {}, async (server) => {
    realm.writeKeytab("server.keytab", ["zookeeper/localhost"], false);
    assertMatches(await runJavaClient(server, "App"), /^SaslAuthenticated$/m);
  }),
);

await check("tickets: a server renews its tickets from the keytab before they expire", () =>
  checkTicketRenewal(realm),
);
await check("tickets: a learner obtains new tickets after a peer's key is rotated", () =>
  checkKeyRotation(realm),
);
await check("memory: authentication does not leak native memory", () => checkNoNativeLeak(realm));

const quorumSaslSettings = {
  "quorum.auth.enableSasl": "true",
  "quorum.auth.learnerRequireSasl": "true",
  "quorum.auth.serverRequireSasl": "true",
  "quorum.auth.kerberos.servicePrincipal": "zkquorum/_HOST",
};

/**
 * Runs `action` with ensemble members that authenticate to each other. If all members start together, the
 * last one becomes the leader.
 */
async function withMembers(
  kinds: readonly string[],
  action: (ensemble: Ensemble) => Promise<void>,
): Promise<void> {
  const ensemble = await Ensemble.create(kinds, {
    dir: join(dir, `members-${++serverCount}`),
    getHostname: () => "localhost",
    settings: quorumSaslSettings,
    props: defaultSystemProperties,
  });
  try {
    await action(ensemble);
  } finally {
    await ensemble.kill();
  }
}

async function launch(
  member: Member,
  settings: Readonly<Record<string, string>>,
  systemProperties = defaultSystemProperties,
): Promise<void> {
  member.configure(settings);
  member.props = systemProperties;
  await member.launch();
}

for (const kinds of [
  ["apache", "zabra"],
  ["zabra", "apache"],
])
  await check(`members: ${kinds.join(" follows ")} with Kerberos quorum authentication`, () =>
    withMembers(kinds, async (ensemble) => {
      const { members } = ensemble;
      await ensemble.start();
      assertMatches(await members[1].getMode(), /^leader$/);
    }),
  );

await check("members: the Kerberos example in docs/securing.md forms an ensemble", () =>
  withMembers(["zabra", "zabra"], async (ensemble) => {
    const { members } = ensemble;
    const [, kerberosSection] = readFileSync(join(scriptDir, "../../../docs/securing.md"), "utf8").split(
      "\n## Kerberos\n",
    );
    const [jaasSections, lines] = Array.from(
      kerberosSection.matchAll(/^```(?:text|properties)\n([^]*?)^```$/gm),
      ([, block]) => block,
    );
    const file = join(dir, "manual.conf");
    const combinedKeytab = realm.writeKeytab("both.keytab", ["zookeeper/localhost", "zkquorum/localhost"]);
    writeFileSync(
      file,
      jaasSections.replaceAll("/etc/zabra.keytab", combinedKeytab).replaceAll("zk1.example.com", "localhost"),
    );
    const documentedSettings = Object.fromEntries(
      Array.from(lines.matchAll(/^(.*)=(.*)$/gm), ([, key, value]) => [key, value]),
    );
    const args = [`-Djava.security.auth.login.config=${file}`, `-Djava.security.krb5.conf=${realm.config}`];
    for (const member of members) await launch(member, { ...documentedSettings, ...providerSettings }, args);
    await ensemble.waitUntilServing();
    assertMatches(await runJavaClient(members[0], "App"), /^sasl:app$/m);
  }),
);

/** A KDC that accepts connections but never responds. */
const unresponsiveKdc = createServer(() => undefined).listen(0, "127.0.0.1");
await new Promise((resolve) => unresponsiveKdc.once("listening", resolve));
const { port: unresponsivePort } = unresponsiveKdc.address() as AddressInfo;
const unresponsiveConfig = realm.writeConfigForKdc("silent.conf", `127.0.0.1:${unresponsivePort}`);

/** Waits until any of the members logs a line that matches `pattern`. */
async function waitForLog(members: readonly Member[], pattern: RegExp): Promise<void> {
  for (let i = 0; i < 300; i++) {
    if (members.some((member) => pattern.test(member.readLog()))) return;
    await sleep(100);
  }
  throw new Error(`no server logged ${String(pattern)}:\n${members.at(-1)?.process.tail()}`);
}

await check("members: the log explains why a member cannot authenticate", () =>
  withMembers(["zabra", "zabra", "zabra"], async (ensemble) => {
    const { members } = ensemble;
    const [first, second, third] = members;
    await ensemble.start([first, second]);
    await launch(third, { "quorum.auth.learner.saslLoginContext": "Stranger" });
    await waitForLog(
      [first, second],
      /zkquorum\/stranger@ZABRA\.TEST is not an ensemble member: its host does not match any server\.N line/,
    );
    await third.kill();
    await launch(third, {}, getSystemProperties(unresponsiveConfig));
    await waitForLog(
      [third],
      /cannot obtain a ticket for zkquorum\/localhost@ZABRA\.TEST: the KDC is not responding/,
    );
    // The thread that is waiting for the KDC must not delay shutdown.
    const startMs = Date.now();
    await third.stop();
    assertMatches(third.process.exitStatus, /exit code 0/);
    if (Date.now() - startMs > 5000) throw new Error(`shutdown took ${Date.now() - startMs} ms`);
    assertMatches(await third.getMode(), /^unreachable$/);
  }),
);

await check("an unresponsive KDC does not delay writes or heartbeats", () =>
  checkBlockedAuthDoesNotDelayClients({
    dir,
    krb5Config: unresponsiveConfig,
    keyTab: keytabs.member,
    attemptCount: 20,
  }),
);

const fixture = { realm, keyTab: keytabs.app, jaasFile, unresponsiveConfig };
for (const kind of ["zabra", "apache"])
  await check(`Zabra client: the library, zabra shell and zabra console authenticate to ${kind}`, () =>
    withServer(kind, {}, ({ port }) =>
      checkCredentialSources(fixture, port).then(() => checkConsoleAuthentication(fixture, port)),
    ),
  );

await check("Zabra client: a session survives ticket expiration and a KDC outage", () =>
  withServer("zabra", {}, ({ port }) => checkKdcOutage(fixture, port)),
);

await check("Zabra client: authentication errors state their cause", async () => {
  const plainServer = await startServer();
  await withServer("zabra", {}, ({ port }) => checkErrorMessages(fixture, port, plainServer.port));
  await plainServer.stop();
});

unresponsiveKdc.close();
await realm.stop();
finishAndExit(dir);
