import { JuteReader } from "../../../../protocol/jute/reader.ts";
import { OpCode, opCodeName } from "../../../../protocol/opcodes.ts";
import { parseSizeScanPath } from "../../../../protocol/records/sizeScan.ts";
import { formatHex } from "../../../../protocol/zxidAndHex.ts";
import type { ClientConnection } from "../clients/clientConnection.ts";
import { getRequestKind, RequestDispatcher } from "../pipeline/requestDispatcher.ts";
import type { ServerState } from "../serverState.ts";
import { peekRequestPaths } from "./requestPaths.ts";

/**
 * The trace mask that gtmk reads and stmk sets (ZooTrace), as a signed 64-bit value. At the trace log level,
 * it selects which client requests are logged. The initial value is CLIENT_REQUEST | SERVER_PACKET | SESSION
 * | WARNING.
 */
export class TraceMask {
  value = 306n;
}

/** The trace mask bits that this server supports. */
export const TraceBit = {
  /** Logs every client request except pings. */
  CLIENT_REQUEST: 1n << 1n,
  SERVER_PING: 1n << 7n,
} as const;

/**
 * Dispatches the requests selected by `TrafficSampler` and records them in the hot path and top client
 * statistics. While request tracing is enabled, every request is sampled and logged.
 */
export class RequestSampler {
  readonly #state: ServerState;
  readonly #dispatcher: RequestDispatcher;

  constructor(state: ServerState, dispatcher: RequestDispatcher) {
    this.#state = state;
    this.#dispatcher = dispatcher;
  }

  /**
   * Dispatches a frame through `RequestDispatcher.dispatch` and records it as a sample. The reply size is not
   * counted if the reply must wait for an earlier write.
   */
  dispatch(connection: ClientConnection, reader: JuteReader, bytes: Uint8Array, end: number): void {
    const { traffic, clock, options } = this.#state;
    const sampleWeight = traffic.beginSample();
    const start = reader.position;
    const outputStart = connection.out.totalBytes;
    const [xid, type] = reader.remaining < 8 ? [0, OpCode.error] : [reader.readInt(), reader.readInt()];
    const paths = peekRequestPaths(type, reader);
    const bodyBytes = reader.remaining;
    reader.position = start;
    const traceMask = options.traceMask?.() ?? 0n;
    const traceBit = type === OpCode.ping ? TraceBit.SERVER_PING : TraceBit.CLIENT_REQUEST;
    if ((traceMask & traceBit) !== 0n) this.#traceRequest(connection, xid, type, paths);
    this.#dispatcher.dispatch(connection, reader, bytes, end);
    const kind = getRequestKind(type);
    const isWrite = kind === "write";
    const payloadBytes = isWrite ? bodyBytes : Math.max(0, connection.out.totalBytes - outputStart);
    // An operator who measures the tree must not displace the clients that are being investigated.
    const isSizeScan = type === OpCode.getData && parseSizeScanPath(paths[0] ?? null) !== null;
    // Skip client writes on an unlisted observer, which rejects them. Its write statistics come from the
    // ensemble's transactions instead.
    if (
      type !== OpCode.ping &&
      !isSizeScan &&
      (isWrite ? options.isUnlistedObserver !== true : kind === "read")
    )
      traffic.add(connection, paths, isWrite, sampleWeight, payloadBytes, clock.monotonicMs);
    traffic.endSample(clock.monotonicMs, traceMask !== 0n);
  }

  #traceRequest(connection: ClientConnection, xid: number, type: number, paths: readonly string[]): void {
    const details = {
      session: formatHex(connection.sessionId),
      address: connection.origin.remoteAddress,
      xid,
    };
    const message = [`request: ${opCodeName(type)}`, ...paths].join(" ");
    this.#state.effects.report({ level: "trace", message, details });
  }
}
