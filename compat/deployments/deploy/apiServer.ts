import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { mkdirSync, writeFileSync } from "node:fs";
import type { IncomingMessage } from "node:http";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { createCertificate } from "../../../test/harness/certificates.ts";
import type { Manifest } from "./manifest.ts";
import type { Pod } from "./pod.ts";

/** This process's address on the virtual switch of `SimulatedHosts`. */
const host = "10.0.0.254";

/**
 * A mock Kubernetes API server for the simulated pods. Uses TLS, requires a bearer token, and enforces the
 * rules of the manifest's Role.
 */
export class ApiServer {
  replicas: number;
  /** If set, the server responds to every request with this status code, or never responds ("hang"). */
  fault: number | "hang" | null = null;
  /** Called before the StatefulSet is returned to the pod at `address`. */
  onStatefulSetRequest: (address: string) => void = () => undefined;
  /** The directory that pods mount at /var/run/secrets/kubernetes.io/serviceaccount. */
  readonly serviceAccountDir: string;
  readonly #manifest: Manifest;
  readonly #getPods: () => readonly Pod[];
  readonly #token = randomUUID();

  constructor(dir: string, manifest: Manifest, getPods: () => readonly Pod[]) {
    this.replicas = manifest.spec.replicas;
    this.serviceAccountDir = join(dir, "account");
    this.#manifest = manifest;
    this.#getPods = getPods;
  }

  /** Starts listening. Resolves with the environment variables that pods use to find the API server. */
  async listen(): Promise<Record<string, string>> {
    const issuer = createCertificate({ name: "authority", isCa: true });
    const { keyPem: key, certPem: cert } = createCertificate({ issuer, hosts: [host] });
    mkdirSync(this.serviceAccountDir);
    for (const [name, text] of Object.entries({
      token: this.#token,
      "ca.crt": issuer.certPem,
      namespace: "zoo",
    }))
      writeFileSync(join(this.serviceAccountDir, name), text);
    const server = createServer({ key, cert }, (request, response) => {
      if (this.fault === "hang") return;
      const result = this.#handleRequest(request);
      if (typeof result === "number") response.writeHead(result).end("{}");
      else response.end(JSON.stringify(result));
    });
    await once(server.listen(0, host), "listening");
    const { port } = server.address() as AddressInfo;
    return { KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: String(port) };
  }

  #handleRequest({ url = "", headers, socket }: IncomingMessage): object | number {
    if (headers.authorization !== `Bearer ${this.#token}`) return 401;
    const [, group, kind = "", name = ""] = /^\/(.+)\/namespaces\/zoo\/(\w+)(?:\/(.+))?$/.exec(url) ?? [];
    const isAllowed = this.#manifest.rules.some(
      ({ resources, resourceNames = [name], verbs }) =>
        resources.includes(kind) &&
        resourceNames.includes(name) &&
        verbs.includes(name === "" ? "list" : "get"),
    );
    if (!isAllowed) return 403;
    if (typeof this.fault === "number") return this.fault;
    if (group !== (kind === "statefulsets" ? "apis/apps/v1" : "api/v1")) return 404;
    if (kind === "statefulsets") {
      this.onStatefulSetRequest(socket.remoteAddress ?? "");
      return { metadata: { name }, spec: { replicas: this.replicas } };
    }
    if (kind === "persistentvolumeclaims")
      return {
        items: this.#getPods().flatMap((pod) =>
          pod.hasVolumes ? [{ metadata: { name: `data-${pod.name}` } }] : [],
        ),
      };
    const pod = this.#getPods().find((candidate) => candidate.name === name);
    if (pod === undefined || pod.phase === "gone") return 404;
    return {
      metadata: pod.phase === "ending" ? { name, deletionTimestamp: new Date().toISOString() } : { name },
    };
  }
}
