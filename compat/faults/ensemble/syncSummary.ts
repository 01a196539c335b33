import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import type { EnsembleMember } from "./members.ts";

/** One sync of a learner with the leader. `time` is the timestamp from the log, as hh:mm:ss. */
interface LearnerSync {
  readonly time: string;
  readonly sid: number;
  type: string;
}

const syncTypes = ["DIFF", "TRUNC", "SNAP"];

/**
 * Returns a summary that counts the syncs between Zabra and ZooKeeper by direction and type (DIFF, TRUNC or
 * SNAP). Returns an empty string if only one implementation ran.
 */
export function summarizeMixedSyncs(members: readonly EnsembleMember[]): string {
  const hasBothImplementations = ["zabra", "apache"].every((kind) =>
    members.some(({ dir }) => existsSync(join(dir, `${kind}.log`))),
  );
  if (!hasBothImplementations) return "";
  const counts = new Map<string, number>();
  for (const { dir } of members)
    for (const [kind, parseLog] of [
      ["zabra", parseZabraSyncs],
      ["apache", parseApacheSyncs],
    ] as const) {
      const logFile = join(dir, `${kind}.log`);
      for (const { time, sid, type } of existsSync(logFile) ? parseLog(readFileSync(logFile, "utf8")) : []) {
        const learnerKind = members.find((member) => member.sid === sid)?.getKindAt(time) ?? kind;
        const key = `${kind} to ${learnerKind.split("-")[0]} ${type}`;
        counts.set(key, (counts.get(key) ?? 0) + 1);
      }
    }
  return ["zabra to apache", "apache to zabra"]
    .map(
      (direction) =>
        `${direction}: ${syncTypes.map((type) => `${type} ${counts.get(`${direction} ${type}`) ?? 0}`).join(", ")}\n`,
    )
    .join("");
}

function parseZabraSyncs(log: string): LearnerSync[] {
  const pattern = /"time":"[^T]+T([0-9:]+)[^"]*","msg":"server (\d+) is at \S+ sending ([A-Z]+)/g;
  return Array.from(log.matchAll(pattern), ([, time, sid, type]) => ({ time, sid: Number(sid), type }));
}

/**
 * Parses the syncs in a ZooKeeper log. ZooKeeper logs a "Sending" line with the learner's ID for DIFFs and
 * most TRUNCs. For a SNAP, or a TRUNC of a learner that is ahead of the leader, the type must be inferred
 * from the zxids.
 */
function parseApacheSyncs(log: string): LearnerSync[] {
  const syncs: LearnerSync[] = [];
  for (const line of log.split("\n")) {
    const startMatch =
      /^([0-9:]+).* Learner sid: (\d+) maxCommittedLog=(\w+) .*lastProcessedZxid=(\w+) peerLastZxid=(\w+)/.exec(
        line,
      );
    if (startMatch !== null) {
      const [, time, sid, maxCommittedZxid, lastProcessedZxid, peerLastZxid] = startMatch;
      const newestZxid =
        BigInt(maxCommittedZxid) === 0n ? BigInt(lastProcessedZxid) : BigInt(maxCommittedZxid);
      const isAhead = BigInt(peerLastZxid) > newestZxid && BigInt.asUintN(32, BigInt(peerLastZxid)) !== 0n;
      syncs.push({ time, sid: Number(sid), type: isAhead ? "TRUNC" : "SNAP" });
    }
    const sendMatch = /Sending (DIFF|TRUNC) zxid=\w+ +for peer sid: (\d+)/.exec(line);
    const lastSync = syncs.findLast(({ sid }) => sid === Number(sendMatch?.[2]));
    if (sendMatch !== null && lastSync !== undefined) lastSync.type = sendMatch[1];
  }
  return syncs;
}
