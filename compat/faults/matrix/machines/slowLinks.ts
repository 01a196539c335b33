import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { ip } from "../../../harness/networkNamespaces.ts";
import type { Machine } from "./machine.ts";
import { relayHost } from "./peerRelay.ts";

const device = "delay";
const routingTable = "100";

/**
 * Delays the packets between `targets` and the other members while `wait` runs, and returns their number.
 * Unlike with `PeerRelay`, TCP sees the delay, so a lost packet takes a realistic time to be retransmitted.
 * The packets pass through a TUN device, because not every kernel has netem.
 */
export async function withPacketDelay(
  members: readonly Machine[],
  targets: readonly Machine[],
  roundTripMs: number,
  wait: () => Promise<void>,
): Promise<number> {
  const script = fileURLToPath(new URL("delayPackets.py", import.meta.url));
  const child = spawn("python3", [script, device, String(roundTripMs / 2)], {
    stdio: ["pipe", "pipe", "inherit"],
  });
  const closed = once(child, "close");
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  if ((await lines.next()).done === true) throw new Error("cannot create a TUN device; check /dev/net/tun");
  writeFileSync("/proc/sys/net/ipv4/ip_forward", "1");
  for (const name of ["all", device]) writeFileSync(`/proc/sys/net/ipv4/conf/${name}/rp_filter`, "0");
  ip("link", "set", device, "up");
  ip("route", "add", "default", "dev", device, "table", routingTable);
  const changeRoutes = (verb: "add" | "del"): void => {
    for (const from of members)
      for (const to of members)
        if (from !== to && (targets.includes(from) || targets.includes(to)))
          ip("-n", `s${from.sid}`, "route", verb, to.host, "via", relayHost);
  };
  ip("rule", "add", "iif", "switch", "table", routingTable);
  changeRoutes("add");
  await wait();
  changeRoutes("del");
  ip("rule", "del", "iif", "switch", "table", routingTable);
  child.stdin.end();
  const delayedCount = Number((await lines.next()).value);
  await closed;
  if (delayedCount > 0) return delayedCount;
  throw new Error("no packet was delayed");
}

/** Limits what the member sends to peers and clients while `wait` runs. Returns how often packets waited. */
export async function withBandwidthLimit(
  { sid }: Machine,
  kilobitsPerSecond: number,
  wait: () => Promise<void>,
): Promise<number> {
  const runTc = (args: string): string =>
    execFileSync("tc", `-n s${sid} -s qdisc ${args}`.split(" "), { encoding: "utf8" });
  runTc(`add dev eth0 root tbf rate ${kilobitsPerSecond}kbit burst 4k latency 500ms`);
  await wait();
  const throttledCount = Number(/overlimits (\d+)/.exec(runTc("show dev eth0"))?.[1]);
  runTc("del dev eth0 root");
  if (throttledCount > 0) return throttledCount;
  throw new Error("the traffic stayed below the bandwidth limit");
}
