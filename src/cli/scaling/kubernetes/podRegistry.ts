import type { QuorumServer } from "../../../core/zab/quorum/quorumServer.ts";
import { clearTimeout, setTimeout } from "../../../node/realTime.ts";
import type { MemberRegistry } from "../../../server/peers/hostResolver.ts";
import { maxSid } from "../problemReporter.ts";

/** The Kubernetes API queries that `PodRegistry` needs. Any query may reject or hang. */
export interface PodSource {
  getReplicas(members: readonly bigint[]): Promise<number>;
  /**
   * Returns the IP addresses of a server's pod. The result is empty if the pod has no address or `host` is
   * not its DNS name.
   */
  getPodAddresses(sid: bigint, host: string): Promise<readonly string[]>;
}

/** Maximum time that a connection waits for the API server before it falls back to DNS. */
const lookupTimeoutMs = 500;
/** How long responses and errors are cached, to limit the load on the API server. */
const responseTtlMs = 200;
const errorTtlMs = 10_000;

/**
 * Resolves the members' host names through the Kubernetes API server. A pod gets a new address each time it
 * starts, and CoreDNS keeps serving the stale record or a cached negative response for up to 30 s. During
 * that time, the other servers could neither reach the pod nor match its certificate to its address. After an
 * API server failure, lookups fall back to DNS immediately until the API server responds again.
 */
export class PodRegistry implements MemberRegistry {
  readonly #source: PodSource;
  readonly #getHost: (sid: bigint) => string;
  readonly #cachedQueries = new Map<string, Promise<readonly string[]>>();
  #isApiServerAvailable = true;

  constructor(source: PodSource, getServer: (sid: bigint) => QuorumServer) {
    this.#source = source;
    this.#getHost = (sid) => getServer(sid).addresses[0].host;
  }

  listHosts(): Promise<readonly string[]> {
    return this.#query("", async () => {
      const length = Math.min(await this.#source.getReplicas([]), maxSid);
      return Array.from({ length }, (_, ordinal) => this.#getHost(BigInt(ordinal + 1)));
    });
  }

  async resolve(host: string): Promise<readonly string[]> {
    const ordinal = /^[^.]+-(\d{1,3})\./.exec(host)?.[1];
    if (ordinal === undefined) return [];
    const sid = BigInt(ordinal) + 1n;
    // Ignore a pod with the same name in another namespace.
    if (this.#getHost(sid) !== host) return [];
    return this.#query(host, () => this.#source.getPodAddresses(sid, host));
  }

  async #query(key: string, sendQuery: () => Promise<readonly string[]>): Promise<readonly string[]> {
    const query = this.#cachedQueries.get(key) ?? this.#startQuery(key, sendQuery);
    if (!this.#isApiServerAvailable) return [];
    return new Promise((resolve) => {
      const timer = setTimeout(() => {
        this.#isApiServerAvailable = false;
        resolve([]);
      }, lookupTimeoutMs);
      void query.then(resolve).finally(() => clearTimeout(timer));
    });
  }

  #startQuery(key: string, sendQuery: () => Promise<readonly string[]>): Promise<readonly string[]> {
    const cacheResult = (result: readonly string[] | null): readonly string[] => {
      this.#isApiServerAvailable = result !== null;
      setTimeout(() => this.#cachedQueries.delete(key), result === null ? errorTtlMs : responseTtlMs).unref();
      return result ?? [];
    };
    const query = sendQuery().then(cacheResult, () => cacheResult(null));
    this.#cachedQueries.set(key, query);
    return query;
  }
}
