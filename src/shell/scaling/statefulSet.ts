import { readFile } from "node:fs/promises";
import { get } from "node:https";
import { json } from "node:stream/consumers";
import { errorText } from "../../core/thrown.ts";
import { ZabraError } from "../../core/zabraError.ts";
import type { Environment } from "../config/jvmOptionPlaces.ts";
import type { SizeSource } from "./sizeSource.ts";

/** Where Kubernetes puts the token of a pod, its namespace, and the authority of the API server. */
const accountFolder = "/var/run/secrets/kubernetes.io/serviceaccount";
const answerMsMax = 5000;

/** The StatefulSet of this pod, as the API server tells of it. The pod with the ordinal 0 is server 1. */
export class StatefulSet implements SizeSource {
  readonly name: string;
  readonly #set: string;
  readonly #env: Environment;

  constructor(set: string, env: Environment) {
    this.name = `the StatefulSet ${set}`;
    this.#set = set;
    this.#env = env;
  }

  async replicas(): Promise<number> {
    const set = await this.#get("apis/apps/v1", `statefulsets/${this.#set}`);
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

  /** A claim has the name of its template, a word without hyphen, followed by that of its pod. */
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

  command(replicas: bigint): string {
    return `kubectl scale statefulset/${this.#set} --replicas=${replicas}`;
  }

  /** Resolves with an object of this pod's namespace, or null if there is none. */
  async #get(group: string, what: string): Promise<unknown> {
    const { status, body } = await this.#ask(group, what).catch((error: unknown) => {
      throw new ZabraError(
        `the API server of Kubernetes cannot be asked for ${what}: ${errorText(error)}`,
        "the pod needs the token of its service account, and a way to the API server",
      );
    });
    if (status === 200) return body;
    if (status === 404) return null;
    throw new ZabraError(
      `the API server of Kubernetes answers ${status} when it is asked for ${what}`,
      status === 403 ? "give the service account of the pod the Role of kubernetes.yaml" : "see its log",
    );
  }

  async #ask(group: string, what: string): Promise<{ status: number; body: unknown }> {
    const { KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port } = this.#env;
    if (host === undefined) throw new Error("KUBERNETES_SERVICE_HOST is not set");
    // The token is replaced from time to time.
    const [token, ca, namespace] = await Promise.all(
      ["token", "ca.crt", "namespace"].map((name) => readFile(`${accountFolder}/${name}`, "utf8")),
    );
    const path = `/${group}/namespaces/${namespace.trim()}/${what}`;
    const headers = { authorization: `Bearer ${token.trim()}`, accept: "application/json" };
    return new Promise((resolve, reject) => {
      get({ host, port, path, headers, ca, signal: AbortSignal.timeout(answerMsMax) }, (answer) => {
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
