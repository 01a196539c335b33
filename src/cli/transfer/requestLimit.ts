// Finds out how large a request the server accepts. No request reveals jute.maxbuffer, and a server closes
// the connection of a larger one, so a read of the same size tests the limit before anything is written.
import { OpCode } from "../../../protocol/opcodes.ts";
import type { ACL } from "../../../protocol/records/client.ts";
import { ConnectionLossError, ZooKeeperError } from "../../client/errors.ts";
import { buildSetOp, estimateOpBytes, opOverheadBytes } from "../../client/subtree/batchOps.ts";
import { defaultMaxRequestBytes, type Change } from "../../client/subtree/diff.ts";
import type { ZooKeeper } from "../../client/zooKeeper.ts";
import { escapeInvisible } from "../../util/escapeInvisible.ts";
import { ZabraError } from "../../util/zabraError.ts";
import { formatCount } from "../terminal/progress.ts";
import { createRequestSender } from "./readServerTree.ts";

/** The bytes of a setData request besides its path and data: the header, two lengths and the version. */
const setDataOverheadBytes = 20;
/** The bytes of an exists request besides its path: the header, the length and the watch flag. */
const existsOverheadBytes = 13;

/** The request sizes that a list of changes needs. */
export class RequestSizes {
  /** An upper bound for all changes in one transaction. */
  totalBytes = 0;
  /** An upper bound for the largest operation, if every znode is created together with its data. */
  preferredBytes = 0;
  /** The largest request that cannot be split, and its znode. */
  required = { bytes: 0, path: "" };

  add(change: Change): void {
    const { path } = change;
    if (change.kind === "raise") this.totalBytes = Infinity;
    else if (change.kind === "delete") this.#addWrite(path, null, []);
    else if (change.kind === "set") this.#addWrite(path, change.data, []);
    else if (change.kind === "acl") this.#addWrite(path, null, change.acl);
    else if (change.kind === "create") this.#addWrite(path, change.znode.data, change.znode.acl);
  }

  #addWrite(path: string, data: Uint8Array | null, acl: readonly ACL[]): void {
    const withoutDataBytes = estimateOpBytes({
      type: OpCode.create,
      record: { path, data: null, acl: [...acl], flags: 0 },
    });
    const wholeBytes = withoutDataBytes + (data?.length ?? 0);
    this.totalBytes += wholeBytes;
    this.preferredBytes = Math.max(this.preferredBytes, wholeBytes);
    const setDataBytes = estimateOpBytes(buildSetOp(path, data)) - opOverheadBytes + setDataOverheadBytes;
    const bytes = Math.max(withoutDataBytes, setDataBytes);
    if (bytes > this.required.bytes) this.required = { bytes, path };
  }
}

async function isAccepted(zk: ZooKeeper, bytes: number): Promise<boolean> {
  const path = "/".padEnd(bytes - existsOverheadBytes, "x");
  try {
    await createRequestSender(zk)(OpCode.exists, "/", { path, watch: false });
    return true;
  } catch (error) {
    if (!(error instanceof ZooKeeperError)) throw error;
    return !(error instanceof ConnectionLossError);
  }
}

/**
 * Resolves with a request size that the server accepts and that is enough for the changes. Rejects with a
 * `ZabraError` if there is none.
 */
export async function findRequestLimit(
  zk: ZooKeeper,
  { totalBytes, preferredBytes, required }: RequestSizes,
): Promise<number> {
  // A transaction fills at most half of the limit.
  let bytes = Math.max(preferredBytes, Math.min(2 * totalBytes, defaultMaxRequestBytes));
  while (!(await isAccepted(zk, bytes))) {
    if (bytes <= required.bytes)
      throw new ZabraError(
        `${escapeInvisible(required.path)} needs a request of ${formatCount(required.bytes)} bytes, which ` +
          "the server does not accept",
        `raise jute.maxbuffer on every server to at least ${preferredBytes}`,
        { code: "FAILED" },
      );
    bytes = bytes > preferredBytes ? Math.max(preferredBytes, Math.floor(bytes / 4)) : required.bytes;
  }
  return bytes;
}
