import type { Member } from "./ensemble.ts";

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
export function summarizeMixedSyncs(members: readonly Member[]): string {
  const hasBothImplementations = ["zabra", "apache"].every((kind) =>
    members.some((member) => member.hasRun(kind)),
  );
  if (!hasBothImplementations) return "";
  const counts = new Map<string, number>();
  for (const leader of members)
    for (const [kind, syncs] of Object.entries({
      zabra: readZabraSyncs(leader),
      apache: readApacheSyncs(leader),
    }))
      for (const { time, sid, type } of syncs) {
        const learner = members.find((member) => member.sid === sid);
        const key = `${kind} to ${learner === undefined ? kind : getImplementationAt(learner, time)} ${type}`;
        counts.set(key, (counts.get(key) ?? 0) + 1);
      }
  return ["zabra to apache", "apache to zabra"]
    .map(
      (direction) =>
        `${direction}: ${syncTypes.map((type) => `${type} ${counts.get(`${direction} ${type}`) ?? 0}`).join(", ")}\n`,
    )
    .join("");
}

/** Returns the syncs that the member has led while it ran Zabra. */
export function readZabraSyncs(leader: Member): LearnerSync[] {
  const pattern = /"time":"[^T]+T([0-9:]+)[^"]*","msg":"server (\d+) is at \S+ sending ([A-Z]+)/g;
  return Array.from(leader.readLog("zabra").matchAll(pattern), ([, time, sid, type]) => ({
    time,
    sid: Number(sid),
    type,
  }));
}

/**
 * Parses the syncs in a ZooKeeper log. ZooKeeper logs a "Sending" line with the learner's ID for DIFFs and
 * most TRUNCs. For a SNAP, or a TRUNC of a learner that is ahead of the leader, the type must be inferred
 * from the zxids.
 */
function readApacheSyncs(leader: Member): LearnerSync[] {
  const syncs: LearnerSync[] = [];
  for (const line of leader.readLog("apache").split("\n")) {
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

/** Returns the implementation that ran at `time`, an hh:mm:ss timestamp. Handles runs that cross midnight. */
function getImplementationAt({ launches }: Member, time: string): string {
  const getAgeSeconds = (launchTime: Date): number =>
    (toSecondsOfDay(time) - toSecondsOfDay(launchTime.toISOString().slice(11, 19)) + 86_400) % 86_400;
  return launches.toReversed().sort((a, b) => getAgeSeconds(a.time) - getAgeSeconds(b.time))[0]
    .implementation;
}

export function toSecondsOfDay(time: string): number {
  const [hours, minutes, seconds] = time.split(":").map(Number);
  return hours * 3600 + minutes * 60 + seconds;
}
