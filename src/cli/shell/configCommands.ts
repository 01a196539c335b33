import { readFileSync } from "node:fs";
import { OpCode } from "../../../protocol/opcodes.ts";
import type { GetDataResponse, ReconfigRequest } from "../../../protocol/records/client.ts";
import { inPropertiesOrder } from "../../core/java/propertiesOrder.ts";
import { configPath } from "../../core/paths/paths.ts";
import { errorCode } from "../../core/thrown.ts";
import { parseJavaProperties } from "../../server/config/propertiesSyntax.ts";
import { parseInt64, usageError, type CliCommand } from "./cliCommand.ts";
import { CliError } from "./cliError.ts";
import type { ParsedWords } from "./commonsCli.ts";
import { statText } from "./znodeText.ts";

const decoder = new TextDecoder("utf-8", { ignoreBOM: true });

const config: CliCommand = {
  usage: "[-c] [-w] [-s]",
  form: { flags: ["s", "w", "c"] },
  argsUsed: 0,
  async run({ session, output }, { options }) {
    const client = await session.client();
    // The config znode's path is not affected by the client's chroot.
    const record = { path: configPath, watch: false };
    const read = (): Promise<GetDataResponse> => client.ask(OpCode.getData, configPath, record);
    const { data, stat } = await (options.has("w")
      ? session.watches.during(configPath, "data", read)
      : read());
    const text = data === null ? "null" : decoder.decode(data);
    output.show({ config: text, stat }, () => (options.has("c") ? clientsOf(text) : text));
    if (options.has("s")) output.line(statText(stat));
  },
};

/** Returns the version and the connect string, like `ConfigUtils.getClientConfigStr`. */
function clientsOf(text: string): string {
  const values = new Map(parseJavaProperties(text).map(({ key, value }) => [key, value.trim()]));
  const clients = inPropertiesOrder(values.keys())
    .filter((key) => key.startsWith("server."))
    .map((key) => {
      const [peers, address = ""] = (values.get(key) ?? "").split(";");
      const host = /^(\[[^\]]*\]|[^:]*)/.exec(peers)?.[0] ?? "";
      if (address === "") return "";
      return address.includes(":") ? address : `${host}:${address}`;
    });
  return `${values.get("version") ?? ""} ${clients.join(",")}`;
}

const reconfig: CliCommand = {
  usage:
    "[-s] [-v version] [[-file path] | [-members serverID=host:port1:port2;port3[,...]*]] | " +
    "[-add serverId=host:port1:port2;port3[,...]]* [-remove serverId[,...]*]",
  form: { flags: ["s"], values: ["v", "file", "members", "add", "remove"] },
  argsUsed: 0,
  async run({ session, output }, { options }) {
    const record = readChange(options);
    const client = await session.client();
    const { data, stat } = await client.ask(OpCode.reconfig, "", record);
    const text = decoder.decode(data ?? new Uint8Array(0));
    output.show({ config: text, stat }, () => `Committed new configuration:\n${text}`);
    if (options.has("s")) output.line(statText(stat));
  },
};

/** Builds a reconfig request from the options. Throws a `CliError` if they conflict. */
function readChange(options: ParsedWords["options"]): ReconfigRequest {
  const isWhole = options.has("file") || options.has("members");
  const isPart = options.has("add") || options.has("remove");
  if (!isWhole && !isPart) throw usageError("reconfig", reconfig);
  const version = options.get("v");
  const hex = /^([+-]?)([0-9a-f]{1,16})$/i.exec(version ?? "-1");
  const curConfigId = hex === null ? null : parseInt64(`${hex[1]}${BigInt(`0x${hex[2]}`)}`);
  if (curConfigId === null) throw new CliError("-v must be followed by a long (configuration version)");
  if (isWhole && isPart)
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
  const refuse = (reason: string): CliError => new CliError(`Error processing ${file}${reason}`);
  let bytes: Uint8Array;
  try {
    bytes = readFileSync(file);
  } catch (error) {
    const isMissing = errorCode(error) === "ENOENT";
    throw refuse(`${file} (${isMissing ? "No such file or directory" : "Permission denied"})`);
  }
  const entries = parseJavaProperties(bytes);
  const unknown = entries.find(({ key }) => !/^(server|group|weight)(\.|$)|^version$/.test(key));
  if (unknown !== undefined) throw refuse(`Unrecognised parameter: ${unknown.key}`);
  return entries.map(({ key, value }) => `${key}=${value.trim()}`).join("\n");
}

export const configCommands: Readonly<Record<string, CliCommand>> = { config, reconfig };
