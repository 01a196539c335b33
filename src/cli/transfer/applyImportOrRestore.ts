import { ErrorCode } from "../../../protocol/errorCodes.ts";
import { OpCode } from "../../../protocol/opcodes.ts";
import { ZooKeeperError } from "../../client/errors.ts";
import { batchOps, sendBatch } from "../../client/subtree/batchOps.ts";
import { runConcurrently } from "../../client/subtree/concurrency.ts";
import {
  changeDescriptions,
  changesToOps,
  diffTrees,
  planHeadroomChanges,
  type Change,
  type DesiredState,
  type LockCallback,
} from "../../client/subtree/diff.ts";
import { createZnodeSource, type ZnodeSource } from "../../client/subtree/znodeSource.ts";
import type { ZooKeeper } from "../../client/zooKeeper.ts";
import type { Tree } from "../../core/tree/tree.ts";
import { monotonicMs, setImmediate } from "../../node/realTime.ts";
import { escapeInvisible } from "../../util/escapeInvisible.ts";
import { ExitCode } from "../../util/exitCodes.ts";
import { ZabraError } from "../../util/zabraError.ts";
import { getParentPath } from "../../util/znodePaths.ts";
import { promptForConfirmation } from "../terminal/confirmationPrompt.ts";
import { formatCount, setProgress, withProgress } from "../terminal/progress.ts";
import {
  createUnauthenticatedError,
  formatRestrictedAclWarning,
  planInterimAcls,
  type AclChange,
} from "./interimAcls.ts";
import { correctQuotaData, formatQuotaWarning, isQuotaDataRejected } from "./malformedQuotas.ts";
import { NewParentAcls } from "./newParentAcls.ts";
import { PreviewGuard } from "./previewGuard.ts";
import { createRequestSender, explainServerError, isSuperUser, readIdentities } from "./readServerTree.ts";
import { findRequestLimit, RequestSizes } from "./requestLimit.ts";

/** Maximum number of transactions in flight. The server executes them in order. */
const maxConcurrentTxns = 4;
const maxConcurrentAclWrites = 256;

/**
 * Applies changes using as few regular transactions as the server's limits allow. If a transaction fails,
 * waits for the in-flight transactions and then rejects with the first `ZooKeeperError`. ACLs are set last,
 * because they could otherwise block the remaining writes.
 *
 * @param maxRequestBytes The result of `findRequestLimit`.
 * @param interimAcls ACLs to set before anything else is written.
 * @param onAclRestricted Called with the final ACL of each znode that is created with a read-only ACL.
 * @param ownAclVersions Receives the new `aversion` of each znode whose ACL was set.
 */
export async function writeChanges(
  zk: ZooKeeper,
  changes: Iterable<Change>,
  maxRequestBytes: number,
  signal?: AbortSignal,
  interimAcls: readonly AclChange[] = [],
  onAclRestricted?: (change: AclChange) => void,
  ownAclVersions?: Map<string, number>,
): Promise<void> {
  const send = createRequestSender(zk);
  const aclVersions = new Map<string, number>();
  const setAcl = async ({ path, acl, version }: AclChange): Promise<void> => {
    const request = { path, acl: [...acl], version: aclVersions.get(path) ?? version };
    const { stat } = await send(OpCode.setACL, path, request);
    ownAclVersions?.set(path, stat.aversion);
    aclVersions.set(path, (version + 1) | 0);
  };
  await runJobs(interimAcls, maxConcurrentAclWrites, signal, setAcl).catch(async (error: unknown) => {
    const isRejected = error instanceof ZooKeeperError && error.code === ErrorCode.INVALIDACL;
    // A server before ZooKeeper 3.7 reveals only now that the session is unauthenticated.
    const isUnauthenticated = isRejected && aclVersions.size === 0 && (await readIdentities(zk)).length === 0;
    throw isUnauthenticated ? createUnauthenticatedError(error.path) : error;
  });
  let writtenCount = 0;
  const deferredAcls: AclChange[] = [];
  function* deferAclChanges(): Generator<Change, undefined> {
    for (const change of changes)
      if (change.kind === "acl") deferredAcls.push(change);
      else yield change;
  }
  const hasSuperuserAccess = await isSuperUser(zk);
  const onRestrictiveAcl: LockCallback = (path, acl) => {
    const change: AclChange = { kind: "acl", path, acl, version: -1 };
    deferredAcls.push(change);
    onAclRestricted?.(change);
  };
  const batches = batchOps(
    changesToOps(deferAclChanges(), hasSuperuserAccess ? onRestrictiveAcl : null, maxRequestBytes),
    maxRequestBytes,
  );
  await runJobs(batches, maxConcurrentTxns, signal, async (ops) => {
    await sendBatch(send, ops);
    writtenCount += ops.length;
    setProgress(`completed ${formatCount(writtenCount)} operations`);
  });
  await runJobs(deferredAcls, maxConcurrentAclWrites, signal, setAcl);
}

/**
 * Runs a job for each item. The first job, which is the most likely to be rejected, must succeed before the
 * rest run concurrently. No new jobs start after a failure.
 */
async function runJobs<T>(
  items: Iterable<T, undefined>,
  limit: number,
  signal: AbortSignal | undefined,
  run: (item: T) => Promise<void>,
): Promise<void> {
  const iterator = items[Symbol.iterator]();
  signal?.throwIfAborted();
  const firstItem = iterator.next();
  if (firstItem.done === true) return;
  await run(firstItem.value);
  await runConcurrently(() => iterator.next().value, { limit, drain: true, signal }, run);
}

/**
 * Maximum number of planning attempts. After a conflict with a concurrent write, the remaining changes are
 * planned again.
 */
const maxPlanAttempts = 10;

/** Errors that a concurrent write between planning and execution can cause. */
const retryableErrorCodes: ReadonlySet<number> = new Set([
  ErrorCode.NONODE,
  ErrorCode.NODEEXISTS,
  ErrorCode.NOTEMPTY,
  ErrorCode.BADVERSION,
  ErrorCode.CONNECTIONLOSS,
  ErrorCode.QUOTAEXCEEDED,
]);

interface ReconcileOptions {
  /** Skips the confirmation prompt. */
  readonly skipConfirmation: boolean;
  /** Whether to fail instead of overwriting or deleting anything that changed after the preview. */
  readonly shouldGuardPreview?: boolean;
  /** Maximum total amount by which sequence counters are advanced. Each step creates and deletes a child. */
  readonly maxSequenceSkips: number;
  readonly signal: AbortSignal;
  /** Prints a line. Defaults to stderr. */
  readonly print?: (line: string) => void;
  /** Reads the server's current tree. */
  readonly readTree: () => Promise<Tree>;
  /**
   * Asks whether to continue, and prints `declinedMessage` if the user declines. Defaults to a terminal
   * prompt.
   */
  readonly confirm?: (declinedMessage: string) => Promise<boolean>;
}

/**
 * Prints the changes needed to bring a server's znodes to the desired state, asks for confirmation, and
 * applies them. Clients stay connected. Resolves with the exit code. Rejects with a `ZabraError` that
 * describes how far the operation got.
 */
export async function reconcile(
  zk: ZooKeeper,
  desiredState: DesiredState<Tree>,
  options: ReconcileOptions,
): Promise<ExitCode> {
  const { skipConfirmation, signal, print = (line) => void process.stderr.write(`${line}\n`) } = options;
  const { confirm = (declinedMessage) => promptForConfirmation(signal, declinedMessage) } = options;
  const desiredZnodes = { ...desiredState, tree: createZnodeSource(desiredState.tree) };
  const explainAbort = <T>(step: Promise<T>, abortMessage: string): Promise<T> =>
    step.catch((error: unknown) => {
      throw signal.aborted ? new ZabraError(abortMessage, "", { code: "FAILED" }) : error;
    });
  const readCurrentZnodes = (abortMessage: string): Promise<ZnodeSource> =>
    explainAbort(options.readTree(), abortMessage).then(createZnodeSource);
  let currentZnodes = await readCurrentZnodes(unchangedMessage);
  let shouldCorrectQuotas = false;
  const adaptToServer = (changes: Iterable<Change>): Iterable<Change> =>
    shouldCorrectQuotas ? correctQuotaData(changes) : changes;
  const computeChanges = () => adaptToServer(diffTrees(desiredZnodes, currentZnodes));
  const summarize = (changes: Iterable<Change>, abortMessage: string): Promise<ChangeSummary> =>
    explainAbort(
      withProgress("comparing znodes", () => ChangeSummary.from(changes, signal)),
      abortMessage,
    );
  let summary = await summarize(computeChanges(), unchangedMessage);
  for (const line of summary.formatLines()) print(line);
  if (summary.isEmpty) {
    print(summary.hasUnverifiableTypes ? formatZnodeTypeHint(desiredZnodes) : "nothing to change");
    return ExitCode.EXECUTION_FINISHED;
  }
  if (summary.sequenceSkipBytes >= 100e6)
    print(
      "advancing the sequence counters will write about " +
        `${(summary.sequenceSkipBytes / 1e9).toFixed(1)} GB of transaction logs on each server; make ` +
        "sure that there is enough free disk space",
    );
  checkSequenceSkips(summary, options.maxSequenceSkips);
  let maxRequestBytes = await findRequestLimit(zk, summary.requestSizes);
  const planAcls = () => planInterimAcls(zk, summary.aclsToRestrict, summary.writtenAclPaths, currentZnodes);
  // Reject a plan that the session cannot finish before asking for confirmation.
  await planAcls();
  await summary.newParentAcls.check(zk);
  if (!skipConfirmation && !(await confirm("no changes were made"))) return ExitCode.UNEXPECTED_ERROR;
  const confirmedChanges = new ConfirmedChanges();
  const [previewedZnodes, previewedKeptPaths] = [currentZnodes, summary.keptPaths];
  const guard =
    options.shouldGuardPreview === true ? new PreviewGuard(currentZnodes, summary.keptPaths) : null;
  let quotaHeadroomState: "enough" | "needed" | "made" = "enough";
  const restrictedAcls = new Map<string, AclChange>();
  const onAclRestricted = (change: AclChange): void => void restrictedAcls.set(change.path, change);
  const replan = async (abortMessage: string, outcome: string): Promise<void> => {
    currentZnodes = await readCurrentZnodes(abortMessage);
    const changes = computeChanges();
    summary = await summarize(
      guard?.check(changes, currentZnodes, restrictedAcls, outcome) ?? changes,
      abortMessage,
    );
    if (!summary.isEmpty) maxRequestBytes = await findRequestLimit(zk, summary.requestSizes);
  };
  // A prompt can stay open for a long time.
  if (guard !== null && !skipConfirmation) await replan(unchangedMessage, "no changes were made");
  try {
    for (let attempt = 1; !summary.isEmpty; attempt++) {
      const changesToApply =
        quotaHeadroomState === "needed"
          ? adaptToServer(planHeadroomChanges(desiredZnodes, currentZnodes))
          : (summary.cachedChanges ?? computeChanges());
      try {
        const interimAcls = await planAcls();
        for (const change of interimAcls) onAclRestricted(change);
        await withProgress("writing", () =>
          writeChanges(
            zk,
            changesToApply,
            maxRequestBytes,
            signal,
            interimAcls,
            onAclRestricted,
            guard?.ownAclVersions,
          ),
        );
        if (quotaHeadroomState !== "needed") break;
        quotaHeadroomState = "made";
      } catch (error) {
        if (signal.aborted) throw new ZabraError(interruptedMessage, "", { code: "FAILED" });
        const isQuotaExceeded = error instanceof ZooKeeperError && error.code === ErrorCode.QUOTAEXCEEDED;
        const isLastAttempt =
          attempt >= maxPlanAttempts || (isQuotaExceeded && quotaHeadroomState !== "enough");
        if (!shouldCorrectQuotas && isQuotaDataRejected(error)) {
          shouldCorrectQuotas = true;
          print(formatQuotaWarning(error));
        } else print(getRetryReason(error, isLastAttempt));
        if (isQuotaExceeded) quotaHeadroomState = "needed";
      }
      confirmedChanges.add(summary);
      await replan(interruptedMessage, "other changes may have been applied");
      if (guard !== null) continue;
      const unconfirmedChanges = await summarize(
        confirmedChanges.filterUnconfirmed(summary.cachedChanges ?? computeChanges()),
        interruptedMessage,
      );
      for (const line of unconfirmedChanges.formatLines()) print(`additional change: ${line}`);
      if (!skipConfirmation && !unconfirmedChanges.isEmpty && !(await confirm(interruptedMessage)))
        return ExitCode.UNEXPECTED_ERROR;
    }
    restrictedAcls.clear();
  } finally {
    if (restrictedAcls.size > 0) print(formatRestrictedAclWarning([...restrictedAcls.values()]));
  }
  const droppedDeletions = [...summary.keptPaths]
    .filter((path) => previewedZnodes.has(path) && !previewedKeptPaths.has(path))
    .map((path): Change => ({ kind: "kept", path }));
  print(["done", ...(await ChangeSummary.from(droppedDeletions)).formatLines()].join(", except that "));
  return ExitCode.EXECUTION_FINISHED;
}

/**
 * Explains how to recreate a znode as a container or TTL node. The instructions differ between restore and
 * import, because only a restore also recreates the znode's descendants.
 */
function formatZnodeTypeHint({ shouldPrune }: DesiredState): string {
  const instructions = shouldPrune
    ? "exists on the server as a regular znode, stop the clients that use it, delete it recursively"
    : "exists on the server as a regular znode with no children, delete it";
  return (
    `nothing else to change; if a container or TTL znode ${instructions}, and run this command again to ` +
    "recreate it with the correct type"
  );
}

const unchangedMessage = "interrupted; no changes were made";
const resumeHint = "run the same command again to resume";
const interruptedMessage = `stopped before completion; ${resumeHint}`;

/**
 * Returns the reason for planning again. Throws if the error is not retryable or if this was the last
 * attempt.
 */
function getRetryReason(error: unknown, isLastAttempt: boolean): string {
  if (error instanceof ZooKeeperError && error.code === ErrorCode.NOAUTH)
    throw explainServerError(error, " to resume");
  if (!(error instanceof ZooKeeperError) || !retryableErrorCodes.has(error.code))
    throw explainServerError(error, `; ${resumeHint}`);
  const { code, path, message } = error;
  const isConflict = code !== ErrorCode.CONNECTIONLOSS && code !== ErrorCode.QUOTAEXCEEDED;
  if (isLastAttempt)
    throw isConflict ? createContentionError(path) : explainServerError(error, `; ${resumeHint}`);
  if (code === ErrorCode.QUOTAEXCEEDED) return `${escapeInvisible(message)}; freeing up quota first`;
  return (
    `${escapeInvisible(isConflict ? `${path} was modified concurrently` : message)}; recomputing the remaining ` +
    "changes"
  );
}

function createContentionError(path: string): ZabraError {
  const message =
    `giving up after ${maxPlanAttempts} attempts because ${path} was modified concurrently; stop the clients ` +
    `that write to it, and ${resumeHint}`;
  return new ZabraError(message, "", { code: "FAILED" });
}

/**
 * Throws if the plan would advance the sequence counters by more than --sequence-max. Called before anything
 * is changed.
 */
function checkSequenceSkips({ sequenceSkips, largestSkip }: ChangeSummary, maxSequenceSkips: number): void {
  if (sequenceSkips <= maxSequenceSkips) return;
  throw new ZabraError(
    `the sequence counters must advance by ${formatCount(sequenceSkips)} in total, with the largest increase ` +
      `under ${largestSkip.path}`,
    "Each increment creates and deletes a child znode, so this may take up to " +
      `${formatCount(Math.ceil(sequenceSkips / 1_000_000))} min. No changes were made; to ` +
      `proceed, pass --sequence-max ${sequenceSkips}`,
    { code: "FAILED" },
  );
}

/** Maximum number of paths displayed for each kind of change. */
const maxDisplayedPaths = 5;

type ChangeKind = keyof typeof changeDescriptions;

/** Maximum number of changes to cache. A larger plan is recomputed when it is applied. */
const maxCachedChanges = 100_000;
/** How long to run before yielding to the event loop, so that the session stays alive. */
const yieldIntervalMs = 50;

/**
 * Measured size of the log record that creates or deletes a temporary child to advance a sequence counter,
 * excluding the parent's path.
 */
const sequenceSkipOverheadBytes = 32;

/** Counts changes and records the first few paths of each kind. */
export class ChangeSummary {
  readonly #counts = new Map<ChangeKind, number>();
  readonly #samplePaths = new Map<ChangeKind, string[]>();
  #cachedChanges: Change[] | null = [];
  readonly #aclChanges = new Map<string, AclChange>();
  /** Estimated number of transaction log bytes that advancing the sequence counters adds on each server. */
  sequenceSkipBytes = 0;
  readonly requestSizes = new RequestSizes();
  /**
   * The total amount by which sequence counters must be advanced, and the znode with the largest increase.
   */
  sequenceSkips = 0;
  largestSkip: { readonly path: string; readonly count: number } = { path: "", count: 0 };

  readonly newParentAcls = new NewParentAcls();
  /** The paths of the existing znodes that get both a new ACL and new data or children. */
  readonly writtenAclPaths = new Set<string>();
  /** The znodes that active sessions prevent deleting. */
  readonly keptPaths = new Set<string>();
  #lastSetPath: string | null = null;

  /** Counts all changes, yielding periodically to keep the session alive. */
  static async from(changes: Iterable<Change>, signal?: AbortSignal): Promise<ChangeSummary> {
    const summary = new ChangeSummary();
    let lastYieldMs = monotonicMs();
    for (const change of changes)
      if (change.kind !== "pause") summary.#add(change);
      else if (monotonicMs() - lastYieldMs > yieldIntervalMs) {
        await new Promise((resolve) => setImmediate(resolve));
        signal?.throwIfAborted();
        lastYieldMs = monotonicMs();
      }
    return summary;
  }

  #add(change: Exclude<Change, { kind: "pause" }>): void {
    const { kind, path } = change;
    const count = this.#counts.get(kind) ?? 0;
    this.#counts.set(kind, count + 1);
    if (count === 0) this.#samplePaths.set(kind, []);
    if (count < maxDisplayedPaths) this.#samplePaths.get(kind)?.push(path);
    this.requestSizes.add(change);
    this.#cachedChanges?.push(change);
    if ((this.#cachedChanges?.length ?? 0) > maxCachedChanges) this.#cachedChanges = null;
    this.newParentAcls.add(change);
    if (kind === "kept") this.keptPaths.add(path);
    // A plan lists a znode's data, then its ACL, and then its children.
    if (kind === "set") this.#lastSetPath = path;
    if (change.kind === "acl") this.#aclChanges.set(path, change);
    if (kind === "acl" && path === this.#lastSetPath) this.writtenAclPaths.add(path);
    if (kind === "create" && this.#aclChanges.has(getParentPath(path)))
      this.writtenAclPaths.add(getParentPath(path));
    if (change.kind !== "raise") return;
    this.sequenceSkipBytes += change.count * 2 * (Buffer.byteLength(path) + sequenceSkipOverheadBytes);
    this.sequenceSkips += change.count;
    if (change.count > this.largestSkip.count) this.largestSkip = change;
  }

  /** All changes, or null if there are too many to cache. */
  get cachedChanges(): readonly Change[] | null {
    return this.#cachedChanges;
  }

  /**
   * The ACL changes that need an interim ACL while data is written. Empty if the plan neither creates znodes
   * nor updates their data.
   */
  get aclsToRestrict(): readonly AclChange[] {
    return this.#counts.has("create") || this.#counts.has("set") ? [...this.#aclChanges.values()] : [];
  }

  /** Whether there is nothing to write. */
  get isEmpty(): boolean {
    return (["delete", "create", "set", "acl", "raise"] as const).every((kind) => !this.#counts.has(kind));
  }

  /**
   * Whether the desired state specifies a container or TTL type for a znode that already exists. Clients
   * cannot read a znode's type, so the type cannot be verified.
   */
  get hasUnverifiableTypes(): boolean {
    return this.#counts.has("unseen");
  }

  /** Returns one line for each kind of change, with the number of znodes and the first few paths. */
  formatLines(kinds = Object.keys(changeDescriptions) as ChangeKind[]): string[] {
    return kinds.flatMap((kind) => {
      const description = changeDescriptions[kind];
      const count = this.#counts.get(kind) ?? 0;
      if (count === 0) return [];
      const paths = (this.#samplePaths.get(kind) ?? []).map((path) => escapeInvisible(path));
      const ellipsis = count > paths.length ? ", …" : "";
      return [
        `${description} ${formatCount(count)} znode${count === 1 ? "" : "s"}: ${paths.join(", ")}${ellipsis}`,
      ];
    });
  }
}

/**
 * The changes that the user has confirmed. If the plan is recomputed after a concurrent write, any new
 * deletions or overwrites need a new confirmation.
 */
export class ConfirmedChanges {
  readonly #confirmedKeys = new Set<string>();

  /** Adds the changes of a plan. If there were too many to cache, they are treated as unconfirmed. */
  add({ cachedChanges }: ChangeSummary): void {
    for (const { kind, path } of cachedChanges ?? []) this.#confirmedKeys.add(`${kind} ${path}`);
  }

  /**
   * Yields the deletions and overwrites in a plan that have not been confirmed. `pause` entries are passed
   * through.
   */
  *filterUnconfirmed(changes: Iterable<Change>): Generator<Change, undefined> {
    for (const change of changes) if (change.kind === "pause" || !this.#isConfirmed(change)) yield change;
  }

  #isConfirmed({ kind, path }: Change): boolean {
    if (kind === "set" || kind === "acl")
      return [kind, "create", "delete"].some((confirmedKind) =>
        this.#confirmedKeys.has(`${confirmedKind} ${path}`),
      );
    if (kind !== "delete") return true;
    // A confirmed deletion also covers any descendants that clients create later.
    for (let ancestor = path; ancestor !== "/"; ancestor = getParentPath(ancestor))
      if (this.#confirmedKeys.has(`delete ${ancestor}`)) return true;
    return false;
  }
}
