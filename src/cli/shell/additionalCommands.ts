import { spawn } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ErrorCode } from "../../../protocol/errorCodes.ts";
import { OpCode } from "../../../protocol/opcodes.ts";
import type { MultiRequestOp } from "../../../protocol/records/multiRecords.ts";
import {
  BadVersionError,
  createErrorFromCode,
  NoAuthError,
  NodeExistsError,
  NoNodeError,
  ZooKeeperError,
} from "../../client/errors.ts";
import { throwIfOpFailed } from "../../client/operationCodec.ts";
import { estimateOpBytes } from "../../client/subtree/batchOps.ts";
import { loadInOrder } from "../../client/subtree/concurrency.ts";
import {
  hasQuota,
  maxSkippedSequences,
  maxTransactionBytes,
  planCopy,
  planMoveDeletions,
  type CopySource,
} from "../../client/subtree/copy.ts";
import { changesToOps } from "../../client/subtree/diff.ts";
import { walkDescendants } from "../../client/subtree/traversal.ts";
import { isSameData, walkZnodes } from "../../client/subtree/znodeSource.ts";
import { getErrorMessage } from "../../util/errorInspection.ts";
import { ZabraError } from "../../util/zabraError.ts";
import { getChildPath } from "../../util/znodePaths.ts";
import { flushOutput, shutdownFlushTimeoutMs, stopSignals } from "../signals.ts";
import { withProgress } from "../terminal/progress.ts";
import { ChangeSummary, writeChanges } from "../transfer/applyImportOrRestore.ts";
import { readCopySource } from "../transfer/readServerTree.ts";
import { findRequestLimit } from "../transfer/requestLimit.ts";
import { getPositiveOption, quoteArgument, type CommandContext, type ShellCommand } from "./commandParser.ts";
import { CliError } from "./errors.ts";
import { CommandExit, type ShellOutput } from "./output.ts";
import type { RawClient } from "./rawClient.ts";
import { describeEvent } from "./session.ts";

const decoder = new TextDecoder("utf-8", { ignoreBOM: true });

/**
 * Resolves with a znode's data, or with undefined if the znode was deleted or is unreadable. Warns if it is
 * unreadable.
 */
async function tryGetData(
  client: RawClient,
  output: CommandContext["output"],
  path: string,
): Promise<Uint8Array | null | undefined> {
  try {
    return (await client.getData(path)).data;
  } catch (error) {
    if (error instanceof NoAuthError) output.warn(`skipping the data of ${path}: permission denied`);
    else if (!(error instanceof NoNodeError)) throw error;
    return undefined;
  }
}

/** Resolves with the names of a znode's children, or with none if it was deleted or is unreadable. */
export async function tryGetChildren(
  client: RawClient,
  output: ShellOutput,
  path: string,
): Promise<string[]> {
  try {
    return (await client.getChildren(path)).names;
  } catch (error) {
    if (error instanceof NoAuthError)
      output.warnSkipped(`skipping the children of ${path}: permission denied`);
    else if (!(error instanceof NoNodeError)) throw error;
    return [];
  }
}

export const treeCommand: ShellCommand = {
  usage: "[-L depth] [path]",
  optionSpec: { values: ["L"] },
  maxArgs: 1,
  async run({ session, output, signal }, { args: [root = "/"], options }) {
    const depth = getPositiveOption(options, "L", "depth") ?? Infinity;
    const client = await session.getClient();
    const levels: TreeLevel[] = [];
    const enter = (path: string, names: readonly string[], indent: string): void => {
      const isLastLevel = levels.length + 1 >= depth;
      const children = loadInOrder(names, async (name) =>
        isLastLevel ? [] : tryGetChildren(client, output, getChildPath(path, name)),
      );
      levels.push({ path, indent, lastName: names.at(-1), children });
    };
    enter(root, (await client.getChildren(root)).names, "");
    output.printStyledResult({ path: root }, () => output.colorize("blue", root));
    for (let level = levels.at(-1); level !== undefined; level = levels.at(-1)) {
      const next = await level.children.next();
      signal.throwIfAborted();
      if (next.done === true) {
        levels.pop();
        continue;
      }
      const [name, childNames] = next.value;
      const [path, isLast] = [getChildPath(level.path, name), name === level.lastName];
      const prefix = level.indent + (isLast ? "└── " : "├── ");
      output.printStyledResult({ path }, () => output.colorize("dim", prefix) + output.colorize(null, name));
      if (childNames.length > 0) enter(path, childNames, level.indent + (isLast ? "    " : "│   "));
    }
  },
};

/** A znode whose children `tree` is printing. */
interface TreeLevel {
  readonly path: string;
  readonly indent: string;
  readonly lastName: string | undefined;
  /** Yields the name of each remaining child, and the names of that child's children. */
  readonly children: AsyncIterator<[string, readonly string[]]>;
}

/** Converts a glob with `*` and `?` to a regular expression. */
function globToRegExp(glob: string): RegExp {
  const escapedGlob = glob.replace(/[.+^${}()|[\]\\]/g, "\\$&");
  return new RegExp(`^${escapedGlob.replaceAll("*", ".*").replaceAll("?", ".")}$`, "su");
}

const findCommand: ShellCommand = {
  usage: "path name # find znodes by name; supports the wildcards * and ?",
  minArgs: 2,
  maxArgs: 2,
  async run({ session, output, signal }, { args: [path, name] }) {
    const pattern = globToRegExp(name);
    const client = await session.getClient();
    // Read the znode first, so that a mistyped path fails instead of returning no matches.
    await client.getData(path);
    for await (const znodePath of walkDescendants(client, path, signal))
      if (pattern.test(znodePath.slice(znodePath.lastIndexOf("/") + 1)))
        output.printResult({ path: znodePath }, () => znodePath);
  },
};

const grepCommand: ShellCommand = {
  usage: "[-i] [-l] pattern path",
  optionSpec: { flags: ["i", "l"] },
  minArgs: 2,
  maxArgs: 2,
  async run({ session, output, signal }, { args: [text, path], options }) {
    const pattern = compileRegExp(text, options.has("i") ? "giu" : "gu");
    const client = await session.getClient();
    const searchZnode = (znodePath: string, data: Uint8Array | null | undefined): void => {
      for (const line of decoder.decode(data ?? new Uint8Array(0)).split("\n")) {
        if (line.search(pattern) === -1) continue;
        const styledPath = output.colorize("blue", znodePath);
        if (options.has("l")) return output.printStyledResult({ path: znodePath }, () => styledPath);
        output.printStyledResult(
          { path: znodePath, line },
          () => `${styledPath}:${highlightMatches(line, pattern, output.colorize.bind(output))}`,
        );
      }
    };
    searchZnode(path, (await client.getData(path)).data);
    let batch: string[] = [];
    const searchBatch = async (): Promise<void> => {
      for await (const [znodePath, data] of loadInOrder(batch, (batchPath) =>
        tryGetData(client, output, batchPath),
      )) {
        signal.throwIfAborted();
        searchZnode(znodePath, data);
      }
      batch = [];
    };
    for await (const znodePath of walkDescendants(client, path, signal))
      if (batch.push(znodePath) >= 256) await searchBatch();
    await searchBatch();
  },
};

function compileRegExp(text: string, flags: string): RegExp {
  try {
    return new RegExp(text, flags);
  } catch (error) {
    throw new CliError(getErrorMessage(error));
  }
}

function highlightMatches(
  line: string,
  pattern: RegExp,
  colorize: CommandContext["output"]["colorize"],
): string {
  let [result, lastMatchEnd] = ["", 0];
  for (const match of line.matchAll(pattern)) {
    if (match[0] === "") continue;
    result += colorize(null, line.slice(lastMatchEnd, match.index)) + colorize("red", match[0]);
    lastMatchEnd = match.index + match[0].length;
  }
  return result + colorize(null, line.slice(lastMatchEnd));
}

/** Resolves with the paths of all znodes in a subtree, relative to its root. The root itself is "". */
async function listRelativePaths(client: RawClient, root: string, signal: AbortSignal): Promise<Set<string>> {
  const prefixLength = root === "/" ? 0 : root.length;
  const paths = new Set([""]);
  await client.getData(root);
  for await (const path of walkDescendants(client, root, signal)) paths.add(path.slice(prefixLength));
  return paths;
}

const diffCommand: ShellCommand = {
  usage: "path path # compare two subtrees (<: only in the first, >: only in the second, !: data differs)",
  minArgs: 2,
  maxArgs: 2,
  async run({ session, output, signal }, { args: [leftRoot, rightRoot] }) {
    const client = await session.getClient();
    const [leftPaths, rightPaths] = await Promise.all(
      [leftRoot, rightRoot].map((root) => listRelativePaths(client, root, signal)),
    );
    const joinPath = (root: string, path: string): string =>
      root === "/" && path !== "" ? path : root + path;
    const hasEqualData = async (path: string): Promise<boolean> => {
      if (!rightPaths.has(path)) return false;
      const fullPaths = [joinPath(leftRoot, path), joinPath(rightRoot, path)];
      const [a, b] = await Promise.all(fullPaths.map((fullPath) => tryGetData(client, output, fullPath)));
      return a !== undefined && b !== undefined && isSameData(a, b);
    };
    let hasDifferences = false;
    for await (const [path, isEqual] of loadInOrder([...leftPaths], hasEqualData)) {
      signal.throwIfAborted();
      if (isEqual) continue;
      hasDifferences = true;
      const [marker, color] = rightPaths.has(path) ? (["!", "yellow"] as const) : (["<", "red"] as const);
      const displayPath = joinPath(leftRoot, path);
      output.printStyledResult({ path: displayPath, differs: marker }, () =>
        output.colorize(color, `${marker} ${displayPath}`),
      );
    }
    for (const path of rightPaths) {
      if (leftPaths.has(path)) continue;
      hasDifferences = true;
      const displayPath = joinPath(rightRoot, path);
      output.printStyledResult({ path: displayPath, differs: ">" }, () =>
        output.colorize("green", `> ${displayPath}`),
      );
    }
    if (hasDifferences) throw new CommandExit(1);
  },
};

export const searchCommands: Readonly<Record<string, ShellCommand>> = {
  tree: treeCommand,
  find: findCommand,
  grep: grepCommand,
  diff: diffCommand,
};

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
    const maxRequestBytes = await findRequestLimit(client.zk, summary.requestSizes).catch(
      (error: unknown) => {
        throw error instanceof ZabraError
          ? new CliError(`nothing was copied because ${error.message}`)
          : error;
      },
    );
    const controller = new AbortController();
    const onSignal = (signalName: NodeJS.Signals): void => controller.abort(signalName);
    for (const name of stopSignals) process.once(name, onSignal);
    try {
      const combinedSignal = AbortSignal.any([signal, controller.signal]);
      await withProgress(`copying ${args[0]}`, () =>
        writeChanges(
          client.zk,
          summary.cachedChanges ?? planCopy(copySource),
          maxRequestBytes,
          combinedSignal,
        ),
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

const newlineByte = 10;
const maxFileNameLength = 100;
const defaultEditor = process.platform === "win32" ? "notepad" : "vi";

const watchCommand: ShellCommand = {
  usage: "path # print changes to a subtree until interrupted with Ctrl-C",
  minArgs: 1,
  maxArgs: 1,
  async run({ session, output, signal }, { args: [path] }) {
    const client = await session.getClient();
    client.toServerPath(path);
    const events = client.zk.watch(path, { recursive: true });
    if (output.isInteractive) output.printLine(`watching ${path}; press Ctrl-C to stop`);
    const onAbort = (): void => void events.return();
    signal.addEventListener("abort", onAbort, { once: true });
    try {
      for await (const event of events)
        output.printStyledResult(event, () => {
          const time = output.colorize("dim", new Date().toTimeString().slice(0, 8));
          return `${time} ${output.colorize(null, describeEvent(event))}`;
        });
    } finally {
      signal.removeEventListener("abort", onAbort);
    }
  },
};

/** Opens a file in the editor. Resolves when the editor exits. */
function runEditor(editor: string, file: string): Promise<void> {
  return new Promise((resolve, reject) => {
    // Use a shell, because the editor command may include options, as in `code --wait`.
    const child =
      process.platform === "win32"
        ? spawn(`${editor} "${file}"`, { shell: true, stdio: "inherit" })
        : spawn("/bin/sh", ["-c", `${editor} "$1"`, "sh", file], { stdio: "inherit" });
    child.on("error", reject);
    child.on("exit", (code) =>
      code === 0 ? resolve() : reject(new CliError(`${editor} exited with an error, so nothing was written`)),
    );
  });
}

const editCommand: ShellCommand = {
  usage: "path # edit a znode's data in $EDITOR",
  minArgs: 1,
  maxArgs: 1,
  async run({ session, output, withExclusiveTerminal }, { args: [path] }) {
    const client = await session.getClient();
    const { data, stat } = await client.getData(path);
    const originalData = Buffer.from(data ?? new Uint8Array(0));
    if (Buffer.compare(Buffer.from(originalData.toString()), originalData) !== 0)
      throw new CliError(`${path} contains binary data; use get -b and set -b`);
    const tempDir = mkdtempSync(join(tmpdir(), "zabra-edit-"));
    // Znode names can exceed the file name length limit. Truncate from the start, because the editor may
    // detect the file type from the extension.
    const name = path.slice(path.lastIndexOf("/") + 1).replaceAll(/[^\w.-]/g, "_");
    const file = join(tempDir, name.slice(-maxFileNameLength) || "root");
    let shouldKeepFile = false;
    try {
      writeFileSync(file, originalData, { mode: 0o600 });
      const editor = process.env["VISUAL"] ?? process.env["EDITOR"] ?? defaultEditor;
      await withExclusiveTerminal(() => runEditor(editor, file));
      // Read raw bytes, because the editor may save the file in an encoding other than UTF-8.
      const editedData = readFileSync(file);
      // Strip the trailing newline that editors add.
      const hasAddedNewline = originalData.at(-1) !== newlineByte && editedData.at(-1) === newlineByte;
      const newData = hasAddedNewline ? editedData.subarray(0, -1) : editedData;
      if (newData.equals(originalData)) return output.printLine("no changes");
      await client.zk.set(path, newData, { version: stat.version }).catch((error: unknown) => {
        shouldKeepFile = true;
        const reason =
          error instanceof BadVersionError
            ? "the znode was modified concurrently, so nothing was written"
            : getErrorMessage(error);
        throw new CliError(`${path}: ${reason}; your changes are saved in ${file}`);
      });
      output.printLine(`updated ${path}`);
    } finally {
      if (!shouldKeepFile) rmSync(tempDir, { recursive: true, force: true });
    }
  },
};

export const interactiveCommands: Readonly<Record<string, ShellCommand>> = {
  watch: watchCommand,
  edit: editCommand,
};
