import { sendFourLetterCommand } from "../../../test/harness/fourLetterClient.ts";
import type { ManagedServer } from "./managedServer.ts";

/**
 * Matches the messages that ZooKeeper and Zabra log when the tree digest differs from the digest in a
 * transaction log or snapshot.
 */
const mismatchPattern = /digests are not matching|digest mismatch|tree digest differs/i;

/**
 * Throws if the server's log or mismatch counter shows a digest mismatch. A server verifies its tree against
 * the stored digests both while loading and while serving.
 */
export async function assertNoDigestMismatch(server: ManagedServer): Promise<void> {
  const line = server
    .readLog()
    .split("\n")
    .find((text) => mismatchPattern.test(text));
  if (line !== undefined) throw new Error(`${server.name} reports: ${line}`);
  const count = await getMismatchCount(server.port);
  // ZooKeeper's `mntr` response is truncated before the counter if a client has written unparsable quota
  // limits.
  if (count === undefined && server.name === "apache") return;
  if (count !== "0") throw new Error(`${server.name} reports ${count} digest mismatches`);
}

/** Returns the digest mismatch count from `mntr`, or undefined if the response does not include it. */
export async function getMismatchCount(port: number): Promise<string | undefined> {
  return /zk_digest_mismatches_count\s+(\d+)/.exec(await sendFourLetterCommand(port, "mntr"))?.[1];
}
