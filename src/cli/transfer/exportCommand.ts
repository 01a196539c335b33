import { randomUUID } from "node:crypto";
import { createWriteStream, open } from "node:fs";
import { realpath, rm, stat } from "node:fs/promises";
import { Readable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { promisify } from "node:util";
import { parseConnectStringOrSrv } from "../../client/connectString.ts";
import { exportLines } from "../../client/subtree/jsonLinesFormat.ts";
import { withQuotaRoot } from "../../client/subtree/systemPaths.ts";
import { createZnodeSource } from "../../client/subtree/znodeSource.ts";
import { hasErrorCode } from "../../core/storage/fileSystem.ts";
import { noNode } from "../../core/tree/nodeRef.ts";
import type { Tree } from "../../core/tree/tree.ts";
import { copyFileAccess } from "../../node/fileAccess.ts";
import { quoteShellArg } from "../../node/shellQuote.ts";
import { rename } from "../../server/disk/platformFileOps.ts";
import { formatHostPort } from "../../server/runtime/serverAddress.ts";
import { getErrorMessage } from "../../util/errorInspection.ts";
import { escapeInvisible } from "../../util/escapeInvisible.ts";
import { ExitCode } from "../../util/exitCodes.ts";
import { ZabraError } from "../../util/zabraError.ts";
import type { ArgumentsOf } from "../arguments/commandTable.ts";
import { defaultConnectString, toConnectionArgs, type ConnectionArgs } from "../connection/options.ts";
import { parseRecoveryTarget } from "../storedData/pointInTime.ts";
import { formatCount, withProgress, yieldWithProgress } from "../terminal/progress.ts";
import { nodeCodec } from "./byteCodec.ts";
import {
  awaitReadOnlyStep,
  closeConnection,
  createStopSignal,
  openInterruptibleConnection,
} from "./interruption.ts";
import { loadState } from "./loadAndVerifyBackup.ts";
import { parsePathOption, rejectChroot } from "./options.ts";
import { createSubtreeFilter, readServerTree } from "./readServerTree.ts";

/** Maximum number of skipped ephemeral znodes to list. */
const maxListedEphemerals = 20;
/** Number of characters to buffer for each write to the output. */
const outputChunkLength = 64 * 1024;

/** Runs `zabra export`. Resolves with the exit code. */
export async function runExport({ values, positionals, tokens }: ArgumentsOf<"export">): Promise<ExitCode> {
  const connectionArgs = toConnectionArgs(tokens);
  const path = parsePathOption(values.path);
  const { logs, output: outputPath } = values;
  const [location] = positionals;
  const target = parseRecoveryTarget(values.zxid, values.time);
  if (location === undefined && (target ?? logs) !== undefined)
    throw new ZabraError(
      "--time, --zxid and --logs require a backup or a data directory",
      "pass a backup or data directory as the source argument of zabra export",
    );
  const signal = createStopSignal();
  const skippedZnodesMessage = await withProgress("reading znodes", async () => {
    const tree =
      location === undefined
        ? await readFromServer(connectionArgs, path, signal)
        : (await awaitReadOnlyStep(loadState({ location, logs, until: target, connectionArgs }), signal))
            .tree;
    if (tree.find(path) === noNode)
      throw new ZabraError(`znode ${path} does not exist`, "", { code: "FAILED" });
    return writeExport(tree, path, outputPath, signal);
  }).catch((error: unknown) => {
    if (!signal.aborted) throw error;
    throw new ZabraError("interrupted", "the export is incomplete", { code: "FAILED" });
  });
  if (skippedZnodesMessage === null) return ExitCode.EXECUTION_FINISHED;
  process.stderr.write(skippedZnodesMessage);
  if (location === undefined)
    process.stderr.write(`${formatZnodeTypeWarning(connectionArgs, path, outputPath)}\n`);
  return ExitCode.EXECUTION_FINISHED;
}

/**
 * Explains that the client port does not expose containers or TTLs, and how to run an export that includes
 * them.
 */
function formatZnodeTypeWarning(
  { server = defaultConnectString, authFile }: ConnectionArgs,
  path: string,
  outputPath: string | undefined,
): string {
  const host = parseConnectStringOrSrv(server).servers.at(0)?.host ?? "<server>";
  const args = [`http://${formatHostPort(host, 8080)}`];
  if (path !== "/") args.push("--path", quoteShellArg(path));
  if (outputPath !== undefined) args.push("--output", quoteShellArg(outputPath));
  args.push(
    authFile === undefined ? "--auth digest:super:<password>" : `--auth-file ${quoteShellArg(authFile)}`,
  );
  return (
    "any container or TTL znodes were exported as regular znodes, because the client port does not " +
    "expose these types. To preserve them, export from the AdminServer (port 8080 or " +
    `admin.serverPort): zabra export ${args.join(" ")}`
  );
}

async function readFromServer(
  connectionArgs: ConnectionArgs,
  path: string,
  signal: AbortSignal,
): Promise<Tree> {
  rejectChroot(connectionArgs);
  const zk = await openInterruptibleConnection(connectionArgs, signal);
  try {
    return await readServerTree(zk, createSubtreeFilter(withQuotaRoot(path)), signal);
  } finally {
    await closeConnection(zk);
  }
}

/**
 * Writes the export. Resolves with a line that lists the skipped znodes, or "" if there are none. Resolves
 * with null if the output pipe was closed early.
 */
async function writeExport(
  tree: Tree,
  path: string,
  outputPath: string | undefined,
  signal: AbortSignal,
): Promise<string | null> {
  const skippedPaths: string[] = [];
  let skippedCount = 0;
  let writtenCount = 0;
  async function* generateChunks(): AsyncGenerator<string, undefined> {
    let chunk = "";
    const onSkipped = (ephemeralPath: string): void => {
      if (skippedCount++ < maxListedEphemerals) skippedPaths.push(escapeInvisible(ephemeralPath));
    };
    for (const line of exportLines(createZnodeSource(tree), path, onSkipped, nodeCodec)) {
      chunk += `${line}\n`;
      writtenCount++;
      if (chunk.length < outputChunkLength) continue;
      // Writes to standard output are synchronous if it is a file.
      await yieldWithProgress(`wrote ${formatCount(writtenCount)} znodes`);
      yield chunk;
      chunk = "";
    }
    if (chunk !== "") yield chunk;
  }
  const source = Readable.from(generateChunks());
  try {
    if (outputPath === undefined) await pipeline(source, process.stdout, { end: false, signal });
    else await writeToFile(source, outputPath, signal);
  } catch (error) {
    // It is not an error if the consumer closes the pipe early, as `| head` does.
    if (hasErrorCode(error, "EPIPE")) return null;
    throw error;
  }
  if (skippedCount === 0) return "";
  const ellipsis = skippedCount > skippedPaths.length ? ", …" : "";
  return `skipped ${formatCount(skippedCount)} ephemeral ${skippedCount === 1 ? "znode" : "znodes"}: ${skippedPaths.join(", ")}${ellipsis}\n`;
}

/**
 * Writes to a temporary file and then renames it, so that a partial export never replaces the target.
 * Preserves symlinks, and the mode and owner of an existing file. A new file is readable only by its owner,
 * because ACLs do not protect its contents. Special files such as /dev/null are written directly and never
 * replaced.
 */
async function writeToFile(source: Readable, outputPath: string, signal: AbortSignal): Promise<void> {
  const existingStats = await stat(outputPath).catch(() => null);
  const shouldReplace = existingStats === null || existingStats.isFile();
  const targetPath = existingStats === null ? outputPath : await realpath(outputPath);
  // Use a random suffix, because processes in different containers often have the same PID.
  const tempPath = shouldReplace ? `${targetPath}.${randomUUID()}.tmp` : outputPath;
  try {
    const fd = await promisify(open)(tempPath, shouldReplace ? "wx" : "w", 0o600);
    if (shouldReplace && existingStats !== null) await copyFileAccess(fd, existingStats);
    await pipeline(source, createWriteStream(tempPath, { fd, flush: shouldReplace }), { signal });
    if (shouldReplace) await rename(tempPath, targetPath);
  } catch (error) {
    if (shouldReplace) await rm(tempPath, { force: true });
    if (signal.aborted) throw error;
    throw new ZabraError(`cannot write ${outputPath}: ${getErrorMessage(error)}`, "", {
      code: "FAILED",
      cause: error,
    });
  }
}
