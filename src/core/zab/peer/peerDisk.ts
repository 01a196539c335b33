import type { SessionSecret } from "../../../../protocol/records/extensions.ts";
import { getErrorMessage } from "../../../util/errorInspection.ts";
import { getReadLimitBytes } from "../../../util/storedRecordLimit.ts";
import { checkRepairable, recordRepair } from "../../storage/automaticRepair.ts";
import { isCorruptionError } from "../../storage/errors.ts";
import { deletedFilesMessage, type DiskStorage, type PreparedState } from "../../storage/diskStorage.ts";
import {
  readCommittedZxid,
  writeCommittedZxid,
  writeEpoch,
  type EpochKind,
} from "../../storage/epochFiles.ts";
import type { FileSystem } from "../../storage/fileSystem.ts";
import { writeHistoryRecord, type HistoryRecord } from "../../storage/historyFile.ts";
import { writeSessionSecret } from "../../storage/sessionSecretFile.ts";
import { readLeaderSnapshot } from "../../storage/snapshotReader.ts";
import { streamSnapshot } from "../../storage/snapshotWriter.ts";
import type { HistoryReader } from "../roleInterfaces.ts";
import type { PeerData } from "./peerData.ts";

/** The signature that follows a snapshot on the wire. */
const snapshotSignature = "BenWasHere";

/** A snapshot of a larger tree would delay the shutdown by more than about a second. */
const maxFinalSnapshotNodes = 250_000;
const maxFinalSnapshotBytes = 64 * 1024 * 1024;

/** Bytes of transactions sent to a learner per event-loop iteration. They must outpace new writes. */
const maxBurstBytes = 4 * 1024 * 1024;

export interface PeerDiskOptions {
  /** The directory that contains the snapshots and epoch files. */
  readonly dir: string;
  readonly maxJuteLength: number;
  readonly snapshotSizeFactor: number;
}

/** Callbacks from the disk layer to its peer. */
export interface PeerDiskListener {
  /**
   * Runs the callback as an input event of the peer's state machine. Used to deliver the results of disk
   * operations.
   */
  handleInput(callback: () => void): void;
  /** Called when the disk fails or its data is unusable. */
  onError(error: unknown): void;
  warn(message: string): void;
  /** Yields to other pending work, then resolves. */
  yieldToEventLoop(): Promise<void>;
  /** Measures how long a snapshot takes. If omitted, snapshots are not timed. */
  timeSnapshot?(snapshot: Promise<unknown>): Promise<unknown>;
}

/** A snapshot being received from the leader. */
export interface SnapshotStream {
  /** Returns the next chunk, or null when the connection has ended. */
  next(): Promise<Uint8Array | null>;
  /**
   * Called when the snapshot is complete. `remainder` holds the bytes read past its end, which belong to
   * subsequent packets.
   */
  end(remainder: Uint8Array): void;
  /**
   * Called when the snapshot is invalid or truncated. The tree is then incomplete and must be reloaded from
   * disk.
   */
  fail(reason: string): void;
}

/** The connection that carries transactions or a snapshot to a learner. */
export interface LearnerStream {
  /** Resolves when the connection can accept more data. */
  write(bytes: Uint8Array): Promise<void>;
  /** Ends the stream, so that regular packets can be sent again. */
  end(): void;
  fail(error: unknown): void;
}

/** A peer's disk operations other than log writes. Operations run sequentially, in call order. */
export class PeerDisk {
  readonly #options: PeerDiskOptions;
  readonly #data: PeerData;
  readonly #storage: DiskStorage;
  readonly #fileSystem: FileSystem;
  readonly #listener: PeerDiskListener;
  /** Resolves when the last queued operation has completed. */
  #queueTail: Promise<void> = Promise.resolve();
  #isCopyMissing = false;
  /** Resolves to whether the last committed zxid has been stored. */
  #committedZxidWrite = Promise.resolve(true);
  #queuedCommittedZxid: bigint | null = null;

  constructor(
    options: PeerDiskOptions,
    data: PeerData,
    storage: DiskStorage,
    fileSystem: FileSystem,
    listener: PeerDiskListener,
  ) {
    this.#options = options;
    this.#data = data;
    this.#storage = storage;
    this.#fileSystem = fileSystem;
    this.#listener = listener;
  }

  /** Resolves when all queued disk operations have completed. */
  get drained(): Promise<void> {
    return this.#queueTail.then(async () => void (await this.#committedZxidWrite));
  }

  /** See `DiskStorage.beginShutdown`. */
  beginShutdown(): void {
    this.#storage.beginShutdown();
  }

  append(zxid: bigint, data: Uint8Array): void {
    this.#storage.append(zxid, data);
  }

  /** @param record Is on disk before a current epoch is, and shares the wait for an accepted epoch. */
  writeEpoch(kind: EpochKind, epoch: number, done: () => void, record: HistoryRecord | null = null): void {
    this.#enqueue(async () => {
      const { dir } = this.#options;
      const recordWrite = record === null ? null : writeHistoryRecord(this.#fileSystem, dir, record);
      // Mark the log directory as complete here, because currentEpoch is written only after the history from
      // that epoch's leader is on disk.
      if (kind === "current") {
        await recordWrite;
        await this.#saveTreeIfFilesDeleted();
        await this.#storage.logDirectory.markComplete(!this.#storage.needsLogs);
      }
      const writes = [Promise.resolve(recordWrite), writeEpoch(this.#fileSystem, dir, kind, epoch)];
      // Neither write may outlive this operation.
      for (const result of await Promise.allSettled(writes))
        if (result.status === "rejected") throw result.reason;
      this.#listener.handleInput(done);
    });
  }

  /** Writes both epochs again, as they are once the earlier operations have completed. */
  rewriteEpochs(): void {
    this.#enqueue(async () => {
      for (const kind of ["accepted", "current"] as const)
        await writeEpoch(this.#fileSystem, this.#options.dir, kind, this.#data.epochs[kind]);
    });
  }

  writeHistoryRecord(record: HistoryRecord): void {
    this.#enqueue(() => writeHistoryRecord(this.#fileSystem, this.#options.dir, record));
  }

  writeSessionSecret(secret: SessionSecret): void {
    this.#enqueue(() => writeSessionSecret(this.#fileSystem, this.#options.dir, secret));
  }

  /** See `copyCurrentData`. If the copy fails, no later operation runs, because it could discard the data. */
  copyCurrentData(lastZxid: bigint, done: (dir: string) => void): void {
    this.#enqueue(async () => {
      this.#isCopyMissing = true;
      const dir = await this.#storage.copyCurrentData(lastZxid);
      this.#isCopyMissing = false;
      this.#listener.handleInput(() => done(dir));
    });
  }

  /**
   * Replaces files that an operator has deleted, while the tree still holds their transactions. A ZooKeeper
   * leader writes a snapshot after every election.
   */
  async #saveTreeIfFilesDeleted(): Promise<void> {
    // A failed listing proves nothing, and must not cost the election.
    if (!(await this.#storage.hasDeletedFiles(this.#data.lastZxid).catch(() => false))) return;
    this.#listener.warn(deletedFilesMessage);
    await this.#storage.drain();
    const { tree, timeouts, lastZxid } = this.#data;
    await this.#storage.takeSnapshot(tree.createSnapshot(lastZxid, timeouts), "required");
  }

  /** Reads the persisted committed zxid and passes it to `done`. Passes null if the file cannot be read. */
  readCommittedZxid(done: (zxid: bigint | null) => void): void {
    this.#enqueue(async () => {
      const zxid = await readCommittedZxid(this.#fileSystem, this.#options.dir).catch(() => null);
      this.#listener.handleInput(() => done(zxid));
    });
  }

  /**
   * Persists the committed zxid. This runs beside the other operations, so that it never delays an election.
   * A failure is not fatal: after the next restart, the member only knows less about its data.
   */
  writeCommittedZxid(zxid: bigint): void {
    const isQueued = this.#queuedCommittedZxid !== null;
    this.#queuedCommittedZxid = zxid;
    if (isQueued) return;
    this.#committedZxidWrite = this.#committedZxidWrite.then(async (wasStored) => {
      const latestZxid = this.#queuedCommittedZxid ?? zxid;
      this.#queuedCommittedZxid = null;
      try {
        await writeCommittedZxid(this.#fileSystem, this.#options.dir, latestZxid);
        return true;
      } catch (error) {
        if (wasStored) this.#listener.warn(`cannot store the last committed zxid: ${getErrorMessage(error)}`);
        return false;
      }
    });
  }

  /** The reader runs beside the other operations, so that a long sync does not delay them. */
  openReader(startZxid: bigint): HistoryReader {
    const reader = this.#storage.openCatchUpReader(startZxid);
    const { snapshotSizeFactor } = this.#options;
    let pendingCall = Promise.resolve();
    let isClosed = false;
    const deliver = <Result>(call: Promise<Result>, done: (result: Result) => void): void => {
      pendingCall = call.then((result) => this.#listener.handleInput(() => done(result)));
    };
    const onCheckError = (error: unknown): boolean => {
      this.#listener.warn(
        `sending a snapshot to a learner because reading the transaction logs failed: ${String(error)}`,
      );
      return false;
    };
    return {
      canServeDiff: (afterZxid, untilZxid, isAnySize, done) => {
        const sizeFactor = isAnySize && snapshotSizeFactor >= 0 ? Infinity : snapshotSizeFactor;
        deliver(reader.canServeDiff(afterZxid, untilZxid, sizeFactor).catch(onCheckError), done);
      },
      read: (afterZxid, untilZxid, done) => {
        if (!isClosed) deliver(reader.read(afterZxid, untilZxid).catch(getErrorMessage), done);
      },
      close: () => {
        isClosed = true;
        // Failing to close a file that was only read loses nothing.
        pendingCall.then(() => reader.close()).catch(() => undefined);
      },
    };
  }

  truncate(zxid: bigint, done: (isTruncated: boolean) => void): void {
    this.#enqueue(async () => {
      const isTruncated = (await this.#storage.truncateAfter(zxid)) && (await this.#recover()) !== -1n;
      this.#listener.handleInput(() => done(isTruncated));
    });
  }

  /** Like `truncate`, but keeps the tree. The tree must not be past `zxid`. */
  truncateLog(zxid: bigint, done: (isTruncated: boolean) => void): void {
    this.#enqueue(async () => {
      const isTruncated = await this.#storage.truncateAfter(zxid);
      this.#listener.handleInput(() => done(isTruncated));
    });
  }

  saveSnapshot(zxid: bigint, done: () => void): void {
    this.#enqueue(async () => {
      // Later transactions can belong to another history, so a restart must not apply them to the snapshot.
      // If the old files cannot be truncated, they have a later snapshot, which a restart prefers.
      if (this.#storage.lastSyncedZxid > zxid) await this.#storage.truncateAfter(zxid);
      const { tree, timeouts } = this.#data;
      const snapshot = this.#storage.takeSnapshot(tree.createSnapshot(zxid, timeouts));
      await (this.#listener.timeSnapshot?.(snapshot) ?? snapshot);
      // A shutdown has canceled the snapshot, so the old files remain this server's state.
      if (!(await snapshot)) return;
      // Discard any transactions that this server logged after `zxid`, because they were never committed.
      await this.#storage.truncateAfter(zxid);
      this.#listener.handleInput(done);
    });
  }

  /** Applies the end of the closed log to the tree. */
  async applyLogTail(): Promise<void> {
    this.#data.lastZxid = await this.#storage.replayTail(this.#data.lastZxid, this.#data.loader);
  }

  /**
   * See `DiskStorage.writeFinalSnapshot`. Unless `isOnlyCopy` says that the logs are gone, this requires a
   * separate log directory, and skips the snapshot of a large tree.
   */
  async saveFinalSnapshot(isOnlyCopy: boolean): Promise<void> {
    if (!isOnlyCopy && !this.#storage.logDirectory.isComplete) return;
    const data = this.#data;
    const { tree, timeouts } = data;
    const isSmall =
      tree.nodeCount <= maxFinalSnapshotNodes && tree.approximateDataSize <= maxFinalSnapshotBytes;
    if (!isOnlyCopy && !isSmall) return this.#storage.writeFinalSnapshot(data.lastZxid, null);
    if (!isOnlyCopy) await this.applyLogTail();
    await this.#storage.writeFinalSnapshot(data.lastZxid, (zxid) => tree.createSnapshot(zxid, timeouts));
  }

  /**
   * Replaces the corrupt files with a snapshot of the tree. Calls `done` with the directories in which the
   * old files are preserved.
   */
  repair(zxid: bigint, wallMs: number, done: (quarantineDirs: readonly string[]) => void): void {
    this.#enqueue(async () => {
      const { tree, timeouts } = this.#data;
      const quarantineDirs = await this.#storage.repair(tree.createSnapshot(zxid, timeouts), wallMs);
      await recordRepair(this.#fileSystem, this.#options.dir, wallMs);
      this.#listener.handleInput(() => done(quarantineDirs));
    });
  }

  reload(done: (lastZxid: bigint) => void): void {
    this.#enqueue(async () => {
      await this.#storage.drain();
      const lastZxid = await this.#recover();
      this.#listener.handleInput(() => done(lastZxid));
    });
  }

  /** Calls `done` when the disks have responded to a write. */
  probe(done: () => void): void {
    this.#enqueue(async () => {
      await this.#storage.probe();
      this.#listener.handleInput(done);
    });
  }

  /**
   * Calls `done` when the log and the earlier operations are on disk. A routine snapshot may still be
   * running. The operations that truncate or replace the data wait for it.
   */
  whenIdle(done: () => void): void {
    this.#enqueue(async () => {
      await this.#storage.drainLog();
      this.#listener.handleInput(done);
    });
  }

  /** Installs a restored state, replacing all data on disk. */
  install(state: PreparedState, done: () => void): void {
    this.#enqueue(async () => {
      await state.install();
      this.#listener.handleInput(done);
    });
  }

  /** Deletes the logs that were superseded by a restored state. */
  deleteLogs(zxid: bigint): void {
    this.#enqueue(async () => {
      await this.#storage
        .deleteLogs(zxid)
        .catch((error: unknown) =>
          this.#listener.warn(`cannot delete the logs that predate the restore: ${String(error)}`),
        );
    });
  }

  /** Replaces the tree with the snapshot that the leader sends after a SNAP packet. */
  receiveSnapshot(zxid: bigint, stream: SnapshotStream, done: () => void): void {
    this.#enqueue(async () => {
      await this.#storage.drain();
      const { loader } = this.#data;
      loader.reset();
      let remainder: Uint8Array;
      try {
        remainder = await readLeaderSnapshot(
          () => stream.next(),
          getReadLimitBytes(this.#options.maxJuteLength),
          loader,
          snapshotSignature,
        );
      } catch (error) {
        return stream.fail(getErrorMessage(error));
      }
      loader.finishSnapshot(zxid);
      this.#listener.handleInput(done);
      stream.end(remainder);
    });
  }

  /**
   * Sends `chunks`, or a snapshot of the current state if `chunks` is null. Calls `onChunkSent` after each
   * chunk.
   */
  stream(
    stream: LearnerStream,
    chunks: Iterable<Uint8Array> | null,
    onChunkSent: (bytes: number) => void,
    done: () => void,
  ): void {
    const write = async (bytes: Uint8Array): Promise<void> => {
      await stream.write(bytes);
      this.#listener.handleInput(() => onChunkSent(bytes.length));
    };
    this.#send(chunks, write).then(
      () => {
        stream.end();
        this.#listener.handleInput(done);
      },
      (error: unknown) => stream.fail(error),
    );
  }

  async #send(
    chunks: Iterable<Uint8Array> | null,
    write: (bytes: Uint8Array) => Promise<void>,
  ): Promise<void> {
    if (chunks !== null) {
      let burstBytes = 0;
      for (const chunk of chunks) {
        if (burstBytes >= maxBurstBytes) {
          burstBytes = 0;
          await this.#listener.yieldToEventLoop();
        }
        await write(chunk);
        burstBytes += chunk.length;
      }
      return this.#listener.yieldToEventLoop();
    }
    const { tree, timeouts } = this.#data;
    await streamSnapshot(tree.createSnapshot(0n, timeouts), snapshotSignature, write, () =>
      this.#listener.yieldToEventLoop(),
    );
  }

  /** Loads the tree from disk. Returns its last zxid, or -1 if the files are corrupt and awaiting repair. */
  async #recover(): Promise<bigint> {
    const { loader } = this.#data;
    let { corruption } = this.#data;
    try {
      if (corruption === null) {
        const { lastZxid, hasLostLogs } = await this.#storage.recover(loader, loader);
        if (hasLostLogs) this.#data.markLogsLost();
        return lastZxid;
      }
    } catch (error) {
      if (!isCorruptionError(error)) throw error;
      await checkRepairable(this.#fileSystem, this.#options.dir, error);
      corruption = error;
    }
    this.#data.discard(corruption);
    return -1n;
  }

  #enqueue(operation: () => Promise<void>): void {
    this.#queueTail = this.#queueTail
      .then(() => (this.#isCopyMissing ? undefined : operation()))
      .catch((error: unknown) => this.#listener.onError(error));
  }
}
