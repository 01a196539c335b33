import { isUtf8 } from "node:buffer";
import { CreateMode } from "../../../protocol/flags.ts";
import { OpCode } from "../../../protocol/opcodes.ts";
import type { ACL, SetACLResponse, Stat } from "../../../protocol/records/client.ts";
import { formatHex } from "../../../protocol/zxidAndHex.ts";
import { InvalidAclError, NoWatcherError, ZooKeeperError } from "../../client/errors.ts";
import { buildDeleteOp, openAcl } from "../../client/subtree/batchOps.ts";
import { loadInOrder } from "../../client/subtree/concurrency.ts";
import { walkDescendants } from "../../client/subtree/traversal.ts";
import { formatPerms, parsePermLetter } from "../../core/auth/aclFormat.ts";
import { parseLong } from "../../core/jvm/strings.ts";
import { FULL_VERSION } from "../../core/metrics/apacheVersion.ts";
import { formatJavaDate } from "../../server/admin/fourLetter/javaDate.ts";
import { parseJavaInt } from "../../server/config/javaNumberParser.ts";
import { getChildPath } from "../../util/znodePaths.ts";
import { findDigestProblem } from "../arguments/digestAcl.ts";
import { setZnodeProgress, withProgress } from "../terminal/progress.ts";
import { createUsageError, parseInt32, type ParsedShellArgs, type ShellCommand } from "./commandParser.ts";
import { CliError, formatKeeperException, UncaughtError } from "./errors.ts";
import type { ShellOutput } from "./output.ts";
import { getPathError, type RawClient } from "./rawClient.ts";
import type { WatchKind } from "./session.ts";

const versionCommand: ShellCommand = {
  usage: "",
  maxArgs: 0,
  run: ({ output }) => output.printResult(FULL_VERSION, () => `ZooKeeper CLI version: ${FULL_VERSION}`),
};

const whoAmICommand: ShellCommand = {
  usage: "",
  hasNoOptions: true,
  argsUsed: 0,
  async run({ session, output }) {
    const client = await session.getClient();
    const { clientInfo } = await client.request(OpCode.whoAmI, "", {});
    const users = (clientInfo ?? []).map(({ authScheme, user }) => ({ scheme: authScheme, user }));
    output.printResult(users, () =>
      ["Auth scheme: User", ...users.map(({ scheme, user }) => `${scheme}: ${user}`)].join("\n"),
    );
  },
};

const addAuthCommand: ShellCommand = {
  usage: "scheme auth",
  minArgs: 1,
  argsUsed: 2,
  async run({ session, output }, { args: [scheme, credentials] }) {
    const client = await session.getClient();
    try {
      await client.zk.addAuth(scheme, credentials ?? "");
    } catch (error) {
      if (!(error instanceof ZooKeeperError)) throw error;
      // zkCli reports this failure only as an event, and continues without a session.
      if (output.isInteractive) throw new CliError(`authentication failed for scheme ${scheme}`);
      session.watches.printJavaEvent("AuthFailed");
    }
  },
};

const closeCommand: ShellCommand = {
  usage: "",
  hasNoOptions: true,
  argsUsed: 0,
  run: ({ session }) => session.close(),
};

const addWatch: ShellCommand = {
  usage:
    "[-m mode] path # optional mode is one of [PERSISTENT, PERSISTENT_RECURSIVE] - default is PERSISTENT_RECURSIVE",
  optionSpec: { values: ["m"] },
  minArgs: 1,
  maxArgs: 1,
  async run({ session }, { args: [path], options }) {
    const mode = (options.get("m") ?? "PERSISTENT_RECURSIVE").toUpperCase();
    if (mode !== "PERSISTENT" && mode !== "PERSISTENT_RECURSIVE")
      throw createUsageError("addWatch", addWatch);
    const pathError = getPathError(path);
    if (pathError !== null) throw new UncaughtError("IllegalArgumentException", pathError, pathError);
    await session.watches.add(path, mode === "PERSISTENT" ? "persistent" : "recursive");
  },
};

/** The kinds of watches that each option removes. */
const watchKindsByOption: Readonly<Record<string, readonly WatchKind[]>> = {
  c: ["children"],
  d: ["data", "exists"],
  p: ["persistent"],
  r: ["recursive"],
};

const removeWatchesCommand: ShellCommand = {
  usage: "path [-c|-d|-a] [-l]",
  optionSpec: { flags: ["c", "d", "p", "r", "a", "l"] },
  minArgs: 1,
  argsUsed: 1,
  run({ session, output }, { args: [path], options }) {
    const pathError = getPathError(path);
    if (pathError !== null) throw new CliError(pathError);
    const option = Object.keys(watchKindsByOption).find((name) => options.has(name));
    const kinds =
      option === undefined ? Object.values(watchKindsByOption).flat() : watchKindsByOption[option];
    const removalEvents = session.watches.remove(path, kinds);
    if (removalEvents.length === 0) {
      const error = new NoWatcherError(path);
      throw new CliError(formatKeeperException(error), { interactiveMessage: error.message });
    }
    if (!output.isInteractive)
      for (const type of removalEvents) session.watches.printJavaEvent("SyncConnected", type, path);
  },
};

export const sessionCommands: Readonly<Record<string, ShellCommand>> = {
  version: versionCommand,
  whoami: whoAmICommand,
  addauth: addAuthCommand,
  close: closeCommand,
  addWatch,
  removewatches: removeWatchesCommand,
};

/** Formats a stat as zkCli does, without a trailing newline. */
export function formatStat(stat: Stat): string {
  return [
    `cZxid = ${formatHex(stat.czxid)}`,
    `ctime = ${formatJavaDate(Number(stat.ctime))}`,
    `mZxid = ${formatHex(stat.mzxid)}`,
    `mtime = ${formatJavaDate(Number(stat.mtime))}`,
    `pZxid = ${formatHex(stat.pzxid)}`,
    `cversion = ${stat.cversion}`,
    `dataVersion = ${stat.version}`,
    `aclVersion = ${stat.aversion}`,
    `ephemeralOwner = ${formatHex(stat.ephemeralOwner)}`,
    `dataLength = ${stat.dataLength}`,
    `numChildren = ${stat.numChildren}`,
  ].join("\n");
}

/** Parses `scheme:id:perms,…`. Like `AclParser`, warns about invalid entries and skips them. */
export function parseAcl(text: string, output: Pick<ShellOutput, "warn">): ACL[] {
  // Ignore trailing commas, as Java's `split` does.
  const entries = text.replace(/(?<=^,|[^,]),+$/, "").split(",");
  return (/^,+$/.test(text) ? [] : entries).flatMap((entry) => {
    const firstColonIndex = entry.indexOf(":");
    const lastColonIndex = entry.lastIndexOf(":");
    if (firstColonIndex === lastColonIndex) {
      output.warn(`${entry} does not have the form scheme:id:perm`);
      return [];
    }
    const id = {
      scheme: entry.slice(0, firstColonIndex),
      id: entry.slice(firstColonIndex + 1, lastColonIndex),
    };
    return [{ id, perms: parsePerms(entry.slice(lastColonIndex + 1), output) }];
  });
}

/** DIFFERS: zkCli stores a password that is given in place of its hash, which locks the user out. */
function parseShellAcl(text: string, output: ShellOutput): ACL[] {
  const acl = parseAcl(text, output);
  const problem = findDigestProblem(acl);
  if (problem !== null) throw new CliError(`${problem.reason}; ${problem.hint}`);
  return acl;
}

function parsePerms(text: string, output: Pick<ShellOutput, "warn">): number {
  let perms = 0;
  for (const letter of text) {
    perms |= parsePermLetter(letter);
    if (parsePermLetter(letter) === 0) output.warn(`Unknown perm type: ${letter}`);
  }
  return perms;
}

const bytesPerRow = 16;
const hexDumpBorder = "+--------+-------------------------------------------------+----------------+";

/** Formats bytes like Netty's `ByteBufUtil.prettyHexDump`, which zkCli uses for `get -x`. */
export function formatHexDump(data: Uint8Array): string {
  if (data.length === 0) return "";
  const rows = [
    "         +-------------------------------------------------+",
    "         |  0  1  2  3  4  5  6  7  8  9  a  b  c  d  e  f |",
    hexDumpBorder,
  ];
  for (let start = 0; start < data.length; start += bytesPerRow) {
    const bytes = [...data.subarray(start, start + bytesPerRow)];
    const hex = bytes.map((byte) => ` ${byte.toString(16).padStart(2, "0")}`).join("");
    const text = bytes
      .map((byte) => (byte <= 0x1f || byte >= 0x7f ? "." : String.fromCharCode(byte)))
      .join("");
    const offsetLabel = start.toString(16).padStart(8, "0");
    rows.push(`|${offsetLabel}|${hex.padEnd(bytesPerRow * 3)} |${text.padEnd(bytesPerRow)}|`);
  }
  return [...rows, hexDumpBorder].join("\n");
}

const getAcl: ShellCommand = {
  usage: "[-s] path",
  optionSpec: { flags: ["s"] },
  minArgs: 1,
  argsUsed: 1,
  async run({ session, output }, { args: [path], options }) {
    const client = await session.getClient();
    const { acl, stat } = await client.request(OpCode.getACL, path, { path: client.toServerPath(path) });
    const entries = (acl ?? []).map(({ id, perms }) => ({ ...id, perms: formatPerms(perms) }));
    output.printResult({ path, acl: entries, stat }, () =>
      entries.map(({ scheme, id, perms }) => `'${scheme},'${id}\n: ${perms}`).join("\n"),
    );
    if (options.has("s")) output.printLine(formatStat(stat));
  },
};

async function writeAcl(
  client: RawClient,
  path: string,
  acl: ACL[],
  version: number,
): Promise<SetACLResponse> {
  const serverPath = client.toServerPath(path);
  // Like the Java client, reject an empty ACL without contacting the server.
  if (acl.length === 0) throw new InvalidAclError();
  return client.request(OpCode.setACL, path, { path: serverPath, acl, version });
}

const setAcl: ShellCommand = {
  usage: "[-s] [-v version] [-R] path acl",
  optionSpec: { flags: ["s", "R"], values: ["v"] },
  minArgs: 2,
  argsUsed: 2,
  async run({ session, output, signal }, { args: [path, aclText], options }) {
    const acl = parseShellAcl(aclText, output);
    const version = parseInt32(options.get("v") ?? "-1");
    const client = await session.getClient();
    if (!options.has("R")) {
      const { stat } = await writeAcl(client, path, acl, version);
      if (output.isJson || options.has("s")) output.printResult(stat, () => formatStat(stat));
      return;
    }
    client.toServerPath(path);
    await client.getData(path);
    const writeAclOrWarn = async (znodePath: string): Promise<void> => {
      try {
        await writeAcl(client, znodePath, acl, version);
      } catch (error) {
        if (!(error instanceof ZooKeeperError)) throw error;
        // zkCli prints no trailing newline here.
        if (output.isInteractive || output.isJson) output.warn(error.message);
        else output.write(formatKeeperException(error));
      }
    };
    await writeAclOrWarn(path);
    for await (const descendant of walkDescendants(client, path, signal)) await writeAclOrWarn(descendant);
  },
};

export const aclCommands: Readonly<Record<string, ShellCommand>> = { getAcl, setAcl };

const maxTtlMs = 0xffffffffffn;
const encoder = new TextEncoder();
const decoder = new TextDecoder("utf-8", { ignoreBOM: true });

/** Returns the create mode for the options. Throws a `CliError` if they conflict. */
function toCreateMode(options: ParsedShellArgs["options"], ttl: bigint | null): CreateMode {
  const [isEphemeral, isSequential, isContainer] = ["e", "s", "c"].map((name) => options.has(name));
  if (isContainer && (isEphemeral || isSequential))
    throw new CliError("-c cannot be combined with -s or -e. Containers cannot be ephemeral or sequential.");
  if (options.has("t")) {
    if (ttl === null) throw new CliError("-t argument must be a long value");
    if (isEphemeral) throw new CliError("TTLs cannot be used with Ephemeral znodes");
    if (isContainer) throw new CliError("TTLs cannot be used with Container znodes");
    if (ttl <= 0n || ttl > maxTtlMs)
      throw new CliError(`ttl must be positive and cannot be larger than: ${maxTtlMs}`);
    return isSequential ? CreateMode.PERSISTENT_SEQUENTIAL_WITH_TTL : CreateMode.PERSISTENT_WITH_TTL;
  }
  if (isContainer) return CreateMode.CONTAINER;
  if (isEphemeral) return isSequential ? CreateMode.EPHEMERAL_SEQUENTIAL : CreateMode.EPHEMERAL;
  return isSequential ? CreateMode.PERSISTENT_SEQUENTIAL : CreateMode.PERSISTENT;
}

const createCommand: ShellCommand = {
  usage: "[-s] [-e] [-c] [-t ttl] path [data] [acl]",
  optionSpec: { flags: ["e", "s", "c"], values: ["t"] },
  minArgs: 1,
  argsUsed: 3,
  async run({ session, output }, { args: [path, data, aclText], options }) {
    const ttl = parseLong(options.get("t") ?? "");
    const flags = toCreateMode(options, ttl);
    const acl = aclText === undefined ? openAcl : parseShellAcl(aclText, output);
    const client = await session.getClient();
    const serverPath = client.toServerPath(path, options.has("s"));
    if (options.has("e")) client.mayOwnEphemerals = true;
    const record = { path: serverPath, data: data === undefined ? null : encoder.encode(data), acl, flags };
    try {
      // Like the Java client, reject an empty ACL without contacting the server.
      if (acl.length === 0) throw new InvalidAclError();
      const response = await (ttl === null
        ? client.request(
            flags === CreateMode.CONTAINER ? OpCode.createContainer : OpCode.create2,
            path,
            record,
          )
        : client.request(OpCode.createTTL, path, { ...record, ttl }));
      const createdPath = client.toClientPath(response.path ?? serverPath);
      if (output.isJson) output.printResult({ path: createdPath, stat: response.stat }, () => "");
      else if (output.isInteractive) output.printLine(`created ${createdPath}`);
      else output.warn(`Created ${createdPath}`);
    } catch (error) {
      if (error instanceof InvalidAclError && !output.isInteractive)
        output.warn(formatKeeperException(error));
      throw error;
    }
  },
};

const deleteCommand: ShellCommand = {
  usage: "[-v version] path",
  optionSpec: { values: ["v"] },
  minArgs: 1,
  argsUsed: 2,
  async run({ session, output }, { args, options }) {
    // zkCli ignores the version in `delete /a 5` and deletes the znode anyway, so reject that syntax in
    // interactive mode.
    if (args.length > 1 && output.isInteractive)
      throw new CliError(
        `nothing was deleted; for a conditional delete, use delete -v ${args[1]} ${args[0]}`,
      );
    if (args.length > 1)
      output.warn(
        "'delete path [version]' has been deprecated. Please use 'delete [-v version] path' instead.",
      );
    const version = parseInt32(options.get("v") ?? "-1");
    const client = await session.getClient();
    await client.request(OpCode.delete, args[0], { path: client.toServerPath(args[0]), version });
  },
};

const setOptionsHelp = ` -b         Supply data in base64 format
 -s         Print znode stats additionally
 -v <arg>   Set with an expected version`;

const setCommand: ShellCommand = {
  usage: "path data [-s] [-v version] [-b]",
  optionsHelp: setOptionsHelp,
  optionSpec: { flags: ["s", "b"], values: ["v"] },
  minArgs: 2,
  argsUsed: 2,
  async run({ session, output }, { args: [path, text], options }) {
    const data = options.has("b") ? decodeBase64(text) : encoder.encode(text);
    const version = parseInt32(options.get("v") ?? "-1");
    const client = await session.getClient();
    const record = { path: client.toServerPath(path), data, version };
    const { stat } = await client.request(OpCode.setData, path, record);
    if (output.isJson || options.has("s")) output.printResult(stat, () => formatStat(stat));
  },
};

/** Decodes Base64 like `java.util.Base64`, whose exceptions zkCli does not catch. */
function decodeBase64(text: string): Uint8Array {
  const errorMessage = getBase64Error(text);
  if (errorMessage === null) return Buffer.from(text, "base64");
  throw new UncaughtError("IllegalArgumentException", errorMessage, `invalid Base64 data: ${errorMessage}`);
}

function getBase64Error(text: string): string | null {
  if (text.length === 1) return "Input byte[] should at least have 2 bytes for base64 bytes";
  const invalidMatch = /[^A-Za-z0-9+/]/.exec(text);
  let end = invalidMatch?.index ?? text.length;
  const remainder = end % 4;
  if (invalidMatch !== null) {
    if (invalidMatch[0] !== "=")
      return `Illegal base64 character ${invalidMatch[0].charCodeAt(0).toString(16)}`;
    if (remainder === 0 || (remainder === 2 && text[end + 1] !== "="))
      return "Input byte array has wrong 4-byte ending unit";
    end += remainder === 2 ? 2 : 1;
  }
  if (remainder === 1) return "Last unit does not have enough valid bits";
  return end < text.length ? `Input byte array has incorrect ending byte at ${end}` : null;
}

const getOptionsHelp = ` -b   Output data in base64 format
 -s   Print znode stats additionally
 -w   Watch for changes on the znode
 -x   Output data in hexdump format`;

const getCommand: ShellCommand = {
  usage: "[-s] [-w] [-b] [-x] path",
  optionsHelp: getOptionsHelp,
  optionSpec: { flags: ["s", "w", "b", "x"] },
  minArgs: 1,
  watchUsage: "get [-s] [-w] path",
  argsUsed: 2,
  async run({ session, output }, { args: [path], options }) {
    const client = await session.getClient();
    client.toServerPath(path);
    const read = (): ReturnType<typeof client.getData> => client.getData(path);
    const { data, stat } = await (options.has("w")
      ? session.watches.readWithWatch(path, "data", read)
      : read());
    const bytes = data ?? encoder.encode("null");
    output.printResult({ path, ...toJsonData(data), stat }, () => {
      if (options.has("x")) return formatHexDump(bytes);
      if (options.has("b")) return Buffer.from(bytes).toString("base64");
      return data === null && output.isInteractive ? "(no data)" : decoder.decode(bytes);
    });
    if (options.has("s")) output.printLine(formatStat(stat));
  },
};

/** Converts znode data for JSON output: a `data` field for valid UTF-8, or a `base64` field otherwise. */
export function toJsonData(data: Uint8Array | null): { data: string | null } | { base64: string } {
  if (data === null) return { data: null };
  return isUtf8(data) ? { data: decoder.decode(data) } : { base64: Buffer.from(data).toString("base64") };
}

const lsHelp = `usage: ls [options] path
 -?   help
 -R   recurse
 -s   stat
 -w   watch`;

const lsCommand: ShellCommand = {
  usage: "[-s] [-w] [-R] path",
  optionSpec: { flags: ["?", "s", "w", "R"] },
  minArgs: 0,
  watchUsage: "ls [-w] path",
  argsUsed: 2,
  async run({ session, output, signal }, { args, options }) {
    if (options.has("?")) output.printLine(lsHelp);
    const path = args.at(0);
    if (path === undefined) throw new CliError(`ls ${lsCommand.usage}`);
    const client = await session.getClient();
    client.toServerPath(path);
    const shouldWatch = options.has("w");
    if (options.has("R")) {
      await (shouldWatch
        ? session.watches.readWithWatch(path, "data", () => client.getData(path))
        : client.getData(path));
      output.printResult({ path }, () => path);
      if (shouldWatch) await session.watches.readWithWatch(path, "children", () => client.getChildren(path));
      for await (const descendant of walkDescendants(client, path, signal))
        output.printResult({ path: descendant }, () => descendant);
      return;
    }
    const read = (): ReturnType<typeof client.getChildren> => client.getChildren(path);
    const { names, stat } = await (shouldWatch
      ? session.watches.readWithWatch(path, "children", read)
      : read());
    output.printResult({ path, children: names, stat }, () => `[${names.join(", ")}]`);
    if (options.has("s")) output.printLine(formatStat(stat));
  },
};

const statCommand: ShellCommand = {
  usage: "[-w] path",
  optionSpec: { flags: ["w"] },
  minArgs: 1,
  watchUsage: "stat [-w] path",
  argsUsed: 2,
  async run({ session, output }, { args: [path], options }) {
    const client = await session.getClient();
    client.toServerPath(path);
    const read = (): ReturnType<typeof client.exists> => client.exists(path);
    const znodeStat = await (options.has("w") ? session.watches.readWithWatch(path, "exists", read) : read());
    if (znodeStat === null)
      throw new CliError(`Node does not exist: ${path}`, { interactiveMessage: `${path}: no such znode` });
    output.printResult(znodeStat, () => formatStat(znodeStat));
  },
};

/** Lists a subtree in breadth-first order. */
async function listSubtree(client: RawClient, path: string, signal: AbortSignal): Promise<string[]> {
  const paths = [path];
  let listedCount = 0;
  for await (const [parent, { names }] of loadInOrder(paths, (znodePath) => client.getChildren(znodePath))) {
    signal.throwIfAborted();
    for (const name of names) paths.push(getChildPath(parent, name));
    setZnodeProgress("listed", listedCount++, paths.length);
  }
  return paths;
}

/**
 * Deletes the znodes in reverse order, `batchSize` per transaction. Resolves with false if a transaction
 * fails.
 */
async function deleteInBatches(
  client: RawClient,
  paths: readonly string[],
  { batchSize, signal }: { batchSize: number; signal: AbortSignal },
): Promise<boolean> {
  for (let end = paths.length; end > 0; end -= batchSize) {
    signal.throwIfAborted();
    setZnodeProgress("deleted", paths.length - end, paths.length);
    const batch = paths.slice(Math.max(0, end - batchSize), end).reverse();
    const ops = batch.map((path) => buildDeleteOp(client.toServerPath(path)));
    try {
      const results = await client.request(OpCode.multi, "", ops);
      if (results.some(({ type }) => type === -1)) return false;
    } catch (error) {
      if (error instanceof ZooKeeperError) return false;
      throw error;
    }
  }
  return true;
}

const defaultDeleteBatchSize = 1000;

const deleteAllCommand: ShellCommand = {
  usage: "path [-b batch size]",
  optionSpec: { values: ["b"] },
  minArgs: 1,
  argsUsed: 1,
  async run({ session, output, signal }, { args: [path], options }) {
    const batchSize = parseJavaInt(options.get("b") ?? String(defaultDeleteBatchSize));
    if (batchSize === undefined) throw new CliError("-b argument must be an int value");
    const client = await session.getClient();
    client.toServerPath(path);
    const deleteAll = async (): Promise<boolean> => {
      const paths = await listSubtree(client, path, signal);
      if (batchSize > 0) return deleteInBatches(client, paths, { batchSize, signal });
      for (const [index, znodePath] of paths.reverse().entries()) {
        setZnodeProgress("deleted", index, paths.length);
        await client.request(OpCode.delete, znodePath, { path: client.toServerPath(znodePath), version: -1 });
      }
      return true;
    };
    if (!(await withProgress("listing znodes", deleteAll, !output.isInteractive || !process.stderr.isTTY)))
      output.warn("Failed to delete some node(s) in the subtree!");
  },
};

const syncCommand: ShellCommand = {
  usage: "path",
  minArgs: 1,
  argsUsed: 1,
  async run({ session, output }, { args: [path] }) {
    const client = await session.getClient();
    const record = { path: client.toServerPath(path) };
    try {
      await client.request(OpCode.sync, path, record);
      output.printResult({ synced: path }, () => "Sync is OK");
    } catch (error) {
      if (!(error instanceof ZooKeeperError)) throw error;
      output.printLine(`Sync has failed. rc=${error.code}`);
    }
  },
};

const getEphemerals: ShellCommand = {
  usage: "path",
  argsUsed: 1,
  async run({ session, output }, { args }) {
    const client = await session.getClient();
    const path = args.at(0) ?? "/";
    client.toServerPath(path);
    // The Java client ignores the chroot here and prints the server's full paths.
    const response = await client.request(OpCode.getEphemerals, "", { prefixPath: path });
    const ephemerals = response.ephemerals ?? [];
    output.printResult(ephemerals, () => `[${ephemerals.join(", ")}]`);
  },
};

const getAllChildrenNumber: ShellCommand = {
  usage: "path",
  minArgs: 1,
  argsUsed: 1,
  async run({ session, output }, { args: [path] }) {
    const client = await session.getClient();
    const { totalNumber } = await client.request(OpCode.getAllChildrenNumber, path, {
      path: client.toServerPath(path),
    });
    output.printResult(totalNumber, () => String(totalNumber));
  },
};

export const znodeCommands: Readonly<Record<string, ShellCommand>> = {
  create: createCommand,
  delete: deleteCommand,
  set: setCommand,
  get: getCommand,
  ls: lsCommand,
  stat: statCommand,
  deleteall: deleteAllCommand,
  sync: syncCommand,
  getEphemerals,
  getAllChildrenNumber,
};
