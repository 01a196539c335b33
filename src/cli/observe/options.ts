import { resolve } from "node:path";
import { parseConnectString } from "../../client/connectString.ts";
import { parseQuorumServer, type QuorumServer } from "../../core/zab/quorum/quorumServer.ts";
import type { DialTarget } from "../../server/peers/transport.ts";
import { ZabraError } from "../../util/zabraError.ts";
import type { ArgumentsOf } from "../arguments/commandTable.ts";
import { toConnectionArgs, type ConnectionArgs } from "../connection/options.ts";

/** The parsed command line of `zabra observe`. */
export interface ObserveOptions {
  /** The ensemble's client addresses. */
  readonly addresses: readonly DialTarget[];
  /** Options for connecting to the client addresses. */
  readonly connection: ConnectionArgs;
  /** The -Dname=value options. */
  readonly defines: readonly string[];
  /** Absolute path of the observer's data directory. */
  readonly dataDir: string;
  /** The client port and the AdminServer port. Null selects the default port, or the next free one. */
  readonly port: number | null;
  readonly adminPort: number | null;
  readonly host: string;
  /** How long to run, or Infinity for no limit. */
  readonly durationMs: number;
  readonly maxSnapshotBytes: number;
  /** Members specified with `--server`. */
  readonly servers: readonly QuorumServer[];
  /** The observer's server ID, or null if `--id` was not given. */
  readonly id: bigint | null;
  readonly configFile: string | null;
  /** AdminServer URLs. Null if `--admin-servers` was not given. */
  readonly adminServers: readonly string[] | null;
}

const msPerUnit: Readonly<Record<string, number>> = { s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000 };
const bytesPerUnit: Readonly<Record<string, number>> = { "": 1, k: 1e3, m: 1e6, g: 1e9 };

/** Validates the arguments of `zabra observe`. Throws a `ZabraError` if they are invalid. */
export function parseObserveOptions({ values, positionals, tokens }: ArgumentsOf<"observe">): ObserveOptions {
  const getOptionValues = (key: string): string[] =>
    tokens.filter((token) => token.key === key).map(({ text }) => text);
  const maxSnapshotText = values.maxSnapshot.replace(/i?b$/i, "");
  return {
    addresses: parseAddresses(positionals.at(0)),
    // In this command, `--server` names a member and is not a connection option.
    connection: toConnectionArgs(tokens.filter(({ key }) => key !== "server")),
    defines: getOptionValues("define").map((property) => `-D${property}`),
    dataDir: resolve(values.dataDir),
    port: values.port ?? null,
    adminPort: values.adminPort ?? null,
    host: values.host,
    durationMs:
      values.for === undefined ? Infinity : parseQuantity("--for", values.for, msPerUnit, "90s, 8h or 7d"),
    maxSnapshotBytes: parseQuantity("--max-snapshot", maxSnapshotText, bytesPerUnit, "500m or 2g"),
    servers: parseMembers(getOptionValues("server")),
    id: parseId(values.id),
    configFile: values.config ?? null,
    adminServers: parseAdminUrls(values.adminServers),
  };
}

function parseMembers(values: readonly string[]): QuorumServer[] {
  const servers: QuorumServer[] = [];
  for (const value of values) {
    const match = /^(?:server\.)?(\d{1,18})=(.*:\d+:\d+.*)$/.exec(value);
    if (match === null)
      throw new ZabraError(`invalid member: --server ${value}`, "use a value such as 1=zk1:2888:3888");
    const server = parseQuorumServer(BigInt(match[1]), match[2]);
    if (servers.some(({ sid }) => sid === server.sid))
      throw new ZabraError(`--server specifies member ${server.sid} twice`, "give each member a unique ID");
    servers.push(server);
  }
  return servers;
}

function parseAddresses(text: string | undefined): readonly DialTarget[] {
  if (text === undefined)
    throw new ZabraError(
      "no servers specified",
      "list the client addresses, as in zabra observe zk1:2181,zk2:2181",
    );
  if (text.includes("/"))
    throw new ZabraError(
      `${text} is not a list of client addresses`,
      "use host:port, without a path or URL scheme",
    );
  try {
    return parseConnectString(text).servers;
  } catch (error) {
    throw new ZabraError(
      `${text} is not a list of client addresses`,
      "use a value such as zk1:2181,zk2:2181",
      {
        cause: error,
      },
    );
  }
}

function parseId(text: string | undefined): bigint | null {
  if (text === undefined) return null;
  if (/^\d{1,15}$/.test(text)) return BigInt(text);
  throw new ZabraError(`--id ${text} is not a number`, "use a value such as 253");
}

function parseQuantity(
  optionName: string,
  text: string,
  unitMultipliers: Readonly<Partial<Record<string, number>>>,
  examples: string,
): number {
  const [, digits = "0", unit = ""] = /^(\d+(?:\.\d+)?)([a-z]?)$/.exec(text.toLowerCase()) ?? [];
  const quantity = Number(digits) * (unitMultipliers[unit] ?? 0);
  if (quantity > 0) return quantity;
  throw new ZabraError(`invalid value for ${optionName}: ${text}`, `use a value such as ${examples}`);
}

function parseAdminUrls(text: string | undefined): readonly string[] | null {
  if (text === undefined) return null;
  if (text === "none") return [];
  return text.split(",").map((entry) => {
    const url = entry.includes("://") ? entry.trim() : `http://${entry.trim()}`;
    if (!URL.canParse(url) || !/^https?:/.test(url))
      throw new ZabraError(
        `--admin-servers: ${entry} is not a valid URL`,
        "use a value such as http://zk1:8080,http://zk2:8080",
      );
    const { origin, pathname } = new URL(url);
    return `${origin}${pathname === "/" ? "/commands" : pathname.replace(/\/$/, "")}`;
  });
}
