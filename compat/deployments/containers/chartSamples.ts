import { mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { repoRoot } from "../../harness/paths.ts";
import { baseline } from "../../releases/baseline.ts";
import { deployDir, ensureKubernetesTools } from "../deploy/image.ts";
import { execCommand } from "./kubernetesTools.ts";

/* Values, passwords and certificates for testing the chart. */

export const chartDir = join(deployDir, "chart");

/** Contains all the characters that a shell, JAAS or Kubernetes might misinterpret. */
export const password = "p\"a\\ss ${user.home} $(HOME) 'w' #ö;";

/** Text that YAML or a template might misinterpret. */
export const specialCharsText = 'a: b # {{ .Release.Name }} "c" \\d\n---\n- ö\n';

export const platformValues = {
  global: { imageRegistry: "mirror.example.com", imagePullSecrets: ["shared"] },
  image: { digest: `sha256:${"0".repeat(64)}` },
  imagePullSecrets: [{ name: "123" }],
  commonLabels: { team: "no", "app.kubernetes.io/name": "other" },
  commonAnnotations: { owner: specialCharsText },
  podAnnotations: { note: specialCharsText },
  backup: { claim: "backups", podAnnotations: { job: specialCharsText } },
  minReadySeconds: 10,
  service: { type: "LoadBalancer", port: 80, annotations: { balancer: specialCharsText } },
  serviceAccount: { name: "on", automount: false, annotations: { role: specialCharsText } },
  securityContext: { readOnlyRootFilesystem: false },
  affinity: {
    nodeAffinity: {
      requiredDuringSchedulingIgnoredDuringExecution: {
        nodeSelectorTerms: [{ matchExpressions: [{ key: "pool", operator: "In", values: ["1e3"] }] }],
      },
    },
  },
  topologySpreadConstraints: [{ topologyKey: "rack", maxSkew: 2, whenUnsatisfiable: "DoNotSchedule" }],
  extraEnv: [
    { name: "SERVER_JVMFLAGS", value: "-Dzookeeper.snapCount=12345" },
    { name: "NOTE", value: specialCharsText },
  ],
  extraEnvFrom: [{ secretRef: { name: "variables" } }],
  extraVolumes: [{ name: "kerberos", secret: { secretName: "kerberos" } }],
  extraVolumeMounts: [{ name: "kerberos", mountPath: "/kerberos" }],
};

export const sampleValues: Readonly<Record<string, object>> = {
  defaults: {},
  "minimal single server": {
    replicas: 1,
    metrics: { enabled: false },
    disruptionBudget: { enabled: false },
    networkPolicy: { enabled: false },
    spread: { nodes: "none", zones: "none" },
  },
  "TLS with a plaintext port": {
    tls: { secret: "keys", plainPort: true, clientAuth: "none" },
    logins: { secret: "users", required: false, superSecret: "super" },
  },
  "platform values with passwords": { ...platformValues, logins: { secret: "users" } },
  everything: {
    image: { repository: "registry.example.com:5000/zabra", tag: "1", pullSecrets: ["registry"] },
    replicas: 5,
    storage: { size: "1Gi", class: "slow", logSize: "2Gi", logClass: "fast" },
    config: { tickTime: 1000, snapCount: 1_000_000, "4lw.commands.whitelist": "srvr, mntr" },
    tls: { issuer: { name: "authority", kind: "ClusterIssuer" } },
    logins: { secret: "users" },
    metrics: { serviceMonitor: { enabled: true, labels: { release: "prometheus" } } },
    console: { enabled: true },
    spread: { nodes: "required", zones: "required" },
    networkPolicy: {
      clients: [{ podSelector: { matchLabels: { app: "solr" } } }],
      metrics: [{ namespaceSelector: { matchLabels: { "kubernetes.io/metadata.name": "monitoring" } } }],
    },
    backup: { claim: "backups" },
    podLabels: { team: "search" },
    podAnnotations: { note: "a: b" },
    nodeSelector: { disk: "ssd" },
    tolerations: [{ key: "dedicated", operator: "Exists" }],
    priorityClassName: "high",
  },
};

/** Renders the chart with `values`, using the release name `zookeeper`. */
export function renderChart(values: object, namespace = "default"): Promise<string> {
  return execCommand(
    "helm",
    ["template", "zookeeper", chartDir, "--namespace", namespace, "--values", "-"],
    JSON.stringify(values),
  );
}

export async function parseYaml<T>(yaml: string): Promise<T[]> {
  const script = "import json, sys, yaml; print(json.dumps([d for d in yaml.safe_load_all(sys.stdin) if d]))";
  return JSON.parse(await execCommand(join(ensureKubernetesTools(), "python"), ["-c", script], yaml));
}

/** Returns the value at a dotted path. An array element is selected by its index or its `name`. */
export function getField(value: unknown, path: string): unknown {
  let current = value;
  for (const key of path.split(".")) {
    const namedElement: unknown = Array.isArray(current)
      ? current.find((element) => element.name === key)
      : undefined;
    current = namedElement ?? Object(current)[key];
  }
  return current;
}

/** Extracts the chart of the last release from Git and returns its path. Requires the full Git history. */
export async function extractReleasedChart(directory: string): Promise<string> {
  const targetDir = join(directory, "released-chart");
  mkdirSync(targetDir, { recursive: true });
  const script = `git -C "$0" archive ${baseline.commit}:deploy/chart | tar -x -C "$1"`;
  await execCommand("sh", ["-c", script, repoRoot, targetDir]);
  return targetDir;
}

/** Returns the DNS names that the chart requests from cert-manager. */
export async function getCertificateNames(namespace: string): Promise<string[]> {
  const manifest = await renderChart({ tls: { issuer: { name: "any" } } }, namespace);
  const [, dnsNamesYaml = ""] = /dnsNames:\n((?: {4}.*\n)+)/.exec(manifest) ?? [];
  return [...dnsNamesYaml.matchAll(/- "?([^"\n]+)/g)].map(([, name]) => name);
}

/**
 * Issues a certificate and returns it in the format of a cert-manager Secret. The CA is created in `dir`
 * on first use.
 */
export async function issueCertificate(
  dir: string,
  dnsNames: readonly string[],
): Promise<{ "tls.key": string; "tls.crt": string; "ca.crt": string }> {
  const script = `cd "$0"
    new="openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 90"
    [ -f ca.crt ] || $new -subj /CN=authority -keyout ca.key -out ca.crt
    $new -subj /CN=sample -CA ca.crt -CAkey ca.key -keyout tls.key -out tls.crt -addext "subjectAltName=$1" \\
      -addext basicConstraints=CA:false -addext extendedKeyUsage=serverAuth,clientAuth`;
  await execCommand("sh", ["-ec", script, dir, dnsNames.map((name) => `DNS:${name}`).join(",")]);
  const readPem = (name: string): string => readFileSync(join(dir, name), "utf8");
  return { "tls.key": readPem("tls.key"), "tls.crt": readPem("tls.crt"), "ca.crt": readPem("ca.crt") };
}
