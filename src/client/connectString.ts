import { validatePath } from "../core/paths/paths.ts";
import type { ServerAddress } from "./clientWorld.ts";

const portDefault = 2181;

/** The parts of a connect string. */
export interface ConnectString {
  readonly servers: readonly ServerAddress[];
  /** The name whose DNS SRV records list the servers. `servers` is then empty. */
  readonly srvName?: string;
  /** The znode that the client sees as its root, or "" for the real one. */
  readonly chroot: string;
}

const srvPattern = /^dns-srv:\/\/([^/]*)(.*)$/s;

/** Like {@link parseConnectString}, and also reads `dns-srv://name/chroot` of ZooKeeper 3.10. */
export function parseConnectStringOrSrv(text: string): ConnectString {
  const [, srvName, path] = srvPattern.exec(text) ?? [];
  if (srvName === undefined) return parseServerList(text);
  const example = 'write one name without a port, as in "dns-srv://_zookeeper._tcp.example.com/app"';
  if (!/^[\w.-]+$/.test(srvName))
    throw new TypeError(`${JSON.stringify(srvName)} in the connect string is not a DNS name; ${example}`);
  return { servers: [], srvName, chroot: chrootOf(path, example) };
}

/**
 * Reads `host:port,host:port/chroot` or `ws://host:port/zk,ws://host:port/zk/chroot`. Throws a TypeError that
 * says what to write instead.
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
  // Loops of a shell leave a comma at the end. Java's client passes over it, too.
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

/** A URL up to the first part of its path that is `zk`. */
const urlForm = /^\s*(wss?:\/\/[^/,\s?#@]+(?:\/[^/,\s?#]+)*?\/zk)\s*(?=$|[/,])/i;

/** Returns a list without the commas before its first server, also those that are too many. */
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
