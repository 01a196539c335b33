/* Every documented setting is still accepted. No server starts, so no port here is opened. */
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { flattenGroups, readBaseline, splitNames, type Reference } from "../support/baseline.ts";
import { assertMatches, check, requireValue } from "../support/checks.ts";
import { run, workDir, writeFile } from "../support/processes.ts";
import { writeConfigFile } from "../support/servers.ts";

const sampleSettings = readFileSync("compat/releases/programs/fixtures/allSettings.cfg", "utf8");
const reference: Reference = readBaseline("reference");
for (const path of ["data/version-2", "logs/version-2"]) mkdirSync(`${workDir}/${path}`, { recursive: true });
writeFileSync(`${workDir}/data/myid`, "3\n");
writeFileSync(
  `${workDir}/jaas.conf`,
  `Own { org.apache.zookeeper.server.auth.DigestLoginModule required user_ann="secret"; };
Other { org.apache.zookeeper.server.auth.DigestLoginModule required user_peer="secret"; };
Learner { org.apache.zookeeper.server.auth.DigestLoginModule required username="peer" password="secret"; };
`,
);

await check("--check-config reports only warnings and notes for these settings", async () => {
  const { code, lines } = await run([
    "--check-config",
    writeConfigFile("most.cfg", sampleSettings.replaceAll(/^(ssl|client\.|secure|portUnif).*\n/gm, "")),
  ]);
  assertMatches(
    { code, unexpected: lines.filter((line) => !/^(warn|info): /.test(line)) },
    { code: 0, unexpected: [] },
  );
});

const stores =
  "ssl.server.trustStore ssl.client.keyStore ssl.quorum.server.trustStore " +
  "ssl.quorum.client.keyStore metricsProvider.ssl.keyStore metricsProvider.ssl.trustStore";
const storeSettings = splitNames(stores).flatMap((store) =>
  ["location=store.pem", "password=secret", "passwordPath=password", "type=PEM"].map(
    (suffix) => `${store}.${suffix}`,
  ),
);
const moreSettings = `admin.hostNames=zookeeper.example
admin.openToAnyone=true
audit.file=audit.log
java.security.krb5.conf=krb5.conf
kerberos.shutdownTimeoutMs=1
log.file=zookeeper.log
log.format=apache
metricsProvider.httpVersion=20
metricsProvider.httpsPort=27559
metricsProvider.ssl.enabledProtocols=TLSv1.2
metricsProvider.prometheusMetricsSummaryRotateIntervalSeconds=61
metricsProvider.ssl.ciphersuites=TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256
metricsProvider.ssl.need.client.auth=false
metricsProvider.ssl.want.client.auth=false
multiRead.maxOps=7
multiRead.maxResponseBytes=7
quorum.auth.kerberos.servicePrincipal=zk/_HOST
request.warningthresholdms=7
ssl.crl=true
ssl.ocsp=true
ssl.quorum.crl=true
ssl.quorum.ocsp=true
zabra.console=read
zabra.consoles=http://127.0.0.1:28451
zabra.keepConnections=false
zabra.leaderTimeoutMs=2500
zabra.linearizableReads=true
zabra.prometheusNames=3.10
${storeSettings.join("\n")}`;
const allSettings = [...requireValue(sampleSettings.match(/^[^#\n].*/gm)), ...moreSettings.split(/\s/)];
// These settings cannot be combined with server.N and group.N.
const exclusiveSettings = { dynamicConfigFile: "members", oraclePath: "oracle" };

const values: Record<string, string> = Object.fromEntries(
  allSettings.map((line) => requireValue(/^([^=]+)=(.*)$/.exec(line)).slice(1)),
);
const settings = flattenGroups(reference.settings)
  .filter(([name]) => !(name in exclusiveSettings))
  .map(([name, prefix]) => [name.replace("user.X", "user.ann").replace(/\.[NX]$/, ".1"), prefix] as const);

const spellings: Record<string, (name: string, prefix?: string) => string> = {
  "in zoo.cfg": (name) => name,
  "by its alias": (name) => reference.aliases[name] ?? name,
  "as a -D option": (name, prefix) => (prefix?.startsWith("-D") ? `${prefix}${name}` : name),
};

for (const [description, spell] of Object.entries(spellings))
  await check(`accepts every documented setting ${description}`, async () => {
    const assignments = Object.entries(values).map(
      ([name, value]) => `${spell(name, new Map(settings).get(name))}=${value}`,
    );
    writeFile(`${workDir}/zoo.cfg`, assignments.filter((line) => !line.startsWith("-D")).join("\n"));
    const { code, stdout, stderr } = await run([
      "--print-config",
      "zoo.cfg",
      ...assignments.filter((line) => line.startsWith("-D")),
    ]);
    const isAccepted = (name: string) =>
      [values[name], "******"].some((value) => `\n${stdout}`.includes(`\n${name}=${value}  #`));
    assertMatches(code, 0, stderr.slice(-400));
    assertMatches(
      settings.map(([name]) => name).filter((name) => !isAccepted(name)),
      [],
    );
  });

await check("accepts dynamicConfigFile and oraclePath", async () => {
  const assignments = Object.entries(exclusiveSettings).map((pair) => pair.join("="));
  writeFile(
    `${workDir}/members`,
    "server.1=127.0.0.1:27553:27554;27550\nserver.3=127.0.0.1:27557:27558;27551\n",
  );
  writeFile(`${workDir}/zoo.cfg`, ["dataDir=data", "initLimit=7", "syncLimit=7", ...assignments].join("\n"));
  const { code, stdout, stderr } = await run(["--print-config", "zoo.cfg"]);
  assertMatches([code, assignments.filter((line) => !stdout.includes(`${line}  #`))], [0, []], stderr);
});
