import type { Clock } from "../clock.ts";
import type { Leader } from "../zab/leader/leader.ts";
import type { PeerPorts } from "./peerPorts.ts";
import type { PeerOptions } from "./peerOptions.ts";

interface Restore {
  /** The zxid of the restored state. */
  readonly zxid: bigint;
  /** The peers that were reachable when the restore started. */
  readonly members: readonly bigint[];
  readonly ended: (isRestored: boolean) => void;
  /**
   * Deadline after which the restore stops waiting for peers that have not reconnected. Null until a quorum
   * has the state.
   */
  absentUntilMs: number | null;
}

/**
 * Tracks a restore of the entire ensemble. The restore starts when the leader replaces its data and ends when
 * all previously reachable peers serve the restored state.
 */
export class Restoring {
  readonly #setup: PeerOptions;
  readonly #ports: PeerPorts;
  readonly #clock: Clock;
  /** Null if no restore is in progress on this server. */
  #restore: Restore | null = null;

  constructor(setup: PeerOptions, ports: PeerPorts, clock: Clock) {
    this.#setup = setup;
    this.#ports = ports;
    this.#clock = clock;
  }

  get isUnderWay(): boolean {
    return this.#restore !== null;
  }

  /** Whether a quorum has the restored state, so that it cannot be lost. */
  get isSafe(): boolean {
    return this.#restore !== null && this.#restore.absentUntilMs !== null;
  }

  /**
   * @param ended Called once. The argument is false if another leader reverted this server to its old data.
   */
  begin(zxid: bigint, { learners }: Leader, ended: (isRestored: boolean) => void): void {
    const members = Array.from(learners)
      .filter(({ phase }) => phase === "serving")
      .map(({ sid }) => sid);
    this.#restore = { zxid, members, ended, absentUntilMs: null };
  }

  /**
   * Called when the first role after the restore is established, which means that a quorum has this server's
   * data.
   * @param isRestored Whether that data is still the restored state.
   */
  established(isRestored: boolean): void {
    const restore = this.#restore;
    if (restore === null) return;
    if (!isRestored) return this.end(false);
    // Until this point, another leader could have reverted this server to its old state.
    this.#ports.disk.dropLogs(restore.zxid);
    const { initLimit, tickTimeMs } = this.#setup;
    restore.absentUntilMs = this.#clock.monotonicMs + initLimit * tickTimeMs;
  }

  /**
   * Ends the restore if there are no more peers to wait for. The deadline does not apply to a peer that is
   * still syncing. `leader` is null if this server is not the leader.
   */
  awaitMembers(leader: Leader | null): void {
    const restore = this.#restore;
    if (restore === null || restore.absentUntilMs === null) return;
    if (leader === null) return this.end(true);
    const isLate = this.#clock.monotonicMs >= restore.absentUntilMs;
    const lacking = restore.members.filter((sid) => leader.learners.of(sid)?.servesClients !== true);
    if (lacking.some((sid) => !isLate || leader.learners.of(sid) !== undefined)) return;
    for (const sid of lacking)
      this.#ports.report("warn", `server ${sid} is away and gets the restored state when it comes back`);
    this.end(true);
  }

  end(isRestored: boolean): void {
    const restore = this.#restore;
    this.#restore = null;
    restore?.ended(isRestored);
  }
}
