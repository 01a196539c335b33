import { replaceTextFile } from "../../core/storage/atomicFile.ts";
import { ensembleMemberFileName } from "../../core/storage/fileNames.ts";
import type { FileSystem } from "../../core/storage/fileSystem.ts";
import { isFileListed } from "../../core/storage/findDataFiles.ts";
import type { QuorumConfig } from "../../core/zab/quorum/quorumConfig.ts";
import { getErrorMessage } from "../../util/errorInspection.ts";
import type { Log } from "../log/logger.ts";

/** Maintains the file that keeps a standalone server from starting on this member's data. */
export class MemberFile {
  readonly #fileSystem: FileSystem;
  readonly #dir: string;
  readonly #sid: bigint;
  readonly #log: Log;
  #pendingUpdate = Promise.resolve();

  constructor(fileSystem: FileSystem, dir: string, sid: bigint, log: Log) {
    this.#fileSystem = fileSystem;
    this.#dir = dir;
    this.#sid = sid;
    this.#log = log;
  }

  /** Resolves when no update is in progress. */
  get drained(): Promise<void> {
    return this.#pendingUpdate;
  }

  /** Records, in the background, that the data is served under `config`. */
  update({ votingMembers }: QuorumConfig): void {
    const hasOtherVoters = [...votingMembers].some((sid) => sid !== this.#sid);
    const path = `${this.#dir}/${ensembleMemberFileName}`;
    this.#pendingUpdate = this.#pendingUpdate
      .then(async () => {
        if ((await isFileListed(this.#fileSystem, this.#dir, ensembleMemberFileName)) === hasOtherVoters)
          return;
        if (hasOtherVoters) await replaceTextFile(this.#fileSystem, this.#dir, ensembleMemberFileName, "");
        else await this.#fileSystem.remove(path);
      })
      .catch((error: unknown) => this.#log.warn(`cannot update ${path}: ${getErrorMessage(error)}`));
  }
}
