import { ErrorCode } from "../../../../protocol/errors.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import type { Reply } from "../../../support/coreFrames.ts";
import type { History, Proposal } from "./history.ts";
import { compareRead, znodeReadTypes, type ShownZnode } from "./readRules.ts";
import { hex } from "./verdicts.ts";
import { writeTypes } from "./writeRules.ts";

/** A request that a client has sent. */
export interface SentRequest {
  readonly type: number;
  readonly sessionId: bigint;
  readonly record: unknown;
  /** The frame without its header. */
  readonly body: Uint8Array;
  readonly sentMs: number;
  /** The highest zxid that any client had seen when the request was sent. */
  readonly floorZxid: bigint;
}

/** Errors with which a server may reject a write without a transaction. */
const localErrors: ReadonlySet<number> = new Set([
  ErrorCode.THROTTLEDOP,
  ErrorCode.NOTREADONLY,
  ErrorCode.MARSHALLINGERROR,
]);

type MultiResult = {
  readonly type: number;
  readonly record: ShownZnode & { readonly err?: number; readonly path?: string };
};

/** Checks each reply against the committed history, and the history against the requests that clients have sent. */
export class ReplyOracle {
  /** The newest transaction that any client has seen. */
  newestSeenZxid = 0n;
  readonly #history: History;
  /** For each session, the writes that may still take effect, oldest first. */
  readonly #openWrites = new Map<bigint, SentRequest[]>();

  constructor(history: History) {
    this.#history = history;
  }

  onSent(request: SentRequest): void {
    if (!writeTypes.has(request.type)) return;
    const open = this.#openWrites.get(request.sessionId) ?? [];
    this.#openWrites.set(request.sessionId, open);
    open.push(request);
  }

  /**
   * Checks that a write takes effect at most once, and never after a later write from the same session.
   * Returns the violation, if any.
   */
  checkOrder({ zxid, request }: Proposal): string | null {
    const open = this.#openWrites.get(request.sessionId) ?? [];
    const index = open.findIndex((sent) => isSameRequest(sent, request));
    open.splice(0, index + 1);
    return index >= 0 ? null : `${hex(zxid)} repeats a write, or follows a later write of its session`;
  }

  /**
   * Returns a description of the violation, or null if the reply is valid. If `isFresh` is set, the reply
   * must reflect everything that any client had seen when the request was sent.
   */
  checkReply(request: SentRequest, reply: Reply, isFresh: boolean): string | null {
    const { zxid, err } = reply;
    // As in ZooKeeper, error replies from the eager ACL check and for unknown request types carry no zxid.
    if (zxid <= 0n && err !== 0) return null;
    if (!this.#history.isCommitted(zxid)) return `sees ${hex(zxid)}, which is not committed`;
    if (localErrors.has(err)) return null;
    const wrong = writeTypes.has(request.type)
      ? this.#checkWrite(request, reply)
      : this.#checkRead(request, reply);
    if (wrong !== null) return wrong;
    if (isFresh && zxid < request.floorZxid)
      return `gets request ${request.type} answered at ${hex(zxid)}, after a client has seen ${hex(request.floorZxid)}`;
    if (zxid > this.newestSeenZxid && this.#history.proposal(zxid) !== null) this.newestSeenZxid = zxid;
    return null;
  }

  /** Checks that the reply matches the outcome of the transaction created from this exact request. */
  #checkWrite(request: SentRequest, { zxid, err, body }: Reply): string | null {
    const proposal = this.#history.proposal(zxid);
    const outcome = proposal?.outcome ?? null;
    const isOwn =
      proposal !== null && isSameRequest(request, proposal.request) && proposal.proposedMs > request.sentMs;
    if (!isOwn || outcome === null || proposal.isAnswered)
      return `gets the outcome of ${hex(zxid)} for request ${request.type}, which made another transaction or none`;
    proposal.isAnswered = true;
    const isMulti = request.type === OpCode.multi;
    const results = isMulti && err === 0 ? (body as MultiResult[]) : [{ record: body ?? {} } as MultiResult];
    const shownErr =
      err !== 0 ? err : (results.find(({ record }) => (record?.err ?? 0) !== 0)?.record.err ?? 0);
    // A learner replaces the leader's error, because only the learner knows that the session is local.
    if (shownErr !== outcome.err && (shownErr !== ErrorCode.EPHEMERALONLOCALSESSION || outcome.err === 0))
      return `gets the error ${shownErr} for ${hex(zxid)}, whose error is ${outcome.err}`;
    if (shownErr !== 0) return null;
    const wrongPath = results.find(
      ({ record }, index) => (record?.path ?? outcome.paths[index]) !== outcome.paths[index],
    );
    if (wrongPath !== undefined) return `gets the path ${wrongPath.record.path} for ${hex(zxid)}`;
    return isMulti || request.type === OpCode.delete
      ? null
      : this.#compare(outcome.paths[0], zxid, 0, results[0].record);
  }

  #checkRead({ type, record, sessionId }: SentRequest, { zxid, err, body }: Reply): string | null {
    if (znodeReadTypes.has(type))
      return this.#compare(
        (record as { path: string | null }).path ?? "",
        zxid,
        err,
        body as ShownZnode | null,
      );
    if (err !== 0) return null;
    if (type === OpCode.multiRead) {
      const results = body as MultiResult[];
      const differences = (record as MultiResult[]).map((read, index) =>
        this.#compare(read.record.path ?? "", zxid, results[index].record.err ?? 0, results[index].record),
      );
      return differences.find((difference) => difference !== null) ?? null;
    }
    if (type !== OpCode.getEphemerals) return null;
    const prefix = (record as { prefixPath: string | null }).prefixPath ?? "";
    const owned = this.#history.tree.ephemeralsOf(sessionId, zxid).filter((path) => path.startsWith(prefix));
    const listed = (body as { ephemerals: string[] }).ephemerals.toSorted().join(" ");
    return listed === owned.sort().join(" ")
      ? null
      : `lists "${listed}" as its ephemeral znodes at ${hex(zxid)}`;
  }

  #compare(path: string, zxid: bigint, err: number, shown: ShownZnode | null): string | null {
    const difference = compareRead(this.#history.tree, path, zxid, err, shown);
    return difference === null ? null : `is told at ${hex(zxid)} that ${path} ${difference}`;
  }
}

function isSameRequest(sent: SentRequest, made: Proposal["request"]): boolean {
  return (
    sent.type === made.type && sent.sessionId === made.sessionId && Buffer.compare(sent.body, made.body) === 0
  );
}
