import type { Socket } from "node:net";
import { LineLimit } from "../../core/logLineLimit.ts";
import { openFilesLimit } from "./fileDescriptors.ts";
import type { Log } from "../log/log.ts";
import { steadyMs } from "../../node/realTime.ts";
import { getFileDescriptor } from "../../node/nodeInternals.ts";

/** Number of open files reserved for the log, snapshots and epochs, and for connections to other servers. */
const ownFilesMax = 32;
const peerFilesMax = 160;
/** If the limit is low, each reserve takes at most this share of it. */
const shareMax = 1 / 8;
/** The limit is read again after this time, because an operator may raise it while the process runs. */
const limitAgeMsMax = 10_000;

/**
 * Reserves open files for the server itself, so that clients cannot use them all up. A log that cannot open
 * its next file would end the server.
 *
 * The system gives each new file the lowest free descriptor number. So if no client has a number near the
 * limit, those numbers stay free for the server, whatever else the process has open. Nothing has to be
 * counted, and /proc is not read for each client.
 */
export class FileReserve {
  readonly #log: Log;
  readonly #isMember: boolean;
  readonly #readLimit: () => number | null;
  readonly #lines = new LineLimit();
  #limit: number | null = null;
  #limitReadMs = -Infinity;

  constructor(log: Log, isMember: boolean, readLimit: () => number | null = openFilesLimit) {
    this.#log = log;
    this.#isMember = isMember;
    this.#readLimit = readLimit;
  }

  /** Whether a client that was just accepted may stay. Logs a warning if not. */
  admitsClient(socket: Socket): boolean {
    const limit = this.#limitNow();
    const number = getFileDescriptor(socket);
    if (limit === null || number === null) return true;
    const kept = reserved(limit, ownFilesMax) + (this.#isMember ? reserved(limit, peerFilesMax) : 0);
    if (number < limit - kept) return true;
    this.#warn(
      "clients",
      `too many open files: ${number} of ${limit} are in use, and the rest is kept for the server itself; new clients are ` +
        "refused. Raise the limit (ulimit -n, LimitNOFILE= of a systemd unit), or bound clients by maxClientCnxns and maxCnxns",
    );
    return false;
  }

  /**
   * Whether a connection on a port between servers may stay: it must leave enough files for the log and
   * snapshots. This includes callers that have not said who they are.
   */
  admitsPeer(socket: Socket): boolean {
    const limit = this.#limitNow();
    const number = getFileDescriptor(socket);
    if (limit === null || number === null || number < limit - reserved(limit, ownFilesMax)) return true;
    this.#warn(
      "peers",
      `too many open files: ${number} of ${limit} are in use; on the ports between servers, callers that have not ` +
        "said who they are are cut off. Raise the limit (ulimit -n, LimitNOFILE= of a systemd unit)",
    );
    return false;
  }

  /**
   * Whether a connection of an HTTP port has taken a file that is kept for the server itself, since clients
   * use all the others.
   */
  isScarce(socket: Socket): boolean {
    const limit = this.#limitNow();
    const number = getFileDescriptor(socket);
    return limit !== null && number !== null && number >= limit - reserved(limit, ownFilesMax);
  }

  /** Logs that a connection could not be accepted. Only this connection is lost; the port stays open. */
  acceptFailed(port: string, error: Error): void {
    this.#warn(port, `${port}: a connection could not be accepted: ${error.message}`);
  }

  #warn(subject: string, message: string): void {
    const omitted = this.#lines.take(subject, steadyMs());
    if (omitted !== null) this.#log.warn({ omitted }, message);
  }

  #limitNow(): number | null {
    const now = steadyMs();
    if (now - this.#limitReadMs < limitAgeMsMax) return this.#limit;
    this.#limitReadMs = now;
    try {
      this.#limit = this.#readLimit();
    } catch {
      // There was no free descriptor to read the limit with. The last known limit stays in use.
    }
    return this.#limit;
  }
}

function reserved(limit: number, max: number): number {
  return Math.min(max, Math.ceil(limit * shareMax));
}
