import assert from "node:assert/strict";
import { cpSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { check } from "../../../test/harness/results.ts";
import {
  chartDir,
  extractReleasedChart,
  getField,
  parseYaml,
  platformValues,
  renderChart,
  sampleValues,
  specialCharsText,
} from "./chartSamples.ts";
import { execCommand } from "./kubernetesTools.ts";

/* Checks that values end up in the right fields of the rendered resources. */

const podSpecPath = "spec.template.spec";
const jobTemplatePath = "spec.jobTemplate.spec.template";

/** Parses the rendered YAML and returns its resources, keyed by `Kind/name`. */
async function indexResources(yaml: string | Promise<string>): Promise<Record<string, unknown>> {
  const resources = await parseYaml<{ kind: string; metadata: { name: string } }>(await yaml);
  return Object.fromEntries(
    resources.map((resource) => [`${resource.kind}/${resource.metadata.name}`, resource]),
  );
}

/** Asserts the value at each dotted path. */
function assertFields(value: unknown, expected: Readonly<Record<string, unknown>>): void {
  const actual = Object.keys(expected).map((path) => [path, getField(value, path)]);
  assert.deepEqual(Object.fromEntries(actual), expected);
}

async function checkPlatformValues(): Promise<void> {
  const values = platformValues;
  const resources = await indexResources(renderChart(values));
  const podSpec = getField(resources["StatefulSet/zookeeper"], podSpecPath);
  const jobTemplate = getField(resources["CronJob/zookeeper-backup"], jobTemplatePath);
  for (const spec of [podSpec, getField(jobTemplate, "spec")]) {
    assertFields(spec, {
      serviceAccountName: "on",
      automountServiceAccountToken: false,
      imagePullSecrets: [{ name: "shared" }, { name: "123" }],
      "affinity.nodeAffinity": values.affinity.nodeAffinity,
      "containers.0.image": `mirror.example.com/zabra@${values.image.digest}`,
      "containers.0.securityContext.readOnlyRootFilesystem": false,
      "containers.0.securityContext.capabilities.drop": ["ALL"],
    });
  }
  assertFields(podSpec, {
    "affinity.podAntiAffinity.preferredDuringSchedulingIgnoredDuringExecution.length": 1,
    "topologySpreadConstraints.length": 1,
    "topologySpreadConstraints.0.topologyKey": "rack",
    "topologySpreadConstraints.0.labelSelector": getField(resources, "StatefulSet/zookeeper.spec.selector"),
    "containers.0.env.NOTE": values.extraEnv[1],
    "containers.0.envFrom": values.extraEnvFrom,
    "containers.0.volumeMounts.kerberos": values.extraVolumeMounts[0],
    "volumes.kerberos": values.extraVolumes[0],
  });
  assertFields(resources, {
    "StatefulSet/zookeeper.spec.minReadySeconds": 10,
    "StatefulSet/zookeeper.spec.template.metadata.annotations": { note: specialCharsText },
    "StatefulSet/zookeeper.spec.template.metadata.labels.team": "no",
    [`CronJob/zookeeper-backup.${jobTemplatePath}.metadata.annotations`]: { job: specialCharsText },
    "ServiceAccount/on.metadata.annotations.role": specialCharsText,
    "RoleBinding/zookeeper.subjects.0.name": "on",
    "Service/zookeeper.spec.type": "LoadBalancer",
    "Service/zookeeper.metadata.annotations.balancer": specialCharsText,
    "Service/zookeeper.spec.ports": [{ name: "client", port: 80, targetPort: 2181 }],
    "Service/zookeeper-internal.spec.type": "ClusterIP",
    "Service/zookeeper-internal.spec.ports.admin.port": 8080,
    "Service/zookeeper-internal.metadata.annotations.balancer": undefined,
  });
  for (const resource of Object.values(resources))
    assertFields(resource, { "metadata.labels.team": "no", "metadata.annotations.owner": specialCharsText });
}

async function checkSubchart(directory: string): Promise<void> {
  const parentDir = join(directory, "parent");
  mkdirSync(join(parentDir, "charts"), { recursive: true });
  cpSync(chartDir, join(parentDir, "charts", "zabra"), { recursive: true });
  writeFileSync(join(parentDir, "Chart.yaml"), "{ apiVersion: v2, name: parent, version: 1.0.0 }");
  const renderParent = (subchartValues: object): Promise<Record<string, unknown>> => {
    const values = { global: { imageRegistry: "mirror.example.com", other: 1 }, zabra: subchartValues };
    return indexResources(
      execCommand("helm", ["template", "solr", parentDir, "--values", "-"], JSON.stringify(values)),
    );
  };
  const imagePath = `${podSpecPath}.containers.0.image`;
  assertFields(await renderParent({}), {
    [`StatefulSet/solr-zabra.${imagePath}`]: "mirror.example.com/zabra:latest",
  });
  assertFields(await renderParent({ nameOverride: "zk", image: { repository: "own.example.com/zabra" } }), {
    [`StatefulSet/solr-zk.${imagePath}`]: "own.example.com/zabra:latest",
  });
}

/** Simulates `--reuse-values`, which replaces the chart's defaults with those of the installed version. */
async function checkReusedValues(directory: string): Promise<void> {
  const chartCopy = join(directory, "reused");
  cpSync(chartDir, chartCopy, { recursive: true });
  cpSync(join(await extractReleasedChart(directory), "values.yaml"), join(chartCopy, "values.yaml"));
  const values = { ...sampleValues["everything"], logins: { superSecret: "super" } };
  const args = ["template", "zookeeper", chartCopy, "--namespace=default", "--values=-"];
  assert.equal(await execCommand("helm", args, JSON.stringify(values)), await renderChart(values));
}

async function checkValueAliases(): Promise<void> {
  const values = {
    replicaCount: 5,
    terminationGracePeriodSeconds: 90,
    serviceAccount: { automountServiceAccountToken: false },
    podDisruptionBudget: { maxUnavailable: 1 },
    service: { type: "NodePort", nodePort: 30181 },
  };
  assertFields(await indexResources(renderChart(values)), {
    "StatefulSet/zookeeper.spec.replicas": 5,
    "ConfigMap/zookeeper-size.data.replicas": "5",
    [`StatefulSet/zookeeper.${podSpecPath}.terminationGracePeriodSeconds`]: 90,
    [`StatefulSet/zookeeper.${podSpecPath}.automountServiceAccountToken`]: false,
    "PodDisruptionBudget/zookeeper.spec.maxUnavailable": 1,
    "PodDisruptionBudget/zookeeper.spec.minAvailable": undefined,
    "Service/zookeeper.spec.ports.client.nodePort": 30181,
    "Service/zookeeper-internal.spec.ports.client.nodePort": undefined,
  });
  const tlsOnlyValues = {
    tls: { secret: "keys" },
    service: { port: 80 },
    podDisruptionBudget: { enabled: false },
  };
  assert.doesNotMatch(await renderChart(tlsOnlyValues), /zookeeper-internal|PodDisruptionBudget/);
  const [, flags = ""] = /--reuse-values (.*)\{replicas\}/.exec(await renderChart(values)) ?? [];
  const args = ["template", "zookeeper", chartDir, "--values=-", ...`${flags}0`.split(" ")];
  assertFields(await indexResources(execCommand("helm", args, JSON.stringify(values))), {
    "StatefulSet/zookeeper.spec.replicas": 0,
  });
}

/**
 * Checks that the chart rejects unsafe upgrades. Uses a copy of the chart in which Helm's `lookup` returns
 * stubbed resources.
 */
async function checkUpgradeGuards(directory: string): Promise<void> {
  const chartCopy = join(directory, "lookup");
  cpSync(chartDir, chartCopy, { recursive: true });
  for (const name of ["size.yaml", "statefulSet.yaml"]) {
    const file = join(chartCopy, "templates", name);
    const lookupPattern = /lookup "\S+" ("\w+") \S+ (\$name|""|\([^)]*\))/g;
    writeFileSync(
      file,
      readFileSync(file, "utf8").replaceAll(lookupPattern, "(dig $1 dict $$.Values.global)"),
    );
  }
  const renderUpgrade = (liveResources: object, values: object): Promise<string> =>
    execCommand(
      "helm",
      ["template", "zookeeper", chartCopy, "--values=-"],
      JSON.stringify({ ...values, global: liveResources }),
    );
  const noTokenValues = { serviceAccount: { automount: false } };
  const stoppedRelease = {
    StatefulSet: { spec: { replicas: 0 } },
    ConfigMap: { data: { replicas: "0", lastReplicas: "3" } },
    PersistentVolumeClaim: { items: [{ metadata: { name: "data-zookeeper-2" } }] },
  };
  const runningRelease = { ...stoppedRelease, StatefulSet: { spec: { replicas: 3 } } };
  for (const release of [runningRelease, stoppedRelease]) {
    assert.match(await renderUpgrade(release, { ...noTokenValues, replicas: 0 }), /lastReplicas: "3"/);
    await assert.rejects(
      renderUpgrade(release, { ...noTokenValues, replicas: 2 }),
      /from 3 to 2 servers without/,
    );
    await renderUpgrade(release, { replicas: 2 });
  }
  await assert.rejects(
    renderUpgrade(stoppedRelease, { replicas: 1 }),
    /cannot start 1 of the 3 stopped members/,
  );
  // Without a stored ensemble size, the PVCs may be left over from a scale-down.
  // The upgrade is therefore allowed.
  await renderUpgrade({ ...stoppedRelease, ConfigMap: {} }, { replicas: 1 });
  await renderUpgrade({ ...stoppedRelease, PersistentVolumeClaim: {} }, { ...noTokenValues, replicas: 1 });
  const releaseWithTokenlessPods = {
    ...runningRelease,
    Pod: { spec: { automountServiceAccountToken: false } },
  };
  await assert.rejects(
    renderUpgrade(releaseWithTokenlessPods, { replicas: 1 }),
    /without a service account token/,
  );

  const { digest } = platformValues.image;
  const containers = [{ name: "zookeeper", image: `zabra:old@${digest}` }];
  const pinnedRelease = { StatefulSet: { spec: { replicas: 3, template: { spec: { containers } } } } };
  await renderUpgrade(pinnedRelease, { image: { tag: "old", digest } });
  await assert.rejects(
    renderUpgrade(pinnedRelease, { image: { tag: "new", digest } }),
    /image.digest still pins/,
  );
}

export async function checkValues(directory: string): Promise<void> {
  await check("accepts conventional Helm value names such as replicaCount", checkValueAliases);
  await check("rejects an upgrade that would lose quorum or have no effect", () =>
    checkUpgradeGuards(directory),
  );
  await check(
    "passes labels, annotations and other Kubernetes options to the resources unchanged",
    checkPlatformValues,
  );
  await check("works as a subchart with global values", () => checkSubchart(directory));
  await check("renders the same output when --reuse-values supplies the last release's defaults", () =>
    checkReusedValues(directory),
  );
  await check(
    "keeps immutable fields and member addresses unchanged when Kubernetes options are set",
    async () => {
      const claim = { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "10Gi" } } };
      assertFields(
        getField(await indexResources(renderChart(platformValues)), "StatefulSet/zookeeper.spec"),
        {
          serviceName: "zookeeper-members",
          podManagementPolicy: "Parallel",
          "selector.matchLabels": {
            "app.kubernetes.io/name": "zabra",
            "app.kubernetes.io/instance": "zookeeper",
            "app.kubernetes.io/component": "server",
          },
          volumeClaimTemplates: ["data", "datalog"].map((name) => ({ metadata: { name }, spec: claim })),
          "template.spec.containers.0.env.ZABRA_MEMBER_ADDRESS.value":
            "zookeeper-{ordinal}.zookeeper-members.$(ZABRA_NAMESPACE).svc.cluster.local:2888:3888",
        },
      );
    },
  );
  await check(
    "applies podAnnotations to backup and restore jobs unless backup.podAnnotations is set",
    async () => {
      for (const [backup, expected] of [
        [{}, { a: "b" }],
        [{ podAnnotations: {} }, undefined],
      ]) {
        const resources = await indexResources(
          renderChart({ podAnnotations: { a: "b" }, backup: { claim: "c", ...backup } }),
        );
        assertFields(resources, {
          [`CronJob/zookeeper-restore.${jobTemplatePath}.metadata.annotations`]: expected,
        });
      }
    },
  );
  await check("supports fullnameOverride, clusterDomain and an existing service account", async () => {
    const values = { fullnameOverride: "no", clusterDomain: "corp", rbac: { create: false } };
    const resources = await indexResources(
      renderChart({ ...values, serviceAccount: { create: false, name: "ours" } }),
    );
    assert.doesNotMatch(Object.keys(resources).join(), /zookeeper|Role|ServiceAccount/);
    assertFields(getField(resources["StatefulSet/no"], podSpecPath), {
      serviceAccountName: "ours",
      "containers.0.env.ZABRA_MEMBER_ADDRESS.value":
        "no-{ordinal}.no-members.$(ZABRA_NAMESPACE).svc.corp:2888:3888",
    });
  });
  await check("warns that replicas=2 tolerates no failure", async () => {
    assert.match(
      await renderChart({ replicas: 2 }),
      /WARNING: with replicas=2, the ensemble tolerates no failure/,
    );
    assert.doesNotMatch(await renderChart({ replicas: 3 }), /WARNING/);
  });
}
