import { NoAuthError, NoNodeError } from "../../client/errors.ts";
import { loadInOrder } from "../../client/subtree/concurrency.ts";
import { walkDescendants } from "../../client/subtree/traversal.ts";
import { isSameData } from "../../client/subtree/znodeSource.ts";
import { getErrorMessage } from "../../util/errorInspection.ts";
import { getChildPath } from "../../util/znodePaths.ts";
import type { CommandContext, ShellCommand } from "./commandParser.ts";
import { CliError } from "./errors.ts";
import { CommandExit } from "./output.ts";
import type { RawClient } from "./rawClient.ts";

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

const treeCommand: ShellCommand = {
  usage: "[-L depth] [path]",
  optionSpec: { values: ["L"] },
  maxArgs: 1,
  async run(context, { args: [path = "/"], options }) {
    const depthOption = options.get("L");
    if (depthOption !== undefined && !/^0*[1-9]\d*$/.test(depthOption))
      throw new CliError(`invalid depth ${depthOption} for -L; expected a positive integer`);
    const depth = depthOption === undefined ? Infinity : Number(depthOption);
    const client = await context.session.getClient();
    const { names } = await client.getChildren(path);
    context.output.printStyledResult({ path }, () => context.output.colorize("blue", path));
    await printSubtree(context, client, { path, names, indent: "", depth });
  },
};

interface TreeBranch {
  readonly path: string;
  readonly names: readonly string[];
  readonly indent: string;
  readonly depth: number;
}

async function printSubtree(context: CommandContext, client: RawClient, branch: TreeBranch): Promise<void> {
  const { path, names, indent, depth } = branch;
  const { output, signal } = context;
  const listChildNames = async (name: string): Promise<readonly string[]> => {
    try {
      return depth > 1 ? (await client.getChildren(getChildPath(path, name))).names : [];
    } catch (error) {
      if (error instanceof NoAuthError)
        output.warn(`skipping the children of ${getChildPath(path, name)}: permission denied`);
      else if (!(error instanceof NoNodeError)) throw error;
      return [];
    }
  };
  const lastName = names.at(-1);
  for await (const [name, childNames] of loadInOrder(names, listChildNames)) {
    signal.throwIfAborted();
    const connector = name === lastName ? "└── " : "├── ";
    const znodePath = getChildPath(path, name);
    output.printStyledResult(
      { path: znodePath },
      () => output.colorize("dim", indent + connector) + output.colorize(null, name),
    );
    const childIndent = indent + (name === lastName ? "    " : "│   ");
    if (childNames.length > 0)
      await printSubtree(context, client, {
        path: znodePath,
        names: childNames,
        indent: childIndent,
        depth: depth - 1,
      });
  }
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
