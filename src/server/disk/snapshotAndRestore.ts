import { createHash } from "node:crypto";
import { join } from "node:path";
import {
  computeRestoredZxid,
  loadRestoredState,
  type RestoredState,
} from "../../core/requests/maintenance/loadRestoredState.ts";
import type { ZooKeeperServer } from "../../core/requests/zooKeeperServer.ts";
import type { PreparedState, ServerStorage } from "../../core/storage/diskStorage.ts";
import { SnapshotError } from "../../core/storage/errors.ts";
import { parseSnapshotName } from "../../core/storage/fileNames.ts";
import type { FileHandle } from "../../core/storage/fileSystem.ts";
import type { SnapshotSource } from "../../core/storage/types.ts";
import type { DataTree } from "../../core/tree/dataTree.ts";
import { delay, monotonicMs, setImmediate } from "../../node/realTime.ts";
import { getErrorMessage } from "../../util/errorInspection.ts";
import { getReadLimitBytes } from "../../util/storedRecordLimit.ts";
import { ZabraError } from "../../util/zabraError.ts";
import type { ServerContext } from "../runtime/context.ts";
import type { MemoryGuard } from "../runtime/limits/memoryMonitor.ts";
import { createGzipInflater } from "./gzip.ts";
import { nodeFileSystem } from "./nodeFileSystem.ts";

/*
 * Takes and restores snapshots of a running server, for the `snapshot` and `restore` admin commands
 * (`Server.snapshotRestore`).
 */

/**
 * A snapshot of a running server. The file remains in the data directory like any other snapshot. The caller
 * must read `chunks` to the end or call `close`.
 */
export interface LiveSnapshot {
  /** The snapshot contains exactly the state after this transaction (ZooKeeper's `last_zxid` header). */
  readonly zxid: bigint;
  /** Total length of the stream (ZooKeeper's `snapshot_size` header). */
  readonly sizeBytes: number;
  /**
   * The file contents as ZooKeeper sends them, compressed according to `snapshot.compression.method`. Chunks
   * are read on demand, so a slow reader does not increase memory use. Can be iterated only once.
   */
  readonly chunks: AsyncIterable<Uint8Array>;
  /** Closes the file. Further calls do nothing. */
  close(): Promise<void>;
}

/** Describes the state of the data after a successful restore. */
export interface RestoreResult {
  /**
   * The zxid of the restored state, which is higher than all earlier zxids (ZooKeeper's `last_zxid` field).
   */
  readonly zxid: bigint;
  readonly nodeCount: number;
  /**
   * True if nothing changed because the same snapshot was just restored through another member. Defaults to
   * false.
   */
  readonly isRepeated?: boolean;
}

/** Takes and restores snapshots without stopping the server. */
export interface SnapshotRestoreApi {
  /**
   * Resolves when this server is serving and is not read-only, or after `initLimit` ticks without a leader.
   */
  waitForRole(): Promise<void>;
  /** Writes a snapshot of the current state and opens it. Rejects with ZabraError. */
  takeSnapshot(): Promise<LiveSnapshot>;
  /**
   * Replaces all data on this server and its ensemble with the snapshot in `chunks`. The snapshot may come
   * from Zabra or ZooKeeper and may be compressed. It is fully validated before anything changes. When the
   * promise resolves, all reachable members have persisted the restored state and are serving it. All client
   * connections have been closed and their sessions ended.
   *
   * Works on any member: a learner forwards the snapshot to its leader. Rejects with ZabraError if the stream
   * is not a complete snapshot or the ensemble cannot restore it safely.
   *
   * @param sizeBytes Length of the stream, if known. Providing it speeds up the restore.
   */
  restore(chunks: AsyncIterable<Uint8Array>, sizeBytes?: number): Promise<RestoreResult>;
}

/** The server components needed to take and restore snapshots. */
export interface SnapshotRestoreDeps {
  readonly context: ServerContext;
  readonly storage: ServerStorage;
  readonly memoryGuard: Pick<MemoryGuard, "isMemoryLow" | "reclaim">;
  createTree(): DataTree;
  /** Replaces the current state of a standalone server with a restored state. */
  replaceStandaloneState(state: RestoredState, preparedState: PreparedState): Promise<void>;
  /** Forwards a snapshot to the leader; see `RestoreForwarder.forward`. */
  forwardRestore(chunks: AsyncIterable<Uint8Array>, sizeBytes: number): Promise<RestoreResult | string>;
}

/**
 * DIFFERS: ZooKeeper restores one server at a time, and its documentation says to restore the same snapshot
 * on each member in turn. If the same snapshot arrives through another member within this window, Zabra
 * treats it as a repeat of the previous restore. After the window, the snapshot is restored again.
 */
const duplicateWindowMs = 60_000;
/** Polling interval while waiting for the server to start serving, in ms. */
const pollIntervalMs = 50;
/** Number of failed attempts to forward a snapshot to the same leader before giving up. */
const maxForwardAttempts = 3;

/** The most recent restore that this server performed for its ensemble. */
interface RecentRestore {
  readonly digest: string;
  readonly result: RestoreResult;
  /**
   * The `ZooKeeperServer` that serves the restored state. Once an election replaces this instance, the data
   * may differ.
   */
  readonly core: ZooKeeperServer | null;
  /** The members through which a client has submitted this snapshot. */
  readonly sids: Set<bigint>;
  lastRequestMs: number;
}

/**
 * Takes and restores snapshots on this server. The implementation is loaded lazily, because few servers need
 * it.
 */
export class SnapshotRestoreService implements SnapshotRestoreApi {
  readonly #deps: SnapshotRestoreDeps;
  /** Whether a restore requested through this server is in progress. */
  #isRestoreRequested = false;
  /** Resolves when the current restore on this server finishes. Null if no restore is running. */
  #activeRestore: Promise<void> | null = null;
  #recentRestore: RecentRestore | null = null;

  constructor(deps: SnapshotRestoreDeps) {
    this.#deps = deps;
  }

  async takeSnapshot(): Promise<LiveSnapshot> {
    const { context, storage } = this.#deps;
    const getSource = (): SnapshotSource => {
      const { core } = context.stateMachines;
      if (core === null || !context.lifecycle.isServing)
        throw new ZabraError(
          "cannot take a snapshot: this server is not serving clients, so its state may be stale",
          "",
          {
            code: "NOT_NOW",
          },
        );
      return core.createSnapshotSource();
    };
    const startMs = monotonicMs();
    try {
      const snapshot = await takeLiveSnapshot(
        getSource,
        storage,
        join(context.config.disk.dataDir, "version-2"),
      );
      context.stateMachines.core?.metrics.summaries.snapshottime.add(Math.trunc(monotonicMs() - startMs));
      return snapshot;
    } catch (error) {
      throw error instanceof ZabraError
        ? error
        : new ZabraError(getErrorMessage(error), "", { code: "NOT_NOW" });
    }
  }

  async waitForRole(): Promise<void> {
    await this.#waitForWritableRole().catch(() => undefined);
  }

  async restore(chunks: AsyncIterable<Uint8Array>, sizeBytes = 0): Promise<RestoreResult> {
    if (this.#isRestoreRequested)
      throw new ZabraError("another restore is in progress", "wait for it to finish", { code: "NOT_NOW" });
    this.#isRestoreRequested = true;
    try {
      return await this.#restoreOrForward(chunks, sizeBytes);
    } finally {
      this.#isRestoreRequested = false;
    }
  }

  /** Restores a snapshot forwarded by the learner `sid`, after waiting for any restore in progress. */
  async handleForwardedRestore(
    chunks: AsyncIterable<Uint8Array>,
    sizeBytes: number,
    sid: bigint,
  ): Promise<RestoreResult> {
    while (this.#activeRestore !== null) await this.#activeRestore;
    const restorePromise = this.#restoreAndReclaim(chunks, sizeBytes, sid);
    const completionPromise = restorePromise.then(
      () => undefined,
      () => undefined,
    );
    this.#activeRestore = completionPromise;
    try {
      return await restorePromise;
    } finally {
      this.#activeRestore = null;
    }
  }

  async #restoreAndReclaim(
    chunks: AsyncIterable<Uint8Array>,
    sizeBytes: number,
    sid: bigint,
  ): Promise<RestoreResult> {
    try {
      return await this.#restoreLocally(chunks, sizeBytes, sid);
    } finally {
      // Reclaim the memory of the replaced tree, or of the new tree if the restore failed.
      await this.#deps.memoryGuard.reclaim();
    }
  }

  /** Restores on this server, or forwards the snapshot to the leader. */
  async #restoreOrForward(chunks: AsyncIterable<Uint8Array>, sizeBytes: number): Promise<RestoreResult> {
    const { context } = this.#deps;
    for (let attempt = 1; ; attempt++) {
      const core = await this.#waitForWritableRole();
      if (core.role.kind !== "learner")
        return this.handleForwardedRestore(chunks, sizeBytes, context.config.ensemble?.sid ?? 0n);
      const result = await this.#deps.forwardRestore(chunks, sizeBytes);
      if (typeof result !== "string") {
        // Wait until this server has resynchronized with the leader; it may be the last member to do so.
        await this.waitForRole();
        return result;
      }
      // Back off: the leader may have just stepped down, and this server may not have noticed yet.
      await delay(pollIntervalMs * 2 ** attempt);
      if (context.stateMachines.core === core && attempt >= maxForwardAttempts)
        throw this.#createForwardError(result);
    }
  }

  /**
   * Resolves when this server is serving and is not read-only. The server may have just lost its leader, for
   * example because of another restore. Rejects after `initLimit` ticks without a leader.
   */
  async #waitForWritableRole(): Promise<ZooKeeperServer> {
    const { clock, config, lifecycle, stateMachines } = this.#deps.context;
    const { ensemble, sessions } = config;
    const timeoutMs = ensemble === null ? 0 : ensemble.initLimit * sessions.tickTimeMs;
    for (;;) {
      const { core, peer } = stateMachines;
      if (core !== null && lifecycle.isServing && core.role.kind !== "readOnly") return core;
      clock.update();
      const connectivity = peer?.getConnectivity();
      const hasTimedOut =
        connectivity === undefined ||
        (connectivity.state === "looking" && connectivity.durationMs > timeoutMs);
      if (hasTimedOut || !lifecycle.isServing)
        throw new ZabraError(
          "cannot restore because this server has no leader; retry when the server accepts writes",
          "",
          {
            code: "NOT_NOW",
          },
        );
      await delay(pollIntervalMs);
    }
  }

  #createForwardError(reason: string): ZabraError {
    const { config, stateMachines } = this.#deps.context;
    const leaderSid = stateMachines.peer?.currentVote.leader;
    return new ZabraError(
      `server ${config.ensemble?.sid} cannot forward the snapshot to the leader (server ${leaderSid}), so ` +
        `no data was changed: ${reason}`,
      "",
      { code: "NOT_NOW" },
    );
  }

  async #restoreLocally(
    chunks: AsyncIterable<Uint8Array>,
    sizeBytes: number,
    sid: bigint,
  ): Promise<RestoreResult> {
    const { context, storage, memoryGuard } = this.#deps;
    const startMs = monotonicMs();
    const result = await restoreSnapshot(
      {
        context,
        storage,
        createEmptyTree: () => this.#deps.createTree(),
        canBeDuplicate: () => this.#findDuplicateCandidate(sid) !== null,
        findPreviousRestore: (digest) => this.#findPreviousRestore(digest, sid),
        onRestored: (digest, restoreResult) => {
          const { core } = context.stateMachines;
          this.#recentRestore = {
            digest,
            result: restoreResult,
            core,
            sids: new Set([sid]),
            lastRequestMs: monotonicMs(),
          };
        },
        isMemoryLow: () => memoryGuard.isMemoryLow(),
        replaceState: (state, preparedState) => this.#replaceState(state, preparedState),
      },
      chunks,
      sizeBytes,
    );
    context.stateMachines.core?.metrics.summaries.restoreTime.add(Math.trunc(monotonicMs() - startMs));
    return result;
  }

  /** Returns the recent restore that a request from member `sid` could be a duplicate of, or null. */
  #findDuplicateCandidate(sid: bigint): RecentRestore | null {
    const recentRestore = this.#recentRestore;
    if (recentRestore === null || recentRestore.core !== this.#deps.context.stateMachines.core) return null;
    return recentRestore.sids.has(sid) || monotonicMs() - recentRestore.lastRequestMs > duplicateWindowMs
      ? null
      : recentRestore;
  }

  #findPreviousRestore(digest: string, sid: bigint): RestoreResult | null {
    const recentRestore = this.#findDuplicateCandidate(sid);
    if (recentRestore?.digest !== digest) return null;
    recentRestore.sids.add(sid);
    recentRestore.lastRequestMs = monotonicMs();
    this.#deps.context.log.info(
      `skipping the restore requested through server ${sid}: the ensemble has just restored the same ` +
        "snapshot",
    );
    return recentRestore.result;
  }

  async #replaceState(state: RestoredState, preparedState: PreparedState): Promise<boolean> {
    const { context } = this.#deps;
    const { clock, lifecycle, flusher, stateMachines } = context;
    const { peer } = stateMachines;
    if (peer === null) {
      await this.#deps.replaceStandaloneState(state, preparedState);
      return true;
    }
    return new Promise((resolve, reject) => {
      clock.update();
      const hasStarted = lifecycle.runGuarded(() => peer.restore(state, preparedState, resolve), false);
      flusher.request();
      if (hasStarted) return;
      void preparedState.remove();
      reject(
        new ZabraError(
          "this server is no longer the leader",
          "No data was changed; send the snapshot again",
          {
            code: "NOT_NOW",
          },
        ),
      );
    });
  }
}

/** Bytes to load before yielding to client requests. Loading this much takes a fraction of a millisecond. */
const sliceBytes = 32 * 1024;

/** The server components that a restore needs. */
export interface RestoreDeps {
  readonly context: Pick<ServerContext, "config" | "lifecycle" | "log" | "stateMachines">;
  readonly storage: ServerStorage;
  /** Returns an empty tree, configured for this server, to load the snapshot into. */
  createEmptyTree(): DataTree;
  /**
   * Returns whether this request could be a duplicate of the previous restore. If false,
   * `findPreviousRestore` returns null.
   */
  canBeDuplicate(): boolean;
  /**
   * Returns the result of the previous restore if this request is a duplicate with the same snapshot and can
   * be skipped. Otherwise returns null.
   * @param digest SHA-256 of the stream.
   */
  findPreviousRestore(digest: string): RestoreResult | null;
  /** Called once the restored state has taken effect. */
  onRestored(digest: string, result: RestoreResult): void;
  /** Returns whether there is too little memory to load the restored tree alongside the current tree. */
  isMemoryLow(): boolean;
  /**
   * Replaces the current state, first on disk and then in memory. Resolves to false if the replacement is not
   * confirmed, because leadership changed or this server is shutting down.
   */
  replaceState(state: RestoredState, preparedState: PreparedState): Promise<boolean>;
}

/**
 * Restores a snapshot (see `SnapshotRestoreApi.restore`). Loads and validates the snapshot in a second tree,
 * writes that tree to disk with a higher zxid, and then disconnects the clients and replaces the state.
 *
 * Until the last step, nothing changes and clients are still served. A crash leaves either the old state or
 * the new one, because startup loads the newest snapshot and replays only later transactions.
 */
export async function restoreSnapshot(
  deps: RestoreDeps,
  chunks: AsyncIterable<Uint8Array>,
  sizeBytes: number,
): Promise<RestoreResult> {
  const { context, storage } = deps;
  requireServingCore(context);
  const stream = new HashingStream(chunks);
  let state: RestoredState | ZabraError;
  try {
    state = await loadState(deps, stream, sizeBytes);
  } catch (error) {
    // The previous restore may have left little free memory. A duplicate request does not need to be loaded,
    // so finish hashing the stream to check whether this request is a duplicate.
    if (!(error instanceof ZabraError) || error.code !== "NO_MEMORY" || !deps.canBeDuplicate()) throw error;
    await stream.drain();
    state = error;
  } finally {
    await stream.close();
  }
  const { digest } = stream;
  const previousResult = deps.findPreviousRestore(digest);
  if (previousResult !== null) return { ...previousResult, isRepeated: true };
  if (state instanceof ZabraError) throw state;
  const preparedState = await prepareState(storage, state);
  try {
    checkZxidIsCurrent(requireServingCore(context), state);
  } catch (error) {
    await preparedState.remove();
    throw error;
  }
  const { nodeCount } = state.tree;
  if (!(await deps.replaceState(state, preparedState)))
    throw new ZabraError(
      "the restore was interrupted by an election or a shutdown, so the ensemble has either the old " +
        "data or the restored data. Check the data, and send the snapshot again if necessary",
      "",
      { code: "NOT_NOW" },
    );
  context.log.warn(
    { zxid: `0x${state.zxid.toString(16)}`, nodes: nodeCount },
    "replaced all data with a restored snapshot; all sessions have ended",
  );
  const result = { zxid: state.zxid, nodeCount };
  deps.onRestored(digest, result);
  return result;
}

/**
 * Returns the active `ZooKeeperServer` if this server is standalone or the leader. Otherwise throws
 * ZabraError.
 */
function requireServingCore({ config, lifecycle, stateMachines }: RestoreDeps["context"]): ZooKeeperServer {
  const { core, peer } = stateMachines;
  if (core === null || !lifecycle.isServing || core.role.kind === "readOnly")
    throw new ZabraError(
      "cannot restore because this server has no leader; retry when the server accepts writes",
      "",
      {
        code: "NOT_NOW",
      },
    );
  if (core.role.kind !== "learner") return core;
  const leaderSid = peer?.currentVote.leader;
  throw new ZabraError(
    `server ${config.ensemble?.sid} is no longer the leader; the current leader is server ${leaderSid}`,
    "No data was changed; send the snapshot again",
    { code: "NOT_NOW" },
  );
}

/** Throws if the restored state's zxid is stale, for example because a new epoch has started. */
function checkZxidIsCurrent(core: ZooKeeperServer, state: RestoredState): void {
  if (state.zxid === computeRestoredZxid(core.lastProcessedZxid, core.role.kind === "alone")) return;
  throw new ZabraError(
    "a new leader was elected during the restore",
    "No data was changed; send the snapshot again",
    { code: "NOT_NOW" },
  );
}

async function loadState(
  deps: RestoreDeps,
  stream: HashingStream,
  sizeBytes: number,
): Promise<RestoredState> {
  const { context } = deps;
  const { limits, tree: treeConfig } = context.config;
  try {
    return await loadRestoredState(() => stream.next(), {
      tree: deps.createEmptyTree(),
      digestEnabled: treeConfig.digestEnabled,
      maxJuteLength: getReadLimitBytes(limits.juteMaxBufferBytes + limits.juteMaxBufferExtraBytes),
      expectedBytes: sizeBytes,
      createInflater: createGzipInflater,
      yieldToEventLoop: () => yieldBetweenSlices(deps),
      getZxid: () => {
        const core = requireServingCore(context);
        return computeRestoredZxid(core.lastProcessedZxid, core.role.kind === "alone");
      },
      report: ({ level, message, details }) => context.log[level](details ?? {}, `restore: ${message}`),
    });
  } catch (error) {
    if (!(error instanceof SnapshotError)) throw error;
    throw new ZabraError(`the stream is not a valid snapshot: ${error.message}`, "No data was changed", {
      code: "BAD_SNAPSHOT",
    });
  }
}

async function yieldBetweenSlices({ context, isMemoryLow }: RestoreDeps): Promise<void> {
  await new Promise((resolve) => setImmediate(resolve));
  requireServingCore(context);
  if (isMemoryLow())
    throw new ZabraError(
      "not enough memory to hold the restored tree alongside the current one",
      "No data was changed. Give the server more memory, or stop all servers and restore from the file " +
        "(docs/reference/backups.md#restoring-from-a-snapshot-file)",
      { code: "NO_MEMORY" },
    );
}

/** Splits a stream into slices and computes the SHA-256 of the bytes read. */
class HashingStream {
  readonly #slices: AsyncGenerator<Uint8Array, undefined>;
  readonly #hash = createHash("sha256");

  constructor(chunks: AsyncIterable<Uint8Array>) {
    this.#slices = splitIntoSlices(chunks);
  }

  /** Returns the next slice, or null at the end of the stream. */
  async next(): Promise<Uint8Array | null> {
    const { done, value } = await this.#slices.next();
    if (done === true) return null;
    this.#hash.update(value);
    return value;
  }

  /** Reads and discards the rest of the stream. */
  async drain(): Promise<void> {
    while ((await this.next()) !== null) await new Promise((resolve) => setImmediate(resolve));
  }

  get digest(): string {
    return this.#hash.copy().digest("hex");
  }

  async close(): Promise<void> {
    await this.#slices.return(undefined);
  }
}

async function* splitIntoSlices(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, undefined> {
  try {
    for await (const chunk of chunks)
      for (let offset = 0; offset < chunk.length; offset += sliceBytes)
        yield chunk.subarray(offset, offset + sliceBytes);
  } catch (error) {
    throw new ZabraError(
      `the snapshot stream was interrupted: ${getErrorMessage(error)}`,
      "No data was changed",
      {
        code: "BAD_SNAPSHOT",
      },
    );
  }
}

async function prepareState(
  storage: ServerStorage,
  { tree, timeouts, zxid }: RestoredState,
): Promise<PreparedState> {
  let preparedState: PreparedState | null;
  try {
    preparedState = await storage.prepareState(tree.createSnapshot(zxid, timeouts));
  } catch (error) {
    throw new ZabraError(getErrorMessage(error), "No data was changed", { code: "NOT_NOW" });
  }
  // An in-memory server has nothing to install.
  return preparedState ?? { install: () => Promise.resolve(), remove: () => Promise.resolve() };
}

/** Size of the chunks in which the file is read and streamed. */
const chunkBytes = 256 * 1024;

/**
 * Waits for any snapshot in progress, then writes a new snapshot and opens it.
 *
 * @param getSource Returns the current state. Called when the snapshot starts.
 *
 * @param dir The version-2 directory that contains the snapshots.
 */
export async function takeLiveSnapshot(
  getSource: () => SnapshotSource,
  storage: ServerStorage,
  dir: string,
): Promise<LiveSnapshot> {
  const snapshot = await storage.takeNextSnapshot(getSource);
  if (snapshot === null)
    throw new ZabraError("cannot take a snapshot: this server keeps its data in memory only", "", {
      code: "NOT_NOW",
    });
  const file = await nodeFileSystem.open(`${dir}/${snapshot.name}`, "r");
  return new SnapshotFile(file, parseSnapshotName(snapshot.name)?.zxid ?? 0n, snapshot.bytes);
}

/** An open snapshot file. A purge may unlink it while it is open. */
class SnapshotFile implements LiveSnapshot {
  readonly zxid: bigint;
  readonly sizeBytes: number;
  readonly chunks: AsyncIterable<Uint8Array>;
  #file: FileHandle | null;

  constructor(file: FileHandle, zxid: bigint, sizeBytes: number) {
    this.#file = file;
    this.zxid = zxid;
    this.sizeBytes = sizeBytes;
    this.chunks = this.#readChunks(file);
  }

  async close(): Promise<void> {
    const file = this.#file;
    this.#file = null;
    await file?.close();
  }

  async *#readChunks(file: FileHandle): AsyncGenerator<Uint8Array> {
    try {
      for (let position = 0; position < this.sizeBytes && this.#file !== null;) {
        // Allocate a new buffer for each chunk, because the consumer may retain it, for example in a socket's
        // write queue.
        const chunk = new Uint8Array(Math.min(chunkBytes, this.sizeBytes - position));
        const bytesRead = await file.read(chunk, chunk.length, position);
        if (bytesRead === 0) throw new Error("the snapshot file was truncated while it was being read");
        position += bytesRead;
        yield chunk.subarray(0, bytesRead);
      }
    } finally {
      await this.close();
    }
  }
}
