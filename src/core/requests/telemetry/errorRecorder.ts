import { ErrorCode, errorCodeName } from "../../../../protocol/errorCodes.ts";
import { JuteReader } from "../../../../protocol/jute/reader.ts";
import { OpCode, opCodeName } from "../../../../protocol/opcodes.ts";
import { formatHex } from "../../../../protocol/zxidAndHex.ts";
import { LogRateLimiter } from "../../../util/logRateLimiter.ts";
import type { SimpleCounter } from "../../metrics/metricTypes.ts";
import { SampleSchedule } from "../../metrics/trafficSampling.ts";
import type { ClientConnection } from "../clients/clientConnection.ts";
import type { Proposal } from "../pipeline/proposal.ts";
import type { ServerState } from "../serverState.ts";
import type { TxnOp } from "../writes/txnOp.ts";
import { maxLoggedPathLength, peekRequestPaths } from "./requestPaths.ts";

const denialReasonByCode = new Map<number, string>([
  [ErrorCode.NOAUTH, "the ACL does not permit it"],
  [ErrorCode.SESSIONCLOSEDREQUIRESASLAUTH, "the server requires authentication"],
]);

/** A request's path, or a reader at the start of its body. Null if the request's body is unavailable. */
type PathSource = string | JuteReader | null;

interface ErrorStats {
  readonly name: string;
  readonly counter: SimpleCounter | null;
  /** Each code has its own schedule, so that frequent errors do not hide rare ones. */
  readonly schedule: SampleSchedule;
}

/** Returns whether a transaction is a rejected write, or a multi that was rolled back. */
export function isFailedTxn(op: TxnOp): boolean {
  return op.type === OpCode.error || (op.type === OpCode.multi && op.record.at(-1)?.type === OpCode.error);
}

/**
 * Counts error replies by code, samples them for `hot_paths` and `top_clients`, and logs denied requests. A
 * successful request never gets here, and a failed request is decoded again only if it is sampled or logged.
 */
export class ErrorRecorder {
  readonly #state: ServerState;
  readonly #statsByCode = new Map<number, ErrorStats>();
  readonly #rateLimiter = new LogRateLimiter();
  readonly #reader = new JuteReader(new Uint8Array(0));

  constructor(state: ServerState) {
    this.#state = state;
    this.#reader.lengthMax = state.options.maxJuteLength;
    // Prometheus misses the first increase of a series that did not start at 0.
    this.#getStats(ErrorCode.NOAUTH);
  }

  /**
   * Records an error reply. Does nothing if `err` is OK.
   * @param opIndex The index of the failed operation in a multi.
   */
  record(connection: ClientConnection, type: number, err: number, source: PathSource, opIndex = 0): void {
    if (err === ErrorCode.OK) return;
    const { traffic, clock } = this.#state;
    const { name, counter, schedule } = this.#getStats(err);
    counter?.add(1);
    if (--schedule.countdown === 0) {
      const path = findPath(type, source, opIndex);
      traffic.addError(connection, path, name, schedule.beginSample(), clock.monotonicMs);
      schedule.endSample(clock.monotonicMs);
    }
    const reason = denialReasonByCode.get(err);
    if (reason === undefined) return;
    const omitted = this.#rateLimiter.tryAcquire(connection.origin.remoteAddress, clock.monotonicMs);
    if (omitted === null) return;
    const path = findPath(type, source, opIndex);
    this.#state.effects.report({
      level: "warn",
      message: `request denied: ${reason}`,
      details: {
        session: formatHex(connection.sessionId),
        address: connection.origin.remoteAddress,
        operation: opCodeName(type),
        ...(path === undefined ? {} : { path: path.slice(0, maxLoggedPathLength) }),
        error: name,
        // The IDs are omitted, because a digest ID contains a hash, and its user can be a mistyped password.
        schemes: [...new Set(connection.authIds.map(({ scheme }) => scheme))].sort().join(),
        omitted,
      },
    });
  }

  /** Records the reply to a failed write. A multi counts once, with the error of its failed operation. */
  recordWrite(connection: ClientConnection, proposal: Proposal, err: number): void {
    const { op, requestType } = proposal;
    const body = proposal.requestBody ?? proposal.retainedRequest?.body;
    if (body !== undefined) this.#reader.reset(body, 0, body.length);
    const source = body === undefined ? null : this.#reader;
    if (err !== ErrorCode.OK || op.type !== OpCode.multi)
      return this.record(connection, requestType, err, source);
    for (const [index, subOp] of op.record.entries())
      if (subOp.type === OpCode.error && subOp.record.err !== ErrorCode.OK)
        return this.record(connection, requestType, subOp.record.err, source, index);
  }

  #getStats(err: number): ErrorStats {
    let stats = this.#statsByCode.get(err);
    if (stats === undefined) {
      const name = errorCodeName(err);
      const counter = this.#state.metrics.sets.requestErrors.getOrCreate(name);
      this.#statsByCode.set(err, (stats = { name, counter, schedule: new SampleSchedule() }));
    }
    return stats;
  }
}

function findPath(type: number, source: PathSource, opIndex: number): string | undefined {
  return source instanceof JuteReader ? peekRequestPaths(type, source, opIndex).at(0) : (source ?? undefined);
}
