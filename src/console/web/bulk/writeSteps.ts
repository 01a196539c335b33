import { matchesStoredAcl } from "../../../client/subtree/storedAcl.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import type { MultiRequestOp } from "../../../../protocol/records/multiRecords.ts";
import { NoAuthError, NoNodeError } from "../../../client/browser/browserClient.ts";
import { ignoreError } from "../../../client/ignoreError.ts";
import { batchOps, estimateOpBytes, getOpPath, sendBatch } from "../../../client/subtree/batchOps.ts";
import { maxSkippedSequences, maxTransactionBytes } from "../../../client/subtree/copy.ts";
import { changesToOps, defaultMaxRequestBytes, type Change } from "../../../client/subtree/diff.ts";
import { isQuotaStatsPath } from "../../../client/subtree/systemPaths.ts";
import { isSameData } from "../../../client/subtree/znodeSource.ts";
import { isSameAcl } from "../../../core/auth/aclFormat.ts";
import { getParentPath } from "../../../util/znodePaths.ts";
import { formatNumber } from "../format.ts";
import { isOutcomeUnknown } from "../writeErrors.ts";
import { addTemporaryAcls, formatTemporaryAcls, type AclChange } from "./aclSafety.ts";
import { ConflictGuard } from "./conflictGuard.ts";
import { formatChanges, type ChangeRef, type ReportLine } from "./report.ts";
import { concurrencyOptions, type BulkTask } from "./task.ts";

/** The state of a step. `open` means that the request got no response, so its outcome is unknown. */
type StepState = "todo" | "open" | "done";

/** One atomic write request in a bulk operation. */
export interface WriteStep {
  state: StepState;
  readonly changes: readonly ChangeRef[];
  readonly guard: ConflictGuard;
  /** The identity in the temporary ACL entry that this step removes. */
  readonly temporaryIdentity?: string | undefined;
  write(
    task: BulkTask,
    preconditions: Awaited<ReturnType<ConflictGuard["verifyPreconditions"]>>,
  ): Promise<unknown>;
  /** Infers from the current znodes whether the server applied this step. */
  inferState(task: BulkTask): Promise<StepState>;
  zxid: bigint;
}

/** Returns a preview of the changes, and the steps that apply them in as few requests as possible. */
export async function planChanges(
  task: BulkTask,
  requestedChanges: readonly Change[],
  guard: ConflictGuard,
): Promise<{ lines: ReportLine[]; steps: WriteStep[] }> {
  const hasCreates = requestedChanges.some(({ kind }) => kind === "create");
  const changes = hasCreates
    ? addTemporaryAcls(requestedChanges, await task.getIdentities())
    : requestedChanges;
  const sequenceAdvances = changes.filter((change) => change.kind === "raise");
  const skipCount = sequenceAdvances.reduce((sum, { count }) => sum + count, 0);
  if (skipCount > maxSkippedSequences)
    throw new Error(
      `Too many sequence numbers to skip. Use zabra import --sequence-max ${skipCount} instead`,
    );
  const helperPaths = new Set(sequenceAdvances.map(({ child }) => child));
  const toSteps = async (stepChanges: readonly Change[]): Promise<WriteStep[]> => {
    const batches = await task.collect(batchOps(changesToOps(stepChanges, null), defaultMaxRequestBytes));
    let totalBytes = 0;
    const canUseSingleMulti = batches.every((ops) =>
      ops.every((op) => (totalBytes += estimateOpBytes(op)) <= maxTransactionBytes),
    );
    return (canUseSingleMulti && totalBytes > 0 ? [batches.flat()] : batches).map((ops) =>
      createMultiStep(ops, helperPaths, guard),
    );
  };
  const aclChanges: AclChange[] = changes.filter((change) => change.kind === "acl");
  const earlyAclSteps = aclChanges
    .filter(({ isEarly }) => isEarly)
    .map((change) => createAclStep(change, guard));
  const aclSteps = aclChanges.filter(({ isEarly }) => !isEarly).map((change) => createAclStep(change, guard));
  // Defer deletions until after the ACL changes, so that a copy is complete before its source is deleted.
  const isDeferred = (change: Change): boolean => aclSteps.length > 0 && isDeletion(change);
  const mainSteps = await toSteps(changes.filter((change) => !isDeferred(change)));
  const steps = earlyAclSteps.concat(mainSteps, aclSteps, await toSteps(changes.filter(isDeferred)));
  const lines = formatChanges(
    requestedChanges.filter((change) => !("temporary" in change)),
    "Will",
  ).concat(formatTemporaryAcls(aclSteps, "Will add"));
  if (steps.length > 1)
    lines.push({
      text: `This operation is not atomic because it requires ${steps.length} requests.`,
      tone: "warning",
    });
  return { lines, steps };
}

const isDeletion = ({ kind }: ChangeRef): boolean => kind === "delete";
const isAclStep = ({ changes }: WriteStep): boolean => changes[0]?.kind === "acl";

/** @param helperPaths Paths of the temporary children that advance a sequence counter. */
function createMultiStep(
  allOps: MultiRequestOp[],
  helperPaths: ReadonlySet<string>,
  guard: ConflictGuard,
): WriteStep {
  const primaryOps = allOps.filter((op) => !helperPaths.has(getOpPath(op)));
  const hasDataWrites = primaryOps.some((op) => "data" in op.record);
  let sentAtZxid = 0n;
  return {
    state: "todo",
    guard,
    zxid: 0n,
    changes: primaryOps.map((op) => ({
      kind: op.type === OpCode.delete ? "delete" : op.type === OpCode.setData ? "set" : "create",
      path: getOpPath(op),
    })),
    async write(task, { missingPaths, counterpartVersions }) {
      const writeOps = allOps.filter((op) => !missingPaths.has(getOpPath(op)));
      let totalBytes = writeOps.reduce((sum, op) => sum + estimateOpBytes(op), 0);
      const ops = Array.from(counterpartVersions, ([path, version]): MultiRequestOp => ({
        type: OpCode.check,
        record: { path, version },
      }))
        .filter((op) => (totalBytes += estimateOpBytes(op)) <= maxTransactionBytes)
        .concat(writeOps);
      sentAtZxid = task.lastZxid;
      if (ops.length > 0) await sendBatch(task.request.bind(task), ops, { multiPath: "" });
      this.zxid = task.lastZxid;
    },
    async inferState(task) {
      // A step without primary operations only advances sequence counters, which is safe to repeat.
      if (primaryOps.length === 0) return "todo";
      const [states, zxids] = [new Set<StepState | null>(), new Set<bigint>()];
      await task.forEachConcurrently(primaryOps, async (op) => {
        const state = await inferOpState(task, op, sentAtZxid, zxids).catch(ignoreError(NoAuthError, null));
        // In a move, only the destination znodes prove that the step was applied, because another client may
        // have deleted the source.
        if (state !== "done" || "data" in op.record || !hasDataWrites) states.add(state);
      });
      // The transaction is atomic, so one untouched znode proves that none of it was applied.
      if (states.has("todo")) return "todo";
      // All writes in a transaction share one zxid, so different zxids mean that another client wrote too.
      if (states.has("open") || zxids.size > 1) return "open";
      [this.zxid = 0n] = zxids;
      return states.has("done") ? "done" : "open";
    },
  };
}

/**
 * Infers an operation's state from the current znode, or returns null if later writes make that impossible.
 * Adds the zxid of the apparent write to `zxids`.
 */
async function inferOpState(
  task: BulkTask,
  op: MultiRequestOp,
  sentAtZxid: bigint,
  zxids: Set<bigint>,
): Promise<StepState | null> {
  const path = getOpPath(op);
  const stat = await task.stat(path);
  if (!("data" in op.record)) return stat === null ? "done" : stat.czxid <= sentAtZxid ? "todo" : null;
  if (stat === null) {
    const parentStat = await task.stat(getParentPath(path));
    // If the parent's children have changed, the outcome is unknown: the znode may have been created and then
    // deleted.
    return parentStat !== null && parentStat.pzxid <= sentAtZxid ? "todo" : "open";
  }
  if (stat.mzxid <= sentAtZxid) return "todo";
  if ("acl" in op.record) {
    zxids.add(stat.czxid);
    // Compare the ACL too, because another client may have created the znode with the same data.
    const aclResponse = await task.read(OpCode.getACL, path).catch(ignoreError(NoNodeError, null));
    if (
      aclResponse === null ||
      !matchesStoredAcl(aclResponse.acl ?? [], op.record.acl ?? [], await task.getIdentities())
    )
      return stat.aversion === 0 ? "open" : null;
  }
  const dataResponse = await task.read(OpCode.getData, path).catch(ignoreError(NoNodeError, null));
  if (dataResponse !== null && isSameData(dataResponse.data, op.record.data)) {
    if (op.type === OpCode.setData) zxids.add(stat.mzxid);
    return "done";
  }
  const version = "version" in op.record ? op.record.version + 1 : 0;
  return stat.version > version || isQuotaStatsPath(path) ? null : "open";
}

function createAclStep(change: AclChange, guard: ConflictGuard): WriteStep {
  const { path, acl, version, temporaryIdentity } = change;
  // Skip the ACL change if the znode was deleted and missing znodes are allowed.
  const ignoreMissing = (error: unknown): null => {
    if (guard.allowedChanges.missing && error instanceof NoNodeError) return null;
    throw error;
  };
  return {
    state: "todo",
    guard,
    zxid: 0n,
    changes: [change],
    temporaryIdentity,
    async write(task, { missingPaths }) {
      const request = { path, acl: [...acl], version };
      if (
        missingPaths.has(path) ||
        (await task.request(OpCode.setACL, path, request).catch(ignoreMissing)) === null
      )
        guard.skippedPaths.add(path);
    },
    async inferState(task) {
      const aclResponse = await task.read(OpCode.getACL, path).catch(ignoreMissing);
      if (aclResponse === null || aclResponse.stat.aversion === version) return "todo";
      const storedAcl = aclResponse.acl ?? [];
      if (isSameAcl(storedAcl, acl)) return "done";
      // The server replaces `auth` with the identities of the session.
      const isNextVersion = aclResponse.stat.aversion === ((version + 1) | 0);
      return isNextVersion && matchesStoredAcl(storedAcl, acl, await task.getIdentities()) ? "done" : "open";
    },
  };
}

/** Lists the changes grouped by outcome: applied, unknown or not applied. */
export function formatOutcomes(steps: readonly WriteStep[]): ReportLine[] {
  if (steps.every(({ state }) => state === "todo"))
    return [{ text: "No changes were made in this attempt." }];
  const getChangesByState = (state: StepState): ChangeRef[] =>
    steps.flatMap((step) =>
      step.state === state ? step.changes.filter(({ path }) => !step.guard.skippedPaths.has(path)) : [],
    );
  // Omit znodes whose temporary ACL entry does not exist yet. The entry is added by the create or by the
  // interim ACL change.
  const unwrittenPaths = new Set(
    getChangesByState("todo").flatMap((change) =>
      change.kind === "create" || "isEarly" in change ? change.path : [],
    ),
  );
  const pendingSteps = steps.filter(
    ({ state, changes }) => state !== "done" && !unwrittenPaths.has(changes[0]?.path),
  );
  return [
    ...formatTemporaryAcls(pendingSteps, "If you abandon this operation, check for and remove", Infinity),
    ...formatChanges(getChangesByState("done"), "Applied:", "good"),
    ...formatChanges(getChangesByState("open"), "Outcome unknown:", "warning"),
    ...formatChanges(getChangesByState("todo"), "Not applied:"),
  ];
}

/**
 * Executes the remaining steps in order. Each step's `state` remains accurate even if the promise rejects.
 */
export async function executeSteps(task: BulkTask, steps: readonly WriteStep[]): Promise<void> {
  // Sync first, so that no write is sent to a hung server and the Stop button can still cancel all writes.
  await task.read(OpCode.sync, "/");
  const appliedSteps = steps.filter(({ state }) => state === "done");
  const unresolvedSteps = steps.filter(({ state }) => state === "open");
  await task.forEachConcurrently(unresolvedSteps, async (step) =>
    setStepState(step, await step.inferState(task)),
  );
  // Verify the applied steps again, because a backup restore or another client may have undone them.
  for (const step of appliedSteps)
    await task.forEachConcurrently(step.changes, ({ kind, path }) =>
      step.guard.verify(task, path, kind === "set" ? kind : "acl"),
    );
  if (unresolvedSteps.some(({ state }) => state === "open"))
    throw new Error(
      "Cannot determine whether the last request was applied because the affected znodes have since changed",
    );
  const countChanges = (countedSteps: readonly WriteStep[]): number =>
    countedSteps.reduce((sum, step) => sum + step.changes.length, 0);
  const remainingSteps = steps.filter(({ state }) => state !== "done");
  const totalCount = countChanges(steps);
  let appliedCount = totalCount - countChanges(remainingSteps);
  const firstDeletionIndex = remainingSteps.findIndex(({ changes }) => changes.some(isDeletion));
  for (let index = 0; index < remainingSteps.length;) {
    task.progressText = `Applied ${formatNumber(appliedCount)} of ${formatNumber(totalCount)} changes`;
    task.progress = 1 - (remainingSteps.length - index) / steps.length;
    // Detect conflicts before the first write and the first deletion, rather than halfway through.
    if (index === 0 || index === firstDeletionIndex)
      for (const step of remainingSteps.slice(index + 1))
        if (!isAclStep(step)) await step.guard.verifyPreconditions(task, step.changes);
    // Consecutive ACL changes run concurrently. Any other step runs alone.
    const candidates = remainingSteps.slice(index, index + concurrencyOptions.limit);
    const firstNonAclIndex = candidates.findIndex((step) => !isAclStep(step));
    const batch = firstNonAclIndex < 0 ? candidates : candidates.slice(0, firstNonAclIndex || 1);
    const results = await Promise.allSettled(batch.map((step) => executeStep(task, step)));
    for (const result of results) if (result.status === "rejected") throw result.reason;
    index += batch.length;
    appliedCount += countChanges(batch);
  }
}

function setStepState(step: WriteStep, state: StepState): void {
  step.state = state;
  if (state === "done") for (const change of step.changes) step.guard.recordChange(change, step.zxid);
}

async function executeStep(task: BulkTask, step: WriteStep): Promise<void> {
  const preconditions = await step.guard.verifyPreconditions(task, step.changes);
  try {
    await step.write(task, preconditions);
    setStepState(step, "done");
  } catch (error) {
    if (isOutcomeUnknown(error)) step.state = "open";
    throw error;
  }
}
