import { validatePath } from "../core/paths/paths.ts";
import type { ServerAddress } from "./clientWorld.ts";

const portDefault = 2181;

/** The parts of a connect string. */
export interface ConnectString {
  readonly servers: readonly ServerAddress[];
  /** The name whose DNS SRV records list the servers. If set, `servers` is empty. */
  readonly srvName?: string;
  /** The znode that the client sees as its root, or "" if there is no chroot. */
  readonly chroot: string;
}

const srvPattern = /^dns-srv:\/\/([^/]*)(.*)$/s;

/** Like {@link parseConnectString}, but also accepts the `dns-srv://name/chroot` syntax of ZooKeeper 3.10. */
export function parseConnectStringOrSrv(text: string): ConnectString {
  const [, srvName, path] = srvPattern.exec(text) ?? [];
  if (srvName === undefined) return parseServerList(text);
  const example = 'write one name without a port, as in "dns-srv://_zookeeper._tcp.example.com/app"';
  if (!/^[\w.-]+$/.test(srvName))
    throw new TypeError(`${JSON.stringify(srvName)} in the connect string is not a DNS name; ${example}`);
  return { servers: [], srvName, chroot: chrootOf(path, example) };
}

/**
 * Parses `host:port,host:port/chroot` or `ws://host:port/zk,ws://host:port/zk/chroot`. On invalid input,
 * throws a TypeError that describes the expected format.
 */
export function parseConnectString(text: string): ConnectString {
  if (srvPattern.test(text))
    throw new TypeError("dns-srv:// is not supported here; list the servers as host:port,host:port");
  return parseServerList(text);
}

function parseServerList(text: string): ConnectString {
  if (typeof text === "string" && /(?:ws|http)s?:\/\//i.test(text)) return parseUrls(text);
  const example = 'write host:port, as in "10.0.0.1:2181,10.0.0.2:2181/app"';
  if (typeof text !== "string") throw new TypeError(`the connect string is ${typeof text}; ${example}`);
  const slash = text.indexOf("/");
  const chroot = chrootOf(slash === -1 ? "" : text.slice(slash), example);
  const words = (slash === -1 ? text : text.slice(0, slash)).split(",").map((word) => word.trim());
  // Shell loops often leave a trailing comma. The Java client also ignores it.
  const named = words.filter((word) => word !== "");
  const servers = (named.length === 0 ? [""] : named).map((word) => {
    const found = /^(?:\[([^\]]+)\]|([^:[\]\s]+))(?::(\d{1,5}))?$/.exec(word);
    const port = Number(found?.[3] ?? portDefault);
    if (found === null || port < 1 || port > 65535)
      throw new TypeError(`${JSON.stringify(word)} in the connect string is no server; ${example}`);
    return { host: found[1] ?? found[2] ?? "", port };
  });
  return { servers, chroot };
}

/** Matches a URL up to and including the first `zk` path segment. */
const urlForm = /^\s*(wss?:\/\/[^/,\s?#@]+(?:\/[^/,\s?#]+)*?\/zk)\s*(?=$|[/,])/i;

/** Trims a server list and removes any leading commas. */
function withoutCommas(list: string): string {
  return list.trim().replace(/^[,\s]+/, "");
}

function parseUrls(text: string): ConnectString {
  const example = 'write URLs that end in /zk, as in "ws://10.0.0.1:8080/zk,ws://10.0.0.2:8080/zk/app"';
  const servers: ServerAddress[] = [];
  let rest = withoutCommas(text);
  do {
    const [found = "", url = ""] = urlForm.exec(rest) ?? [];
    if (!URL.canParse(url))
      throw new TypeError(`${JSON.stringify(rest)} in the connect string is no server; ${example}`);
    const { hostname, port, protocol } = new URL(url);
    servers.push({ host: hostname, port: Number(port || (protocol === "wss:" ? 443 : 80)), url });
    rest = rest.slice(found.length);
    if (rest.startsWith(",")) rest = withoutCommas(rest);
  } while (rest !== "" && !rest.startsWith("/"));
  return { servers, chroot: chrootOf(rest, example) };
}

function chrootOf(path: string, example: string): string {
  if (path !== "" && !validatePath(path))
    throw new TypeError(`${JSON.stringify(path)} in the connect string is no path of a znode; ${example}`);
  return path === "/" ? "" : path;
}
