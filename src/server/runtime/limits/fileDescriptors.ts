import { execFileSync } from "node:child_process";
import { opendirSync, readFileSync, statSync } from "node:fs";
import type { Socket } from "node:net";
import { monotonicMs } from "../../../node/realTime.ts";
import { getFileDescriptor } from "../../../node/runtimeInternals.ts";
import { LogRateLimiter } from "../../../util/logRateLimiter.ts";
import type { Log } from "../../log/logger.ts";

export interface FileDescriptorCounts {
  readonly openFileDescriptorCount: number;
  readonly maxFileDescriptorCount: number;
}

/** Placeholder values for platforms that do not report descriptor counts. */
export const unknownDescriptorCounts: FileDescriptorCounts = {
  openFileDescriptorCount: -1,
  maxFileDescriptorCount: -1,
};

const descriptorDir = "/proc/self/fd";
/** Number of descriptors to count before yielding. */
const descriptorsPerBatch = 256;

/**
 * Counts this process's open file descriptors. Yields undefined after each batch so that the caller can
 * pause, and finally yields the count and the limit.
 */
export function* countFileDescriptors(): Generator<FileDescriptorCounts | undefined> {
  try {
    const maxCount = readLimitFromProc();
    // Since Linux 6.2, the size of this directory is the number of open descriptors.
    let count = statSync(descriptorDir).size;
    if (count === 0) for (count of countEntries(descriptorDir)) yield undefined;
    yield { openFileDescriptorCount: count, maxFileDescriptorCount: maxCount ?? -1 };
  } catch {
    yield unknownDescriptorCounts;
  }
}

/**
 * Counts the entries of a directory such as /proc/self/fd, excluding the descriptor used to read it. Yields
 * the running count after each batch and the total at the end.
 */
export function* countEntries(path: string): Generator<number> {
  const dir = opendirSync(path, { bufferSize: descriptorsPerBatch });
  try {
    let count = -1;
    while (dir.readSync() !== null) if (++count % descriptorsPerBatch === 0) yield count;
    yield count;
  } finally {
    dir.closeSync();
  }
}

/** Reads the open file limit from /proc. Throws if /proc is unavailable or no file descriptor is free. */
function readLimitFromProc(): number | null {
  const match = /^Max open files\s+(\d+)/m.exec(readFileSync("/proc/self/limits", "utf8"));
  return match === null ? null : Number(match[1]);
}

/**
 * The open file limit that a child shell inherits and reports with `ulimit -n`. Cached because it rarely
 * changes.
 */
let cachedShellLimit: number | null | undefined;

/** Returns the open file limit of this process, or null if it is unlimited or unknown. */
function getOpenFileLimit(): number | null {
  if (process.platform === "linux") return readLimitFromProc();
  if (process.platform === "win32") return null;
  if (cachedShellLimit === undefined) {
    const output = execFileSync("/bin/sh", ["-c", "ulimit -n"], { encoding: "utf8" });
    cachedShellLimit = /^\d+\s*$/.test(output) ? Number(output) : null;
  }
  return cachedShellLimit;
}

/** File descriptors reserved for log, snapshot and epoch files, and for connections to other servers. */
const maxStorageDescriptors = 32;
const maxPeerDescriptors = 160;
/** Maximum fraction of the limit that each reserve may take, which matters when the limit is low. */
const maxReserveFraction = 1 / 8;
/** Interval for rereading the limit, because an operator may raise it while the process is running. */
const limitRefreshIntervalMs = 10_000;

/**
 * Reserves file descriptors for the server so that clients cannot exhaust them. The server would have to exit
 * if it could not open its next log file.
 *
 * The kernel always assigns the lowest free descriptor number. Rejecting clients whose descriptor is close to
 * the limit therefore keeps the highest numbers free for the server, regardless of what else the process has
 * open. This avoids counting descriptors or reading /proc for each client.
 */
export class DescriptorReserve {
  readonly #log: Log;
  readonly #isEnsembleMember: boolean;
  readonly #readLimit: () => number | null;
  readonly #logLimiter = new LogRateLimiter();
  /** Called for each client that `canAcceptClient` rejects, with the open file limit. */
  onClientRejected: (limit: number) => void = () => undefined;
  #limit: number | null = null;
  #limitReadAtMs = -Infinity;

  constructor(log: Log, isEnsembleMember: boolean, readLimit: () => number | null = getOpenFileLimit) {
    this.#log = log;
    this.#isEnsembleMember = isEnsembleMember;
    this.#readLimit = readLimit;
  }

  /**
   * Returns true if a newly accepted client connection may stay open. Otherwise logs a warning and returns
   * false.
   */
  canAcceptClient(socket: Socket): boolean {
    const limit = this.#getLimit();
    const fd = getFileDescriptor(socket);
    if (limit === null || fd === null) return true;
    const reservedCount =
      computeReserve(limit, maxStorageDescriptors) +
      (this.#isEnsembleMember ? computeReserve(limit, maxPeerDescriptors) : 0);
    if (fd < limit - reservedCount) return true;
    this.onClientRejected(limit);
    this.#warn(
      "clients",
      `too many open files: ${fd} of ${limit} are in use and the rest are reserved for the server; ` +
        "rejecting new clients. Raise the limit (ulimit -n, or LimitNOFILE= in a systemd unit), or limit " +
        "clients with maxClientCnxns and maxCnxns. To find a leak, use the AdminServer command top_clients",
    );
    return false;
  }

  /**
   * Returns whether a server-to-server connection may stay open, which requires that enough descriptors
   * remain for the log and snapshots. This also applies to peers that have not identified themselves.
   */
  canAcceptPeer(socket: Socket): boolean {
    const limit = this.#getLimit();
    const fd = getFileDescriptor(socket);
    if (limit === null || fd === null || fd < limit - computeReserve(limit, maxStorageDescriptors))
      return true;
    this.#warn(
      "peers",
      `too many open files: ${fd} of ${limit} are in use; closing unidentified connections on the ` +
        "server-to-server ports. Raise the limit (ulimit -n, or LimitNOFILE= in a systemd unit)",
    );
    return false;
  }

  /**
   * Returns whether an HTTP connection is using a descriptor reserved for the server, which happens when
   * clients hold all unreserved descriptors.
   */
  isUsingReserve(socket: Socket): boolean {
    const limit = this.#getLimit();
    const fd = getFileDescriptor(socket);
    return limit !== null && fd !== null && fd >= limit - computeReserve(limit, maxStorageDescriptors);
  }

  /** Logs that a connection could not be accepted. Only this connection is lost; the port stays open. */
  onAcceptError(portName: string, error: Error): void {
    this.#warn(portName, `${portName}: cannot accept a connection: ${error.message}`);
  }

  #warn(key: string, message: string): void {
    const omittedCount = this.#logLimiter.tryAcquire(key, monotonicMs());
    if (omittedCount !== null) this.#log.warn({ omitted: omittedCount }, message);
  }

  #getLimit(): number | null {
    const nowMs = monotonicMs();
    if (nowMs - this.#limitReadAtMs < limitRefreshIntervalMs) return this.#limit;
    this.#limitReadAtMs = nowMs;
    try {
      this.#limit = this.#readLimit();
    } catch {
      // No descriptor was available to read the limit. Keep using the last known value.
    }
    return this.#limit;
  }
}

function computeReserve(limit: number, maxCount: number): number {
  return Math.min(maxCount, Math.ceil(limit * maxReserveFraction));
}
