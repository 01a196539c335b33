import type { Clock } from "../clock.ts";
import { repairPauseMs } from "../storage/damage.ts";
import type { ZabraError } from "../zabraError.ts";
import type { PeerData } from "./peerData.ts";
import type { PeerPorts } from "./peerPorts.ts";

const forLeaderText =
  "it waits until a majority without it has a leader, and then takes that leader's data. Its own vote could " +
  "cost acknowledged writes";

/**
 * Determines how long a peer with corrupt data must wait before repairing it, and reports the reason to the
 * operator.
 */
export class RepairWait {
  readonly #data: PeerData;
  readonly #ports: Pick<PeerPorts, "report">;
  readonly #clock: Clock;
  /** The corruption error that has already been logged. */
  #told: ZabraError | null = null;
  /** Monotonic time at which the cooldown after the last repair ends. */
  #untilMs = 0;

  constructor(data: PeerData, ports: Pick<PeerPorts, "report">, clock: Clock) {
    this.#data = data;
    this.#ports = ports;
    this.#clock = clock;
  }

  /** The reason the peer is waiting, or null if its data is intact. */
  get text(): string | null {
    if (this.#data.damage === null) return null;
    const minutes = Math.ceil((this.#untilMs - this.#clock.monotonicMs) / 60_000);
    const why =
      minutes > 0
        ? `it has repaired itself within the last hour, and waits ${minutes} min before it does so again`
        : forLeaderText;
    return `the data of this member is damaged, so it does not vote: ${why}`;
  }

  /** Called before the peer starts an election. Returns the earliest monotonic time at which it may do so. */
  looks(): number {
    const { damage, repairsMs } = this.#data;
    if (damage === null) return 0;
    if (damage === this.#told) return this.#untilMs;
    this.#told = damage;
    const { wallMs, monotonicMs } = this.#clock;
    const lastMs = repairsMs.at(-1) ?? Number.NEGATIVE_INFINITY;
    // If the clock was wrong or the repair record is unreadable, start the cooldown from the current time.
    const sinceMs = lastMs <= wallMs ? wallMs - lastMs : 0;
    this.#untilMs = monotonicMs + Math.max(0, repairPauseMs - sinceMs);
    this.#ports.report("error", `${this.text}. The damage: ${damage.message}`);
    return this.#untilMs;
  }
}
