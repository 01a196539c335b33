import { OpCode } from "../../../protocol/opcodes.ts";
import type { MultiRequestOp } from "../../../protocol/records/multiRecords.ts";
import { NoAuthError, NoNodeError } from "../../client/browser/browserClient.ts";
import { throwRefusal } from "../../client/multiForm.ts";
import { unless } from "../../client/unless.ts";
import { raisesMax, transactionBytesMax } from "../../core/changes/copyChanges.ts";
import { isSameData } from "../../core/changes/dataText.ts";
import { bytesOf, opBatches } from "../../core/changes/opBatches.ts";
import { isCount } from "../../core/changes/ownPaths.ts";
import { opsOf, requestBytesMax, type Change } from "../../core/changes/treeChanges.ts";
import { isHiddenAcl, isSameAcl } from "../../core/changes/znodeWalk.ts";
import { parentOf } from "../nameText.ts";
import { isUnanswered } from "../submission.tsx";
import { numberText } from "../timeWords.ts";
import { changeLines, type Line, type Named } from "./choreWords.ts";
import { hasAuthEntry, withTemporaryAcls } from "./lostAccess.ts";
import { lanes, type Work } from "./work.ts";

/** `open`: sent without a response, so the outcome is unknown. */
type State = "todo" | "open" | "done";

/** One atomic request. */
export interface Step {
  state: State;
  readonly changes: readonly Named[];
  /** Whether it is independent of the steps next to it. */
  readonly isApart?: boolean;
  /** Rejects if it must not be written. */
  prepare?: (work: Work) => Promise<void>;
  write(work: Work): Promise<unknown>;
  /** Infers from the znodes whether the server applied it. */
  findState(work: Work): Promise<State>;
}

/** Runs just before a deletion. Resolves with false to skip it, or rejects to fail the operation. */
export type Guard = (work: Work, path: string) => Promise<boolean>;

/** Returns the preview of changes, and their steps: as few transactions as possible, then the ACLs. */
export async function planChanges(
  work: Work,
  wanted: readonly Change[],
  guard?: Guard,
): Promise<{ lines: Line[]; steps: Step[] }> {
  const isCreating = wanted.some(({ kind }) => kind === "create");
  const changes = isCreating ? withTemporaryAcls(wanted, await work.identities()) : wanted;
  const raises = changes.filter((change) => change.kind === "raise");
  const numbers = raises.reduce((sum, { count }) => sum + count, 0);
  if (numbers > raisesMax)
    throw new Error(`Too many sequence numbers to skip. Use zabra import --sequence-max ${numbers}`);
  const helpers = new Set(raises.map(({ child }) => child));
  let batches = await work.gather(opBatches(opsOf(changes, null), requestBytesMax));
  let bytes = 0;
  const fits = batches.every((ops) => ops.every((op) => (bytes += bytesOf(op)) <= transactionBytesMax));
  if (fits && batches.length > 1) batches = [batches.flat()];
  const steps = batches.map((ops) => transaction(ops, helpers, guard));
  // Detect conflicts before the first deletion rather than halfway through.
  const [first, ...later] = steps.filter((step) => step.changes.some(isDeletion));
  const { prepare } = first ?? {};
  if (later.length > 0)
    first.prepare = async (now) => {
      for (const step of later) await step.prepare?.(now);
      await prepare?.(now);
    };
  const lines = changeLines(wanted, "Will");
  if (changes.length > wanted.length)
    lines.push({
      text: "Read-only parents get a temporary ACL entry for you while their children are created.",
    });
  if (steps.length > 1)
    lines.push({ text: `Not atomic: takes ${steps.length} transactions.`, tone: "warning" });
  return { lines, steps: steps.concat(changes.filter((change) => change.kind === "acl").map(aclStep)) };
}

const isDeletion = ({ kind }: Named): boolean => kind === "delete";
const pathOf = ({ record }: MultiRequestOp): string => record.path ?? "";

/** @param helpers Paths of the temporary children that advance a sequence counter. */
function transaction(all: MultiRequestOp[], helpers: ReadonlySet<string>, guard?: Guard): Step {
  const real = all.filter((op) => !helpers.has(pathOf(op)));
  let ops = all;
  let sentAtZxid = 0n;
  return {
    state: "todo",
    changes: real.map((op) => ({
      kind: op.type === OpCode.delete ? "delete" : op.type === OpCode.setData ? "set" : "create",
      path: pathOf(op),
    })),
    async prepare(work) {
      const gone = new Set<MultiRequestOp>();
      await work.each(real, async (op) => {
        if (op.type === OpCode.delete && (await guard?.(work, pathOf(op))) === false) gone.add(op);
      });
      ops = all.filter((op) => !gone.has(op));
    },
    async write(work) {
      sentAtZxid = work.lastZxid;
      const [only] = ops;
      // Send a single operation unwrapped so that it can use all of jute.maxbuffer.
      if (ops.length === 1 && only.type !== OpCode.check)
        await work.ask(only.type, pathOf(only), only.record);
      else if (ops.length > 0) throwRefusal(await work.ask(OpCode.multi, "", ops), (i) => pathOf(ops[i]));
    },
    async findState(work) {
      // Skipping sequence numbers twice does no harm.
      if (real.length === 0) return "todo";
      const found = new Set<State | null>();
      await work.each(real, async (op) => {
        found.add(await findEvidence(work, op, sentAtZxid).catch(unless(NoAuthError, null)));
      });
      // The transaction is atomic, so one untouched znode proves that none of it was applied.
      return (["todo", "open", "done"] as const).find((state) => found.has(state)) ?? "open";
    },
  };
}

/** Returns what one operation reveals about its transaction, or null if later writes hide its effect. */
async function findEvidence(work: Work, op: MultiRequestOp, sentAtZxid: bigint): Promise<State | null> {
  const path = pathOf(op);
  const stat = await work.stat(path);
  if (!("data" in op.record)) return stat !== null && stat.czxid <= sentAtZxid ? "todo" : "done";
  if (stat === null) {
    const parent = await work.stat(parentOf(path));
    // If the parent's children changed, the znode may have been created and deleted again.
    return parent !== null && parent.pzxid <= sentAtZxid ? "todo" : "open";
  }
  if (stat.mzxid <= sentAtZxid) return "todo";
  const found = await work.read(OpCode.getData, path).catch(unless(NoNodeError, null));
  if (found !== null && isSameData(found.data, op.record.data)) return "done";
  const version = "version" in op.record ? op.record.version + 1 : 0;
  return stat.version > version || isCount(path) ? null : "open";
}

function aclStep(change: Extract<Change, { kind: "acl" }>): Step {
  const { path, acl, version } = change;
  return {
    state: "todo",
    changes: [change],
    isApart: true,
    write: (work) => work.ask(OpCode.setACL, path, { path, acl: [...acl], version }),
    async findState(work) {
      const { acl: found, stat } = await work.read(OpCode.getACL, path);
      if (stat.aversion === version) return "todo";
      // The server replaces `auth` with the identities of the session.
      const isOpaque = isHiddenAcl(found ?? []) || hasAuthEntry(acl);
      return isSameAcl(found ?? [], acl) || (isOpaque && stat.aversion === ((version + 1) | 0))
        ? "done"
        : "open";
    },
  };
}

/** Lists the changes by their outcome. */
export function stateLines(steps: readonly Step[]): Line[] {
  if (steps.every(({ state }) => state === "todo")) return [{ text: "This attempt changed nothing." }];
  const changesIn = (state: State): Named[] =>
    steps.flatMap((step) => (step.state === state ? step.changes : []));
  return [
    ...changeLines(changesIn("done"), "Applied:", "good"),
    ...changeLines(changesIn("open"), "Outcome unknown:", "warning"),
    ...changeLines(changesIn("todo"), "Not applied:"),
  ];
}

/** Writes the remaining steps in order. Their states are accurate even if this rejects. */
export async function writeSteps(work: Work, steps: readonly Step[]): Promise<void> {
  // Until the server has responded, Stop still prevents every write.
  await work.read(OpCode.sync, "/");
  const open = steps.filter(({ state }) => state === "open");
  await work.each(open, async (step) => void (step.state = await step.findState(work)));
  if (open.some(({ state }) => state === "open"))
    throw new Error("Cannot tell whether the last request was applied: its znodes have changed since");
  const countOf = (some: readonly Step[]): number => some.reduce((sum, step) => sum + step.changes.length, 0);
  const left = steps.filter(({ state }) => state !== "done");
  const total = countOf(steps);
  let done = total - countOf(left);
  for (let at = 0; at < left.length;) {
    work.said = `Applied ${numberText(done)} of ${numberText(total)} changes`;
    work.share = 1 - (left.length - at) / steps.length;
    const some = left.slice(at, at + (left[at].isApart === true ? lanes : 1));
    const results = await Promise.allSettled(some.map((step) => writeStep(work, step)));
    for (const result of results) if (result.status === "rejected") throw result.reason;
    at += some.length;
    done += countOf(some);
  }
}

async function writeStep(work: Work, step: Step): Promise<void> {
  await step.prepare?.(work);
  try {
    await step.write(work);
    step.state = "done";
  } catch (error) {
    if (isUnanswered(error)) step.state = "open";
    throw error;
  }
}
