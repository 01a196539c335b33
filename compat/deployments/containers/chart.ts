// Tests the Helm chart without a cluster: the rendered resources must be valid for Kubernetes, and the server
// must accept the configuration that each set of values produces. kubernetes.ts runs the chart on a cluster.
//
//   npx tsx compat/deployments/containers/chart.ts
import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { check, finishAndExit } from "../../../test/harness/results.ts";
import { buildContainerCommand, createImage, ensureKubernetesTools } from "../deploy/image.ts";
import {
  chartDir,
  getCertificateNames,
  getField,
  issueCertificate,
  parseYaml,
  password,
  renderChart,
  sampleValues,
} from "./chartSamples.ts";
import { checkValues } from "./chartValues.ts";
import { execCommand, helmPackages, installCondaPackages } from "./kubernetesTools.ts";

interface Resource {
  readonly kind: string;
  readonly spec: { readonly template: { readonly spec: { readonly containers: readonly [Container] } } };
}

interface Container {
  readonly command: readonly string[];
  readonly env: readonly { readonly name: string; readonly value?: string }[];
  readonly volumeMounts: readonly { readonly name: string; readonly mountPath: string }[];
}

installCondaPackages(helmPackages);
const tempDir = mkdtempSync(join(tmpdir(), "zabra-chart-"));
const toolsDir = ensureKubernetesTools();
const imageDir = createImage(tempDir);
const secrets: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  tls: await issueCertificate(tempDir, await getCertificateNames("default")),
  logins: { app: password },
  super: { password },
};

/** Configuration lines that each set of values must produce. */
const expectedLines: Readonly<Record<string, readonly string[]>> = {
  defaults: [
    "clientPort=2181",
    "sslQuorum=false",
    "autopurge.purgeInterval=1",
    "metricsProvider.httpPort=7000",
  ],
  "minimal single server": ["clientPort=2181", "reconfigEnabled=true", "zabra.console=false"],
  "TLS with a plaintext port": ["clientPort=2181", "secureClientPort=2281", "enforce.auth.enabled=false"],
  "platform values with passwords": ["snapCount=12345", "enforce.auth.enabled=true"],
  everything: [
    "sslQuorum=true",
    "enforce.auth.enabled=true",
    "zabra.console=true",
    "tickTime=1000",
    "snapCount=1000000",
    "4lw.commands.whitelist=srvr, mntr",
  ],
};

async function renderPodTemplate(values: object): Promise<Resource["spec"]["template"]> {
  const resources = await parseYaml<Resource>(await renderChart(values));
  return (resources.find(({ kind }) => kind === "StatefulSet") ?? assert.fail("no StatefulSet")).spec
    .template;
}

/**
 * Runs the container command of pod zookeeper-1, replacing the server with `zabra --check-config` and
 * `--print-config`. Returns the output.
 */
async function printPodConfig(values: object): Promise<string> {
  const [{ command, env, volumeMounts }] = (await renderPodTemplate(values)).spec.containers;
  const mounts = volumeMounts.flatMap(({ name, mountPath }) => {
    const volumeDir = mkdtempSync(join(tempDir, `${name}-`));
    for (const [key, text] of Object.entries(secrets[name] ?? {})) writeFileSync(join(volumeDir, key), text);
    return ["--bind", volumeDir, mountPath];
  });
  const rootfsDir = mkdtempSync(join(tempDir, "root-"));
  await execCommand("cp", ["-alT", imageDir, rootfsDir]);
  const envVars = Object.fromEntries(
    env.map(({ name, value = "" }) => [name, value.replaceAll("$(ZABRA_NAMESPACE)", "default")]),
  );
  const checkConfigCommand =
    "sh -c 'zabra --check-config /conf/zoo.cfg && zabra --print-config /conf/zoo.cfg' 2>&1";
  const args = command.map((arg) => arg.replace("zkServer.sh start-foreground", checkConfigCommand));
  const [program, ...programArgs] = buildContainerCommand(
    ["--bind", rootfsDir, "/", ...mounts],
    { ...envVars, HOSTNAME: "zookeeper-1" },
    args,
  );
  return execCommand(program, programArgs);
}

await check("the packaged chart uses its version as the image tag", async () => {
  await execCommand("helm", ["lint", "--strict", chartDir]);
  await execCommand("helm", [
    "package",
    chartDir,
    "--version=1.2.3",
    "--app-version=1.2.3",
    `--destination=${tempDir}`,
  ]);
  assert.match(
    await execCommand("helm", ["template", "zookeeper", join(tempDir, "zabra-1.2.3.tgz")]),
    /image: "zabra:1\.2\.3"/,
  );
});

await check("the ServiceMonitor labels each pod with its server ID", async () => {
  const text = await renderChart(sampleValues["everything"]);
  for (const ordinal of [0, 8])
    assert.match(
      text,
      new RegExp(`replicaId\\n.*\\n +regex: \\.\\*-${ordinal}\\n +replacement: "${ordinal + 1}"`),
    );
});

await check("the rendered resources pass Kubernetes schema validation", async () => {
  const text = await renderChart(sampleValues["everything"]);
  const builtInResources = (await parseYaml<Resource>(text)).filter(
    ({ kind }) => !["Certificate", "ServiceMonitor"].includes(kind),
  );
  const file = join(tempDir, "all.yaml");
  writeFileSync(file, builtInResources.map((resource) => JSON.stringify(resource)).join("\n---\n"));
  await execCommand(join(toolsDir, "kubernetes-validate"), ["--strict", file]);
});

for (const [name, values] of Object.entries(sampleValues)) {
  await check(`the server accepts the configuration: ${name}`, async () => {
    const output = await printPodConfig(values);
    // Ignore the expected warning that the quorum ports are unprotected without TLS.
    assert.deepEqual(output.match(/^warn(?!.*can act as a member).*/gm), null);
    const lines = output.split("\n").map((line) => line.split("  # ")[0]);
    assert.deepEqual(
      expectedLines[name].filter((line) => !lines.includes(line)),
      [],
      output,
    );
  });
}

await check("changing the replica count does not change the pod template", async () => {
  const values = sampleValues["everything"];
  assert.deepEqual(
    await renderPodTemplate({ ...values, replicas: 1 }),
    await renderPodTemplate({ ...values, replicas: 7 }),
  );
});

await checkValues(tempDir);

await check("the chart rejects an invalid value with an error that names its key", async () => {
  const invalidCases: readonly (readonly [object, RegExp])[] = [
    [{ replicaCounts: 5 }, /replicaCounts/],
    [{ replicaCount: 5, replicas: 7 }, /replicas is 7, but its alias replicaCount is 5/],
    [{ serviceAccount: { create: false } }, /set serviceAccount.name/],
    [{ serviceAccount: { automount: false, automountServiceAccountToken: true } }, /its alias/],
    [{ podDisruptionBudget: { maxUnavailable: 2 } }, /leave 1 of 3 servers/],
    [{ podDisruptionBudget: { minAvailable: 2 }, replicas: 4 }, /leave 2 of 4 servers/],
    [{ terminationGracePeriodSeconds: 30 }, /terminationGracePeriodSeconds/],
    [{ service: { nodePort: 30181 } }, /service.nodePort needs/],
    [{ replicas: "three" }, /replicas/],
    [{ storage: { size: "10" } }, /storage.size/],
    [{ image: { repository: "zabra:1" } }, /image.repository/],
    [{ spread: { zones: "hard" } }, /spread.zones/],
    [{ backup: { keep: 0 } }, /backup.keep/],
    [{ tls: { issuer: { kind: "Issuer" } } }, /tls.issuer/],
    [{ tls: { secret: "a", issuer: { name: "b" } } }, /tls.secret and tls.issuer/],
    [{ config: { "server.4": "a:2888:3888" } }, /the key server.4/],
    [{ config: { sslQuorum: false }, tls: { secret: "a" } }, /the key sslQuorum/],
    [{ config: { tickTime: "1\ndataDir=/" } }, /config.tickTime/],
    [{ image: { digest: "latest" } }, /image.digest/],
    [{ service: { type: "Ingress" } }, /service.type/],
    [{ fullnameOverride: "a.b" }, /the name a.b/],
    [{ extraEnv: [{ name: "A", value: 1 }] }, /extraEnv.0.value/],
    [{ extraEnv: [{ name: "ZOO_CFG_EXTRA", value: "a=b" }] }, /the variable ZOO_CFG_EXTRA/],
    [{ extraVolumes: [{ name: "data", emptyDir: {} }] }, /a volume named data/],
    [{ extraVolumeMounts: [{ name: "a", mountPath: "/tls/" }] }, /the path .tls/],
    [{ metrics: { enabled: false, serviceMonitor: { enabled: true } } }, /metrics.enabled is false/],
  ];
  for (const [values, errorPattern] of invalidCases) await assert.rejects(renderChart(values), errorPattern);
});

await check("every key in the README's mapping table exists in values.yaml", async () => {
  const [values] = await parseYaml<object>(readFileSync(join(chartDir, "values.yaml"), "utf8"));
  const cells = readFileSync(join(chartDir, "README.md"), "utf8").matchAll(/^\|.*\|.*\|(.*)\|$/gm);
  const paths = [...cells].flatMap(([, cell]) => [...cell.matchAll(/`([\w.]+)`/g)].map(([, path]) => path));
  assert.ok(paths.length > 20, "mapping table not found");
  assert.deepEqual(
    paths.filter((path) => getField(values, path) === undefined),
    [],
  );
});

finishAndExit(tempDir);
