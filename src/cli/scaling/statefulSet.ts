import { lookup } from "node:dns/promises";
import { readFile } from "node:fs/promises";
import { get } from "node:https";
import { isIP } from "node:net";
import { json } from "node:stream/consumers";
import { errorText } from "../../core/thrown.ts";
import { ZabraError } from "../../core/zabraError.ts";
import type { Environment } from "../../server/config/jvmOptionPlaces.ts";
import { PodCommands, serviceAccountDir } from "./podCommands.ts";
import type { SizeSource } from "./sizeSource.ts";
import { sidMax } from "./troubleNote.ts";

const requestTimeoutMs = 5000;

/** The StatefulSet of this pod, read from the API server. The pod with ordinal 0 is server 1. */
export class StatefulSet implements SizeSource {
  readonly name: string;
  readonly steps: PodCommands;
  /** No limit is needed, because Kubernetes runs only the desired pods. */
  readonly defaultJoinLimit = sidMax;
  readonly #set: string;
  readonly #env: Environment;
  readonly #firstCount: number;

  /** @param firstCount Number of servers in ZOO_SERVERS. */
  constructor(set: string, env: Environment, firstCount: number) {
    this.name = `the StatefulSet ${set}`;
    this.steps = new PodCommands(set, env);
    this.#set = set;
    this.#env = env;
    this.#firstCount = firstCount;
  }

  async replicas(_members: readonly bigint[], timeoutMs = requestTimeoutMs): Promise<number> {
    const set = await this.#get("apis/apps/v1", `statefulsets/${this.#set}`, timeoutMs);
    if (set === null)
      throw new ZabraError(`there is no StatefulSet ${this.#set}`, "write its name into ZABRA_STATEFULSET");
    if (field(set, "metadata", "deletionTimestamp") !== undefined) return 0;
    if ((field(set, "spec", "ordinals", "start") ?? 0) !== 0)
      throw new ZabraError(`the ordinals of ${this.name} do not begin at 0`, "remove spec.ordinals");
    const replicas = field(set, "spec", "replicas");
    if (typeof replicas !== "number") throw new ZabraError(`${this.name} has no spec.replicas`, "set it");
    return replicas;
  }

  async isGoing(sid: bigint): Promise<boolean> {
    const pod = await this.#get("api/v1", `pods/${this.#set}-${sid - 1n}`);
    return pod === null || field(pod, "metadata", "deletionTimestamp") !== undefined;
  }

  async podAddresses(sid: bigint, host: string): Promise<readonly string[]> {
    const pod = await this.#get("api/v1", `pods/${this.#set}-${sid - 1n}`);
    const [hostname, subdomain] = host.split(".");
    if (field(pod, "spec", "hostname") !== hostname || field(pod, "spec", "subdomain") !== subdomain)
      return [];
    // The address of a terminated pod may already belong to another pod.
    if (["Succeeded", "Failed"].includes(String(field(pod, "status", "phase")))) return [];
    const addresses = field(pod, "status", "podIPs");
    return Array.isArray(addresses) ? addresses.map((each) => String(field(each, "ip"))) : [];
  }

  /** A claim is named `<template>-<pod>`, where the template name contains no hyphen. */
  async highestWithVolume(): Promise<number> {
    const claims = field(await this.#get("api/v1", "persistentvolumeclaims"), "items");
    if (!Array.isArray(claims)) throw new ZabraError("the API server names no volume claims", "see its log");
    let highest = 0;
    for (const claim of claims) {
      const [, set, ordinal] = /^[^-]+-(.+)-(\d{1,3})$/.exec(String(field(claim, "metadata", "name"))) ?? [];
      if (set === this.#set) highest = Math.max(highest, Number(ordinal) + 1);
    }
    return highest;
  }

  declaredReplicas(): Promise<number | null> {
    return this.#readChartValue("replicas");
  }

  /** The headless Service has one address for each pod, including pods whose server is not listening yet. */
  async estimateHighestWithVolume(ownHost: string): Promise<number> {
    const service = isIP(ownHost) === 0 ? /^[^.]+\.(.+)/.exec(ownHost)?.[1] : undefined;
    const addresses = service === undefined ? [] : await lookup(service, { all: true }).catch(() => []);
    return Math.max(
      (await this.declaredReplicas()) ?? this.#firstCount,
      (await this.#readChartValue("volumes")) ?? 0,
      addresses.filter(({ family }) => family === addresses[0].family).length,
    );
  }

  /**
   * Reads a number from the chart's ConfigMap. The kubelet keeps it up to date, so no service account token
   * is needed.
   */
  async #readChartValue(key: string): Promise<number | null> {
    const directory = this.#env["ZABRA_SIZE_DIR"];
    const text = directory ? (await readFile(`${directory}/${key}`, "utf8").catch(() => "")).trim() : "";
    return /^\d{1,3}$/.test(text) ? Number(text) : null;
  }

  /** Resolves with an object in this pod's namespace, or null if there is none. */
  async #get(group: string, what: string, timeoutMs = requestTimeoutMs): Promise<unknown> {
    const { status, body } = await this.#ask(group, what, timeoutMs).catch((error: unknown) => {
      throw new ZabraError(
        `the Kubernetes API server cannot be queried for ${what}: ${errorText(error)}`,
        "mount the service account token in the pods and allow egress to the API server",
        { code: "NOT_NOW" },
      );
    });
    if (status === 200) return body;
    if (status === 404) return null;
    throw new ZabraError(
      `the Kubernetes API server answers ${status} to a request for ${what}`,
      status === 403
        ? "grant the pods' service account the Role that lets it get this StatefulSet, get pods and list persistentvolumeclaims"
        : "check the API server",
      { code: "NOT_NOW" },
    );
  }

  async #ask(group: string, what: string, timeoutMs: number): Promise<{ status: number; body: unknown }> {
    const { KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port } = this.#env;
    if (host === undefined) throw new Error("KUBERNETES_SERVICE_HOST is not set");
    // Read the token for every request, because it is rotated periodically.
    const read = (name: string): Promise<string> => readFile(`${serviceAccountDir}/${name}`, "utf8");
    const [token, ca, namespace] = [await read("token"), await read("ca.crt"), await read("namespace")];
    const path = `/${group}/namespaces/${namespace.trim()}/${what}`;
    const headers = { authorization: `Bearer ${token.trim()}`, accept: "application/json" };
    return new Promise((resolve, reject) => {
      get({ host, port, path, headers, ca, signal: AbortSignal.timeout(Math.ceil(timeoutMs)) }, (answer) => {
        const { statusCode: status = 0 } = answer;
        if (status === 200) return void json(answer).then((body) => resolve({ status, body }), reject);
        answer.on("error", reject).resume();
        resolve({ status, body: null });
      }).on("error", reject);
    });
  }
}

function field(value: unknown, ...names: readonly string[]): unknown {
  let found = value;
  for (const name of names)
    found = typeof found === "object" && found !== null ? Reflect.get(found, name) : undefined;
  return found;
}
