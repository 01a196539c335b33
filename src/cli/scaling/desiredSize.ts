import { ZabraError } from "../../core/zabraError.ts";
import { steadyMs } from "../../node/realTime.ts";
import type { SizeSource } from "./sizeSource.ts";

/** Maximum time for pods to terminate after a scale-down that began just before an outage. */
const terminationMsMax = 60_000;

/**
 * The desired ensemble size. If the size source has failed, this is only an estimate, and no member may be
 * removed.
 */
export type Size =
  | { readonly error: null; readonly replicas: number }
  | {
      readonly error: ZabraError;
      /** Null if neither the source nor a Helm release has provided a size. */
      readonly replicas: number | null;
      /** The highest server ID that may become a member. */
      readonly joinLimit: number;
    };

/** Tracks the desired size through outages of its source. */
export class DesiredSize {
  readonly #source: SizeSource;
  /** The last size that the source returned, and the size that the Helm release declared at that time. */
  #last: { readonly replicas: number; readonly declared: number | null } | null = null;
  #outage: { readonly error: ZabraError; readonly sinceMs: number } | null = null;
  #isRetrying = false;

  constructor(source: SizeSource) {
    this.#source = source;
  }

  /** When the current outage began, or null if the source is available. */
  get failingSinceMs(): number | null {
    return this.#outage?.sinceMs ?? null;
  }

  /**
   * Returns the desired size. During an outage, retries in the background so that an unresponsive source does
   * not block the caller.
   */
  async read(members: readonly bigint[]): Promise<Size> {
    let outage = this.#outage;
    if (outage !== null) this.#retry(members);
    else {
      const answer = await this.#query(members);
      if (typeof answer === "number") return { error: null, replicas: answer };
      outage = answer;
    }
    const [declared, last] = [await this.#source.declaredReplicas(), this.#last];
    const replicas = last !== null && last.declared === declared ? last.replicas : declared;
    // A server that has just been removed still follows the leader, and must not be added back as a member.
    const mayBeShrinking = last !== null && steadyMs() - outage.sinceMs < terminationMsMax;
    const joinLimit = mayBeShrinking ? 0 : (replicas ?? this.#source.defaultJoinLimit);
    return { error: outage.error, replicas, joinLimit };
  }

  #retry(members: readonly bigint[]): void {
    if (this.#isRetrying) return;
    this.#isRetrying = true;
    void this.#query(members).finally(() => (this.#isRetrying = false));
  }

  async #query(members: readonly bigint[]): Promise<number | { error: ZabraError; sinceMs: number }> {
    const startMs = steadyMs();
    try {
      const replicas = await this.#source.replicas(members);
      this.#last = { replicas, declared: await this.#source.declaredReplicas() };
      this.#outage = null;
      return replicas;
    } catch (thrown) {
      const error = thrown instanceof ZabraError ? thrown : new ZabraError(String(thrown));
      return (this.#outage = { error, sinceMs: this.#outage?.sinceMs ?? startMs });
    }
  }
}
