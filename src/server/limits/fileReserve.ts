import type { Socket } from "node:net";
import { LineLimit } from "../../core/logLineLimit.ts";
import { openFilesLimit } from "./fileDescriptors.ts";
import type { Log } from "../log/log.ts";
import { steadyMs } from "../../node/realTime.ts";
import { getFileDescriptor } from "../../node/nodeInternals.ts";

/** File descriptors reserved for log, snapshot and epoch files, and for connections to other servers. */
const ownFilesMax = 32;
const peerFilesMax = 160;
/** Maximum fraction of the limit that each reserve may take, which matters when the limit is low. */
const shareMax = 1 / 8;
/** Interval for rereading the limit, because an operator may raise it while the process is running. */
const limitAgeMsMax = 10_000;

/**
 * Reserves file descriptors for the server so that clients cannot exhaust them. The server would have to exit
 * if it could not open its next log file.
 *
 * The kernel always assigns the lowest free descriptor number. Rejecting clients whose descriptor is close to
 * the limit therefore keeps the highest numbers free for the server, regardless of what else the process has
 * open. This avoids counting descriptors or reading /proc for each client.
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

  /** Returns whether a newly accepted client connection may stay open. Logs a warning if not. */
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
   * Returns whether a server-to-server connection may stay open: it must leave enough descriptors for the log
   * and snapshots. This also applies to peers that have not identified themselves.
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
   * Returns whether an HTTP connection is using a descriptor reserved for the server, because clients hold
   * all the others.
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
      // No descriptor was available to read the limit. Keep using the last known value.
    }
    return this.#limit;
  }
}

function reserved(limit: number, max: number): number {
  return Math.min(max, Math.ceil(limit * shareMax));
}
