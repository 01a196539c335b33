import { createReadStream } from "node:fs";
import { Readable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { createGunzip } from "node:zlib";
import { diffTrees, type DesiredState } from "../../client/subtree/diff.ts";
import {
  ImportTreeBuilder,
  InvalidLineError,
  type ZnodeStore,
} from "../../client/subtree/jsonLinesFormat.ts";
import { JsonValueSplitter } from "../../client/subtree/jsonValues.ts";
import { createZnodeSource, readChildNames, walkTree, type Znode } from "../../client/subtree/znodeSource.ts";
import type { ZooKeeper } from "../../client/zooKeeper.ts";
import { noNode } from "../../core/tree/nodeRef.ts";
import type { Tree } from "../../core/tree/tree.ts";
import { containerOwner, encodeTtlOwner } from "../../core/tree/znode/ephemeralOwner.ts";
import { createFileError, createTextDecoder } from "../../node/textFile.ts";
import { requireHeadroomBytes } from "../../server/runtime/limits/loadMonitor.ts";
import { collectGarbage, getHeapUsage } from "../../server/runtime/limits/memoryMonitor.ts";
import { getErrorMessage } from "../../util/errorInspection.ts";
import { escapeInvisible } from "../../util/escapeInvisible.ts";
import { ExitCode } from "../../util/exitCodes.ts";
import { LargeSet } from "../../util/largeCollections.ts";
import { ZabraError } from "../../util/zabraError.ts";
import { getChildPath } from "../../util/znodePaths.ts";
import type { ArgumentsOf } from "../arguments/commandTable.ts";
import { findDigestProblem } from "../arguments/digestAcl.ts";
import { toConnectionArgs } from "../connection/options.ts";
import { createTree } from "../storedData/snapshotLoader.ts";
import { formatCount, printMessage, setProgress, withProgress } from "../terminal/progress.ts";
import { ChangeSummary, reconcile } from "./applyImportOrRestore.ts";
import { nodeCodec } from "./byteCodec.ts";
import {
  awaitReadOnlyStep,
  closeConnection,
  createStopSignal,
  openInterruptibleConnection,
} from "./interruption.ts";
import { parseChroot, parseMaxSequenceSkips } from "./options.ts";
import { readIdentities, readServerTree, type ChildFilter } from "./readServerTree.ts";
import { findRequestLimit } from "./requestLimit.ts";
import { formatChange } from "./valueDiff.ts";
import { writeOutput } from "./writeOutput.ts";

/** Maximum number of invalid lines to report. */
const maxReportedErrors = 10;

/**
 * Parses an export into the target tree for an import. If any lines are invalid, rejects with a `ZabraError`
 * that reports the first few.
 *
 * @param file A path, or `-` for standard input.
 */
export async function parseImportFile(
  file: string,
  chroot = "",
  shouldPrune = false,
): Promise<DesiredState<Tree>> {
  const tree = createTree(false);
  const builder = new ImportTreeBuilder(createZnodeSink(tree), nodeCodec, chroot);
  const lineErrors: string[] = [];
  const displayName = file === "-" ? "standard input" : file;
  let splitter: JsonValueSplitter | undefined;
  let valueCount = 0;
  const recordError = (error: unknown): void => {
    if (!(error instanceof InvalidLineError)) throw error;
    lineErrors.push(`${displayName}, line ${splitter?.lineNumber}: ${error.message}`);
  };
  const addValues = (values: Iterable<string>): void => {
    for (const value of values) {
      if (++valueCount % 1000 === 0) setProgress(`${displayName}: read ${formatCount(valueCount)} znodes`);
      try {
        builder.add(value);
      } catch (error) {
        if (lineErrors.length === maxReportedErrors - 1) throw error;
        recordError(error);
      }
    }
  };
  try {
    const source: AsyncIterable<Buffer> = file === "-" ? process.stdin : createReadStream(file);
    for await (const chunk of decompressIfGzipped(displayName, source)) {
      addValues((splitter ??= new JsonValueSplitter(createTextDecoder(chunk, { fatal: true }))).push(chunk));
      checkMemory(displayName, valueCount);
    }
    addValues(splitter?.end() ?? []);
  } catch (error) {
    if (error instanceof ZabraError) throw error;
    if (!(error instanceof InvalidLineError)) throw createFileError(`cannot read ${displayName}`, error);
    recordError(error);
  }
  // An export always has at least one line, so empty input usually means that the command that produced it
  // failed.
  if (valueCount === 0 && lineErrors.length === 0)
    throw new ZabraError(
      `${displayName} is empty, so nothing was imported`,
      "check the command that produced the input",
      {
        code: "FAILED",
      },
    );
  const [firstError, ...otherErrors] = lineErrors;
  if (otherErrors.length > 0)
    for (const line of lineErrors) process.stderr.write(`${escapeInvisible(line)}\n`);
  if (firstError !== undefined)
    throw otherErrors.length > 0
      ? new ZabraError("no changes were made", "fix the lines above and try again")
      : new ZabraError(firstError, "No changes were made");
  const desiredState = { ...builder.toDesiredState(tree), shouldRejectEphemerals: true };
  if (!shouldPrune) return desiredState;
  // The output of an export that failed halfway ends between two lines.
  if (splitter?.hasBareValues === true)
    throw new ZabraError(
      `--prune cannot tell whether ${displayName} is complete, because it is not a JSON array`,
      "write it with zabra export --stable, or convert a complete file with jq -s",
    );
  return { ...desiredState, prunedRoots: findPrunedRoots(desiredState) };
}

/** Throws if the input is about to exhaust the memory or the heap. Leaves heap for the comparison. */
function checkMemory(displayName: string, znodeCount: number): void {
  requireHeadroomBytes(znodeCount);
  if (getHeapUsage().used < 0.75 * getHeapUsage().limit) return;
  collectGarbage();
  const { name, used, limit } = getHeapUsage();
  if (used > 0.6 * limit)
    throw new ZabraError(`${displayName} does not fit in ${name}`, "No changes were made", {
      code: "NO_MEMORY",
    });
}

/** Returns the topmost znodes that the file lists, outside /zookeeper. */
function findPrunedRoots({ tree, isAncestorOnly }: DesiredState<Tree>): string[] {
  // This is also what a file from a chroot looks like if the chroot is left out of the connect string.
  if (!isAncestorOnly("/"))
    throw new ZabraError(
      "--prune would cover the whole server, because the file lists /",
      "add the chroot to --server, or use an export of a subtree",
    );
  const isRootOrSystem = (znodePath: string): boolean =>
    znodePath === "/zookeeper" || !isAncestorOnly(znodePath);
  return Array.from(walkTree(tree, "/", isRootOrSystem)).flatMap(([parent]) =>
    readChildNames(tree, tree.find(parent))
      .map((name) => getChildPath(parent, name))
      .filter((child) => child !== "/zookeeper" && !isAncestorOnly(child)),
  );
}

function createZnodeSink(tree: Tree): ZnodeStore {
  let warningCount = 0;
  return {
    has: (path) => tree.find(path) !== noNode,
    put(path, znode) {
      // Not an error, because a server accepts such an entry, and an export then contains it.
      const problem = findDigestProblem(znode.acl);
      if (problem !== null && warningCount++ < maxReportedErrors)
        printMessage(
          escapeInvisible(`warning: ${path}: ${problem.reason}, so it admits nobody; ${problem.hint}`),
        );
      const treePath = path === "/" ? "" : path;
      const acl = znode.acl.length === 0 ? null : znode.acl;
      if (acl !== null && tree.find(treePath) !== noNode) {
        tree.setData(treePath, znode.data, 0, 0n, 0n);
        tree.setAcl(treePath, acl, 0);
      } else tree.create(treePath, znode.data, acl, toEphemeralOwner(znode), 0, 0n, 0n);
      tree.advanceCVersion(treePath, znode.created, 0n);
    },
  };
}

function toEphemeralOwner({ kind, ttlMs }: Znode): bigint {
  if (kind === "container") return containerOwner;
  return kind === "ttl" ? encodeTtlOwner(BigInt(ttlMs)) : 0n;
}

/** The magic number at the start of a gzip stream. */
const gzipMagic = Buffer.from([0x1f, 0x8b]);

/**
 * Yields the contents of a file, decompressing them if they are gzipped, regardless of the file name. Rejects
 * with a `ZabraError` if the compressed data is corrupt.
 *
 * @param name The file name to use in messages.
 */
async function* decompressIfGzipped(
  name: string,
  source: AsyncIterable<Buffer>,
): AsyncGenerator<Buffer, undefined> {
  const chunks = source[Symbol.asyncIterator]();
  let header = Buffer.alloc(0);
  // The first chunk from a pipe may be a single byte.
  while (header.length < gzipMagic.length) {
    const next = await chunks.next();
    if (next.done === true) break;
    header = Buffer.concat([header, next.value]);
  }
  async function* readChunks(): AsyncGenerator<Buffer, undefined> {
    yield header;
    for (let next = await chunks.next(); next.done !== true; next = await chunks.next()) yield next.value;
  }
  if (!header.subarray(0, gzipMagic.length).equals(gzipMagic)) return yield* readChunks();
  const gunzip = createGunzip();
  const pipelinePromise = pipeline(Readable.from(readChunks()), gunzip);
  // Ignore the rejection, because the loop below receives the same error.
  pipelinePromise.catch(() => {});
  try {
    for await (const chunk of gunzip) yield chunk as Buffer;
  } catch (error) {
    throw new ZabraError(
      `cannot decompress ${name}, which is corrupt or truncated: ${getErrorMessage(error)}`,
    );
  }
}

/** Returns a filter that selects the znodes in the file, and everything in the pruned subtrees. */
function createImportFilter({ tree, prunedRoots }: DesiredState<Tree>): ChildFilter {
  const prunedPaths = new LargeSet<string>();
  for (const root of prunedRoots ?? []) for (const [path] of walkTree(tree, root)) prunedPaths.add(path);
  return (path) => {
    const ref = tree.find(path);
    return ref === noNode || prunedPaths.has(path) ? null : readChildNames(tree, ref);
  };
}

/** Prints the diff on stdout and its summary on stderr. Resolves with the exit code. */
async function printDryRun(
  zk: ZooKeeper,
  desiredState: DesiredState<Tree>,
  currentTree: Tree,
  signal: AbortSignal,
): Promise<ExitCode> {
  const desiredZnodes = { ...desiredState, tree: createZnodeSource(desiredState.tree) };
  const currentZnodes = createZnodeSource(currentTree);
  const summary = await ChangeSummary.from(diffTrees(desiredZnodes, currentZnodes), signal);
  if (!summary.isEmpty) await findRequestLimit(zk, summary.requestSizes);
  function* generateLines(): Generator<string, undefined> {
    for (const change of summary.cachedChanges ?? diffTrees(desiredZnodes, currentZnodes))
      yield formatChange(change, currentZnodes);
  }
  await writeOutput(generateLines(), undefined, signal);
  for (const line of summary.formatLines()) printMessage(line);
  printMessage(summary.isEmpty ? "nothing to change" : "dry run; no changes were made");
  return summary.isEmpty ? ExitCode.EXECUTION_FINISHED : ExitCode.TREES_DIFFER;
}

/** Runs `zabra import`. Resolves with the exit code. */
export async function runImport({ values, positionals, tokens }: ArgumentsOf<"import">): Promise<ExitCode> {
  const connectionArgs = toConnectionArgs(tokens);
  const [file] = positionals;
  const chroot = parseChroot(connectionArgs);
  const maxSequenceSkips = parseMaxSequenceSkips(values.sequenceMax);
  const signal = createStopSignal();
  const desiredState = await withProgress(`reading ${file}`, () =>
    awaitReadOnlyStep(parseImportFile(file, chroot, values.prune), signal),
  );
  const filter = createImportFilter(desiredState);
  const zk = await openInterruptibleConnection(connectionArgs, signal);
  const readTree = async (): Promise<Tree> => {
    const tree = await withProgress("reading znodes from the server", () =>
      readServerTree(zk, filter, signal, [desiredState.path]),
    );
    if (tree.find(desiredState.path) !== noNode) return tree;
    throw new ZabraError(
      `the chroot ${chroot} does not exist`,
      "correct the connect string, or create the chroot with zabra create -p / and the same connect string",
      { code: "FAILED" },
    );
  };
  try {
    const identities = await awaitReadOnlyStep(readIdentities(zk), signal);
    if (values.dryRun)
      return await awaitReadOnlyStep(
        readTree().then((tree) => printDryRun(zk, { ...desiredState, identities }, tree, signal)),
        signal,
      );
    return await reconcile(
      zk,
      { ...desiredState, identities },
      {
        skipConfirmation: values.yes,
        shouldGuardPreview: true,
        maxSequenceSkips,
        signal,
        readTree,
      },
    );
  } finally {
    await closeConnection(zk);
  }
}
