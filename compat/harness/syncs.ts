import type { Member } from "./ensemble.ts";

/** One sync of a learner with the leader. `time` is the timestamp from the log, as hh:mm:ss. */
interface LearnerSync {
  readonly time: string;
  readonly sid: number;
  type: string;
}

/** Longest time between the leader's and the learner's log lines for the same sync. */
const maxSyncDelaySeconds = 2;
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
  const syncsByDirection = {
    "zabra to apache": members.flatMap((learner) => readSyncsFromZabra(learner, members)),
    "apache to zabra": members
      .flatMap(readSentSyncs)
      .filter(({ sid, time }) =>
        members.some((learner) => learner.sid === sid && getImplementationAt(learner, time) === "zabra"),
      ),
  };
  const formatCounts = (syncs: readonly LearnerSync[]): string =>
    syncTypes.map((type) => `${type} ${syncs.filter((sync) => sync.type === type).length}`).join(", ");
  return Object.entries(syncsByDirection)
    .map(([direction, syncs]) => `${direction}: ${formatCounts(syncs)}\n`)
    .join("");
}

/** Parses the syncs that a member has received while it ran ZooKeeper. */
function readReceivedSyncs(learner: Member): LearnerSync[] {
  const pattern = /^([0-9:]+).* (?:Getting a (diff|snap)|(Trunc)ating log to get in sync)/gm;
  return Array.from(learner.readLog("apache").matchAll(pattern), ([, time, diffOrSnap, trunc]) => ({
    time,
    sid: learner.sid,
    type: (diffOrSnap ?? trunc).toUpperCase(),
  }));
}

/** Returns the syncs that a ZooKeeper learner has received and no ZooKeeper server has logged as its own. */
export function readSyncsFromZabra(learner: Member, members: readonly Member[]): LearnerSync[] {
  const sentSyncs = members.flatMap(readSentSyncs).filter(({ sid }) => sid === learner.sid);
  return readReceivedSyncs(learner).filter(({ time }) =>
    sentSyncs.every((sent) => getSecondsBetween(sent.time, time) > maxSyncDelaySeconds),
  );
}

/**
 * Parses the syncs that a member has led while it ran ZooKeeper. ZooKeeper logs a "Sending" line with the
 * learner's ID for DIFFs and most TRUNCs. For a SNAP, or a TRUNC of a learner that is ahead of the leader, the
 * type must be inferred from the zxids.
 */
function readSentSyncs(leader: Member): LearnerSync[] {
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

/** Returns the implementation that ran at `time`, an hh:mm:ss timestamp. */
function getImplementationAt({ launches }: Member, time: string): string {
  const getAgeSeconds = (launchTime: Date): number =>
    getSecondsBetween(launchTime.toTimeString().slice(0, 8), time);
  return launches.toReversed().sort((a, b) => getAgeSeconds(a.time) - getAgeSeconds(b.time))[0]
    .implementation;
}

/** Returns the time from one hh:mm:ss timestamp to the next occurrence of another, even across midnight. */
function getSecondsBetween(start: string, end: string): number {
  const toSeconds = (time: string): number =>
    time.split(":").reduce((sum, part) => sum * 60 + Number(part), 0);
  return (toSeconds(end) - toSeconds(start) + 86_400) % 86_400;
}
