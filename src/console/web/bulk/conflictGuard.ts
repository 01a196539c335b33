import { OpCode } from "../../../../protocol/opcodes.ts";
import type { Stat } from "../../../../protocol/records/client.ts";
import { BadVersionError, NoAuthError, NoNodeError } from "../../../client/browser/browserClient.ts";
import { isQuotaStatsPath } from "../../../client/subtree/systemPaths.ts";
import { computeNextSequence } from "../../../client/subtree/znodeSource.ts";
import { getParentPath } from "../../../util/znodePaths.ts";
import type { ChangeRef } from "./report.ts";
import { isSystemPath } from "./selection.ts";
import type { BulkTask } from "./task.ts";

type ExpectedStat = Partial<Stat> & { readonly created?: number; readonly isWritten?: true };

/**
 * Verifies that znodes are unchanged since the preview or since the operation last wrote them. A version
 * check alone would miss recreated znodes and ACL changes.
 */
export class ConflictGuard {
  /** For a copy or move, maps each source path to its destination path and vice versa. */
  readonly counterpartPaths = new Map<string, string>();
  /** Znodes whose ACL change was skipped because they were deleted after the preview. */
  readonly skippedPaths = new Set<string>();
  /** The expected stat by path. Null means that this operation deleted the znode. */
  readonly #expectedStats: Map<string, ExpectedStat | null>;
  /**
   * The kinds of concurrent changes that do not abort the operation. With `recreated`, a znode that was
   * deleted and recreated is treated as missing.
   */
  readonly allowedChanges: { missing?: boolean; recreated?: boolean; newData?: boolean };

  constructor(previewedStats: Iterable<readonly [string, ExpectedStat]>, allowedChanges = {}) {
    this.#expectedStats = new Map(previewedStats);
    this.allowedChanges = allowedChanges;
  }

  /** Updates the expected stat after a change was applied at `zxid`. */
  recordChange({ kind, path }: ChangeRef, zxid: bigint): void {
    const updatedStat = { ...this.#expectedStats.get(path), isWritten: true as const };
    if (kind === "create") updatedStat.czxid = zxid;
    if (kind === "acl") updatedStat.aversion = ((updatedStat.aversion ?? 0) + 1) | 0;
    else updatedStat.mzxid = zxid;
    this.#expectedStats.set(path, kind === "delete" ? null : { aversion: 0, ...updatedStat });
  }

  /**
   * Throws if the znode has changed unexpectedly. Otherwise, resolves with its stat, with null if it is
   * allowed to be missing, or with undefined if it cannot be checked.
   */
  async verify(
    task: BulkTask,
    path: string,
    purpose: ChangeRef["kind"] | "pair",
  ): Promise<Stat | null | void> {
    const expectedStat = this.#expectedStats.get(path);
    // Skip znodes without an expected stat, and quota stats znodes, which change with every write.
    if ((expectedStat !== null && expectedStat?.czxid === undefined) || isQuotaStatsPath(path)) return;
    let stat: Stat | null;
    try {
      stat = await task.stat(path).catch(async () => (await task.read(OpCode.getACL, path)).stat);
    } catch (error) {
      if (!(error instanceof NoAuthError)) throw error;
      // This operation's own ACL change may have revoked read access.
      if (expectedStat?.isWritten && purpose !== "pair") return;
      throw new BadVersionError(path);
    }
    if (stat === null) {
      if (expectedStat === null || this.allowedChanges.missing) return null;
      throw new NoNodeError(path);
    }
    if (this.allowedChanges.recreated && stat.czxid !== expectedStat?.czxid) return null;
    if (
      stat.czxid !== expectedStat?.czxid ||
      stat.aversion !== expectedStat.aversion ||
      (purpose !== "acl" && !this.allowedChanges.newData && stat.mzxid !== expectedStat.mzxid) ||
      (purpose === "delete" &&
        !this.allowedChanges.newData &&
        !isSystemPath(path) &&
        computeNextSequence(stat) !== expectedStat.created)
    )
      throw new BadVersionError(path);
    return stat;
  }

  /**
   * Verifies that the affected znodes are unchanged. Resolves with the paths of missing znodes and, for a
   * copy or move, the version of each counterpart znode.
   */
  async verifyPreconditions(task: BulkTask, changes: readonly ChangeRef[]) {
    const [missingPaths, counterpartVersions] = [new Set<string>(), new Map<string, number>()];
    const parentPaths = new Set<string>();
    await task.forEachConcurrently(changes, async ({ kind, path }) => {
      if (kind === "create") parentPaths.add(getParentPath(path));
      else if ((await this.verify(task, path, kind)) === null) missingPaths.add(path);
      const counterpartPath = this.counterpartPaths.get(path);
      if (counterpartPath === undefined || kind === "acl") return;
      const stat = await this.verify(task, counterpartPath, "pair");
      if (stat) counterpartVersions.set(counterpartPath, this.allowedChanges.newData ? -1 : stat.version);
    });
    await task.forEachConcurrently([...parentPaths], (path) => this.verify(task, path, "acl"));
    return { missingPaths, counterpartVersions };
  }
}
