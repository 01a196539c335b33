import { ErrorCode } from "../../../protocol/errors.ts";
import { OpCode } from "../../../protocol/opcodes.ts";
import type { MultiRequestOp } from "../../../protocol/records/multiRecords.ts";
import { NoNodeError, ZooKeeperError } from "../../client/browser/browserClient.ts";
import { throwRefusal } from "../../client/multiForm.ts";
import { unless } from "../../client/unless.ts";
import { raisesMax, transactionBytesMax } from "../../core/changes/copyChanges.ts";
import { isSameData } from "../../core/changes/dataText.ts";
import { bytesOf, opBatches } from "../../core/changes/opBatches.ts";
import { opsOf, requestBytesMax, type Change } from "../../core/changes/treeChanges.ts";
import { isHiddenAcl, isSameAcl } from "../../core/changes/znodeWalk.ts";
import { numberText } from "../timeWords.ts";
import { Halt, lanes, type Work } from "./work.ts";

/** A change as the reader hears of it. */
export type Named = Pick<Change, "kind" | "path">;

/** One request, which the server does as a whole or not at all. */
export interface Step {
  /** `open`: it was sent, and no answer has come. */
  state: "todo" | "open" | "done";
  readonly changes: readonly Named[];
  /** Whether it depends on no step beside it. */
  readonly isApart?: boolean;
  /** Rejects if it must not be written. */
  prepare?(work: Work): Promise<void>;
  write(work: Work): Promise<unknown>;
  /** Looks whether the server has done it. */
  wasDone(work: Work): Promise<boolean>;
}

/** Is asked just before a deletion. Resolves with false to leave it out, or rejects to end the work. */
export type Guard = (work: Work, path: string) => Promise<boolean>;

/** Returns the steps that write changes: as few transactions as servers accept, then the ACLs. */
export async function stepsOf(work: Work, changes: readonly Change[], guard?: Guard): Promise<Step[]> {
  const raises = changes.filter((change) => change.kind === "raise");
  const numbers = raises.reduce((sum, { count }) => sum + count, 0);
  if (numbers > raisesMax)
    throw new Error(
      `The next sequence numbers would rise by ${numberText(numbers)}, each by a child that comes and goes. ` +
        `Use zabra import --sequence-max ${numbers}`,
    );
  const helpers = new Set(raises.map(({ child }) => child));
  let batches = await work.gather(opBatches(opsOf(changes, null), requestBytesMax));
  const bytes = await work.gather(sizesOf(batches));
  if (batches.length > 1 && bytes.reduce((sum, each) => sum + each) <= transactionBytesMax)
    batches = [batches.flat()];
  const steps = batches.map((ops) => transaction(ops, helpers, guard));
  // What has changed already is found before the first deletion, and not after half of them.
  const first = steps.findIndex((step) => deletedBy([step]).length > 0);
  if (guard !== undefined && first !== -1 && first < steps.length - 1) {
    const paths = deletedBy(steps.slice(first + 1));
    const own = steps[first];
    const prepare = async (now: Work): Promise<void> => {
      await now.each(paths, async (path) => void (await guard(now, path)));
      await own.prepare?.(now);
    };
    steps[first] = { ...own, prepare };
  }
  return steps.concat(changes.flatMap((change) => (change.kind === "acl" ? [aclStep(change)] : [])));
}

function* sizesOf(batches: readonly MultiRequestOp[][]): Generator<number> {
  for (const ops of batches) yield ops.reduce((sum, op) => sum + bytesOf(op), 0);
}

function deletedBy(steps: readonly Step[]): string[] {
  return steps.flatMap(({ changes }) => changes.flatMap(({ kind, path }) => (kind === "delete" ? path : [])));
}

const pathOf = ({ record }: MultiRequestOp): string => record.path ?? "";

/** @param helpers Paths of the children that come and go for a sequence number. */
function transaction(all: MultiRequestOp[], helpers: ReadonlySet<string>, guard?: Guard): Step {
  const real = all.filter((op) => !helpers.has(pathOf(op)));
  const deletions = real.filter(({ type }) => type === OpCode.delete);
  let ops = all;
  return {
    state: "todo",
    changes: real.map((op) => ({
      kind: op.type === OpCode.delete ? "delete" : op.type === OpCode.setData ? "set" : "create",
      path: pathOf(op),
    })),
    async prepare(work) {
      const gone = new Set<MultiRequestOp>();
      await work.each(deletions, async (op) => {
        if ((await guard?.(work, pathOf(op))) === false) gone.add(op);
      });
      ops = all.filter((op) => !gone.has(op));
    },
    async write(work) {
      const [only] = ops;
      // A request of its own may have as much data as a client's.
      if (ops.length === 1 && only.type !== OpCode.check)
        await work.ask(only.type, pathOf(only), only.record);
      else if (ops.length > 0) throwRefusal(await work.ask(OpCode.multi, "", ops), (i) => pathOf(ops[i]));
    },
    async wasDone(work) {
      const find = (op: MultiRequestOp) =>
        work.read(OpCode.getData, pathOf(op)).catch(unless(NoNodeError, null));
      for (const op of real)
        if ("data" in op.record) {
          const found = await find(op);
          return found !== null && isSameData(found.data, op.record.data);
        }
      // Sequence numbers that are taken twice do no harm.
      let areGone = deletions.length > 0;
      await work.each(deletions, async (op) => {
        if (areGone && (await find(op)) !== null) areGone = false;
      });
      return areGone;
    },
  };
}

function aclStep(change: Extract<Change, { kind: "acl" }>): Step {
  const { path, acl, version } = change;
  return {
    state: "todo",
    changes: [change],
    isApart: true,
    write: (work) => work.ask(OpCode.setACL, path, { path, acl: [...acl], version }),
    async wasDone(work) {
      const { acl: found, stat } = await work.read(OpCode.getACL, path);
      const now = found ?? [];
      // The server writes the logins of the session in place of `auth`.
      const isAlike = isSameAcl(now, acl) || isHiddenAcl(now) || acl.some(({ id }) => id.scheme === "auth");
      return stat.aversion === ((version + 1) | 0) && isAlike;
    },
  };
}

const unanswered: ReadonlySet<number> = new Set([
  ErrorCode.CONNECTIONLOSS,
  ErrorCode.OPERATIONTIMEOUT,
  ErrorCode.REQUESTTIMEOUT,
  ErrorCode.SESSIONEXPIRED,
  ErrorCode.SESSIONMOVED,
]);

/** Whether an error is no refusal of the server, so that the same steps can go on. */
export function isPassing(error: unknown): boolean {
  return error instanceof Halt || (error instanceof ZooKeeperError && unanswered.has(error.code));
}

/** Writes the steps that are not done, in their order. Each has its true state also if this rejects. */
export async function writeSteps(work: Work, steps: readonly Step[]): Promise<void> {
  const open = steps.filter(({ state }) => state === "open");
  if (open.length > 0) await work.read(OpCode.sync, "/");
  await work.each(open, async (step) => void (step.state = (await step.wasDone(work)) ? "done" : "todo"));
  const countOf = (some: readonly Step[]): number => some.reduce((sum, step) => sum + step.changes.length, 0);
  const left = steps.filter(({ state }) => state !== "done");
  const total = countOf(steps);
  let done = total - countOf(left);
  for (let at = 0; at < left.length;) {
    work.said = `${numberText(done)} of ${numberText(total)} changes are written`;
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
  work.check();
  try {
    await step.write(work);
    step.state = "done";
  } catch (error) {
    if (isPassing(error)) step.state = "open";
    throw error;
  }
}
