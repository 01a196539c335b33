import { stat } from "node:fs";
import { readdir } from "node:fs/promises";
import { join } from "node:path";
import {
  historyFileName,
  parseLogName,
  parseSnapshotName,
  sessionSecretFileName,
} from "../../core/storage/fileNames.ts";

/** A network file system can answer `stat` from its cache, and another file than the newest can be needed. */
const maxSkippedChecks = 9;
const stateFileNames = [historyFileName, sessionSecretFileName, "acceptedEpoch", "currentEpoch"];

/** Tells an idle server when it can skip the check for deleted files, which needs a dozen calls in a row. */
export class ChangeDetector {
  readonly #dirs: readonly string[];
  readonly #getZxid: () => bigint | undefined;
  #paths: readonly string[];
  #signature = "";
  #unchangedCount = 0;

  /** @param getZxid Returns the last applied zxid, or undefined while the server is not serving. */
  constructor(dirs: readonly string[], getZxid: () => bigint | undefined) {
    this.#paths = this.#dirs = dirs;
    this.#getZxid = getZxid;
  }

  /** Makes the next calls of `needsCheck` resolve to true. */
  reset(): void {
    this.#signature = "";
  }

  /** Resolves to false only if the caller has checked the files since they last changed. Never rejects. */
  async needsCheck(): Promise<boolean> {
    const signature = [this.#getZxid(), ...(await Promise.all(this.#paths.map(describeFile)))].join();
    this.#unchangedCount = signature === this.#signature ? this.#unchangedCount + 1 : 0;
    this.#signature = signature;
    // Timestamps are coarse, so only the second check after a change is sure to see everything of that time.
    if (this.#unchangedCount === 1) this.#paths = (await Promise.all(this.#dirs.map(listPaths))).flat();
    return this.#unchangedCount === 0 || this.#unchangedCount % (maxSkippedChecks + 1) === 1;
  }
}

function describeFile(path: string): Promise<string> {
  return new Promise((resolve) =>
    stat(path, (error, stats) =>
      resolve(error?.message ?? `${stats.dev} ${stats.ino} ${stats.size} ${stats.ctimeMs}`),
    ),
  );
}

/** Returns the directory, whose timestamp shows a deletion, and the files that must not be emptied either. */
async function listPaths(dir: string): Promise<string[]> {
  const names = await readdir(dir).catch((): string[] => []);
  const findNewest = (parse: (name: string) => bigint | null | undefined): string[] => {
    const newestZxid = names.map((name) => parse(name) ?? -1n).reduce((a, b) => (a > b ? a : b), 0n);
    return names.filter((name) => parse(name) === newestZxid);
  };
  const watchedNames = [
    ...findNewest(parseLogName),
    ...findNewest((name) => parseSnapshotName(name)?.zxid),
    ...stateFileNames.filter((name) => names.includes(name)),
  ];
  return [dir, ...watchedNames.map((name) => join(dir, name))];
}
