import type { Socket } from "node:net";
import { join } from "node:path";
import type { SnapshotStream } from "../../core/peer/peerDisk.ts";
import type { MasterLink } from "../../core/peer/peerPorts.ts";
import { errorText } from "../../core/thrown.ts";
import { ZabraError } from "../../core/zabraError.ts";
import type { Learner, LearnerPort } from "../../core/zab/learner/learner.ts";
import { wallMs } from "../../node/realTime.ts";
import { megabytes } from "../backup/takeBackup.ts";
import { sayProgress } from "../transfer/progressLine.ts";
import { impossible } from "./findEnsemble.ts";
import type { ObservedFolder } from "./observedFolder.ts";
import { SpooledSocket } from "./spooledSocket.ts";

/** Least time between two snapshots after the first one. */
const snapshotPauseMs = 3_600_000;

export interface LinkHost {
  /** The leader offers a snapshot. Returns whether it may replace the tree. */
  mayReplace(): boolean;
  /** The leader offers another snapshot too soon. Nobody is called until that time, in ms since 1970. */
  waits(untilMs: number): void;
  /** The observation cannot go on. The connection is closed. */
  failed(error: ZabraError): void;
}

/** A guest's link to its leader. It takes bytes at once, and limits size and number of snapshots. */
export class GentleLink implements MasterLink {
  /** The last port that was called. Null before the first call. */
  called: { readonly sid: bigint; readonly port: LearnerPort } | null = null;
  /** Whether a leader has sent anything, on any connection. */
  wasAnswered = false;
  /** Connections that a leader has accepted. */
  connectionCount = 0;
  readonly #link: MasterLink;
  readonly #folder: ObservedFolder;
  readonly #bytesMax: number;
  readonly #host: LinkHost;
  #spool: SpooledSocket | null = null;
  /** The snapshot that is being loaded, and whether its reader waits for bytes. */
  #snapshot: { isStarved: boolean } | null = null;
  #barredUntilMs = 0;

  /** @param bytesMax Limit for a snapshot, and for the transactions that wait on disk. */
  constructor(link: MasterLink, folder: ObservedFolder, bytesMax: number, host: LinkHost) {
    this.#link = link;
    this.#folder = folder;
    this.#bytesMax = bytesMax;
    this.#host = host;
  }

  dial(sid: bigint, learner: Learner, port: LearnerPort): void {
    // Each call would make the leader begin a snapshot. The learner gives up by itself.
    if (wallMs() < this.#barredUntilMs) return;
    this.called = { sid, port };
    this.#link.dial(sid, learner, port);
  }

  flushToLeader(learner: Learner): void {
    this.#link.flushToLeader(learner);
  }

  hangUp(): void {
    this.#snapshot = null;
    this.#link.hangUp();
  }

  /** Returns the stream that the packets of a new connection are read from. */
  stream(socket: Socket): SpooledSocket {
    const { path } = this.#folder;
    this.connectionCount++;
    this.#spool = new SpooledSocket(socket, join(path, "received"), {
      received: () => this.#checkSize(),
      isBusy: () => this.#snapshot?.isStarved === false,
      failed: (error) =>
        this.#host.failed(
          error instanceof ZabraError
            ? error
            : impossible(
                `${path} takes no more data (${errorText(error)})`,
                "make room, or change --data-dir",
              ),
        ),
    });
    return this.#spool;
  }

  #checkSize(): void {
    const spool = this.#spool;
    if (spool === null) return;
    this.wasAnswered = true;
    const isSnapshot = this.#snapshot !== null;
    if (isSnapshot) sayProgress(`the leader's snapshot: ${megabytes(spool.receivedBytes)} received`);
    if ((isSnapshot ? spool.receivedBytes : spool.fileBytes) <= this.#bytesMax) return;
    spool.destroy();
    const limit = this.#bytesMax < 1e6 ? `${this.#bytesMax} bytes` : megabytes(this.#bytesMax);
    this.#host.failed(
      isSnapshot
        ? impossible(
            `the leader's snapshot, with the writes of its time, is larger than ${limit}`,
            "raise --max-snapshot to take it",
          )
        : impossible(
            `more than ${limit} of transactions wait, because this machine applies them too slowly`,
            "use a faster one, or raise --max-snapshot",
          ),
    );
  }

  beginSnapshot(): SnapshotStream | null {
    const stream = this.#link.beginSnapshot();
    if (stream === null) return null;
    if (!this.#host.mayReplace() || !this.#takeTurn()) {
      // The learner hears of it as of any lost connection, in a later input.
      this.#spool?.destroy();
      return null;
    }
    const snapshot = { isStarved: false };
    this.#snapshot = snapshot;
    return {
      next: async () => {
        snapshot.isStarved = true;
        const piece = await stream.next();
        snapshot.isStarved = false;
        return piece;
      },
      end: (rest) => {
        this.#snapshot = null;
        stream.end(rest);
      },
      fail: (reason) => stream.fail(reason),
    };
  }

  /** Notes a snapshot in the folder, so that restarts count too. Returns false if it comes too soon. */
  #takeTurn(): boolean {
    const { hadSnapshot = false, snapshotMs = -Infinity } = this.#folder.notes;
    const now = wallMs();
    // After a clock was set back, the hour counts from now.
    const dueMs = Math.min(snapshotMs, now) + snapshotPauseMs;
    try {
      if (now >= dueMs) this.#folder.note(hadSnapshot ? { snapshotMs: now } : { hadSnapshot: true });
      else if (snapshotMs > now) this.#folder.note({ snapshotMs: now });
    } catch (error) {
      this.#host.failed(impossible(errorText(error), "make room, or change --data-dir"));
      return false;
    }
    if (now >= dueMs) return true;
    this.#barredUntilMs = dueMs;
    this.#host.waits(dueMs);
    return false;
  }
}
