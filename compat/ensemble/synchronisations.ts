import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import type { Place } from "./members.ts";

/** One sync of a learner with the leader. `time` is the timestamp from the log, as hh:mm:ss. */
interface Synchronisation {
  readonly time: string;
  readonly sid: number;
  way: string;
}

const ways = ["DIFF", "TRUNC", "SNAP"];

/**
 * Returns printable lines that count, by sync type, how often a leader of one implementation synced a learner
 * of the other. Returns an empty string if only one implementation ran.
 */
export function betweenKinds(places: readonly Place[]): string {
  const hasBoth = ["zabra", "apache"].every((kind) =>
    places.some(({ folder }) => existsSync(join(folder, `${kind}.log`))),
  );
  if (!hasBoth) return "";
  const counts = new Map<string, number>();
  for (const { folder } of places)
    for (const [kind, read] of [
      ["zabra", ofOurs],
      ["apache", ofApache],
    ] as const) {
      const log = join(folder, `${kind}.log`);
      for (const { time, sid, way } of existsSync(log) ? read(readFileSync(log, "utf8")) : []) {
        const learner = places.find((place) => place.sid === sid)?.kindAt(time) ?? kind;
        const name = `${kind} to ${learner.split("-")[0]} ${way}`;
        counts.set(name, (counts.get(name) ?? 0) + 1);
      }
    }
  return ["zabra to apache", "apache to zabra"]
    .map(
      (pair) => `${pair}: ${ways.map((way) => `${way} ${counts.get(`${pair} ${way}`) ?? 0}`).join(", ")}\n`,
    )
    .join("");
}

function ofOurs(log: string): Synchronisation[] {
  const line = /"time":"[^T]+T([0-9:]+)[^"]*","msg":"server (\d+) is at \S+ and gets ([A-Z]+)/g;
  return Array.from(log.matchAll(line), ([, time, sid, way]) => ({ time, sid: Number(sid), way }));
}

/**
 * Parses the syncs in a ZooKeeper log. ZooKeeper logs the learner's ID when it sends a DIFF and for most
 * TRUNCs, but not for a SNAP or for a TRUNC of a learner that is ahead of the leader's newest transaction.
 */
function ofApache(log: string): Synchronisation[] {
  const found: Synchronisation[] = [];
  for (const line of log.split("\n")) {
    const begin =
      /^([0-9:]+).* Learner sid: (\d+) maxCommittedLog=(\w+) .*lastProcessedZxid=(\w+) peerLastZxid=(\w+)/.exec(
        line,
      );
    if (begin !== null) {
      const [, time, sid, committed, processed, peer] = begin;
      const newest = BigInt(committed) === 0n ? BigInt(processed) : BigInt(committed);
      const isAhead = BigInt(peer) > newest && BigInt.asUintN(32, BigInt(peer)) !== 0n;
      found.push({ time, sid: Number(sid), way: isAhead ? "TRUNC" : "SNAP" });
    }
    const sent = /Sending (DIFF|TRUNC) zxid=\w+ +for peer sid: (\d+)/.exec(line);
    const last = found.findLast(({ sid }) => sid === Number(sent?.[2]));
    if (sent !== null && last !== undefined) last.way = sent[1];
  }
  return found;
}
