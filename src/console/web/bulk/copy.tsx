import { NoNodeError } from "../../../client/browser/browserClient.ts";
import {
  computeSkipCount,
  findQuotaAncestor,
  getQuotaChildNames,
  hasQuota,
  planCopy,
  planMoveDeletions,
  type CopySource,
} from "../../../client/subtree/copy.ts";
import type { Change } from "../../../client/subtree/diff.ts";
import { quotaRoot, withQuotaRoot } from "../../../client/subtree/systemPaths.ts";
import { computeNextSequence, emptyZnode, walkZnodes } from "../../../client/subtree/znodeSource.ts";
import { getChildPath, isValidPath, getParentPath, getAncestorPaths } from "../../../util/znodePaths.ts";
import { formatCount, formatPath, getBasename } from "../format.ts";
import { navigateToZnode } from "../router.ts";
import { checkPathCharacters } from "../writeErrors.ts";
import { ConflictGuard } from "./conflictGuard.ts";
import { deselectDeletedPaths } from "./delete.tsx";
import type { BulkOperation, OperationPlan } from "./dialog.tsx";
import { describePaths, formatResult, formatPathList, znodeTypeNote } from "./report.ts";
import { findChangedPaths, readZnodes, ZnodeMap } from "./scanSubtrees.ts";
import { isSystemPath } from "./selection.ts";
import { hasChroot, type BulkTask } from "./task.ts";
import { planChanges } from "./writeSteps.ts";

type CopyMode = "Copy" | "Move";

/**
 * Copies or moves znodes, like `cp` and `mv` in `zabra shell`. The user enters a new path or, if
 * `isDestinationParent` is set, a new parent.
 */
export function createCopyOperation(
  mode: CopyMode,
  paths: readonly string[],
  isDestinationParent: boolean,
): BulkOperation {
  return {
    title: `${mode} ${describePaths(paths)}`,
    previewLabel: "Preview",
    fields: (
      <label>
        {isDestinationParent ? "New parent" : "New path"}
        <input
          name="to"
          defaultValue={isDestinationParent ? "/" : paths[0]}
          autocomplete="off"
          spellcheck={false}
        />
      </label>
    ),
    async plan(formData, task) {
      const destination = String(formData.get("to")).replace(/(?<=.)\/$/, "");
      checkPathCharacters(destination);
      if (!isValidPath(destination))
        throw new Error(`“${destination}” is not a valid path. Enter an absolute path, such as /a/b`);
      const sourcesByTarget = new Map<string, string>();
      for (const source of paths) {
        const target = isDestinationParent ? getChildPath(destination, getBasename(source)) : destination;
        if (sourcesByTarget.has(target))
          throw new Error(
            `Two selected znodes have the same destination, ${formatPath(target)}. Deselect one of them`,
          );
        if (isSystemPath(target)) throw new Error(`${formatPath(target)} is reserved. Choose another path`);
        sourcesByTarget.set(target, source);
      }
      const parentPath = isDestinationParent ? destination : getParentPath(destination);
      const enclosingSource = [...getAncestorPaths(parentPath), parentPath].find((ancestor) =>
        paths.includes(ancestor),
      );
      if (enclosingSource !== undefined)
        throw new Error(
          `Cannot copy or move ${formatPath(enclosingSource)} into itself. Choose another path`,
        );
      return createCopyPlan(
        task,
        mode,
        destination,
        ...(await readCopySources(task, mode, parentPath, sourcesByTarget)),
      );
    },
  };
}

type CopySources = readonly (CopySource & { readonly tree: ZnodeMap })[];

/**
 * Reads the source subtrees and the existing quotas, and creates the guard that detects concurrent changes.
 *
 * @param sourcesByTarget Maps each destination path to its source.
 */
async function readCopySources(
  task: BulkTask,
  mode: CopyMode,
  parentPath: string,
  sourcesByTarget: ReadonlyMap<string, string>,
): Promise<[CopySources, ConflictGuard]> {
  const parentStat = await task.stat(parentPath);
  if (parentStat === null) throw new Error(`${formatPath(parentPath)} does not exist. Create it first`);
  const [firstTarget, ...otherTargets] = sourcesByTarget.keys();
  await task.forEachConcurrently([firstTarget, ...otherTargets], async (destination) => {
    if ((await task.stat(destination)) !== null) throw new Error(`${formatPath(destination)} already exists`);
  });
  const tree = await readZnodes(task, [...sourcesByTarget.values()].flatMap(withQuotaRoot), {
    depth: "data",
  });
  const getChildNames = (path: string) =>
    getQuotaChildNames(otherTargets.length === 0 ? firstTarget : parentPath, path);
  const needsAllQuotas = otherTargets.length > 0 && parentPath === "/";
  const existingQuotas = await readZnodes(
    task,
    [quotaRoot],
    needsAllQuotas ? { depth: "stat" } : { depth: "stat", getChildNames },
  );
  for (const path of getAncestorPaths(quotaRoot)) existingQuotas.put(path, emptyZnode);
  const quotaAncestor = findQuotaAncestor(existingQuotas, firstTarget);
  let nextSequence = computeNextSequence(parentStat);
  // Allow concurrent writes to the source of a copy, because they cannot cause data loss. The final report
  // lists the affected znodes.
  const guard = new ConflictGuard([...existingQuotas.byPath, ...tree.byPath, [parentPath, parentStat]], {
    newData: mode === "Copy",
  });
  const copySources = Array.from(sourcesByTarget, ([destination, source]) => {
    if (!tree.has(source)) throw new NoNodeError(source);
    for (const root of ["", quotaRoot])
      for (const [path] of walkZnodes(tree, root + source)) {
        const copyPath = root + destination + path.slice((root + source).length);
        guard.counterpartPaths.set(path, copyPath).set(copyPath, path);
      }
    const skipCount = computeSkipCount(destination, nextSequence);
    if (tree.isPersistent(source)) nextSequence += skipCount + 1;
    return {
      from: source,
      to: destination,
      tree,
      existingQuotas,
      quotaAncestor,
      skipCount: tree.isPersistent(source) ? skipCount : 0,
    };
  });
  return [copySources, guard];
}

function* generateChanges(copySources: CopySources, isMove: boolean): Generator<Change> {
  // Several copies can share quota ancestors, so create each path only once.
  const createdPaths = new Set<string>();
  for (const copy of copySources)
    for (const change of planCopy(copy)) {
      if (change.kind === "ephemeral" && isMove)
        throw new Error(`${formatPath(change.path)} is ephemeral and cannot be moved`);
      if (change.kind !== "create" || !createdPaths.has(change.path)) yield change;
      if (change.kind === "create") createdPaths.add(change.path);
    }
  if (isMove) for (const copy of copySources) yield* planMoveDeletions(copy);
}

async function createCopyPlan(
  task: BulkTask,
  mode: CopyMode,
  destination: string,
  copySources: CopySources,
  guard: ConflictGuard,
): Promise<OperationPlan> {
  const [{ tree, quotaAncestor }] = copySources;
  const isMove = mode === "Move";
  const paths = copySources.map(({ from: source }) => source);
  const changes = await task.collect(generateChanges(copySources, isMove));
  const { lines, steps } = await planChanges(task, changes, guard);
  if (quotaAncestor !== undefined && paths.some((source) => hasQuota(tree, source)))
    lines.push({
      text: `The quota will not be copied because ${formatPath(quotaAncestor)} already has a quota.`,
      tone: "warning",
    });
  if (hasChroot()) lines.push({ text: "Quotas are not preserved under a chroot.", tone: "warning" });
  lines.push({
    text:
      `Data, ACLs${hasChroot() ? "" : ", quotas"} and sequence counters are preserved. Versions and ` +
      `timestamps are reset. ${znodeTypeNote}`,
  });
  const znodeCount = changes.filter(({ kind, path }) => kind === "create" && !isSystemPath(path)).length;
  return {
    lines,
    steps,
    actionLabel: `${mode} ${formatCount(znodeCount, "znode")}`,
    recoveryHint: isMove
      ? "If the source is intact, delete the copy and retry. Otherwise, merge the remaining source " +
        "znodes into the copy."
      : "The copy may be incomplete. Delete it and retry.",
    async finish(finishTask) {
      // A move deletes every previewed znode, so any znode left at the source was created after the preview.
      const changedPaths = await findChangedPaths(
        finishTask,
        paths.flatMap(withQuotaRoot),
        isMove ? new ZnodeMap() : tree,
      );
      if (isMove) deselectDeletedPaths(paths);
      navigateToZnode(destination);
      const text = `${isMove ? "Moved" : "Copied"} ${describePaths(paths)} to ${formatPath(destination)}.`;
      return formatResult(
        text,
        formatPathList("Changes made to # after the preview were not copied", changedPaths, "warning"),
      );
    },
  };
}
