import { stat } from "node:fs/promises";
import { join } from "node:path";
import type { SessionSecret } from "../../../protocol/records/extensions.ts";
import type { StartupData } from "../../core/requests/maintenance/startupData.ts";
import type { SessionPasswords } from "../../core/requests/sessions/sessionPasswords.ts";
import { historyFileName, sessionSecretFileName } from "../../core/storage/fileNames.ts";
import type { FileSystem } from "../../core/storage/fileSystem.ts";
import { writeHistoryRecord, type HistoryRecord } from "../../core/storage/historyFile.ts";
import { readSessionSecret, writeSessionSecret } from "../../core/storage/sessionSecretFile.ts";
import { identifyStandaloneData } from "../../core/zab/historyIdentity.ts";
import type { QuorumPeer } from "../../core/zab/peer/quorumPeer.ts";
import { getErrorCode } from "../../util/errorInspection.ts";

/** Maintains the identity, the secret and the epoch files, which a cleanup of old files can delete. */
export class StateFiles {
  readonly #fileSystem: FileSystem;
  readonly #dir: string;
  #standaloneRecord: HistoryRecord | null = null;
  #standaloneSecret: SessionSecret | null = null;

  constructor(fileSystem: FileSystem, dataDir: string) {
    this.#fileSystem = fileSystem;
    this.#dir = join(dataDir, "version-2");
  }

  /** See `identifyStandaloneData`. */
  async identifyStandaloneData(data: StartupData): Promise<void> {
    this.#standaloneRecord = await identifyStandaloneData(this.#fileSystem, this.#dir, data, Math.random);
  }

  /** Loads a standalone server's secret, and stores it if it is new or the setting has changed. */
  async loadStandaloneSecret(passwords: SessionPasswords, { timeouts }: StartupData): Promise<void> {
    const storedSecret = (passwords.secret = await readSessionSecret(this.#fileSystem, this.#dir));
    const secret = (this.#standaloneSecret = passwords.decideAlone(timeouts.keys()));
    if (secret !== null && secret !== storedSecret)
      await writeSessionSecret(this.#fileSystem, this.#dir, secret);
  }

  /** Writes the files again if one was deleted or emptied. `peer` is null on a standalone server. */
  async replaceDeletedFiles(peer: QuorumPeer | null): Promise<void> {
    const epochNames = peer === null ? [] : ["acceptedEpoch", "currentEpoch"];
    const names = peer?.hasHistoryFile === false ? epochNames : [historyFileName, ...epochNames];
    if (peer?.hasSecretFile !== false) names.push(sessionSecretFileName);
    const areMissing = await Promise.all(names.map((name) => this.#isMissing(name)));
    if (!areMissing.includes(true) || (await this.#isMissing("."))) return;
    if (peer !== null) return peer.rewriteStateFiles();
    const [record, secret] = [this.#standaloneRecord, this.#standaloneSecret];
    // The next check tries again, and neither missing file endangers a write.
    await Promise.allSettled([
      record && writeHistoryRecord(this.#fileSystem, this.#dir, record),
      secret && writeSessionSecret(this.#fileSystem, this.#dir, secret),
    ]);
  }

  #isMissing(name: string): Promise<boolean> {
    return stat(join(this.#dir, name)).then(
      (stats) => stats.isFile() && stats.size === 0,
      (error: unknown) => getErrorCode(error) === "ENOENT",
    );
  }
}
