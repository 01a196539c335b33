import type { Request } from "./steps.ts";

/**
 * Known, intentional differences between the two servers. Each entry cites its row in
 * spec/client.md#known-defects and test/differences.md. An exclusion that a long run never uses is considered
 * stale and fails the run.
 */
export const exclusions = {
  "ttl without flag": {
    reference: "differences.md: A createTTL with no TTL flag and a negative TTL is rejected",
    // Inside a multi, ZooKeeper treats this request as a plain create.
    reason: "ZooKeeper logs the transaction, crashes, and crashes again on every restart",
    minPerSequences: 2000,
  },
  "container flag": {
    reference: "differences.md: The digest is correct when a create's opcode and container flag disagree",
    reason:
      "ZooKeeper logs a digest for a different owner than it stores, so these data directories are not " +
      "cross-opened",
    minPerSequences: 2000,
  },
  "requests below a quota in one write": {
    reference: "spec/client.md#quota: quota stats are those of the applied tree",
    reason:
      "the number of earlier requests that ZooKeeper has applied when it checks the quota is " +
      "nondeterministic, so the requests are sent one at a time",
    minPerSequences: 500,
  },
  "request behind what ends the connection": {
    reference: "differences.md: A request pipelined after a closeSession or a failed auth is never read",
    reason:
      "ZooKeeper may or may not read the request, and may use a zxid to reject it or even reply before " +
      "closing the connection",
    minPerSequences: 500,
  },
  "request behind a multi that breaks off": {
    reference: "differences.md: A multi that is rejected for a null ACL ID does not affect later requests",
    reason: "ZooKeeper does not roll back the operations that precede a null ACL ID until it has replied",
    minPerSequences: 2000,
  },
  "quota znode without data": {
    reference: "differences.md: A quota znode can be created with null data",
    reason: "ZooKeeper rejects the request",
    minPerSequences: 2000,
  },
  "digest of a fuzzy snapshot": {
    reference: "differences.md: The digest in a snapshot matches the zxid that is stored with it",
    reason:
      "ZooKeeper occasionally stores a digest that does not match its own snapshot, and reports the " +
      "mismatch itself (rare)",
    minPerSequences: 100_000,
  },
  "digest of a multi that breaks off": {
    reference: "differences.md: No digest is logged for a multi that is rejected as a whole",
    reason:
      "ZooKeeper logs a digest that includes the operations before the rejection, and reports the " +
      "mismatch itself; a later snapshot hides most cases",
    minPerSequences: 100_000,
  },
} as const;

export type ExclusionName = keyof typeof exclusions;

/**
 * Returns the exclusion that prevents a request from being sent, or null if it may be sent.
 * `precedingRequests` holds the earlier requests in the same socket write.
 */
export function findExclusion(request: Request, precedingRequests: readonly Request[]): ExclusionName | null {
  if (precedingRequests.some(isQuotaLimitRequest) && isUnderRoot(request))
    return "requests below a quota in one write";
  if (isQuotaCreateWithoutData(request)) return "quota znode without data";
  if (precedingRequests.some(canAbortMulti)) return "request behind a multi that breaks off";
  // Until the create is applied, ZooKeeper derives the node's type from its flags and may, for example, treat
  // it as ephemeral.
  if (precedingRequests.some((precedingRequest) => findDataDirExclusion(precedingRequest) !== null))
    return "container flag";
  if (request.op === "createTTL" && request.flags >= 0 && request.flags <= 4 && request.ttl < 0)
    return "ttl without flag";
  return null;
}

function isQuotaLimitRequest(request: Request): boolean {
  const ops = request.op === "multi" ? request.ops : [request];
  return ops.some((op) => "path" in op && op.path?.endsWith("/zookeeper_limits") === true);
}

function isQuotaCreateWithoutData(request: Request): boolean {
  const ops = request.op === "multi" ? request.ops : [request];
  return ops.some(
    (op) =>
      "flags" in op &&
      op.data === null &&
      /^\/zookeeper\/quota.*\/zookeeper_(limits|stats)$/.test(op.path ?? ""),
  );
}

function isUnderRoot(request: Request): boolean {
  const ops = request.op === "multi" ? request.ops : [request];
  return ops.some((op) => "path" in op && op.path?.startsWith("$R") === true);
}

/** Checks whether a multi can fail with MARSHALLINGERROR after some of its operations have been prepared. */
function canAbortMulti(request: Request): boolean {
  if (request.op !== "multi") return false;
  return request.ops.some((op) => "acl" in op && op.acl?.some(({ id }) => id === null) === true);
}

/**
 * Returns the exclusion that covers a digest mismatch, or null. An exclusion applies if ZooKeeper wrote the
 * data directory and both servers report the mismatch at the zxid of a snapshot or an error transaction. A
 * null entry in `mismatches` means that the server reported no mismatch. `files` lists the data directory,
 * and `errorZxids` are the error transactions in its logs.
 */
export function findDigestExclusion(
  sourceServer: string,
  mismatches: readonly (string | null)[],
  files: readonly string[],
  errorZxids: ReadonlySet<bigint>,
): ExclusionName | null {
  if (sourceServer !== "apache") return null;
  const zxids = mismatches.map((mismatch) => {
    const [, hex, decimal] = /"zxid":"(0x[0-9a-f]+)"|Zxid\. Value:(\d+)/.exec(mismatch ?? "") ?? [];
    return BigInt(hex ?? decimal ?? -1);
  });
  if (zxids.every((zxid) => errorZxids.has(zxid))) return "digest of a multi that breaks off";
  const isSnapshotZxid = zxids.every((zxid) =>
    files.some((file) => file.split(".")[0] === "snapshot" && file.split(".")[1] === zxid.toString(16)),
  );
  return isSnapshotZxid ? "digest of a fuzzy snapshot" : null;
}

/**
 * Returns the exclusion that applies if this request makes the data directory unsuitable for `crossOpen`, or
 * null.
 */
export function findDataDirExclusion(request: Request): ExclusionName | null {
  const ops = request.op === "multi" ? request.ops : [request];
  // The container flag without the createContainer opcode matters only outside a multi. Inside a multi, the
  // flag turns a plain create into createContainer.
  const hasFlagOnly = (request.op === "create" || request.op === "create2") && request.flags === 4;
  const hasOpCodeOnly = ops.some((op) => op.op === "createContainer" && op.flags !== 4);
  return hasFlagOnly || hasOpCodeOnly ? "container flag" : null;
}
