import { ErrorCode } from "../../../../protocol/errorCodes.ts";
import { Perms } from "../../../../protocol/flags.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import type { Stat } from "../../../../protocol/records/client.ts";
import type { Reply } from "../../../harness/coreFrames.ts";
import type { History, Proposal } from "./history.ts";
import { isGrantedToWorld, isServerOwned, type ReferenceTree, type Znode } from "./referenceTree.ts";
import { toHex } from "./reporter.ts";
import { writeOpCodes } from "./writeOracle.ts";
import { isSameData } from "./znodeComparison.ts";

/** Union of the fields in all replies that describe a znode. */
interface ZnodeReply {
  readonly data?: Uint8Array | null;
  readonly stat?: Stat;
  readonly children?: readonly (string | null)[] | null;
  readonly totalNumber?: number;
}

/** Request types that read a single znode. */
export const znodeReadOpCodes: ReadonlySet<number> = new Set([
  OpCode.exists,
  OpCode.getData,
  OpCode.getACL,
  OpCode.getChildren,
  OpCode.getChildren2,
  OpCode.getAllChildrenNumber,
]);

/** Describes how a reply differs from the reference znode at `zxid`. Returns null if they match. */
function findReadMismatch(
  tree: ReferenceTree,
  path: string,
  zxid: bigint,
  err: number,
  reply: ZnodeReply | null,
): string | null {
  if (isServerOwned(path)) return null;
  const znode = tree.get(path, zxid);
  if (err === ErrorCode.NONODE) return znode === null ? null : "is missing";
  if (err === ErrorCode.NOAUTH)
    return znode !== null && !isGrantedToWorld(znode, Perms.READ) ? null : "is not readable";
  if (err !== 0 || reply === null) return null;
  if (znode === null) return "should not exist";
  const { data, stat, children, totalNumber } = reply;
  if (data !== undefined && !isSameData(data, znode.data)) return "has unexpected data";
  if (children !== undefined) {
    const childNames = new Set(children);
    const isEveryChildPresent = [...childNames].every((name) => tree.get(`${path}/${name}`, zxid) !== null);
    if (!isEveryChildPresent || childNames.size !== znode.numChildren || childNames.size !== children?.length)
      return `has unexpected children: ${children?.join(" ")}`;
  }
  if (totalNumber !== undefined) {
    const descendants = tree.listPaths(zxid).filter((candidate) => candidate.startsWith(`${path}/`));
    if (totalNumber !== descendants.length) return `has ${totalNumber} descendants`;
  }
  return stat === undefined ? null : findStatMismatch(stat, znode);
}

function findStatMismatch(stat: Stat, znode: Znode): string | null {
  for (const field of ["czxid", "mzxid", "pzxid", "version", "aversion", "numChildren"] as const)
    if (stat[field] !== znode[field]) return `has ${field} ${stat[field]}, expected ${znode[field]}`;
  if (stat.cversion !== znode.createdChildren * 2 - znode.numChildren)
    return `has unexpected cversion ${stat.cversion}`;
  if (stat.dataLength !== (znode.data?.length ?? 0)) return `has unexpected dataLength ${stat.dataLength}`;
  const hasSessionOwnerField = znode.kind === "ephemeral" || znode.kind === "persistent";
  return hasSessionOwnerField && stat.ephemeralOwner !== znode.owner
    ? "has an unexpected ephemeralOwner"
    : null;
}

/** A request that a client has sent. */
export interface SentRequest {
  readonly type: number;
  readonly sessionId: bigint;
  readonly record: unknown;
  /** The frame without its header. */
  readonly body: Uint8Array;
  readonly sentMs: number;
  /** The highest zxid that any client had seen when the request was sent. */
  readonly minZxid: bigint;
  /** The client's address, and the digest users that it had added to the connection. */
  readonly identities: readonly string[];
}

/** Error codes that a server may return for a write without creating a transaction. */
const localErrorCodes: ReadonlySet<number> = new Set([
  ErrorCode.THROTTLEDOP,
  ErrorCode.NOTREADONLY,
  ErrorCode.MARSHALLINGERROR,
]);

type MultiResult = {
  readonly type: number;
  readonly record: ZnodeReply & { readonly err?: number; readonly path?: string };
};

/**
 * Checks each reply against the committed history, and the history against the requests that clients have
 * sent.
 */
export class ReplyOracle {
  /** The highest transaction zxid that any client has seen. */
  newestSeenZxid = 0n;
  readonly #history: History;
  /** For each session, the writes that may still take effect, oldest first. */
  readonly #pendingWrites = new Map<bigint, SentRequest[]>();
  /** For pending writes from earlier connections, the time at which their session resumed. */
  readonly #resumedMsByWrite = new Map<SentRequest, number>();
  readonly #lastWriteBySession = new Map<bigint, Proposal>();

  /** Whether a write can wait in the request throttler, where it gains the credentials that follow it. */
  readonly #isThrottled: boolean;

  constructor(history: History, isThrottled: boolean) {
    this.#isThrottled = isThrottled;
    this.#history = history;
  }

  onSent(request: SentRequest): void {
    if (!writeOpCodes.has(request.type)) return;
    const pendingWrites = this.#pendingWrites.get(request.sessionId) ?? [];
    this.#pendingWrites.set(request.sessionId, pendingWrites);
    pendingWrites.push(request);
  }

  onResumed(sessionId: bigint, nowMs: number): void {
    for (const write of this.#pendingWrites.get(sessionId) ?? [])
      if (!this.#resumedMsByWrite.has(write)) this.#resumedMsByWrite.set(write, nowMs);
  }

  /** Forbids the pending writes to take effect that the reply to `request` would have had to reflect. */
  #ruleOutLateWrites(request: SentRequest, shouldBeFresh: boolean): void {
    for (const [write, resumedMs] of this.#resumedMsByWrite) {
      const isSameSession = write.sessionId === request.sessionId;
      if (!isSameSession && !(shouldBeFresh && request.sentMs > resumedMs)) continue;
      this.#resumedMsByWrite.delete(write);
      const pendingWrites = this.#pendingWrites.get(write.sessionId) ?? [];
      pendingWrites.splice(0, pendingWrites.indexOf(write) + 1);
    }
  }

  /**
   * Checks that a write takes effect at most once, never after a later write from the same session, and never
   * after a reply has ruled it out. Returns the violation, if any.
   */
  checkOrder(proposal: Proposal): string | null {
    const { zxid, request } = proposal;
    this.#lastWriteBySession.set(request.sessionId, proposal);
    const pendingWrites = this.#pendingWrites.get(request.sessionId) ?? [];
    const index = pendingWrites.findIndex((sentRequest) => isSameRequest(sentRequest, request));
    pendingWrites.splice(0, index + 1);
    return index >= 0
      ? null
      : `transaction ${toHex(zxid)} is a late or duplicate write or is out of order within its session`;
  }

  /**
   * Returns a description of the violation, or null if the reply is valid. If `shouldBeFresh` is set, the
   * reply must reflect everything that any client had seen when the request was sent.
   */
  checkReply(request: SentRequest, reply: Reply, shouldBeFresh: boolean): string | null {
    const { zxid, err } = reply;
    // As in ZooKeeper, error replies from the eager ACL check and for unknown request types carry no zxid.
    if (zxid <= 0n && err !== 0) return null;
    if (!this.#history.isCommitted(zxid)) return `saw uncommitted zxid ${toHex(zxid)}`;
    if (localErrorCodes.has(err)) return null;
    const violation = writeOpCodes.has(request.type)
      ? this.#checkWrite(request, reply)
      : this.#checkRead(request, reply);
    if (violation !== null) return violation;
    if (shouldBeFresh && zxid < request.minZxid)
      return (
        `received a stale reply to request type ${request.type} at zxid ${toHex(zxid)}, after a client had ` +
        `seen ${toHex(request.minZxid)}`
      );
    const lastWrite = this.#lastWriteBySession.get(request.sessionId);
    const returnsData = ![OpCode.ping, OpCode.setWatches, OpCode.setWatches2].some(
      (type) => type === request.type,
    );
    if (
      returnsData &&
      lastWrite !== undefined &&
      lastWrite.proposedMs < request.sentMs &&
      zxid < lastWrite.zxid
    )
      return `received a reply at zxid ${toHex(zxid)}, before its own write ${toHex(lastWrite.zxid)}`;
    if (returnsData) this.#ruleOutLateWrites(request, shouldBeFresh);
    if (zxid > this.newestSeenZxid && this.#history.getProposal(zxid) !== null) this.newestSeenZxid = zxid;
    return null;
  }

  /**
   * Checks that the reply's zxid identifies the transaction created from this request, and that the reply
   * matches that transaction's outcome.
   */
  #checkWrite(request: SentRequest, { zxid, err, body }: Reply): string | null {
    const proposal = this.#history.getProposal(zxid);
    const outcome = proposal?.outcome ?? null;
    const isOwnProposal =
      proposal !== null && isSameRequest(request, proposal.request) && proposal.proposedMs > request.sentMs;
    if (!isOwnProposal || outcome === null || proposal.hasReply)
      return (
        `received the result of transaction ${toHex(zxid)} for request type ${request.type}, which did not ` +
        "produce that transaction"
      );
    proposal.hasReply = true;
    if (!this.#hasSenderIdentities(proposal, request))
      return `sent a write that became transaction ${toHex(zxid)} with the identities of another request`;
    const isMulti = request.type === OpCode.multi;
    const results = isMulti && err === 0 ? (body as MultiResult[]) : [{ record: body ?? {} } as MultiResult];
    const replyErr =
      err !== 0 ? err : (results.find(({ record }) => (record?.err ?? 0) !== 0)?.record.err ?? 0);
    // Allow EPHEMERALONLOCALSESSION in place of the leader's error, because only the learner knows that the
    // session is local.
    if (replyErr !== outcome.err && (replyErr !== ErrorCode.EPHEMERALONLOCALSESSION || outcome.err === 0))
      return `received error ${replyErr} for transaction ${toHex(zxid)}, expected ${outcome.err}`;
    if (replyErr !== 0)
      return err !== 0 || isFailedMultiReply(results)
        ? null
        : `received wrong results for the failed multi ${toHex(zxid)}`;
    const mismatchedResult = results.find(
      ({ record }, index) => (record?.path ?? outcome.paths[index]) !== outcome.paths[index],
    );
    if (mismatchedResult !== undefined)
      return `received unexpected path ${mismatchedResult.record.path} for transaction ${toHex(zxid)}`;
    if (results.length !== outcome.paths.length)
      return `received ${results.length} results for transaction ${toHex(zxid)}`;
    for (const [index, path] of outcome.paths.entries()) {
      // The history has only the state after the whole multi.
      const isFinal = outcome.paths
        .slice(index + 1)
        .every((laterPath) => !`${laterPath}/`.startsWith(`${path}/`));
      const { record } = results[index];
      const violation =
        isFinal && record?.stat !== undefined ? this.#checkZnodeReply(path, zxid, 0, record) : null;
      if (violation !== null) return violation;
    }
    const shouldHaveStat = !isMulti && request.type !== OpCode.create && request.type !== OpCode.delete;
    return shouldHaveStat && body === null ? `received no stat for transaction ${toHex(zxid)}` : null;
  }

  /** `writeOracle.ts` checks ACLs against the identities that the leader used, so these must be right. */
  #hasSenderIdentities({ request: { state } }: Proposal, { identities }: SentRequest): boolean {
    if (state === undefined) return true;
    const names = state.authIds.map(({ id }) => id.split(":")[0]);
    if (!identities.every((name) => names.includes(name))) return false;
    return this.#isThrottled || names.every((name) => identities.includes(name));
  }

  #checkRead({ type, record, sessionId }: SentRequest, { zxid, err, body }: Reply): string | null {
    if (znodeReadOpCodes.has(type))
      return this.#checkZnodeReply(
        (record as { path: string | null }).path ?? "",
        zxid,
        err,
        body as ZnodeReply | null,
      );
    if (err !== 0) return null;
    if (type === OpCode.multiRead) {
      const results = body as MultiResult[];
      const differences = (record as MultiResult[]).map((op, index) =>
        this.#checkZnodeReply(
          op.record.path ?? "",
          zxid,
          results[index].record.err ?? 0,
          results[index].record,
        ),
      );
      return differences.find((difference) => difference !== null) ?? null;
    }
    if (type !== OpCode.getEphemerals) return null;
    const prefix = (record as { prefixPath: string | null }).prefixPath ?? "";
    const expectedPaths = this.#history.tree
      .getEphemerals(sessionId, zxid)
      .filter((path) => path.startsWith(prefix));
    const actualPaths = (body as { ephemerals: string[] }).ephemerals.toSorted().join(" ");
    return actualPaths === expectedPaths.sort().join(" ")
      ? null
      : `received an incorrect list of ephemeral znodes at zxid ${toHex(zxid)}: "${actualPaths}"`;
  }

  #checkZnodeReply(path: string, zxid: bigint, err: number, reply: ZnodeReply | null): string | null {
    const difference = findReadMismatch(this.#history.tree, path, zxid, err, reply);
    return difference === null
      ? null
      : `received an incorrect reply at zxid ${toHex(zxid)}: ${path} ${difference}`;
  }
}

/** The operations before the failed one report OK, and the later ones report RUNTIMEINCONSISTENCY. */
function isFailedMultiReply(results: readonly MultiResult[]): boolean {
  const errors = results.map(({ record }) => record?.err);
  const failedIndex = errors.findIndex((err) => err !== ErrorCode.OK);
  return errors.every((err, i) =>
    i > failedIndex ? err === ErrorCode.RUNTIMEINCONSISTENCY : err !== undefined,
  );
}

function isSameRequest(sentRequest: SentRequest, proposedRequest: Proposal["request"]): boolean {
  return (
    sentRequest.type === proposedRequest.type &&
    sentRequest.sessionId === proposedRequest.sessionId &&
    Buffer.compare(sentRequest.body, proposedRequest.body) === 0
  );
}
