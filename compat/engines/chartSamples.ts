import { readFileSync } from "node:fs";
import { join } from "node:path";
import { deploy } from "../deploy/image.ts";
import { call } from "./kubernetesTools.ts";

/* Values, passwords and certificates with which the chart is tried. */

export const chart = join(deploy, "chart");

/** With all that a shell, JAAS or Kubernetes might take for something else. */
export const password = "p\"a\\ss ${user.home} $(HOME) 'w' #ö;";

export const samples: Readonly<Record<string, object>> = {
  defaults: {},
  "one bare server": {
    replicas: 1,
    metrics: { enabled: false },
    disruptionBudget: { enabled: false },
    networkPolicy: { enabled: false },
    spread: { nodes: "none", zones: "none" },
  },
  "TLS beside the plain port": {
    tls: { secret: "keys", plainPort: true, clientAuth: "none" },
    logins: { secret: "users", required: false, superSecret: "super" },
  },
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

/** What the chart makes of these values, for the release `zookeeper`. */
export function render(values: object, namespace = "default"): Promise<string> {
  return call(
    "helm",
    ["template", "zookeeper", chart, "--namespace", namespace, "--values", "-"],
    JSON.stringify(values),
  );
}

/** The names that the chart asks cert-manager for. */
export async function certificateNames(namespace: string): Promise<string[]> {
  const text = await render({ tls: { issuer: { name: "any" } } }, namespace);
  const [, list = ""] = /dnsNames:\n((?: {4}.*\n)+)/.exec(text) ?? [];
  return [...list.matchAll(/- "?([^"\n]+)/g)].map(([, name]) => name);
}

/** Returns what a Secret of cert-manager has. The authority is made in the folder on first use. */
export async function issue(
  folder: string,
  names: readonly string[],
): Promise<{ "tls.key": string; "tls.crt": string; "ca.crt": string }> {
  const script = `cd "$0"
    new="openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 90"
    [ -f ca.crt ] || $new -subj /CN=authority -keyout ca.key -out ca.crt
    $new -subj /CN=sample -CA ca.crt -CAkey ca.key -keyout tls.key -out tls.crt -addext "subjectAltName=$1" \\
      -addext basicConstraints=CA:false -addext extendedKeyUsage=serverAuth,clientAuth`;
  await call("sh", ["-ec", script, folder, names.map((name) => `DNS:${name}`).join(",")]);
  const read = (name: string): string => readFileSync(join(folder, name), "utf8");
  return { "tls.key": read("tls.key"), "tls.crt": read("tls.crt"), "ca.crt": read("ca.crt") };
}
