import type { Member } from "./ensemble.ts";
import type { Server } from "./server.ts";
import { readSyncsFromZabra } from "./syncs.ts";

/**
 * Matches the messages that ZooKeeper and Zabra log when the tree digest differs from the digest in a
 * transaction log or snapshot. Zabra's messages are the ones that docs/reference/log-messages.md lists.
 */
const mismatchPattern = /digests are not matching|digest mismatch|tree digest differs/i;

/**
 * Throws if the server's log or mismatch counter shows a digest mismatch. A server verifies its tree against
 * the stored digests both while loading and while serving.
 */
export async function assertNoDigestMismatch(server: Server): Promise<void> {
  const line = server
    .readLog()
    .split("\n")
    .find((text) => mismatchPattern.test(text));
  if (line !== undefined) throw new Error(`${server.implementation} reports: ${line}`);
  const count = await getMismatchCount(server);
  // ZooKeeper's `mntr` response is truncated before the counter if a client has written unparsable quota
  // limits.
  if (count === undefined && server.implementation === "apache") return;
  if (count !== "0") throw new Error(`${server.implementation} reports ${count} digest mismatches`);
}

/** Returns the digest mismatch count from `mntr`, or undefined if the response does not include it. */
export function getMismatchCount(server: Server): Promise<string | undefined> {
  return server.getMetric("digest_mismatches_count");
}

/**
 * Returns true if the member reported no digest mismatch, and false if its mismatches have a known cause.
 * Throws otherwise.
 *
 * One known cause: a ZooKeeper leader sends fuzzy snapshots, and the ZooKeeper follower compares digests
 * before its tree is consistent. This cause is accepted only if the logs show that a ZooKeeper server sent
 * the snapshot.
 */
export async function verifyDigests(member: Member, members: readonly Member[]): Promise<boolean> {
  try {
    await assertNoDigestMismatch(member);
    return true;
  } catch (error) {
    const hasKnownCause =
      member.implementation === "apache"
        ? isCausedByOwnSnapshotFile(member, listMismatchesOutsideApacheSyncs(member, members))
        : isCausedByApacheSnapshotFile(member);
    if (!hasKnownCause) throw error;
    return false;
  }
}

/**
 * Checks whether all of Zabra's digest mismatches come from snapshots written by ZooKeeper. A snapshot that
 * ZooKeeper wrote while applying a transaction may contain the previous transaction's digest. If the log has
 * no later transaction, both Zabra and ZooKeeper report a mismatch at the zxid in the snapshot's name
 * (test/differences.md, Snapshots).
 */
function isCausedByApacheSnapshotFile(member: Member): boolean {
  if (!member.hasRun("apache")) return false;
  const snapshotZxids = new Set(
    [...member.readLog("apache").matchAll(/Snapshotting: (0x[0-9a-f]+) to/g)].map(([, zxid]) => zxid),
  );
  const lines = member.readLog("zabra").split("\n");
  const mismatches = lines.filter((line) => /tree digest differs/.test(line));
  return (
    mismatches.length > 0 &&
    mismatches.every((line) => {
      const zxid = /"zxid":"(0x[0-9a-f]+)","expected":/.exec(line)?.[1];
      return zxid !== undefined && snapshotZxids.has(zxid);
    })
  );
}

/**
 * Like `isCausedByApacheSnapshotFile`, but for a ZooKeeper server that reports a mismatch for its own
 * snapshot. The snapshot's digest may belong to a later zxid than the one in the file name. ZooKeeper logs
 * that later zxid when it loads the snapshot.
 *
 * @param lines The log lines of the mismatches that have no other known cause.
 */
function isCausedByOwnSnapshotFile(member: Member, lines: readonly string[]): boolean {
  if (lines.length === 0) return true;
  const text = member.readLog("apache");
  const snapshotPattern =
    /(?:Snapshotting: |digest in the snapshot has digest version of \d+, with zxid as )(0x[0-9a-f]+)/g;
  const snapshotZxids = new Set([...text.matchAll(snapshotPattern)].map(([, zxid]) => BigInt(zxid)));
  const mismatches = [
    ...lines.join("\n").matchAll(/Digests are not matching\. Value is Zxid\. Value:(\d+)/g),
  ];
  return mismatches.length > 0 && mismatches.every(([, zxid]) => snapshotZxids.has(BigInt(zxid)));
}

/**
 * Omits the mismatches that ZooKeeper's synchronization causes. Before 3.9.3, that includes those after a
 * NullPointerException in `syncWithLeader` (ZOOKEEPER-4394), which makes a follower log transactions twice.
 * ZooKeeper leaders trigger that exception too.
 */
function listMismatchesOutsideApacheSyncs(member: Member, members: readonly Member[]): string[] {
  const lines: string[] = [];
  const zabraSyncs = readSyncsFromZabra(member, members);
  let isInApacheSync = false;
  const [text] = member.readLog("apache").split(/NullPointerException.*\n\s+at \S+Learner\.syncWithLeader\(/);
  for (const line of text.split("\n")) {
    if (line.includes("Getting a snapshot from leader"))
      isInApacheSync = !zabraSyncs.some(({ time }) => line.startsWith(time));
    if (line.includes("Learner received NEWLEADER")) isInApacheSync = false;
    if (!isInApacheSync && /digests are not matching/i.test(line)) lines.push(line);
  }
  return lines;
}
