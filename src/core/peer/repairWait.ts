import type { Clock } from "../clock.ts";
import { repairPauseMs } from "../storage/damage.ts";
import type { ZabraError } from "../zabraError.ts";
import type { PeerData } from "./peerData.ts";
import type { PeerPorts } from "./peerPorts.ts";

const forLeaderText =
  "it waits until a majority without it has a leader, and then takes that leader's data. Its own vote could " +
  "cost acknowledged writes";

/** What a member with damaged data waits for before its repair, and how it tells its operator. */
export class RepairWait {
  readonly #data: PeerData;
  readonly #ports: Pick<PeerPorts, "report">;
  readonly #clock: Clock;
  /** The damage that the operator has been told of. */
  #told: ZabraError | null = null;
  /** The end of the pause after the last repair, on the monotonic clock. */
  #untilMs = 0;

  constructor(data: PeerData, ports: Pick<PeerPorts, "report">, clock: Clock) {
    this.#data = data;
    this.#ports = ports;
    this.#clock = clock;
  }

  /** Why the member waits; null if its data is whole. */
  get text(): string | null {
    if (this.#data.damage === null) return null;
    const minutes = Math.ceil((this.#untilMs - this.#clock.monotonicMs) / 60_000);
    const why =
      minutes > 0
        ? `it has repaired itself within the last hour, and waits ${minutes} min before it does so again`
        : forLeaderText;
    return `the data of this member is damaged, so it does not vote: ${why}`;
  }

  /** The member is about to look for a leader. Returns when it may, on the monotonic clock. */
  looks(): number {
    const { damage, repairsMs } = this.#data;
    if (damage === null) return 0;
    if (damage === this.#told) return this.#untilMs;
    this.#told = damage;
    const { wallMs, monotonicMs } = this.#clock;
    const lastMs = repairsMs.at(-1) ?? Number.NEGATIVE_INFINITY;
    // If a clock was wrong, or the record cannot be read, the pause begins now.
    const sinceMs = lastMs <= wallMs ? wallMs - lastMs : 0;
    this.#untilMs = monotonicMs + Math.max(0, repairPauseMs - sinceMs);
    this.#ports.report("error", `${this.text}. The damage: ${damage.message}`);
    return this.#untilMs;
  }
}
