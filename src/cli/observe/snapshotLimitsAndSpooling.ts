import { closeSync, ftruncateSync, openSync, readSync, rmSync } from "node:fs";
import type { Socket } from "node:net";
import { join } from "node:path";
import { Duplex } from "node:stream";
import type { Learner, LearnerPort } from "../../core/zab/learner/learner.ts";
import type { SnapshotStream } from "../../core/zab/peer/peerDisk.ts";
import type { MasterConnection } from "../../core/zab/peer/peerIo.ts";
import { writeFully } from "../../node/durableWrites.ts";
import { clearTimeout, setImmediate, setTimeout, wallMs } from "../../node/realTime.ts";
import type { PacketStream } from "../../server/peers/packetSocket.ts";
import { collectGarbage, getHeapUsage, getProcessUsage } from "../../server/runtime/limits/memoryMonitor.ts";
import { formatMegabytes } from "../../util/byteSizes.ts";
import { getErrorMessage } from "../../util/errorInspection.ts";
import { ZabraError } from "../../util/zabraError.ts";
import { setProgress } from "../terminal/progress.ts";
import type { ObserverDataDir } from "./dataDirectory.ts";
import { createFailure } from "./discoverEnsemble.ts";

/**
 * Number of bytes after which memory usage is checked. The periodic check is not enough, because a snapshot
 * can fill the heap between two checks.
 */
const memoryCheckIntervalBytes = 1 << 20;
/**
 * Maximum number of bytes passed to the consumer per event-loop iteration. Node reads up to eight times as
 * much from the socket, so the socket is always drained faster than the data is consumed.
 */
const maxBytesPerIteration = 256 * 1024;
const endPollIntervalMs = 20;

export interface SpoolListener {
  /** Called when data arrives. The callback may destroy the stream. */
  onData(): void;
  /** Returns whether the consumer is still processing data that would be lost if the stream ended now. */
  isBusy(): boolean;
  /** Called when the spool file cannot be written or read. The stream is already destroyed. */
  onError(error: unknown): void;
}

/**
 * Reads from the leader's socket as fast as data arrives, and spools to a file any data that the consumer is
 * not ready for. A ZooKeeper leader has an unbounded queue per learner, so it must never wait for this
 * process to load a snapshot or apply transactions. All spooled data is delivered before the stream ends.
 */
export class SpooledSocket extends Duplex implements PacketStream {
  /** Total number of bytes received from the socket. */
  receivedBytes = 0;
  readonly #socket: Socket;
  readonly #spoolPath: string;
  readonly #listener: SpoolListener;
  #fd: number | null = null;
  /** The unread part of the spool file extends from `#readOffset` to `#writeOffset`. */
  #readOffset = 0;
  #writeOffset = 0;
  #bytesThisIteration = 0;
  #bytesSinceMemoryCheck = 0;
  #isReadRequested = false;
  #isDrainScheduled = false;
  #isSocketClosed = false;
  #endTimer: NodeJS.Timeout | undefined;

  /** @param path The path of the spool file, which is unlinked immediately after it is created. */
  constructor(socket: Socket, path: string, listener: SpoolListener) {
    super();
    this.#socket = socket;
    this.#spoolPath = path;
    this.#listener = listener;
    socket.on("data", (chunk: Buffer) => this.#runGuarded(() => this.#handleData(chunk)));
    socket.on("error", () => undefined);
    socket.on("close", () => {
      this.#isSocketClosed = true;
      this.#scheduleDrain();
    });
  }

  /** Number of spooled bytes that have not been passed to the consumer yet. */
  get pendingBytes(): number {
    return this.#writeOffset - this.#readOffset;
  }

  /** Size of the spool file, which is truncated when the consumer catches up. */
  get fileBytes(): number {
    return this.#writeOffset;
  }

  setNoDelay(enable: boolean): void {
    this.#socket.setNoDelay(enable);
  }

  setKeepAlive(enable: boolean, initialDelayMs: number): void {
    this.#socket.setKeepAlive(enable, initialDelayMs);
  }

  #handleData(chunk: Buffer): void {
    this.receivedBytes += chunk.length;
    this.#scheduleDrain();
    if (this.pendingBytes === 0 && this.#isReadRequested && this.#bytesThisIteration < maxBytesPerIteration)
      this.#deliver(chunk);
    else {
      writeFully(this.#getSpoolFd(), chunk, this.#writeOffset);
      this.#writeOffset += chunk.length;
    }
    this.#listener.onData();
  }

  #getSpoolFd(): number {
    if (this.#fd !== null) return this.#fd;
    this.#fd = openSync(this.#spoolPath, "w+", 0o600);
    // Unlink the file so that it is never left behind, however the process exits.
    rmSync(this.#spoolPath);
    return this.#fd;
  }

  #deliver(chunk: Buffer): void {
    this.#bytesSinceMemoryCheck += chunk.length;
    if (this.#bytesSinceMemoryCheck >= memoryCheckIntervalBytes) {
      this.#bytesSinceMemoryCheck = 0;
      checkMemory();
    }
    this.#bytesThisIteration += chunk.length;
    this.#isReadRequested = false;
    // `push` may call `_read` synchronously.
    if (this.push(chunk)) this.#isReadRequested = true;
  }

  #scheduleDrain(): void {
    if (this.#isDrainScheduled) return;
    this.#isDrainScheduled = true;
    setImmediate(() => this.#runGuarded(() => this.#drain()));
  }

  #drain(): void {
    this.#isDrainScheduled = false;
    this.#bytesThisIteration = 0;
    if (this.pendingBytes === 0) return this.#endIfClosed();
    if (!this.#isReadRequested) return;
    const buffer = Buffer.allocUnsafe(Math.min(this.pendingBytes, maxBytesPerIteration));
    const bytesRead = readSync(this.#getSpoolFd(), buffer, 0, buffer.length, this.#readOffset);
    this.#readOffset += bytesRead;
    if (this.pendingBytes === 0) {
      ftruncateSync(this.#getSpoolFd());
      this.#readOffset = this.#writeOffset = 0;
    }
    this.#scheduleDrain();
    this.#deliver(buffer.subarray(0, bytesRead));
  }

  #endIfClosed(): void {
    if (!this.#isSocketClosed) return;
    clearTimeout(this.#endTimer);
    if (this.readableLength === 0 && !this.#listener.isBusy()) this.push(null);
    else this.#endTimer = setTimeout(() => this.#scheduleDrain(), endPollIntervalMs);
  }

  #runGuarded(callback: () => void): void {
    if (this.destroyed) return;
    try {
      callback();
    } catch (error) {
      this.destroy();
      this.#listener.onError(error);
    }
  }

  override _read(): void {
    this.#isReadRequested = true;
    if (this.pendingBytes > 0) this.#scheduleDrain();
  }

  override _write(chunk: Buffer, _encoding: string, callback: () => void): void {
    if (this.#socket.writable) this.#socket.write(chunk);
    callback();
  }

  override _destroy(error: Error | null, callback: (error: Error | null) => void): void {
    this.#socket.destroy();
    clearTimeout(this.#endTimer);
    if (this.#fd !== null) closeSync(this.#fd);
    this.#fd = null;
    callback(error);
  }
}

/** Minimum interval between snapshot transfers. The initial snapshot does not count toward this limit. */
const minSnapshotIntervalMs = 3_600_000;

interface LeaderLinkListener {
  /** Called when the leader offers a snapshot. Returns whether the snapshot may replace the tree. */
  onSnapshotOffered(): boolean;
  /**
   * Called when the leader offers another snapshot too soon. The observer does not reconnect until `untilMs`,
   * in Unix milliseconds.
   */
  onRateLimited(untilMs: number): void;
  /** Called on a fatal error. The connection is already closed. */
  onError(error: ZabraError): void;
}

/**
 * The observer's connection to the leader. It drains the socket immediately and limits the size and frequency
 * of snapshots.
 */
export class RateLimitedLeaderLink implements MasterConnection {
  /** The most recently dialed port, or null before the first attempt. */
  lastDialed: { readonly sid: bigint; readonly port: LearnerPort } | null = null;
  /** Whether any leader has sent data on any connection. */
  hasReceivedData = false;
  /** Number of connections that a leader has accepted. */
  connectionCount = 0;
  readonly #link: MasterConnection;
  readonly #dataDir: ObserverDataDir;
  readonly #maxBytes: number;
  readonly #listener: LeaderLinkListener;
  #spool: SpooledSocket | null = null;
  /** The state of the snapshot being loaded, or null if no snapshot is being loaded. */
  #snapshot: { isWaitingForData: boolean } | null = null;
  #blockedUntilMs = 0;

  /** @param maxBytes Size limit for a snapshot, and for the transaction backlog that is spooled to disk. */
  constructor(
    link: MasterConnection,
    dataDir: ObserverDataDir,
    maxBytes: number,
    listener: LeaderLinkListener,
  ) {
    this.#link = link;
    this.#dataDir = dataDir;
    this.#maxBytes = maxBytes;
    this.#listener = listener;
  }

  dial(sid: bigint, learner: Learner, port: LearnerPort): void {
    // Do not connect while rate limited, because every connection would make the leader start a snapshot. The
    // learner's connection attempt simply times out.
    if (wallMs() < this.#blockedUntilMs) return;
    this.lastDialed = { sid, port };
    this.#link.dial(sid, learner, port);
  }

  flushToLeader(learner: Learner): void {
    this.#link.flushToLeader(learner);
  }

  disconnect(): void {
    this.#snapshot = null;
    this.#link.disconnect();
  }

  /** Wraps a new connection in the stream from which its packets are read. */
  wrapSocket(socket: Socket): SpooledSocket {
    const { path } = this.#dataDir;
    this.connectionCount++;
    this.#spool = new SpooledSocket(socket, join(path, "received"), {
      onData: () => this.#enforceSizeLimit(),
      isBusy: () => this.#snapshot?.isWaitingForData === false,
      onError: (error) =>
        this.#listener.onError(
          error instanceof ZabraError
            ? error
            : createFailure(
                `cannot write to ${path} (${getErrorMessage(error)})`,
                "free up disk space, or change --data-dir",
              ),
        ),
    });
    return this.#spool;
  }

  #enforceSizeLimit(): void {
    const spool = this.#spool;
    if (spool === null) return;
    this.hasReceivedData = true;
    const isSnapshot = this.#snapshot !== null;
    if (isSnapshot) setProgress(`receiving the leader's snapshot: ${formatMegabytes(spool.receivedBytes)}`);
    if ((isSnapshot ? spool.receivedBytes : spool.fileBytes) <= this.#maxBytes) return;
    spool.destroy();
    const limitText = this.#maxBytes < 1e6 ? `${this.#maxBytes} bytes` : formatMegabytes(this.#maxBytes);
    this.#listener.onError(
      isSnapshot
        ? createFailure(
            `the leader's snapshot, including concurrent writes, is larger than ${limitText}`,
            "increase --max-snapshot to allow larger snapshots",
          )
        : createFailure(
            `the transaction backlog exceeds ${limitText} because this machine cannot keep up with the ` +
              "leader",
            "use a faster machine, or increase --max-snapshot",
          ),
    );
  }

  beginSnapshot(): SnapshotStream | null {
    const stream = this.#link.beginSnapshot();
    if (stream === null) return null;
    if (!this.#listener.onSnapshotOffered() || !this.#tryReserveSnapshot()) {
      // The learner later sees the destroyed socket as an ordinary lost connection.
      this.#spool?.destroy();
      return null;
    }
    const snapshot = { isWaitingForData: false };
    this.#snapshot = snapshot;
    return {
      next: async () => {
        snapshot.isWaitingForData = true;
        const chunk = await stream.next();
        snapshot.isWaitingForData = false;
        return chunk;
      },
      end: (remainder) => {
        this.#snapshot = null;
        stream.end(remainder);
      },
      fail: (reason) => stream.fail(reason),
    };
  }

  /**
   * Records a snapshot transfer in the data directory so that the rate limit survives restarts. Returns false
   * if it is too soon for another snapshot.
   */
  #tryReserveSnapshot(): boolean {
    const { hadSnapshot = false, snapshotMs = -Infinity } = this.#dataDir.state;
    const nowMs = wallMs();
    // If the clock was set back, the one-hour interval starts now.
    const nextAllowedMs = Math.min(snapshotMs, nowMs) + minSnapshotIntervalMs;
    try {
      if (nowMs >= nextAllowedMs)
        this.#dataDir.updateState(hadSnapshot ? { snapshotMs: nowMs } : { hadSnapshot: true });
      else if (snapshotMs > nowMs) this.#dataDir.updateState({ snapshotMs: nowMs });
    } catch (error) {
      this.#listener.onError(
        createFailure(getErrorMessage(error), "free up disk space, or change --data-dir"),
      );
      return false;
    }
    if (nowMs >= nextAllowedMs) return true;
    this.#blockedUntilMs = nextAllowedMs;
    this.#listener.onRateLimited(nextAllowedMs);
    return false;
  }
}

const maxProcessMemoryRatio = 0.95;
/**
 * Fraction of the heap to keep free. V8 can abort before the heap is full if several consecutive garbage
 * collections reclaim too little memory.
 */
const heapReserveRatio = 0.12;

/**
 * Throws a `ZabraError` if the process is about to run out of memory. A member can reject writes instead, but
 * an observer has to apply whatever the leader sends.
 */
export function checkMemory(): void {
  const { used, limit, lowThreshold = 0 } = getHeapUsage();
  const reserveBytes = Math.max(lowThreshold, limit * heapReserveRatio);
  if (limit - used < reserveBytes) {
    collectGarbage();
    // Require 25% more headroom after the collection, to avoid forcing a garbage collection on every check.
    if (limit - getHeapUsage().used < reserveBytes * 1.25)
      throw createFailure(
        `out of memory: the ensemble's data does not fit in a heap of ${formatMegabytes(limit)}`,
        "raise the limit with NODE_OPTIONS=--max-old-space-size=<MB>",
      );
  }
  const processUsage = getProcessUsage();
  if (
    processUsage !== null &&
    (processUsage.unreclaimable ?? processUsage.used) - (processUsage.freed ?? 0) >
      processUsage.limit * maxProcessMemoryRatio
  )
    throw createFailure(
      `out of memory: the ensemble's data does not fit in the ${formatMegabytes(processUsage.limit)} ` +
        "available to this machine or container",
      "give the observer as much memory as a member",
    );
}
