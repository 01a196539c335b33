/* The Helm chart: accepted values, their effects, and the fields that an upgrade cannot change. */
import { readFileSync } from "node:fs";
import { parse, parseAllDocuments } from "yaml";
import { flattenGroups, readBaseline, type Reference } from "../support/baseline.ts";
import { assertMatches, check, hasTool, requireValue, type Json } from "../support/checks.ts";
import { checkoutDir, run, workDir, writeFile } from "../support/processes.ts";

const chart = `${checkoutDir}/deploy/chart`;
const defaults = parse(readFileSync(`${chart}/values.yaml`, "utf8"));
const schema = JSON.parse(readFileSync(`${chart}/values.schema.json`, "utf8"));

/** A nondefault example of each value. Strings that start with `custom-` must appear in the manifests. */
const values: Record<string, unknown> = {
  "image.repository": "custom-repository",
  "image.tag": "custom-tag",
  "image.pullPolicy": "Never",
  "image.pullSecrets": ["custom-pull"],
  replicas: 5,
  "storage.size": "11Gi",
  "storage.class": "custom-class",
  "storage.logSize": "12Gi",
  "storage.logClass": "custom-log-class",
  resources: { requests: { cpu: "2" }, limits: { memory: "13Gi" } },
  config: { "4lw.commands.whitelist": "custom-word" },
  "tls.secret": "custom-tls",
  "tls.issuer": { name: "custom-issuer", kind: "ClusterIssuer", group: "custom-group" },
  "tls.clientAuth": "want",
  "tls.plainPort": true,
  "logins.secret": "custom-users",
  "logins.required": false,
  "logins.superSecret": "custom-super",
  "metrics.enabled": false,
  "metrics.serviceMonitor.enabled": true,
  "metrics.serviceMonitor.labels": { by: "custom-monitor" },
  "console.enabled": true,
  "disruptionBudget.enabled": false,
  "spread.nodes": "required",
  "spread.zones": "none",
  "networkPolicy.enabled": false,
  "networkPolicy.clients": [{ podSelector: { matchLabels: { app: "custom-client" } } }],
  "networkPolicy.metrics": [{ podSelector: { matchLabels: { app: "custom-scraper" } } }],
  "backup.claim": "custom-claim",
  "backup.schedule": "5 4 * * *",
  "backup.keep": 77,
  clusterDomain: "custom-domain",
  podLabels: { team: "custom-label" },
  podAnnotations: { note: "custom-note" },
  nodeSelector: { disk: "custom-node" },
  tolerations: [{ key: "custom-taint" }],
  priorityClassName: "custom-priority",
  podSecurityContext: { runAsUser: 4321 },
};

function getType(value: unknown): string {
  return Array.isArray(value) ? "array" : Number.isInteger(value) ? "integer" : typeof value;
}

function resolveReference(node: Json): Json {
  return node?.$ref === undefined
    ? node
    : node.$ref
        .split("/")
        .slice(1)
        .reduce((parent: Json, key: string) => parent[key], schema);
}

/** Returns the schema of a value, or false if the chart rejects the value. */
function findSchema(name: string): Json {
  return name
    .split(".")
    .reduce(
      (node, key) => node && resolveReference(node.properties?.[key] ?? node.additionalProperties ?? true),
      schema,
    );
}

for (const [name, value] of Object.entries(values))
  await check(`accepts ${name}`, () => {
    assertMatches(
      getType(name.split(".").reduce((node, key) => node?.[key], defaults)),
      getType(value),
      "type in values.yaml",
    );
    const rule = findSchema(name);
    assertMatches(
      rule !== false &&
        (rule.enum ?? [value]).includes(value) &&
        [rule.type ?? getType(value)].flat().includes(getType(value)),
      true,
      "accepted by the schema",
    );
  });

await check("keeps the default volumes, replica count and cluster domain", () => {
  assertMatches(defaults, {
    storage: { size: "10Gi", class: "", logSize: "10Gi", logClass: "" },
    replicas: 3,
    clusterDomain: "cluster.local",
  });
});

const reference: Reference = readBaseline("reference");

await check("accepts the documented type or choices of every value", () => {
  const isAccepted = (rule: Json, type: string) =>
    rule &&
    (type.includes("|")
      ? type.split("|").every((item) => rule.enum?.includes(item) ?? true)
      : [rule.type ?? type].flat().includes(type));
  assertMatches(
    flattenGroups(reference.chart).filter(([name, type]) => !isAccepted(findSchema(name), type)),
    [],
  );
});

/** Renders the chart with the named examples and any extra values. */
async function render(names: string[], extraValues = {}): Promise<string> {
  const nested: Json = {};
  for (const [name, value] of [
    ...names.map((item) => [item, values[item]] as const),
    ...Object.entries(extraValues),
  ]) {
    const keys = name.split(".");
    keys.slice(0, -1).reduce((node, key) => (node[key] ??= {}), nested)[keys[keys.length - 1]] = value;
  }
  writeFile(`${workDir}/values.json`, JSON.stringify(nested));
  const { code, stdout, stderr } = await run(
    ["template", "zookeeper", chart, "--namespace", "apps", "--values", "values.json"],
    { command: ["helm"] },
  );
  assertMatches(code, 0, stderr);
  return stdout;
}

if (hasTool("helm")) {
  await check("renders the storage, security, monitoring and backup values", async () => {
    // These values conflict with others or disable the resources that contain them.
    const exclusive = ["tls.issuer", "metrics.enabled", "networkPolicy.enabled", "disruptionBudget.enabled"];
    const others = Object.keys(values).filter((name) => !exclusive.includes(name));
    const [rendered, alternative] = [await render(others), await render(exclusive)];
    const expected = [
      ...requireValue(JSON.stringify(values).match(/custom-[\w-]+|1\dGi/g)),
      "replicas: 5",
      "Never",
      "clientAuth=want",
      "zabra.console=true",
      "5 4 * * *",
      "77",
      "4321",
    ];
    assertMatches(
      [...expected, "kind: ServiceMonitor", "requiredDuringScheduling", "clientPort=2181"].filter(
        (text) => !`${rendered}${alternative}`.includes(text),
      ),
      [],
    );
    assertMatches(
      ["enforce.auth", "topology.kubernetes.io/zone"].filter((text) => rendered.includes(text)),
      [],
      "disabled features",
    );
    assertMatches(
      ["metricsProvider", "kind: NetworkPolicy", "kind: PodDisruptionBudget", "clientPort=2181"].filter(
        (text) => alternative.includes(text),
      ),
      [],
      "disabled features",
    );
  });

  await check("keeps resource names and immutable fields", async () => {
    const rendered = parseAllDocuments(await render(["backup.claim"])).map((item) => item.toJS());
    const resources = Object.fromEntries(
      rendered.filter(Boolean).map((item) => [`${item.kind}/${item.metadata.name}`, item]),
    );
    const names = [
      "Service/zookeeper",
      "Service/zookeeper-members",
      "Secret/zookeeper-super",
      "CronJob/zookeeper-backup",
      "CronJob/zookeeper-restore",
    ];
    assertMatches(
      names.filter((name) => !(name in resources)),
      [],
    );
    assertMatches(
      [
        resources["Service/zookeeper"].spec.ports.some(({ port }: Json) => port === 2181),
        typeof resources["Secret/zookeeper-super"].data.password,
      ],
      [true, "string"],
    );
    const { spec } = resources["StatefulSet/zookeeper"];
    const labels = {
      "app.kubernetes.io/name": "zabra",
      "app.kubernetes.io/instance": "zookeeper",
      "app.kubernetes.io/component": "server",
    };
    const volumeClaimTemplates = ["data", "datalog"].map((name) => ({
      metadata: { name },
      spec: { accessModes: ["ReadWriteOnce"] },
    }));
    assertMatches(spec, {
      serviceName: "zookeeper-members",
      podManagementPolicy: "Parallel",
      selector: { matchLabels: labels },
      volumeClaimTemplates,
    });
    assertMatches(Object.keys(spec.selector.matchLabels).length, 3, "selector label count");
    // The stored membership contains these addresses.
    const { env } = spec.template.spec.containers[0];
    const index = env.findIndex(({ name }: Json) => name === "ZABRA_MEMBER_ADDRESS");
    // Kubernetes expands references to earlier variables, such as the namespace.
    const namespaceVariable = env
      .slice(0, index)
      .find(({ valueFrom }: Json) => valueFrom?.fieldRef?.fieldPath === "metadata.namespace");
    assertMatches(
      env[index].value.replace(`$(${namespaceVariable?.name})`, "apps"),
      "zookeeper-{ordinal}.zookeeper-members.apps.svc.cluster.local:2888:3888",
    );
  });

  await check("renders the naming, service and pod customization values", async () => {
    const createContainers = (name: string) => [{ name, image: "busybox" }];
    const mainValues = {
      "image.registry": "custom-registry.example",
      "image.digest": `sha256:${"a".repeat(64)}`,
      imagePullSecrets: [{ name: "custom-pulls" }],
      nameOverride: "custom-name",
      commonLabels: { a: "custom-labels" },
      commonAnnotations: { a: "custom-notes" },
      replicaCount: 7,
      terminationGracePeriodSeconds: 61,
      minReadySeconds: 62,
      "updateStrategy.type": "OnDelete",
      "backup.podLabels": { b: "custom-job-label" },
      "backup.podAnnotations": { b: "custom-job-note" },
      "podDisruptionBudget.minAvailable": 6,
      service: {
        type: "LoadBalancer",
        port: 2191,
        nodePort: 30191,
        annotations: { c: "custom-service-note" },
        labels: { c: "custom-service-label" },
        loadBalancerClass: "custom-balancer",
        loadBalancerSourceRanges: ["192.0.2.0/24"],
        externalTrafficPolicy: "Local",
      },
      affinity: {
        podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [{ topologyKey: "custom-rack" }] },
      },
      schedulerName: "custom-scheduler",
      topologySpreadConstraints: [
        { topologyKey: "custom-zone", maxSkew: 1, whenUnsatisfiable: "DoNotSchedule" },
      ],
      runtimeClassName: "custom-runtime",
      serviceAccount: { name: "custom-account", annotations: { d: "custom-role" } },
      securityContext: { seLinuxOptions: { type: "custom-context" } },
      dnsConfig: { searches: ["custom-search"] },
      hostAliases: [{ ip: "192.0.2.1", hostnames: ["custom-host"] }],
      extraEnv: [{ name: "TZ", value: "custom-variable" }],
      extraEnvFrom: [{ secretRef: { name: "custom-source" } }],
      extraVolumes: [{ name: "more", configMap: { name: "custom-volume" } }],
      extraVolumeMounts: [{ name: "more", mountPath: "/custom-mount" }],
      extraInitContainers: createContainers("custom-init"),
      extraContainers: createContainers("custom-sidecar"),
    };
    // These values conflict with those above or disable the resources that contain them.
    const alternativeValues = {
      global: { imageRegistry: "custom-global.example", imagePullSecrets: ["custom-shared"] },
      fullnameOverride: "custom-full",
      "podDisruptionBudget.maxUnavailable": 0,
      serviceAccount: { create: false, automount: false },
      "rbac.create": false,
      containerSecurityContext: { seLinuxOptions: { type: "custom-alias" } },
      enabled: true,
    };
    const [rendered, alternative] = [
      await render(["backup.claim"], mainValues),
      await render([], alternativeValues),
    ].map((text) => text.replaceAll('"', "").replace(/:\s+/g, ": "));
    const expected =
      "@sha256:aaa,replicas: 7,Seconds: 61,Seconds: 62,OnDelete,minAvailable: 6,maxUnavailable: 0," +
      "type: LoadBalancer,port: 2191,30191,192.0.2.0/24,Policy: Local";
    assertMatches(
      [
        ...requireValue(JSON.stringify([mainValues, alternativeValues]).match(/custom-[\w-]+/g)),
        ...expected.split(","),
      ].filter((text) => !`${rendered}${alternative}`.includes(text)),
      [],
    );
    assertMatches(
      [
        /^kind: (Role|ServiceAccount)$/m.test(alternative),
        alternative.includes("automountServiceAccountToken: false"),
      ],
      [false, true],
      "disabled features",
    );
  });
}
