import { StatsTrack } from "../../src/core/tree/quota/statsTrack.ts";
import type { Request } from "./steps.ts";

const validatesQuotaData = process.env["APACHE_VERSION"]?.startsWith("3.10.") === true;

/**
 * Known, intentional differences between the two servers. Each entry cites its row in
 * spec/client.md#known-defects and docs/differences.md. An exclusion that a long run never uses is considered
 * stale and fails the run.
 */
export const exclusions = {
  "ttl without flag": {
    row: "differences.md: createTTL without a TTL flag and with a negative ttl is refused",
    // Inside a multi, ZooKeeper treats this request as a plain create.
    why: "Apache logs it, dies, and dies again at each start",
    perSequencesMin: 2000,
  },
  "container flag": {
    row: "differences.md: The digest is right for create with the container flag, and for createContainer without it",
    why: "Apache logs the digest of another owner than the one it stores: such folders are not opened by the other side",
    perSequencesMin: 2000,
  },
  "requests below a quota in one write": {
    row: "spec/client.md#quota: quota stats are those of the applied tree",
    why: "how many of the requests before are applied when Apache looks at the counts is chance; they are sent one by one",
    perSequencesMin: 500,
  },
  "request behind what ends the connection": {
    row: "differences.md: A request that comes in one write after a closeSession or a refused auth is never read",
    why: "Apache reads it or not, and may then spend a zxid on refusing it, and even answer it, before it closes",
    perSequencesMin: 500,
  },
  "request behind a setACL": {
    row: "differences.md: A request behind a setACL that is under way is checked against the new list",
    why: "Apache may still go by the list before; which one is chance",
    perSequencesMin: 500,
  },
  "request behind a multi that breaks off": {
    row: "differences.md: A request behind a multi that was refused as a whole, for a null ACL id, sees nothing of it",
    why: "Apache does not take back what the operations before a null ACL id would have changed until it has answered",
    perSequencesMin: 2000,
  },
  "counts that cannot be read": {
    row: "differences.md: Unreadable counts in a zookeeper_stats node count as absent",
    why: "Apache takes it, and dies of the next write below that quota; it is rare",
    perSequencesMin: 100_000,
  },
  "malformed quota data": {
    row: "differences.md: ZooKeeper 3.9 and 3.10",
    why: "ZooKeeper 3.10 rejects it, while 3.9 and Zabra accept it",
    perSequencesMin: validatesQuotaData ? 500 : Infinity,
  },
  "digest of a fuzzy snapshot": {
    row: "differences.md: The digest in a snapshot belongs to the zxid that it names",
    why: "Apache now and then stores a digest that does not fit its own snapshot, and complains itself; it is rare",
    perSequencesMin: 100_000,
  },
  "digest of a multi that breaks off": {
    row: "differences.md: No digest is logged for a multi that was refused as a whole",
    why: "Apache logs one that counts in what came before the refusal, and complains itself; most are hidden by a later snapshot",
    perSequencesMin: 100_000,
  },
} as const;

export type ExclusionName = keyof typeof exclusions;

/**
 * Returns the exclusion that prevents a request from being sent, or null if it may be sent. `before` holds
 * the earlier requests in the same socket write.
 */
export function withheldBy(request: Request, before: readonly Request[]): ExclusionName | null {
  if (before.some(({ op }) => op === "setACL")) return "request behind a setACL";
  if (before.some(makesLimits) && isBelowRoot(request)) return "requests below a quota in one write";
  if (spoilsCounts(request)) return "counts that cannot be read";
  if (isRejectedQuotaWrite(request)) return "malformed quota data";
  if (before.some(breaksOff)) return "request behind a multi that breaks off";
  // Until the create is applied, ZooKeeper derives the node's type from its flags and may, for example, treat
  // it as ephemeral.
  if (before.some((one) => spoilsFolder(one) !== null)) return "container flag";
  if (request.op === "createTTL" && request.flags >= 0 && request.flags <= 4 && request.ttl < 0)
    return "ttl without flag";
  return null;
}

function makesLimits(request: Request): boolean {
  const ops = request.op === "multi" ? request.ops : [request];
  return ops.some((op) => "path" in op && op.path?.endsWith("/zookeeper_limits") === true);
}

/**
 * Checks whether a request writes malformed quota stats. Creating the stats node is harmless, because its
 * data is overwritten immediately.
 */
function spoilsCounts(request: Request): boolean {
  const ops = request.op === "multi" ? request.ops : [request];
  return ops.some(
    (op) =>
      op.op === "setData" &&
      op.path?.endsWith("/zookeeper_stats") === true &&
      (("frame" in op && op.frame !== undefined) ||
        !StatsTrack.parse(op.data === null ? null : Buffer.from(op.data)).wellFormed),
  );
}

/** Whether the ZooKeeper version under test rejects the request because of its quota data. */
export function isRejectedQuotaWrite(request: Request): boolean {
  const ops = request.op === "multi" ? request.ops : [request];
  return (
    validatesQuotaData &&
    ops.some(
      (op) =>
        "data" in op &&
        "path" in op &&
        /^\/zookeeper\/quota.*\/zookeeper_(limits|stats)$/.test(op.path ?? "") &&
        (("frame" in op && op.frame !== undefined) ||
          !StatsTrack.parse(op.data === null ? null : Buffer.from(op.data)).wellFormed),
    )
  );
}

function isBelowRoot(request: Request): boolean {
  const ops = request.op === "multi" ? request.ops : [request];
  return ops.some((op) => "path" in op && op.path?.startsWith("$R") === true);
}

/** Checks whether a multi can fail with MARSHALLINGERROR after some of its operations have been prepared. */
function breaksOff(request: Request): boolean {
  if (request.op !== "multi") return false;
  return request.ops.some((op) => "acl" in op && op.acl?.some(({ id }) => id === null) === true);
}

/**
 * Returns the exclusion that covers a digest mismatch, if any. One applies if both servers report the zxid of
 * a snapshot written by ZooKeeper, or of an error transaction. A null entry in `complaints` means that the
 * server reported no mismatch. `files` lists the data directory, and `errorZxids` are the error transactions
 * in its logs.
 */
export function excusedComplaint(
  owner: string,
  complaints: readonly (string | null)[],
  files: readonly string[],
  errorZxids: ReadonlySet<bigint>,
): ExclusionName | null {
  if (owner !== "apache") return null;
  const zxids = complaints.map((complaint) => {
    const [, hex, decimal] = /"zxid":"(0x[0-9a-f]+)"|Zxid\. Value:(\d+)/.exec(complaint ?? "") ?? [];
    return BigInt(hex ?? decimal ?? -1);
  });
  if (zxids.every((zxid) => errorZxids.has(zxid))) return "digest of a multi that breaks off";
  const isOfSnapshot = zxids.every((zxid) =>
    files.some((file) => file.split(".")[0] === "snapshot" && file.split(".")[1] === zxid.toString(16)),
  );
  return isOfSnapshot ? "digest of a fuzzy snapshot" : null;
}

/**
 * Returns the exclusion, if any, that prevents the other implementation from opening the data directory once
 * this request has been sent.
 */
export function spoilsFolder(request: Request): ExclusionName | null {
  const ops = request.op === "multi" ? request.ops : [request];
  // Inside a multi, the flag turns a plain create into a container create.
  const byFlag = (request.op === "create" || request.op === "create2") && request.flags === 4;
  const byOpcode = ops.some((op) => op.op === "createContainer" && op.flags !== 4);
  return byFlag || byOpcode ? "container flag" : null;
}
