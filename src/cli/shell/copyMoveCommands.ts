import { ErrorCode } from "../../../protocol/errorCodes.ts";
import { OpCode } from "../../../protocol/opcodes.ts";
import type { MultiRequestOp } from "../../../protocol/records/multiRecords.ts";
import { createErrorFromCode, NodeExistsError, ZooKeeperError } from "../../client/errors.ts";
import { throwIfOpFailed } from "../../client/operationCodec.ts";
import { estimateOpBytes } from "../../client/subtree/batchOps.ts";
import {
  hasQuota,
  maxSkippedSequences,
  maxTransactionBytes,
  planCopy,
  planMoveDeletions,
  type CopySource,
} from "../../client/subtree/copy.ts";
import { changesToOps } from "../../client/subtree/diff.ts";
import { walkZnodes } from "../../client/subtree/znodeSource.ts";
import { ZabraError } from "../../util/zabraError.ts";
import { flushOutput, shutdownFlushTimeoutMs, stopSignals } from "../shutdownSignals.ts";
import { withProgress } from "../terminal/progress.ts";
import { writeChanges } from "../transfer/applyImportOrRestore.ts";
import { ChangeSummary } from "../transfer/changeSummary.ts";
import { readCopySource } from "../transfer/readServerTree.ts";
import { quoteArgument, type ShellCommand } from "./commandParser.ts";
import { CliError } from "./errors.ts";
import type { ShellOutput } from "./output.ts";
import type { RawClient } from "./rawClient.ts";

/** Error codes indicating that a znode changed between being read and being deleted. */
const conflictErrorCodes: ReadonlySet<number> = new Set([
  ErrorCode.NONODE,
  ErrorCode.BADVERSION,
  ErrorCode.NOTEMPTY,
]);

function checkTargetOutsideSource(source: string, target: string): void {
  if (source === "/" || target === source || target.startsWith(`${source}/`))
    throw new CliError(`cannot copy or move ${source} into itself (${target}); choose another target`);
}

/** Reads the source subtree and the current state of the target. */
async function prepareCopy(
  client: RawClient,
  [source, target]: readonly string[],
  signal: AbortSignal,
): Promise<CopySource> {
  checkTargetOutsideSource(source, target);
  const paths = { from: client.toServerPath(source), to: client.toServerPath(target) };
  // Read the source znode first, so that a missing or unreadable source gives the same error as in other
  // commands.
  await client.getData(source);
  // Reject an existing target, so that another client's znode is not mistaken for a partial copy.
  if ((await client.exists(target)) !== null) throw createErrorFromCode(ErrorCode.NODEEXISTS, target);
  const copySource = await withProgress(`reading ${source}`, () =>
    readCopySource(client.zk, paths, signal),
  ).catch((error: unknown) => {
    throw error instanceof ZabraError ? new CliError(error.message) : error;
  });
  if (copySource.tree.get(copySource.from)?.kind === "normal")
    throw new CliError(`${source} is ephemeral and cannot be copied or moved`);
  return copySource;
}

/** Removes the chroot prefix from an error's path. */
function stripChrootFromError(client: RawClient, error: unknown): unknown {
  return error instanceof ZooKeeperError
    ? createErrorFromCode(error.code, client.toClientPath(error.path))
    : error;
}

/** Warns about anything that the copy does not preserve. */
function warnAboutOmissions(
  client: RawClient,
  output: ShellOutput,
  copySource: CopySource,
  summary: ChangeSummary,
): void {
  for (const line of summary.formatLines(["ephemeral"])) output.warn(line);
  if (copySource.quotaAncestor !== undefined && hasQuota(copySource.tree, copySource.from))
    output.warn(`the quota was skipped because ${copySource.quotaAncestor} already has a quota`);
  output.warn(
    "any container or TTL znodes were created as regular znodes in " +
      `${client.toClientPath(copySource.to)}, because servers do not expose these types to clients`,
  );
}

const cpCommand: ShellCommand = {
  usage: "path newPath # copy a subtree with its ACLs, quotas and next sequence numbers; versions start at 0",
  minArgs: 2,
  maxArgs: 2,
  async run({ session, output, signal }, { args }) {
    const client = await session.getClient();
    const copySource = await prepareCopy(client, args, signal);
    const summary = await ChangeSummary.from(planCopy(copySource));
    const { sequenceSkips, largestSkip } = summary;
    if (sequenceSkips > maxSkippedSequences)
      throw new CliError(
        "nothing was copied because the sequence counters are too high for cp to reproduce (for " +
          `example, ${largestSkip.count} under ${args[0]}); instead, run zabra export --path ` +
          `${quoteArgument(copySource.from)}, edit the paths in the output, and import it with ` +
          `--sequence-max ${sequenceSkips}`,
      );
    const controller = new AbortController();
    const onSignal = (signalName: NodeJS.Signals): void => controller.abort(signalName);
    for (const name of stopSignals) process.once(name, onSignal);
    try {
      const combinedSignal = AbortSignal.any([signal, controller.signal]);
      await withProgress(`copying ${args[0]}`, () =>
        writeChanges(client.zk, summary.cachedChanges ?? planCopy(copySource), combinedSignal),
      );
    } catch (error) {
      const isTargetConflict = error instanceof NodeExistsError && error.path === copySource.to;
      if (!isTargetConflict && (await client.exists(args[1]).catch(() => null)) !== null)
        output.warn(
          `${args[1]} is incomplete; delete it with deleteall ${quoteArgument(args[1])}, then copy again`,
        );
      throw stripChrootFromError(client, error);
    } finally {
      for (const name of stopSignals) process.off(name, onSignal);
      // Re-raise the signal so that the process exits as it would if no copy were running.
      if (controller.signal.aborted) {
        await flushOutput(shutdownFlushTimeoutMs);
        // On Windows, a process can receive SIGBREAK but cannot send it, so use SIGINT instead.
        process.kill(
          process.pid,
          controller.signal.reason === "SIGBREAK" ? "SIGINT" : String(controller.signal.reason),
        );
      }
    }
    const copiedCount = countPersistentZnodes(copySource);
    output.printResult({ copied: copiedCount }, () => `copied ${copiedCount} znodes`);
    warnAboutOmissions(client, output, copySource, summary);
  },
};

function countPersistentZnodes({ tree, from }: CopySource): number {
  let count = 0;
  for (const [, { kind }] of walkZnodes(tree, from)) if (kind !== "normal") count++;
  return count;
}

const mvCommand: ShellCommand = {
  usage: "path newPath # move a subtree in one transaction, with its ACLs, quotas and next sequence numbers",
  minArgs: 2,
  maxArgs: 2,
  async run({ session, output, signal }, { args }) {
    const client = await session.getClient();
    const copySource = await prepareCopy(client, args, signal);
    for (const [path, { kind }] of walkZnodes(copySource.tree, copySource.from))
      if (kind === "normal")
        throw new CliError(`nothing was moved because ${client.toClientPath(path)} is ephemeral`);
    const summary = await ChangeSummary.from(planCopy(copySource));
    const ops = [
      ...changesToOps([...(summary.cachedChanges ?? []), ...planMoveDeletions(copySource)], null),
    ].flat();
    let totalBytes = 0;
    for (const op of ops) totalBytes += estimateOpBytes(op);
    if (summary.cachedChanges === null || totalBytes > maxTransactionBytes)
      throw new CliError(
        `nothing was moved because ${args[0]} is too large for one transaction, or its sequence ` +
          "counter is too high; stop the clients that use it, and then run cp and deleteall",
      );
    signal.throwIfAborted();
    await commitMulti(client, ops).catch((error: unknown) => {
      if (!(error instanceof ZooKeeperError) || !`${error.path}/`.startsWith(`${args[0]}/`)) throw error;
      if (!conflictErrorCodes.has(error.code)) throw error;
      throw new CliError(
        `nothing was moved because ${error.path} was modified concurrently; stop the clients that ` +
          "write to it, or try again",
      );
    });
    const movedCount = countPersistentZnodes(copySource);
    output.printResult({ moved: movedCount }, () => `moved ${movedCount} znodes`);
    warnAboutOmissions(client, output, copySource, summary);
  },
};

/** Runs the operations atomically. Rejects with the error of the operation that failed. */
async function commitMulti(client: RawClient, ops: MultiRequestOp[]): Promise<void> {
  throwIfOpFailed(await client.request(OpCode.multi, "", ops), (i) =>
    client.toClientPath(ops[i].record.path ?? ""),
  );
}

export const copyMoveCommands: Readonly<Record<string, ShellCommand>> = { cp: cpCommand, mv: mvCommand };
