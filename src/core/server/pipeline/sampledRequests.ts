import type { JuteReader } from "../../../../protocol/jute/reader.ts";
import { formatHex } from "../../../../protocol/longs.ts";
import { OpCode, opCodeName } from "../../../../protocol/opcodes.ts";
import { requestPaths } from "../telemetry/requestPaths.ts";
import { TraceBit } from "../../stats/traceMask.ts";
import type { ClientConnection } from "../clients/clientConnection.ts";
import type { ServerState } from "../serverState.ts";
import { requestKind, type RequestDispatch } from "./requestDispatch.ts";

/**
 * Dispatches the requests that `Traffic` has sampled and records them in the statistics for hot paths and
 * clients. While request tracing is enabled, every request is sampled and logged.
 */
export class SampledRequests {
  readonly #state: ServerState;
  readonly #dispatch: RequestDispatch;

  constructor(state: ServerState, dispatch: RequestDispatch) {
    this.#state = state;
    this.#dispatch = dispatch;
  }

  /**
   * Handles a frame, like `RequestDispatch.request`. The reply size is not counted if the reply must wait for
   * an earlier write.
   */
  request(connection: ClientConnection, reader: JuteReader, bytes: Uint8Array, end: number): void {
    const { traffic, clock, options } = this.#state;
    const stoodFor = traffic.begin();
    const start = reader.position;
    const outBefore = connection.out.length;
    const [xid, type] = reader.remaining < 8 ? [0, OpCode.error] : [reader.readInt(), reader.readInt()];
    const paths = requestPaths(type, reader);
    const bodyBytes = reader.remaining;
    reader.position = start;
    const traceMask = options.traceMask?.() ?? 0n;
    const bit = type === OpCode.ping ? TraceBit.SERVER_PING : TraceBit.CLIENT_REQUEST;
    if ((traceMask & bit) !== 0n) this.#trace(connection, xid, type, paths);
    this.#dispatch.request(connection, reader, bytes, end);
    const kind = requestKind(type);
    const isWrite = kind === "write";
    const moved = isWrite ? bodyBytes : Math.max(0, connection.out.length - outBefore);
    // An unlisted observer rejects client writes and counts the ensemble's writes instead.
    if (type !== OpCode.ping && (isWrite ? options.isGuest !== true : kind === "read"))
      traffic.add(connection, paths, isWrite, stoodFor, moved, clock.monotonicMs);
    traffic.end(clock.monotonicMs, traceMask !== 0n);
  }

  #trace(connection: ClientConnection, xid: number, type: number, paths: readonly string[]): void {
    const details = {
      session: formatHex(connection.sessionId),
      address: connection.origin.remoteAddress,
      xid,
    };
    const message = [`request: ${opCodeName(type)}`, ...paths].join(" ");
    this.#state.effects.report({ level: "trace", message, details });
  }
}
