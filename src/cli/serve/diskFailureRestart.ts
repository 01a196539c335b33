import { randomBytes } from "node:crypto";
import { stageFile } from "../../core/storage/atomicFile.ts";
import { parseLogName } from "../../core/storage/fileNames.ts";
import { datasync, writeAt } from "../../core/storage/fileSystem.ts";
import { findDataFiles, listExistingDir, type StorageDirs } from "../../core/storage/findDataFiles.ts";
import { markLogsLost } from "../../core/storage/logDirectoryId.ts";
import { delay, monotonicMs } from "../../node/realTime.ts";
import type { ServerConfig } from "../../server/config/serverConfig.ts";
import { buildStorageOptions } from "../../server/config/storageConfig.ts";
import { watchMounts } from "../../server/disk/dataDirMountCheck.ts";
import { nodeFileSystem } from "../../server/disk/nodeFileSystem.ts";
import type { Log } from "../../server/log/logger.ts";
import type { ServerExit } from "../../server/runtime/lifecycle.ts";
import type { RetainedTree } from "../../server/server.ts";
import { assert } from "../../util/assert.ts";
import { getErrorMessage, isRecoverableDiskError } from "../../util/errorInspection.ts";
import { ExitCode } from "../../util/exitCodes.ts";
import type { RunningServer } from "../signals.ts";

const probeIntervalMs = 1000;
/** Large enough that the space freed by discarding the failed write does not pass for a recovery. */
const probeBytes = 1024 * 1024;
const maxRestartDelayMs = 60_000;
/** A member that has run for this long restarts with the shortest delay again. */
const stableRunMs = 60_000;

/** Starts a server. The server calls `onRestartable` before it closes, if it may be restarted. */
type StartServer = (
  isRestart: boolean,
  onRestartable: (tree: RetainedTree) => void,
) => Promise<RunningServer>;

/**
 * An ensemble member that restarts within the process once its failed disk accepts writes again. Until then,
 * all of its ports are closed, so it cannot vote or look ready. A ZooKeeper member also rejoins on its own.
 */
export class RestartingMember implements RunningServer {
  /** Rejects if a restart fails for a reason that waiting does not fix. */
  readonly closed: Promise<ServerExit>;
  /** Settles with the first startup, which is not retried. */
  readonly started: Promise<void>;
  readonly #storageDirs: StorageDirs;
  readonly #dirs: readonly string[];
  readonly #log: Log;
  readonly #startServer: StartServer;
  readonly #stopController = new AbortController();
  #server: RunningServer | null = null;
  /** Set while a failed server waits for its restart. */
  #tree: RetainedTree | null = null;
  #neededFiles: readonly string[] = [];
  #pendingSave: Promise<void> | null = null;
  #restartDelayMs = probeIntervalMs;
  #findUnmountedVolume: () => string | undefined = () => undefined;

  constructor(config: ServerConfig, log: Log, startServer: StartServer) {
    this.#storageDirs = buildStorageOptions(config).dirs;
    const { snapshots, logs } = this.#storageDirs;
    this.#dirs = [...new Set([logs, snapshots])];
    this.#log = log;
    this.#startServer = startServer;
    this.started = this.#start(false);
    this.closed = new Promise((resolve, reject) => {
      this.#stopController.signal.addEventListener("abort", () => {
        // Like the first startup, a restart can be interrupted at any point.
        if (this.#server === null) resolve({ exitCode: ExitCode.EXECUTION_FINISHED });
      });
      this.started.then(
        () => this.#supervise().then(resolve, reject),
        () => undefined, // the caller reports startup errors
      );
    });
  }

  async stop(): Promise<void> {
    if (this.#tree !== null)
      await this.#saveTreeIfFilesDeleted().catch((error: unknown) =>
        this.#log.error(`cannot make sure that the data files are complete: ${getErrorMessage(error)}`),
      );
    this.#stopController.abort();
    await this.#server?.stop();
  }

  async #start(isRestart: boolean): Promise<void> {
    // Release the old tree before the next one is loaded.
    this.#tree = null;
    this.#neededFiles = [];
    this.#server = await this.#startServer(isRestart, (tree) => (this.#tree = tree));
    this.#findUnmountedVolume = watchMounts(this.#dirs);
  }

  async #supervise(): Promise<ServerExit> {
    for (;;) {
      const startedMs = monotonicMs();
      const exit = await this.#waitForExit();
      if (this.#tree === null || this.#stopController.signal.aborted) return exit;
      this.#server = null;
      if (monotonicMs() - startedMs >= stableRunMs) this.#restartDelayMs = probeIntervalMs;
      this.#neededFiles = await this.#listNeededFiles().catch(() => []);
      this.#log.error(
        "this member has left the ensemble until its disk accepts writes again; free up space, repair the " +
          `disk or fix the permissions of ${this.#dirs.join(" and ")}, and the member restarts on its own`,
      );
      await this.#restart();
    }
  }

  #waitForExit(): Promise<ServerExit> {
    assert(this.#server !== null, "the member is not running");
    return this.#server.closed;
  }

  /** Lists the newest snapshot, followed by the logs that can hold later transactions. */
  async #listNeededFiles(): Promise<string[]> {
    const { snapshots, logs } = await findDataFiles(nodeFileSystem, this.#storageDirs, false);
    const entries = await listExistingDir(nodeFileSystem, this.#storageDirs.logs, true);
    const writtenNames = new Set(entries.filter(({ size }) => size > 0).map(({ name }) => name));
    const writtenLogs = logs.filter(({ name }) => writtenNames.has(name));
    const firstIndex = writtenLogs.findLastIndex(({ zxid }) => zxid <= (snapshots.at(0)?.zxid ?? 0n) + 1n);
    return [...snapshots.slice(0, 1), ...writtenLogs.slice(Math.max(firstIndex, 0))].map(({ name }) => name);
  }

  /** Operators delete files to free space, which leaves the tree in memory as the only copy. */
  #saveTreeIfFilesDeleted(): Promise<void> {
    const save = async (tree: RetainedTree): Promise<void> => {
      await this.#recreateDirs();
      const names = await this.#listNeededFiles();
      const lacksLogs = tree.needsLogs && names.every((name) => parseLogName(name) === null);
      if (!lacksLogs && this.#neededFiles.every((name) => names.includes(name))) return;
      await markLogsLost(nodeFileSystem, this.#storageDirs);
      await tree.save();
    };
    // The files of an unmounted volume are not deleted.
    if (this.#tree === null || this.#findUnmountedVolume() !== undefined) return Promise.resolve();
    return (this.#pendingSave ??= save(this.#tree).finally(() => (this.#pendingSave = null)));
  }

  /** An operator may have deleted a whole directory to free space. */
  async #recreateDirs(): Promise<void> {
    for (const dir of this.#dirs) await nodeFileSystem.makeDirectory(dir);
  }

  async #restart(): Promise<void> {
    const { signal } = this.#stopController;
    let lastReason = "";
    const reportWait = (reason: string): void => {
      if (reason !== lastReason) this.#log.error(`still waiting for the disk: ${reason}`);
      lastReason = reason;
    };
    for (;;) {
      await delay(this.#restartDelayMs, undefined, { signal });
      // Files written under the mount point would be hidden when the volume returns.
      const mountPoint = this.#findUnmountedVolume();
      if (mountPoint !== undefined) {
        reportWait(`${mountPoint} is no longer mounted; mount it, or restart this server to run without it`);
        continue;
      }
      try {
        await this.#recreateDirs();
        for (const dir of this.#dirs) await probeDirectory(dir);
        await this.#saveTreeIfFilesDeleted();
        signal.throwIfAborted();
        // Back off, so that a disk that passes the probe but fails under load cannot keep causing elections.
        this.#restartDelayMs = Math.min(2 * this.#restartDelayMs, maxRestartDelayMs);
        this.#log.info("the disk accepts writes again; restarting");
        return await this.#start(true);
      } catch (error) {
        if (!isRecoverableDiskError(error)) throw error;
        reportWait(getErrorMessage(error));
      }
    }
  }
}

/** Writes, syncs and deletes a temporary file. The data is random, because the volume may compress it. */
async function probeDirectory(dir: string): Promise<void> {
  const stagedFile = await stageFile(nodeFileSystem, dir, `${dir}/writeProbe`, async (file) => {
    await writeAt(file, randomBytes(probeBytes), 0);
    await datasync(file);
  });
  await stagedFile.remove();
  await nodeFileSystem.syncDirectory(dir);
}
