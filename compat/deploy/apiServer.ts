import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { mkdirSync, writeFileSync } from "node:fs";
import type { IncomingMessage } from "node:http";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { makeCertificate } from "../../test/support/certificates.ts";
import type { Manifest } from "./manifest.ts";
import type { Pod } from "./pod.ts";

/** This process's address on the virtual switch of `Machines`. */
const host = "10.0.0.254";

/**
 * A mock Kubernetes API server for the pods' requests. Uses TLS, requires a token, and enforces the Role's
 * rules.
 */
export class ApiServer {
  replicas: number;
  /** If set, responds to every request with this status code, or never responds ("hang"). */
  refusal: number | "hang" | null = null;
  /** Called before the StatefulSet is returned to the pod at `address`. */
  beforeAnswer: (address: string) => void = () => undefined;
  /** The directory that pods mount at /var/run/secrets/kubernetes.io/serviceaccount. */
  readonly account: string;
  readonly #manifest: Manifest;
  readonly #pods: () => readonly Pod[];
  readonly #token = randomUUID();

  constructor(folder: string, manifest: Manifest, pods: () => readonly Pod[]) {
    this.replicas = manifest.spec.replicas;
    this.account = join(folder, "account");
    this.#manifest = manifest;
    this.#pods = pods;
  }

  /** Starts listening. Resolves with the environment variables that pods use to find the API server. */
  async listen(): Promise<Record<string, string>> {
    const issuer = makeCertificate({ name: "authority", isCa: true });
    const { keyPem: key, certPem: cert } = makeCertificate({ issuer, hosts: [host] });
    mkdirSync(this.account);
    for (const [name, text] of Object.entries({
      token: this.#token,
      "ca.crt": issuer.certPem,
      namespace: "zoo",
    }))
      writeFileSync(join(this.account, name), text);
    const server = createServer({ key, cert }, (request, response) => {
      if (this.refusal === "hang") return;
      const answer = this.#answer(request);
      if (typeof answer === "number") response.writeHead(answer).end("{}");
      else response.end(JSON.stringify(answer));
    });
    await once(server.listen(0, host), "listening");
    const { port } = server.address() as AddressInfo;
    return { KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: String(port) };
  }

  #answer({ url = "", headers, socket }: IncomingMessage): object | number {
    if (headers.authorization !== `Bearer ${this.#token}`) return 401;
    const [, group, kind = "", name = ""] = /^\/(.+)\/namespaces\/zoo\/(\w+)(?:\/(.+))?$/.exec(url) ?? [];
    const isAllowed = this.#manifest.rules.some(
      ({ resources, resourceNames = [name], verbs }) =>
        resources.includes(kind) &&
        resourceNames.includes(name) &&
        verbs.includes(name === "" ? "list" : "get"),
    );
    if (!isAllowed) return 403;
    if (typeof this.refusal === "number") return this.refusal;
    if (group !== (kind === "statefulsets" ? "apis/apps/v1" : "api/v1")) return 404;
    if (kind === "statefulsets") {
      this.beforeAnswer(socket.remoteAddress ?? "");
      return { metadata: { name }, spec: { replicas: this.replicas } };
    }
    if (kind === "persistentvolumeclaims")
      return {
        items: this.#pods().flatMap((pod) =>
          pod.hasVolumes ? [{ metadata: { name: `data-${pod.name}` } }] : [],
        ),
      };
    const pod = this.#pods().find((each) => each.name === name);
    if (pod === undefined || pod.phase === "gone") return 404;
    return {
      metadata: pod.phase === "ending" ? { name, deletionTimestamp: new Date().toISOString() } : { name },
    };
  }
}
