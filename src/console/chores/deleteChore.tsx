import { OpCode } from "../../../protocol/opcodes.ts";
import { BadVersionError, NoNodeError } from "../../client/browser/browserClient.ts";
import { unless } from "../../client/unless.ts";
import type { Change } from "../../core/changes/treeChanges.ts";
import { createdOf } from "../../core/changes/znodeWalk.ts";
import { parentOf } from "../nameText.ts";
import { chooseZnode, chosenPath } from "../pageRoute.ts";
import { counted } from "../timeWords.ts";
import { Tick, type Chore } from "./choreDialog.tsx";
import { changeLines, pathWords, whichWords } from "./choreWords.ts";
import { mark, marks } from "./marks.ts";
import { readZnodes, type ZnodeMap } from "./readZnodes.ts";
import { stepsOf, type Guard } from "./writeSteps.ts";

/**
 * Lets a znode go only as it was read. A deletion compares the version alone, which says nothing of the ACL, of
 * children that came and went, or of another znode at the same path.
 */
export function asRead(read: ZnodeMap, { mayBeGone = false, mayDiffer = false }): Guard {
  return async (work, path) => {
    const znode = read.at(path);
    if (znode === undefined) return true;
    const found = work.read(OpCode.exists, path);
    const stat = (await (mayBeGone ? found.catch(unless(NoNodeError, null)) : found))?.stat;
    if (stat === undefined) return false;
    const { mzxid, aversion, created } = znode;
    if (mayDiffer || (stat.mzxid === mzxid && stat.aversion === aversion && createdOf(stat) === created))
      return true;
    throw new BadVersionError(path);
  };
}

/** Takes the marks from znodes that are gone, and from all below them. Returns the one that was shown. */
export function forget(paths: readonly string[]): string | undefined {
  const gone = new Set(paths);
  const rootOf = (path: string): string | undefined =>
    gone.has(path) ? path : path === "/" ? undefined : rootOf(parentOf(path));
  mark([...marks.value].filter(rootOf), false);
  return rootOf(chosenPath.value);
}

/** Deletes znodes with all below them. Nothing goes that the question has not counted. */
export function deleteChore(paths: readonly string[]): Chore {
  return {
    title: `Delete ${whichWords(paths)}?`,
    isDangerous: true,
    fields: <Tick name="anyway" words="Also if somebody changes their data meanwhile" />,
    async plan(form, work) {
      const mayDiffer = form.has("anyway");
      const closed: string[] = [];
      const read = await readZnodes(work, paths, { depth: "stat", closed });
      // The parent's ACL may let a znode go that the session cannot read.
      const changes = [...read.all.keys(), ...closed].reverse().map((path): Change => {
        return { kind: "delete", path, version: mayDiffer ? -1 : (read.at(path)?.version ?? -1) };
      });
      if (changes.length === 0) {
        forget(paths);
        return { lines: ["Nothing is left to delete."] };
      }
      return {
        lines: [...changeLines(changes.toReversed()), "Nobody can undo this."],
        warnings: closed.length === 0 ? [] : [`Nobody can tell what is in or below ${pathWords(closed)}`],
        steps: await stepsOf(work, changes, asRead(read, { mayBeGone: true, mayDiffer })),
        action: changes.length === 1 ? "Delete" : `Delete ${counted(changes.length, "znode")}`,
        finish() {
          const shown = forget(paths);
          if (shown !== undefined) chooseZnode(parentOf(shown), { replace: true });
          return null;
        },
      };
    },
  };
}
