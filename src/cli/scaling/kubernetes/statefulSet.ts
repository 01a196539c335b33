import { lookup } from "node:dns/promises";
import { readFile } from "node:fs/promises";
import { get } from "node:https";
import { isIP } from "node:net";
import { json } from "node:stream/consumers";
import { disableIssuerLookup, preferRoots } from "../../../node/tlsIssuerCycles.ts";
import type { Environment } from "../../../server/config/settingsStore.ts";
import { getErrorMessage } from "../../../util/errorInspection.ts";
import { ZabraError } from "../../../util/zabraError.ts";
import { maxSid } from "../problemReporter.ts";
import type { SizeSource } from "../replicasFile.ts";
import { PodCommands, serviceAccountDir } from "./kubectlHints.ts";

const requestTimeoutMs = 5000;

/** The StatefulSet of this pod, read from the API server. The pod with ordinal 0 is server 1. */
export class StatefulSet implements SizeSource {
  readonly name: string;
  readonly instructions: PodCommands;
  /** No limit is needed, because Kubernetes runs only the desired pods. */
  readonly defaultJoinLimit = maxSid;
  readonly #statefulSetName: string;
  readonly #env: Environment;
  readonly #initialServerCount: number;

  /** @param initialServerCount Number of servers in ZOO_SERVERS. */
  constructor(statefulSetName: string, env: Environment, initialServerCount: number) {
    this.name = `the StatefulSet ${statefulSetName}`;
    this.instructions = new PodCommands(statefulSetName, env);
    this.#statefulSetName = statefulSetName;
    this.#env = env;
    this.#initialServerCount = initialServerCount;
  }

  async getReplicas(_members: readonly bigint[], timeoutMs = requestTimeoutMs): Promise<number> {
    const statefulSet = await this.#getResource(
      "apis/apps/v1",
      `statefulsets/${this.#statefulSetName}`,
      timeoutMs,
    );
    if (statefulSet === null)
      throw new ZabraError(
        `the StatefulSet ${this.#statefulSetName} does not exist`,
        "set ZABRA_STATEFULSET to the correct name",
      );
    if (getField(statefulSet, "metadata", "deletionTimestamp") !== undefined) return 0;
    if ((getField(statefulSet, "spec", "ordinals", "start") ?? 0) !== 0)
      throw new ZabraError(`the ordinals of ${this.name} do not start at 0`, "remove spec.ordinals");
    const replicas = getField(statefulSet, "spec", "replicas");
    if (typeof replicas !== "number")
      throw new ZabraError(`${this.name} has no spec.replicas`, "set spec.replicas");
    return replicas;
  }

  async isTerminating(sid: bigint): Promise<boolean> {
    const pod = await this.#getResource("api/v1", `pods/${this.#statefulSetName}-${sid - 1n}`);
    return pod === null || getField(pod, "metadata", "deletionTimestamp") !== undefined;
  }

  async getPodAddresses(sid: bigint, host: string): Promise<readonly string[]> {
    const pod = await this.#getResource("api/v1", `pods/${this.#statefulSetName}-${sid - 1n}`);
    const [hostname, subdomain] = host.split(".");
    if (getField(pod, "spec", "hostname") !== hostname || getField(pod, "spec", "subdomain") !== subdomain)
      return [];
    // The address of a terminated pod may already belong to another pod.
    if (["Succeeded", "Failed"].includes(String(getField(pod, "status", "phase")))) return [];
    const addresses = getField(pod, "status", "podIPs");
    return Array.isArray(addresses) ? addresses.map((entry) => String(getField(entry, "ip"))) : [];
  }

  /**
   * Derives the highest server ID from the PersistentVolumeClaims, which are named `<template>-<pod>`. The
   * template name contains no hyphen.
   */
  async getHighestSidWithVolume(): Promise<number> {
    const claims = getField(await this.#getResource("api/v1", "persistentvolumeclaims"), "items");
    if (!Array.isArray(claims))
      throw new ZabraError(
        "the API server did not return a list of PersistentVolumeClaims",
        "check the API server log",
      );
    let highestSid = 0;
    for (const claim of claims) {
      const [, statefulSetName, ordinal] =
        /^[^-]+-(.+)-(\d{1,3})$/.exec(String(getField(claim, "metadata", "name"))) ?? [];
      if (statefulSetName === this.#statefulSetName) highestSid = Math.max(highestSid, Number(ordinal) + 1);
    }
    return highestSid;
  }

  getDeclaredReplicas(): Promise<number | null> {
    return this.#readChartValue("replicas");
  }

  /**
   * Estimates the highest server ID from the chart values and the headless Service. The Service has one
   * address per pod, even if the pod's server is not listening yet.
   */
  async estimateHighestSidWithVolume(ownHost: string): Promise<number> {
    const serviceHost = isIP(ownHost) === 0 ? /^[^.]+\.(.+)/.exec(ownHost)?.[1] : undefined;
    const addresses =
      serviceHost === undefined ? [] : await lookup(serviceHost, { all: true }).catch(() => []);
    return Math.max(
      (await this.getDeclaredReplicas()) ?? this.#initialServerCount,
      (await this.#readChartValue("volumes")) ?? 0,
      addresses.filter(({ family }) => family === addresses[0].family).length,
    );
  }

  /**
   * Reads a number from the chart's mounted ConfigMap. The kubelet keeps the files up to date, so no service
   * account token is needed.
   */
  async #readChartValue(key: string): Promise<number | null> {
    const directory = this.#env["ZABRA_SIZE_DIR"];
    const text = directory ? (await readFile(`${directory}/${key}`, "utf8").catch(() => "")).trim() : "";
    return /^\d{1,3}$/.test(text) ? Number(text) : null;
  }

  /**
   * Fetches a resource in this pod's namespace from the API server. Resolves with null if it does not exist.
   */
  async #getResource(apiPath: string, resource: string, timeoutMs = requestTimeoutMs): Promise<unknown> {
    const { status, body } = await this.#request(apiPath, resource, timeoutMs).catch((error: unknown) => {
      throw new ZabraError(
        `cannot query the Kubernetes API server for ${resource}: ${getErrorMessage(error)}`,
        "mount the service account token in the pods and allow egress to the API server",
        { code: "NOT_NOW" },
      );
    });
    if (status === 200) return body;
    if (status === 404) return null;
    throw new ZabraError(
      `the Kubernetes API server returned status ${status} for ${resource}`,
      status === 403
        ? "grant the pods' service account a Role that allows it to get this StatefulSet, get pods and " +
            "list persistentvolumeclaims"
        : "check the health of the API server",
      { code: "NOT_NOW" },
    );
  }

  async #request(
    apiPath: string,
    resource: string,
    timeoutMs: number,
  ): Promise<{ status: number; body: unknown }> {
    const { KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port } = this.#env;
    if (host === undefined) throw new Error("KUBERNETES_SERVICE_HOST is not set");
    // Read the token for every request, because it is rotated periodically.
    const readServiceAccountFile = (name: string): Promise<string> =>
      readFile(`${serviceAccountDir}/${name}`, "utf8");
    const [token, ca, namespace] = [
      await readServiceAccountFile("token"),
      await readServiceAccountFile("ca.crt"),
      await readServiceAccountFile("namespace"),
    ];
    const path = `/${apiPath}/namespaces/${namespace.trim()}/${resource}`;
    const headers = { authorization: `Bearer ${token.trim()}`, accept: "application/json" };
    return new Promise((resolve, reject) => {
      get(
        { host, port, path, headers, ca: preferRoots(ca), signal: AbortSignal.timeout(Math.ceil(timeoutMs)) },
        (response) => {
          const { statusCode: status = 0 } = response;
          if (status === 200) return void json(response).then((body) => resolve({ status, body }), reject);
          response.on("error", reject).resume();
          resolve({ status, body: null });
        },
      )
        .on("socket", disableIssuerLookup)
        .on("error", reject);
    });
  }
}

function getField(value: unknown, ...fieldPath: readonly string[]): unknown {
  let currentValue = value;
  for (const name of fieldPath)
    currentValue =
      typeof currentValue === "object" && currentValue !== null ? Reflect.get(currentValue, name) : undefined;
  return currentValue;
}
