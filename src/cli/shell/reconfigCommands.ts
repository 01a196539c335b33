import { OpCode } from "../../../protocol/opcodes.ts";
import type { GetDataResponse, ReconfigRequest } from "../../../protocol/records/client.ts";
import { sortInPropertiesOrder } from "../../core/jvm/propertiesOrder.ts";
import { parseLong } from "../../core/jvm/strings.ts";
import { decodeText, readUserFile } from "../../node/textFile.ts";
import { parseDecodedProperties, type PropertyEntry } from "../../server/config/propertiesFileParser.ts";
import { getErrorCode, getErrorMessage } from "../../util/errorInspection.ts";
import { configPath } from "../../util/znodePaths.ts";
import { createUsageError, type ParsedShellArgs, type ShellCommand } from "./commandParser.ts";
import { CliError } from "./errors.ts";
import { formatStat } from "./zkCliCommands.ts";

const decoder = new TextDecoder("utf-8", { ignoreBOM: true });

const configCommand: ShellCommand = {
  usage: "[-c] [-w] [-s]",
  optionSpec: { flags: ["s", "w", "c"] },
  argsUsed: 0,
  async run({ session, output }, { options }) {
    const client = await session.getClient();
    // The config znode's path is not affected by the client's chroot.
    const record = { path: configPath, watch: false };
    const readConfig = (): Promise<GetDataResponse> => client.request(OpCode.getData, configPath, record);
    const { data, stat } = await (options.has("w")
      ? session.watches.readWithWatch(configPath, "data", readConfig)
      : readConfig());
    const text = data === null ? "null" : decoder.decode(data);
    output.printResult({ config: text, stat }, () => (options.has("c") ? formatClientConfig(text) : text));
    if (options.has("s")) output.printLine(formatStat(stat));
  },
};

/** Returns the version and the connect string, like `ConfigUtils.getClientConfigStr`. */
function formatClientConfig(text: string): string {
  const values = new Map(parseDecodedProperties(text).map(({ key, value }) => [key, value.trim()]));
  const clientAddresses = sortInPropertiesOrder(values.keys())
    .filter((key) => key.startsWith("server."))
    .map((key) => {
      const [quorumAddress, address = ""] = (values.get(key) ?? "").split(";");
      const host = /^(\[[^\]]*\]|[^:]*)/.exec(quorumAddress)?.[0] ?? "";
      if (address === "") return "";
      return address.includes(":") ? address : `${host}:${address}`;
    });
  return `${values.get("version") ?? ""} ${clientAddresses.join(",")}`;
}

const reconfigCommand: ShellCommand = {
  usage:
    "[-s] [-v version] [[-file path] | [-members serverID=host:port1:port2;port3[,...]*]] | " +
    "[-add serverId=host:port1:port2;port3[,...]]* [-remove serverId[,...]*]",
  optionSpec: { flags: ["s"], values: ["v", "file", "members", "add", "remove"] },
  argsUsed: 0,
  async run({ session, output }, { options }) {
    const record = buildReconfigRequest(options);
    const client = await session.getClient();
    const { data, stat } = await client.request(OpCode.reconfig, "", record);
    const text = decoder.decode(data ?? new Uint8Array(0));
    output.printResult({ config: text, stat }, () => `Committed new configuration:\n${text}`);
    if (options.has("s")) output.printLine(formatStat(stat));
  },
};

/** Builds a reconfig request from the options. Throws a `CliError` if they conflict. */
function buildReconfigRequest(options: ParsedShellArgs["options"]): ReconfigRequest {
  const isNonIncremental = options.has("file") || options.has("members");
  const isIncremental = options.has("add") || options.has("remove");
  if (!isNonIncremental && !isIncremental) throw createUsageError("reconfig", reconfigCommand);
  const version = options.get("v");
  const versionMatch = /^([+-]?)([0-9a-f]{1,16})$/i.exec(version ?? "-1");
  const curConfigId =
    versionMatch === null ? null : parseLong(`${versionMatch[1]}${BigInt(`0x${versionMatch[2]}`)}`);
  if (curConfigId === null) throw new CliError("-v must be followed by a long (configuration version)");
  if (isNonIncremental && isIncremental)
    throw new CliError(
      "Can't use -file or -members together with -add or -remove (mixing incremental and non-incremental modes is not allowed)",
    );
  if (options.has("file") && options.has("members"))
    throw new CliError("Can't use -file and -members together (conflicting non-incremental modes)");
  const file = options.get("file");
  return {
    joiningServers: options.get("add")?.toLowerCase() ?? null,
    leavingServers: options.get("remove")?.toLowerCase() ?? null,
    newMembers: file === undefined ? (options.get("members")?.toLowerCase() ?? null) : readMembers(file),
    curConfigId,
  };
}

/** Reads the entries of a dynamic configuration file. The leader validates the server entries. */
function readMembers(file: string): string {
  const createError = (reason: string): CliError => new CliError(`Error processing ${file}${reason}`);
  let entries: PropertyEntry[];
  try {
    entries = parseDecodedProperties(decodeText(readUserFile(file)));
  } catch (error) {
    const code = getErrorCode(error);
    if (code === "ENOENT") throw createError(`${file} (No such file or directory)`);
    throw createError(`${file} (${code === "EACCES" ? "Permission denied" : getErrorMessage(error)})`);
  }
  const unknownEntry = entries.find(({ key }) => !/^(server|group|weight)(\.|$)|^version$/.test(key));
  if (unknownEntry !== undefined) throw createError(`Unrecognised parameter: ${unknownEntry.key}`);
  return entries.map(({ key, value }) => `${key}=${value.trim()}`).join("\n");
}

export const configCommands: Readonly<Record<string, ShellCommand>> = {
  config: configCommand,
  reconfig: reconfigCommand,
};
