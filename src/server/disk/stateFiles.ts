import { stat } from "node:fs/promises";
import { join } from "node:path";
import type { StartupData } from "../../core/requests/maintenance/startupData.ts";
import { historyFileName } from "../../core/storage/fileNames.ts";
import type { FileSystem } from "../../core/storage/fileSystem.ts";
import { writeHistoryRecord, type HistoryRecord } from "../../core/storage/historyFile.ts";
import { identifyStandaloneData } from "../../core/zab/historyIdentity.ts";
import type { QuorumPeer } from "../../core/zab/peer/quorumPeer.ts";
import { getErrorCode } from "../../util/errorInspection.ts";

/** Maintains the identity and the epoch files, which a cleanup of old files can delete. */
export class StateFiles {
  readonly #fileSystem: FileSystem;
  readonly #dir: string;
  #standaloneRecord: HistoryRecord | null = null;

  constructor(fileSystem: FileSystem, dataDir: string) {
    this.#fileSystem = fileSystem;
    this.#dir = join(dataDir, "version-2");
  }

  /** See `identifyStandaloneData`. */
  async identifyStandaloneData(data: StartupData): Promise<void> {
    this.#standaloneRecord = await identifyStandaloneData(this.#fileSystem, this.#dir, data, Math.random);
  }

  /** Writes the files again if one was deleted or emptied. `peer` is null on a standalone server. */
  async replaceDeletedFiles(peer: QuorumPeer | null): Promise<void> {
    const epochNames = peer === null ? [] : ["acceptedEpoch", "currentEpoch"];
    const names = peer?.hasHistoryFile === false ? epochNames : [historyFileName, ...epochNames];
    const areMissing = await Promise.all(names.map((name) => this.#isMissing(name)));
    if (!areMissing.includes(true) || (await this.#isMissing("."))) return;
    if (peer !== null) peer.rewriteStateFiles();
    // The next check tries again, and a missing identity endangers no write.
    else if (this.#standaloneRecord !== null)
      await writeHistoryRecord(this.#fileSystem, this.#dir, this.#standaloneRecord).catch(() => undefined);
  }

  #isMissing(name: string): Promise<boolean> {
    return stat(join(this.#dir, name)).then(
      (stats) => stats.isFile() && stats.size === 0,
      (error: unknown) => getErrorCode(error) === "ENOENT",
    );
  }
}
