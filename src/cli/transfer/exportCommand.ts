import { parseConnectStringOrSrv } from "../../client/connectString.ts";
import { exportLines, type ExportOptions } from "../../client/subtree/jsonLinesFormat.ts";
import { withQuotaRoot } from "../../client/subtree/systemPaths.ts";
import { createZnodeSource } from "../../client/subtree/znodeSource.ts";
import { noNode } from "../../core/tree/nodeRef.ts";
import type { Tree } from "../../core/tree/tree.ts";
import { quoteShellArg } from "../../node/shellQuote.ts";
import { formatHostPort } from "../../server/runtime/serverAddress.ts";
import { escapeInvisible } from "../../util/escapeInvisible.ts";
import { ExitCode } from "../../util/exitCodes.ts";
import { ZabraError } from "../../util/zabraError.ts";
import type { ArgumentsOf } from "../arguments/commandTable.ts";
import { defaultConnectString, toConnectionArgs, type ConnectionArgs } from "../connection/options.ts";
import { parseRecoveryTarget } from "../storedData/pointInTime.ts";
import { formatCount, withProgress } from "../terminal/progress.ts";
import { nodeCodec } from "./byteCodec.ts";
import {
  awaitReadOnlyStep,
  closeConnection,
  createStopSignal,
  openInterruptibleConnection,
} from "./interruption.ts";
import { loadState } from "./loadAndVerifyBackup.ts";
import { parseChroot, parsePathOption } from "./options.ts";
import { createSubtreeFilter, readServerTree } from "./readServerTree.ts";
import { writeOutput } from "./writeOutput.ts";

/** Maximum number of skipped ephemeral znodes to list. */
const maxListedEphemerals = 20;

/** Runs `zabra export`. Resolves with the exit code. */
export async function runExport({ values, positionals, tokens }: ArgumentsOf<"export">): Promise<ExitCode> {
  const connectionArgs = toConnectionArgs(tokens);
  const { logs, output: outputPath, stable: isStable } = values;
  const [location] = positionals;
  const chroot = parseChroot(connectionArgs);
  const path = parsePathOption(values.path, chroot);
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
        ? await readFromServer(connectionArgs, path, { chroot, isStable }, signal)
        : (await awaitReadOnlyStep(loadState({ location, logs, until: target, connectionArgs }), signal))
            .tree;
    if (tree.find(path) === noNode)
      throw new ZabraError(`znode ${path} does not exist`, "", { code: "FAILED" });
    return writeExport(tree, path, { chroot, isStable }, outputPath, signal);
  }).catch((error: unknown) => {
    if (!signal.aborted) throw error;
    throw new ZabraError("interrupted", "the export is incomplete", { code: "FAILED" });
  });
  if (skippedZnodesMessage === null) return ExitCode.EXECUTION_FINISHED;
  process.stderr.write(skippedZnodesMessage);
  if (location === undefined && !isStable)
    process.stderr.write(`${formatZnodeTypeWarning(connectionArgs, values.path, outputPath)}\n`);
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
  const { servers, chroot } = parseConnectStringOrSrv(server);
  const host = servers.at(0)?.host ?? "<server>";
  const args = [`http://${formatHostPort(host, 8080)}`];
  if (chroot !== "") args.push("--server", quoteShellArg(server));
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
  { chroot, isStable }: Required<ExportOptions>,
  signal: AbortSignal,
): Promise<Tree> {
  const zk = await openInterruptibleConnection(connectionArgs, signal);
  try {
    // Without quotas, nothing above the path is read, so a tenant needs no access there.
    return chroot === "" && !isStable
      ? await readServerTree(zk, createSubtreeFilter(withQuotaRoot(path)), signal)
      : await readServerTree(zk, (parent) => (parent === "/zookeeper" ? [] : null), signal, [path]);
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
  options: Required<ExportOptions>,
  outputPath: string | undefined,
  signal: AbortSignal,
): Promise<string | null> {
  const skippedPaths: string[] = [];
  let skippedCount = 0;
  const onSkipped = (ephemeralPath: string): void => {
    if (skippedCount++ < maxListedEphemerals) skippedPaths.push(escapeInvisible(ephemeralPath));
  };
  const lines = exportLines(createZnodeSource(tree), path, onSkipped, nodeCodec, options);
  if (!(await writeOutput(joinLines(lines, options.isStable), outputPath, signal))) return null;
  if (skippedCount === 0) return "";
  const ellipsis = skippedCount > skippedPaths.length ? ", …" : "";
  return `skipped ${formatCount(skippedCount)} ephemeral ${skippedCount === 1 ? "znode" : "znodes"}: ${skippedPaths.join(", ")}${ellipsis}\n`;
}

/** A stable export is an array, whose closing bracket shows `import --prune` that nothing is missing. */
function* joinLines(lines: Iterable<string>, isArray: boolean): Generator<string, undefined> {
  let separator = "";
  if (isArray) yield "[";
  for (const line of lines) {
    yield isArray ? `${separator}\n${line}` : `${line}\n`;
    separator = ",";
  }
  if (isArray) yield "\n]\n";
}
