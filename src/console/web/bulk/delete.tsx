import type { Change } from "../../../client/subtree/diff.ts";
import { getParentPath, getAncestorPaths } from "../../../util/znodePaths.ts";
import { formatCount } from "../format.ts";
import { currentPath, navigateToZnode } from "../router.ts";
import { ConflictGuard } from "./conflictGuard.ts";
import { Checkbox, type BulkOperation } from "./dialog.tsx";
import { describePaths, formatPathList } from "./report.ts";
import { findChangedPaths, readZnodes, ZnodeMap } from "./scanSubtrees.ts";
import { selectedPaths, setSelected } from "./selection.ts";
import { planChanges } from "./writeSteps.ts";

/**
 * Deselects deleted znodes and their descendants. Returns the deleted path that contains the current znode,
 * if any.
 */
export function deselectDeletedPaths(paths: readonly string[]): string | undefined {
  const deletedPaths = new Set(paths);
  const findDeletedRoot = (path: string) =>
    [...getAncestorPaths(path), path].find((ancestor) => deletedPaths.has(ancestor));
  setSelected([...selectedPaths.value].filter(findDeletedRoot), false);
  return findDeletedRoot(currentPath.value);
}

const ephemeralWarning =
  "This operation includes # owned by active sessions (ephemeral). Deleting a held lock or leader " +
  "znode allows another client to acquire it.";

/** Deletes subtrees. Znodes that were not included in the preview are never deleted. */
export function createDeleteOperation(paths: readonly string[]): BulkOperation {
  return {
    title: `Delete ${describePaths(paths)}?`,
    isDestructive: true,
    fields: <Checkbox name="anyway" label="Delete even if the data changes after this preview" />,
    async plan(formData, task) {
      const shouldIgnoreVersion = formData.has("anyway");
      const unreadablePaths: string[] = [];
      const znodes = await readZnodes(task, paths, { depth: "stat", unreadable: unreadablePaths });
      // Include unreadable znodes, because the parent's ACL may still allow deleting them.
      const changes = [...znodes.byPath.keys(), ...unreadablePaths].reverse().map((path): Change => {
        return {
          kind: "delete",
          path,
          version: shouldIgnoreVersion ? -1 : (znodes.get(path)?.version ?? -1),
        };
      });
      if (changes.length === 0) {
        deselectDeletedPaths(paths);
        return { lines: [{ text: "Nothing to delete." }] };
      }
      const { lines, steps } = await planChanges(
        task,
        changes,
        new ConflictGuard(znodes.byPath, { missing: true, newData: shouldIgnoreVersion }),
      );
      const ephemeralPaths = [...znodes.byPath.keys()].filter((path) => !znodes.isPersistent(path));
      return {
        lines: [
          ...lines,
          ...formatPathList(ephemeralWarning, ephemeralPaths, "warning"),
          ...formatPathList(
            "You do not have read permission for #. The deletion will fail if there are any children.",
            unreadablePaths,
            "warning",
          ),
          { text: "This cannot be undone." },
        ],
        steps,
        actionLabel: changes.length === 1 ? "Delete" : `Delete ${formatCount(changes.length, "znode")}`,
        async finish(finishTask) {
          const remainingPaths = await findChangedPaths(finishTask, paths, new ZnodeMap());
          if (remainingPaths.length > 0)
            return formatPathList("Found # after the deletion", remainingPaths, "warning");
          const deletedRoot = deselectDeletedPaths(paths);
          if (deletedRoot !== undefined) navigateToZnode(getParentPath(deletedRoot), { replace: true });
          return null;
        },
      };
    },
  };
}
