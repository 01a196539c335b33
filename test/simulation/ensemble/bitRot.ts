import type { QuorumConfig } from "../../../src/core/quorum/quorumConfig.ts";
import { repairPauseMs } from "../../../src/core/storage/damage.ts";
import type { FaultTools } from "./faultTools.ts";
import { dataFolder, FlippedBits } from "./flippedBits.ts";

const lookEveryMs = 100;
/** How long a damaged server that cannot repair itself waits for its operator. */
const operatorMs = 3000;

/**
 * Bit rot on one, two or all servers, while other faults go on. A damaged server gets no help if the others are a quorum:
 * it must be back by the end of the run. Else it must wait. Its operator then flips the bits back, so the run still shows
 * whether an acknowledged write is lost.
 */
export class BitRot {
  readonly #tools: FaultTools;
  readonly #bits = new Map<bigint, FlippedBits>();
  readonly #damagedSinceMs = new Map<bigint, number>();
  /** Servers that were damaged while all were down. The next leader needs a quorum without them. */
  readonly #withoutVote = new Set<bigint>();
  #isLooking = false;

  constructor(tools: FaultTools) {
    this.#tools = tools;
  }

  /** So many servers fall, or all. So many start with a damage that cannot pass for a torn write. */
  strike(count: number): void {
    const tools = this.#tools;
    const { sids, random } = tools;
    if (tools.isCatchingUp()) return;
    const first = random.below(sids.length);
    const victims = Array.from({ length: count }, (_, i) => sids[(first + i) % sids.length]);
    const fallen = random.chance(0.5) ? sids : victims;
    for (const sid of fallen) tools.kill(sid);
    for (const sid of victims) {
      if (random.chance(0.7)) this.#forgetRepairs(sid);
      if (random.chance(0.5)) this.#bitsOf(sid).inLogs(tools.disk(sid));
      else if (this.#bitsOf(sid).inSnapshots(tools.disk(sid)) && fallen.length === sids.length)
        this.#withoutVote.add(sid);
    }
    for (const sid of fallen) tools.later(random.below(600), () => tools.restart(sid));
  }

  /** One bit anywhere in the data of a server that is down. */
  flipAny(sid: bigint): void {
    this.#forgetRepairs(sid);
    this.#bitsOf(sid).anywhere(this.#tools.disk(sid));
  }

  /** A run is shorter than the pause between two repairs. */
  #forgetRepairs(sid: bigint): void {
    const disk = this.#tools.disk(sid);
    if (disk.contents(dataFolder).size > 0) disk.erase(`${dataFolder}/repairs`);
  }

  #bitsOf(sid: bigint): FlippedBits {
    if (!this.#isLooking) this.#lookLater();
    const bits = this.#bits.get(sid) ?? new FlippedBits(this.#tools.random);
    this.#bits.set(sid, bits);
    return bits;
  }

  /** A server begins to lead by this configuration. */
  leads(sid: bigint, config: QuorumConfig): void {
    if (this.#withoutVote.size > 0 && !this.#isQuorumWithout(config, this.#withoutVote))
      this.#tools.violated(
        `server ${sid} leads by the vote of damaged servers: ${[...this.#withoutVote].join(", ")}`,
      );
    this.#withoutVote.clear();
  }

  #isQuorumWithout(config: QuorumConfig, damaged: { has(sid: bigint): boolean }): boolean {
    return config.containsQuorum(new Set(this.#tools.sids.filter((sid) => !damaged.has(sid))));
  }

  hasFlips(sid: bigint): boolean {
    return this.#bits.get(sid)?.isEmpty === false;
  }

  /** What the operator does: the server starts again with whole files. */
  mend(sid: bigint): void {
    const tools = this.#tools;
    tools.kill(sid);
    this.#bits.get(sid)?.flipBack(tools.disk(sid));
    this.#forgetRepairs(sid);
    this.#withoutVote.delete(sid);
    this.#damagedSinceMs.delete(sid);
    tools.trace(sid, "gets its bits back");
    tools.later(100, () => tools.restart(sid));
  }

  #lookLater(): void {
    this.#isLooking = true;
    this.#tools.network.time.after(lookEveryMs, () => {
      for (const sid of this.#tools.sids) this.#look(sid);
      this.#lookLater();
    });
  }

  #look(sid: bigint): void {
    const tools = this.#tools;
    const data = tools.process(sid)?.data ?? null;
    if (data === null) return;
    // The last release has neither field.
    const { damage = null, repairsMs = [] } = data as Partial<typeof data>;
    if (damage === null) {
      if (this.#damagedSinceMs.delete(sid) && repairsMs.length > 0) tools.met("repairs");
      if (
        repairsMs.some((wallMs, i) => i > 0 && wallMs - repairsMs[i - 1] < repairPauseMs) &&
        !tools.hasClockJumped()
      )
        tools.violated(`server ${sid} has repaired itself twice within an hour`);
      return;
    }
    const { nowMs } = tools.network.time;
    const sinceMs = this.#damagedSinceMs.get(sid) ?? nowMs;
    this.#damagedSinceMs.set(sid, sinceMs);
    if (nowMs - sinceMs < operatorMs) return;
    const lacksQuorum = tools
      .configs()
      .some((config) => !this.#isQuorumWithout(config, this.#damagedSinceMs));
    if (!lacksQuorum && repairsMs.length === 0) return;
    tools.met(
      lacksQuorum ? "damaged servers that wait for a quorum" : "damaged servers that wait for an hour",
    );
    this.mend(sid);
  }
}
