import { resolve } from "node:path";
import { parseConnectString } from "../../client/connectString.ts";
import { parseQuorumServer, type QuorumServer } from "../../core/quorum/quorumServer.ts";
import { ZabraError } from "../../core/zabraError.ts";
import type { DialTarget } from "../../server/peers/peerTransport.ts";
import type { ConnectionForm } from "../connection/connectionForm.ts";
import { readToolWords } from "../transfer/toolWords.ts";

export const observeHelp = `Usage: zabra observe <host:port[,host:port...]> [options]

Follows a running ensemble as an observer that no list names, and compares its own tree with the leader's.
The addresses are client ports. Name all members: znodes and ACLs are compared with each of them.
The ensemble needs no change. Nothing is written to it.
Run it on a server, not on a laptop: a machine that sleeps in the middle of a snapshot fills the leader's memory.

  --data-dir <folder>     where its copy of all znodes is kept; zabra-observe by default
  --port <n>              port for clients that read; 2181 or the next free one
  --admin-port <n>        port of console, commands and /metrics; 8080 or the next free one
  --host <address>        0.0.0.0 lets other machines scrape /metrics; reading znodes then needs the credentials
                          in <data-dir>/login
  --for <time>            stop after so long, such as 90s, 30m, 8h or 7d
  --max-snapshot <size>   give up on a larger tree; 1g by default
  --server <id=host:port:port>  a member, as in 1=zk1:2888:3888; once for each, if the servers list none
  --id <n>                its own id, above those of all voters; the highest free one up to 254 by default
  --config <file>         keys of zoo.cfg: TLS and logins between servers, observerMasterPort
  --admin-servers <urls>  AdminServers of the voters, or none; port 8080 where the client port is 2181
  --tls, --ca, --cert, --key, --auth, --auth-file, --client-configuration
                          for the client ports, as in zabra shell

Exit codes: 0 stopped with no difference, 1 failed or proved nothing, 2 bad arguments, 22 the trees differ.
`;

/** The parsed command line of `zabra observe`. */
export interface ObserveOptions {
  /** The ensemble's client addresses. */
  readonly addresses: readonly DialTarget[];
  /** Options for connecting to the client addresses. */
  readonly form: ConnectionForm;
  /** The -Dname=value options. */
  readonly defines: readonly string[];
  /** An absolute path. */
  readonly dataDir: string;
  /** Null selects the default port, or the next free one. The same applies to `adminPort`. */
  readonly port: number | null;
  readonly adminPort: number | null;
  readonly host: string;
  /** How long to run, or Infinity for no limit. */
  readonly forMs: number;
  readonly snapshotBytesMax: number;
  /** Members specified with `--server`. */
  readonly servers: readonly QuorumServer[];
  /** Null if `--id` was not given. */
  readonly id: bigint | null;
  readonly configFile: string | null;
  /** AdminServer URLs. Null if `--admin-servers` was not given. */
  readonly adminServers: readonly string[] | null;
}

const text = { type: "string" } as const;
const kinds = {
  "data-dir": text,
  port: text,
  "admin-port": text,
  host: text,
  for: text,
  "max-snapshot": text,
  id: text,
  config: text,
  "admin-servers": text,
} as const;

const msByUnit: Readonly<Record<string, number>> = { s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000 };
const bytesByUnit: Readonly<Record<string, number>> = { "": 1, k: 1e3, m: 1e6, g: 1e9 };

/** Parses the arguments after `observe`. Throws a `ZabraError` if they are invalid. */
export function readObserveOptions(words: readonly string[]): ObserveOptions {
  const { servers, rest } = takeServers(words);
  const { form, values, positionals } = readToolWords(rest, kinds, 1);
  const size = (values["max-snapshot"] ?? "1g").replace(/i?b$/i, "");
  return {
    addresses: addressesOf(positionals.at(0)),
    form,
    defines: words.filter((word) => /^-D./.test(word)),
    dataDir: resolve(values["data-dir"] ?? "zabra-observe"),
    port: portOf("--port", values.port),
    adminPort: portOf("--admin-port", values["admin-port"]),
    host: values.host ?? "127.0.0.1",
    forMs: values.for === undefined ? Infinity : amountOf("--for", values.for, msByUnit, "90s, 8h or 7d"),
    snapshotBytesMax: amountOf("--max-snapshot", size, bytesByUnit, "500m or 2g"),
    servers,
    id: idOf(values.id),
    configFile: values.config ?? null,
    adminServers: urlsOf(values["admin-servers"]),
  };
}

/** Extracts the `--server` options, which have a different meaning in the other commands. */
function takeServers(words: readonly string[]): { servers: QuorumServer[]; rest: string[] } {
  const servers: QuorumServer[] = [];
  const rest: string[] = [];
  for (let i = 0; i < words.length; i++) {
    if (!/^--?server(=|$)/.test(words[i])) {
      rest.push(words[i]);
      continue;
    }
    const value = words[i].includes("=") ? words[i].replace(/^[^=]*=/, "") : (words.at(++i) ?? "");
    const found = /^(?:server\.)?(\d{1,18})=(.*:\d+:\d+.*)$/.exec(value);
    if (found === null)
      throw new ZabraError(`--server ${value} names no member`, "write one such as 1=zk1:2888:3888");
    const server = parseQuorumServer(BigInt(found[1]), found[2]);
    if (servers.some(({ sid }) => sid === server.sid))
      throw new ZabraError(`--server names member ${server.sid} twice`, "give each member its own id");
    servers.push(server);
  }
  return { servers, rest };
}

function addressesOf(written: string | undefined): readonly DialTarget[] {
  if (written === undefined)
    throw new ZabraError("no server is named", "write client ports, as in zabra observe zk1:2181,zk2:2181");
  if (written.includes("/"))
    throw new ZabraError(`${written} is no list of client ports`, "write host:port, without a path or a URL");
  try {
    return parseConnectString(written).servers;
  } catch (error) {
    throw new ZabraError(`${written} is no list of client ports`, "write zk1:2181,zk2:2181", {
      cause: error,
    });
  }
}

function idOf(written: string | undefined): bigint | null {
  if (written === undefined) return null;
  if (/^\d{1,15}$/.test(written)) return BigInt(written);
  throw new ZabraError(`--id ${written} is no number`, "write one such as 253");
}

function portOf(option: string, written: string | undefined): number | null {
  if (written === undefined) return null;
  if (/^\d{1,5}$/.test(written) && Number(written) <= 65_535) return Number(written);
  throw new ZabraError(`${option} ${written} is no port`, "write 1 to 65535, or 0 for any free one");
}

function amountOf(
  option: string,
  written: string,
  units: Readonly<Partial<Record<string, number>>>,
  examples: string,
): number {
  const [, number = "0", unit = ""] = /^(\d+(?:\.\d+)?)([a-z]?)$/.exec(written.toLowerCase()) ?? [];
  const amount = Number(number) * (units[unit] ?? 0);
  if (amount > 0) return amount;
  throw new ZabraError(`${option} ${written} cannot be read`, `write one such as ${examples}`);
}

function urlsOf(written: string | undefined): readonly string[] | null {
  if (written === undefined) return null;
  if (written === "none") return [];
  return written.split(",").map((each) => {
    const url = each.includes("://") ? each.trim() : `http://${each.trim()}`;
    if (!URL.canParse(url) || !/^https?:/.test(url))
      throw new ZabraError(`--admin-servers: ${each} is no URL`, "write http://zk1:8080,http://zk2:8080");
    const { origin, pathname } = new URL(url);
    return `${origin}${pathname === "/" ? "/commands" : pathname.replace(/\/$/, "")}`;
  });
}
