import { CreateMode } from "../../../protocol/flags.ts";
import { OpCode } from "../../../protocol/opcodes.ts";
import type { ClientConnection } from "../../../src/core/requests/clients/clientConnection.ts";
import { openAcl } from "../../harness/coreClient.ts";
import {
  encodeConnectRequest,
  encodeRequest,
  ReplyDecoder,
  type ConnectFields,
} from "../../harness/coreFrames.ts";
import type { VirtualTime } from "../../simulation/ensemble/virtualTime.ts";
import type { Fields } from "./notation.ts";
import type { RecordedProcess } from "./recordedProcess.ts";
import type { Transcript } from "./transcript.ts";

/** The longest timeout that a server grants, so that a client does not have to send pings. */
const sessionTimeoutMs = 40_000;
const pingXid = -2;

interface Link {
  readonly name: string;
  readonly process: RecordedProcess;
  readonly decoder: ReplyDecoder;
}

/** The clients of a scenario, by name. They send only what a command tells them to, and never reconnect. */
export class ScriptedClients {
  readonly #time: VirtualTime;
  readonly #transcript: Transcript;
  readonly #linkByConnection = new Map<ClientConnection, Link>();
  readonly #connectionByName = new Map<string, ClientConnection>();
  readonly #sessionByName = new Map<string, ConnectFields>();
  #lastXid = 0;

  constructor(time: VirtualTime, transcript: Transcript) {
    this.#time = time;
    this.#transcript = transcript;
  }

  /**
   * Opens a session, or resumes the client's session without closing its previous connection. The field
   * `session` names another client, whose session is resumed.
   */
  connect(name: string, process: RecordedProcess, fields: Fields): void {
    process.handleInput(() => {
      const remote = { remoteAddress: "10.1.0.1", remotePort: 1, secure: false, authIds: [] };
      const connection = process.core?.accept(remote) ?? null;
      if (connection === null) throw new Error(`server ${process.sid} accepts no clients`);
      this.#linkByConnection.set(connection, { name, process, decoder: new ReplyDecoder() });
      this.#connectionByName.set(name, connection);
      const request = {
        timeOut: Number(fields.get("timeout") ?? sessionTimeoutMs),
        ...this.#sessionByName.get(fields.get("session") ?? name),
      };
      this.send(connection, [encodeConnectRequest(request)]);
    });
  }

  create(name: string, path: string, isEphemeral: boolean): void {
    const flags = isEphemeral ? CreateMode.EPHEMERAL : CreateMode.PERSISTENT;
    this.#request(name, OpCode.create, { path, data: null, acl: openAcl, flags });
  }

  exists(name: string, path: string): void {
    this.#request(name, OpCode.exists, { path, watch: false });
  }

  /** Creates ephemeral znodes in one multi. */
  createMany(name: string, count: number): void {
    const record = {
      path: "/sequential-ephemeral-znode-",
      data: null,
      acl: openAcl,
      flags: CreateMode.EPHEMERAL_SEQUENTIAL,
    };
    this.#request(
      name,
      OpCode.multi,
      Array.from({ length: count }, () => ({ type: OpCode.create, record })),
    );
  }

  /** Pings on the client's current connection every third of its timeout, for `durationMs`. */
  keepPinging(name: string, durationMs: number): void {
    const connection = this.#getConnection(name);
    const intervalMs = Math.floor(connection.sessionTimeoutMs / 3);
    for (let delayMs = intervalMs; delayMs <= durationMs; delayMs += intervalMs)
      this.#time.schedule(delayMs, () => {
        if (connection.phase !== "open") return;
        this.#getLink(connection).decoder.trackRequest(pingXid, OpCode.ping);
        this.send(connection, [encodeRequest(OpCode.ping, pingXid, {})]);
      });
  }

  closeSession(name: string): void {
    this.#request(name, OpCode.closeSession, {});
  }

  #getConnection(name: string): ClientConnection {
    const connection = this.#connectionByName.get(name);
    if (connection === undefined) throw new Error(`client ${name} has not connected`);
    return connection;
  }

  #request(name: string, type: Parameters<typeof encodeRequest>[0], body: object): void {
    const connection = this.#getConnection(name);
    const xid = ++this.#lastXid;
    this.#getLink(connection).decoder.trackRequest(xid, type);
    this.send(connection, [encodeRequest(type, xid, body)]);
  }

  /** Delivers the frames once the server has handled its current input, and is not paused. */
  send(connection: ClientConnection, frames: readonly Uint8Array[]): void {
    const { process } = this.#getLink(connection);
    for (const frame of frames)
      this.#time.schedule(Math.max(0, process.pausedUntilMs - this.#time.nowMs), () =>
        process.handleInput(() => process.handleFrame(connection, frame)),
      );
  }

  receive(connection: ClientConnection, bytes: Uint8Array): void {
    const { name, process, decoder } = this.#getLink(connection);
    for (const message of decoder.push(bytes)) {
      if (message.kind === "connect") {
        const { sessionId, passwd } = message.response;
        this.#sessionByName.set(name, { sessionId, passwd });
        this.#transcript.add("state", process.sid, `accepts client ${name}`);
      } else if (message.kind === "reply" && message.xid !== pingXid) {
        const result = message.err === 0 ? "OK" : `error ${message.err}`;
        this.#transcript.add("state", process.sid, `replies to client ${name}: ${result}`);
      }
    }
  }

  onClose(connection: ClientConnection): void {
    const { name, process } = this.#getLink(connection);
    this.#transcript.add("state", process.sid, `disconnects client ${name}`);
  }

  #getLink(connection: ClientConnection): Link {
    const link = this.#linkByConnection.get(connection);
    if (link === undefined) throw new Error("the connection belongs to no client");
    return link;
  }
}
