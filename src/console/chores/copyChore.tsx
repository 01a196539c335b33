import { OpCode } from "../../../protocol/opcodes.ts";
import { NoNodeError } from "../../client/browser/browserClient.ts";
import { unless } from "../../client/unless.ts";
import {
  copyChanges,
  hasQuota,
  limitAbove,
  moveDeletions,
  quotaNamesFor,
  skippedFor,
  type CopySource,
} from "../../core/changes/copyChanges.ts";
import { quotaRoot } from "../../core/changes/ownPaths.ts";
import type { Change } from "../../core/changes/treeChanges.ts";
import { createdOf, emptyZnode, pathsAbove } from "../../core/changes/znodeWalk.ts";
import { validatePath } from "../../core/paths/paths.ts";
import { childPath, nameOf, nameText, parentOf } from "../nameText.ts";
import { chooseZnode } from "../pageRoute.ts";
import { counted } from "../timeWords.ts";
import { textIn, type Chore, type Plan } from "./choreDialog.tsx";
import { changeLines, kindsNote, whichWords } from "./choreWords.ts";
import { asRead, forget } from "./deleteChore.tsx";
import { isFixed } from "./marks.ts";
import { readZnodes, type ZnodeMap } from "./readZnodes.ts";
import type { Work } from "./work.ts";
import { stepsOf } from "./writeSteps.ts";

/** Copies or moves one znode to a new path, or marked ones into a znode, as the shell's cp and mv do. */
export function copyChore(verb: "Copy" | "Move", paths: readonly string[], isInto: boolean): Chore {
  return {
    title: `${verb} ${whichWords(paths)}`,
    look: "Preview",
    fields: (
      <label>
        {isInto ? "Into the znode" : "New path"}
        <input name="to" defaultValue={isInto ? "/" : paths[0]} autocomplete="off" spellcheck={false} />
      </label>
    ),
    async plan(form, work) {
      const to = textIn(form, "to").replace(/(?<=.)\/$/, "");
      if (!validatePath(to)) throw new Error(`“${to}” is no path of a znode. Write one such as /a/b`);
      const targets = new Map<string, string>();
      for (const from of paths) {
        const target = isInto ? childPath(to, nameOf(from)) : to;
        if (targets.has(target)) throw new Error(`Two of them would be ${nameText(target)}. Unmark one`);
        if (isFixed(target)) throw new Error(`${nameText(target)} belongs to the server. Name another path`);
        targets.set(target, from);
      }
      const parent = isInto ? to : parentOf(to);
      const inside = [...pathsAbove(parent), parent].find((above) => paths.includes(above));
      if (inside !== undefined)
        throw new Error(`${nameText(inside)} cannot go into itself. Name another path`);
      const plan = await planOf(work, verb, parent, targets);
      const finish = (): string => {
        if (verb === "Move") forget(paths);
        chooseZnode(to);
        return `Done: ${whichWords(paths)} ${verb === "Move" ? "moved" : "copied"} to ${nameText(to)}.`;
      };
      return { ...plan, finish };
    },
  };
}

/** @param targets The source of each new path. */
async function readCopies(
  work: Work,
  parent: string,
  targets: ReadonlyMap<string, string>,
): Promise<{ readonly tree: ZnodeMap; readonly copies: CopySource[] }> {
  const statOf = (path: string) => work.read(OpCode.exists, path).catch(unless(NoNodeError, null));
  const above = await statOf(parent);
  if (above === null) throw new Error(`There is no znode ${nameText(parent)}. Create it first`);
  const [first, ...others] = targets.keys();
  await work.each([first, ...others], async (to) => {
    if ((await statOf(to)) !== null) throw new Error(`${nameText(to)} is there already. Name another path`);
  });
  const sources = [...targets.values()];
  const tree = await readZnodes(work, [...sources, ...sources.map((from) => quotaRoot + from)], {
    depth: "data",
  });
  const names = (path: string) => quotaNamesFor(others.length === 0 ? first : parent, path);
  const isAll = others.length > 0 && parent === "/";
  const present = await readZnodes(work, [quotaRoot], isAll ? { depth: "stat" } : { depth: "stat", names });
  for (const path of pathsAbove(quotaRoot)) present.put(path, emptyZnode);
  const limitedBy = limitAbove(present, first);
  let next = createdOf(above.stat);
  const copies = Array.from(targets, ([to, from]) => {
    if (!tree.has(from)) throw new NoNodeError(from);
    const skipped = skippedFor(to, next);
    if (tree.lasts(from)) next += skipped + 1;
    return { from, to, tree, present, limitedBy, skipped: tree.lasts(from) ? skipped : 0 };
  });
  return { tree, copies };
}

function* changesOf(copies: readonly CopySource[], isMove: boolean): Generator<Change> {
  // The quotas of several copies have one way to them.
  const created = new Set<string>();
  for (const copy of copies)
    for (const change of copyChanges(copy)) {
      if (change.kind === "ephemeral" && isMove)
        throw new Error(`${nameText(change.path)} is ephemeral and goes with its session, so it cannot move`);
      if (change.kind !== "create" || !created.has(change.path)) yield change;
      if (change.kind === "create") created.add(change.path);
    }
  if (isMove) for (const copy of copies) yield* moveDeletions(copy);
}

async function planOf(
  work: Work,
  verb: "Copy" | "Move",
  parent: string,
  targets: ReadonlyMap<string, string>,
): Promise<Plan> {
  const { tree, copies } = await readCopies(work, parent, targets);
  const changes = await work.gather(changesOf(copies, verb === "Move"));
  const guard = asRead(tree, {});
  // The counts of a quota change with each deletion below it.
  const steps = await stepsOf(work, changes, async (now, path) => isFixed(path) || guard(now, path));
  const [{ limitedBy }] = copies;
  const warnings: string[] = [];
  if (limitedBy !== undefined && copies.some(({ from }) => hasQuota(tree, from)))
    warnings.push(`This leaves out the quota, because ${nameText(limitedBy)} has one.`);
  if (steps.length > 1)
    warnings.push(`This takes ${steps.length} transactions, and clients see what lies between them.`);
  const count = changes.filter(({ kind, path }) => kind === "create" && !isFixed(path)).length;
  return {
    lines: [
      ...changeLines(changes),
      `Data, ACLs, quotas and next sequence numbers are kept. Versions and times begin again. ${kindsNote}`,
    ],
    warnings,
    steps,
    action: `${verb} ${counted(count, "znode")}`,
    advice:
      verb === "Copy"
        ? "The copy is not whole. Delete it, and copy again."
        : "If nothing is deleted, delete the copy and begin again. Otherwise the copy is whole: " +
          "take over what has changed at the old path, then delete what is left there.",
  };
}
