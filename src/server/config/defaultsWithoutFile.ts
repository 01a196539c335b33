import type { ConfigEntry } from "./applyKeys.ts";
import { isLoopback } from "./listenAddress.ts";

/** The source label for default values that apply when there is no zoo.cfg. */
export const friendlyOrigin = "default without a zoo.cfg";

/**
 * Returns the defaults that differ from ZooKeeper's when the server starts without a zoo.cfg:
 * - The server listens on 127.0.0.1 and ::1. Remote access must be enabled explicitly, and clients that use
 *   localhost connect immediately, whichever address they try first.
 * - tickTime is 2000, as in ZooKeeper's sample configuration and container image. Session timeouts can range
 *   from 4 to 40 s.
 * - Old snapshots are purged hourly, and 3 are retained, so that an unattended data directory does not fill
 *   the disk.
 * - On loopback, all four-letter commands are allowed, and connections per address are unlimited because all
 *   clients share one address. On any other host, ZooKeeper's defaults apply (srvr only, 60 connections).
 * - On loopback, the CLI enables the console. An embedded server does not open additional ports by default.
 */
export function friendlyDefaults(written: readonly ConfigEntry[], isProgram: boolean): ConfigEntry[] {
  const last = (key: string): string | undefined => written.findLast((entry) => entry.key === key)?.value;
  const host = last("clientPortAddress") ?? "127.0.0.1";
  const defaults: Record<string, string> = {
    dataDir: "./zabra-data",
    clientPort: "2181",
    clientPortAddress: host,
    tickTime: "2000",
    "autopurge.purgeInterval": "1",
    "autopurge.snapRetainCount": "3",
  };
  if (isLoopback(host)) {
    defaults["4lw.commands.whitelist"] = "*";
    defaults["maxClientCnxns"] = "0";
    if (isProgram) defaults["zabra.console"] = "true";
  }
  return Object.entries(defaults).map(([key, value]) => ({ key, value, origin: friendlyOrigin }));
}
