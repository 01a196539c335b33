/* Every setting that a release accepted is still accepted. No server starts, so no port here is opened. */
import { mkdirSync, writeFileSync } from "node:fs";
import {
  assertMatches,
  release1,
  release2,
  release3,
  release5,
  release6,
  requireValue,
  type Release,
} from "../support/checks.ts";
import { run, workDir, writeFile } from "../support/processes.ts";
import { getEffectiveConfig, writeConfigFile } from "../support/servers.ts";
import { flattenGroups, readReference, readStoredText, splitNames } from "../support/storedData.ts";

const release1Settings = readStoredText("release1/all-settings.cfg");
for (const path of ["data/version-2", "logs/version-2"]) mkdirSync(`${workDir}/${path}`, { recursive: true });
writeFileSync(`${workDir}/data/myid`, "3\n");
writeFileSync(
  `${workDir}/jaas.conf`,
  `Own { org.apache.zookeeper.server.auth.DigestLoginModule required user_ann="secret"; };
Other { org.apache.zookeeper.server.auth.DigestLoginModule required user_peer="secret"; };
Learner { org.apache.zookeeper.server.auth.DigestLoginModule required username="peer" password="secret"; };
`,
);

const release1Config = await getEffectiveConfig([writeConfigFile("all-settings.cfg", release1Settings)]);

for (const line of release1Settings.split("\n").filter((text) => /^[^#]/.test(text))) {
  const [, key, value] = requireValue(/^([^=]+)=(.*)$/.exec(line));
  const isSecret = /\.password$|superDigest|superPassword|^sasl\.user\./.test(key);
  await release1.check(`accepts ${key}`, () =>
    assertMatches(release1Config[key], isSecret ? "******" : value),
  );
}

await release1.check("--check-config reports only warnings and notes for these settings", async () => {
  const { code, lines } = await run([
    "--check-config",
    writeConfigFile("most.cfg", release1Settings.replaceAll(/^(ssl|client\.|secure|portUnif).*\n/gm, "")),
  ]);
  assertMatches(
    { code, unexpected: lines.filter((line) => !/^(warn|info): /.test(line)) },
    { code: 0, unexpected: [] },
  );
});

const release2Settings = `audit.file=./audit.log
request.warningthresholdms=1001
metricsProvider.httpsPort=27553
metricsProvider.ssl.keyStore.location=keys.pem
metricsProvider.ssl.keyStore.password=secret
metricsProvider.ssl.keyStore.passwordPath=password
metricsProvider.ssl.keyStore.type=PEM
metricsProvider.ssl.trustStore.location=trust.jks
metricsProvider.ssl.trustStore.password=secret
metricsProvider.ssl.trustStore.passwordPath=password
metricsProvider.ssl.trustStore.type=JKS
metricsProvider.ssl.need.client.auth=false
metricsProvider.ssl.want.client.auth=false
metricsProvider.ssl.enabledProtocols=TLSv1.3
metricsProvider.ssl.ciphersuites=TLS_AES_128_GCM_SHA256
`;
writeFile(
  `${workDir}/monitoring/zoo.cfg`,
  `dataDir=./data
clientPort=2181
audit.enable=true
metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider
${release2Settings}`,
);
const release2Config = await getEffectiveConfig(["monitoring/zoo.cfg"]);

for (const line of release2Settings.trim().split("\n")) {
  const [key, value] = line.split("=");
  await release2.check(`accepts ${key}`, () =>
    assertMatches(release2Config[key], key.endsWith(".password") ? "******" : value),
  );
}

const release3Settings = `admin.hostNames=zookeeper.example,other.example
admin.openToAnyone=true
zabra.console=true
zabra.consoles=http://127.0.0.1:28451,http://127.0.0.1:28452
log.file=./zookeeper.log
log.format=apache
ssl.crl=true
ssl.ocsp=true
ssl.quorum.crl=true
ssl.quorum.ocsp=true
quorum.auth.kerberos.servicePrincipal=zkquorum/_HOST
java.security.krb5.conf=./krb5.conf
`;
const baseSettings = `dataDir=./data
clientPort=28474
secureClientPort=28475
ssl.keyStore.location=keys.pem
ssl.trustStore.location=trust.pem
sslQuorum=true
ssl.quorum.keyStore.location=keys.pem
ssl.quorum.trustStore.location=trust.pem
initLimit=10
syncLimit=5
server.1=127.0.0.1:28421:28431
server.2=127.0.0.1:28422:28432
server.3=127.0.0.1:28423:28433
`;
writeFile(`${workDir}/data/myid`, "1\n");
writeFile(`${workDir}/zoo.cfg`, baseSettings + release3Settings);
const { code, lines, stderr } = await run(["--print-config", "zoo.cfg"]);
const printedLines = new Set(lines.map((line) => line.replace(/ {2}# .*$/, "")));

for (const line of release3Settings.trim().split("\n"))
  await release3.check(`accepts ${line.split("=")[0]}`, () =>
    assertMatches([code, printedLines.has(line)], [0, true], stderr || lines.join("; ")),
  );

const stores =
  "ssl.server.trustStore ssl.client.keyStore ssl.quorum.server.trustStore " +
  "ssl.quorum.client.keyStore metricsProvider.ssl.keyStore metricsProvider.ssl.trustStore";
const storeSettings = splitNames(stores).flatMap((store) =>
  ["location=store.pem", "password=secret", "passwordPath=password", "type=PEM"].map(
    (suffix) => `${store}.${suffix}`,
  ),
);
const laterSettings = `admin.hostNames=zookeeper.example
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
zabra.linearizableReads=true
${storeSettings.join("\n")}`;
const allSettings = [...requireValue(release1Settings.match(/^[^#\n].*/gm)), ...laterSettings.split(/\s/)];
// These settings cannot be combined with server.N and group.N.
const exclusiveSettings = { dynamicConfigFile: "members", oraclePath: "oracle" };
writeFile(`${workDir}/data/myid`, "3\n");

/** @param lines A `name=value` line for every setting that the release documented. */
async function checkDocumentedSettings(release: Release, lines: readonly string[]): Promise<void> {
  const reference = readReference(release);
  const values: Record<string, string> = Object.fromEntries(
    lines.map((line) => requireValue(/^([^=]+)=(.*)$/.exec(line)).slice(1)),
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
    await release.check(`accepts every documented setting ${description}`, async () => {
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
}

await checkDocumentedSettings(release5, allSettings);
await checkDocumentedSettings(release6, [
  ...allSettings,
  "zabra.keepConnections=false",
  "zabra.leaderTimeoutMs=2500",
]);

await release5.check("accepts dynamicConfigFile and oraclePath", async () => {
  const assignments = Object.entries(exclusiveSettings).map((pair) => pair.join("="));
  writeFile(
    `${workDir}/members`,
    "server.1=127.0.0.1:27553:27554;27550\nserver.3=127.0.0.1:27557:27558;27551\n",
  );
  writeFile(`${workDir}/zoo.cfg`, ["dataDir=data", "initLimit=7", "syncLimit=7", ...assignments].join("\n"));
  const { code, stdout, stderr } = await run(["--print-config", "zoo.cfg"]);
  assertMatches([code, assignments.filter((line) => !stdout.includes(`${line}  #`))], [0, []], stderr);
});
