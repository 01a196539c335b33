import { channel } from "node:diagnostics_channel";
import { OpCode } from "../../../protocol/opcodes.ts";
import type { MultiRequestOp, MultiResult } from "../../../protocol/records/multiRecords.ts";
import { toHexString } from "../../../protocol/zxidAndHex.ts";
import { toClientPath } from "../chroot.ts";
import { throwIfOpFailed } from "../operationCodec.ts";
import type { ServerAddress } from "../platform.ts";
import type { ClientSession, SessionListener, SessionState } from "../session/clientSession.ts";
import type { Call } from "../session/pendingRequest.ts";

/*
 * The messages never refer to a request's body, a URL or the client, all of which can contain credentials.
 */

/** The message of the diagnostics channels `zabra:request:start` and `zabra:request:end`. */
export interface RequestMessage {
  /** The session ID in hexadecimal, such as `0x100000a2b3c0000`. */
  readonly sessionId: string;
  /** ZooKeeper's name of the request type, such as `getData` or `create2`. */
  readonly operation: string;
  /** The path without the chroot, or "" if the request has no single path. */
  readonly path: string;
  /** Set when the request ends. Includes the time that the request waited for a connection. */
  durationMs?: number;
  /** Set when the request ends, if it failed. */
  error?: unknown;
}

/** The message of the diagnostics channel `zabra:session:state`. */
export interface SessionStateMessage {
  /** The session ID in hexadecimal. It is `0x0` if no server has accepted the session. */
  readonly sessionId: string;
  readonly state: SessionState;
  /** The server that the client is connected to or, in the other states, last used or tried. */
  readonly server: { readonly host: string; readonly port: number };
}

const requestStart = channel("zabra:request:start");
const requestEnd = channel("zabra:request:end");
const sessionState = channel("zabra:session:state");

const operationByOpCode = new Map<number, string>(Object.entries(OpCode).map(([name, code]) => [code, name]));

/** Publishes the requests and state changes of a session. Builds no message without a subscriber. */
export class DiagnosticsPublisher implements SessionListener {
  readonly #chroot: string;

  constructor(chroot: string) {
    this.#chroot = chroot;
  }

  onRequest(session: ClientSession, call: Call, record: unknown): void {
    if (requestStart.hasSubscribers || requestEnd.hasSubscribers) void this.#trace(session, call, record);
  }

  onStateChange({ id, state }: ClientSession, { host, port }: ServerAddress): void {
    if (sessionState.hasSubscribers)
      sessionState.publish({
        sessionId: `0x${toHexString(id)}`,
        state,
        server: { host, port },
      } satisfies SessionStateMessage);
  }

  /** Publishes both messages in the asynchronous context of the request's caller. */
  async #trace({ id, platform }: ClientSession, call: Call, record: unknown): Promise<void> {
    const operation = operationByOpCode.get(call.type) ?? `${call.type}`;
    const message: RequestMessage = { sessionId: `0x${toHexString(id)}`, operation, path: call.path };
    const startMs = platform.nowMs();
    requestStart.publish(message);
    try {
      const { body } = await call.reply;
      // A failed multi has a successful reply, whose body contains the error.
      if (call.type === OpCode.multi)
        throwIfOpFailed(body as MultiResult[], (i) =>
          toClientPath((record as MultiRequestOp[])[i].record.path ?? "", this.#chroot),
        );
    } catch (error) {
      message.error = error;
    }
    message.durationMs = platform.nowMs() - startMs;
    requestEnd.publish(message);
  }
}
