import { once } from "node:events";
import { connect as connectTcp, type Socket } from "node:net";

/** An undecoded reply or event: the header fields and the raw body. */
export interface RawReply {
  readonly xid: number;
  readonly zxid: bigint;
  readonly err: number;
  readonly body: Buffer;
}

export const Op = {
  error: -1,
  create: 1,
  delete: 2,
  exists: 3,
  getData: 4,
  setData: 5,
  getACL: 6,
  setACL: 7,
  getChildren: 8,
  sync: 9,
  ping: 11,
  getChildren2: 12,
  check: 13,
  multi: 14,
  create2: 15,
  reconfig: 16,
  createContainer: 19,
  createTTL: 21,
  multiRead: 22,
  auth: 100,
  setWatches: 101,
  getAllChildrenNumber: 104,
  addWatch: 106,
  closeSession: -11,
} as const;

/** The xids that the protocol reserves. */
export const Xid = { watchEvent: -1, ping: -2, auth: -4, setWatches: -8 } as const;

export const Code = {
  ok: 0,
  /** The outcome is unknown: the request may have been applied already, or may be applied later. */
  connectionLoss: -4,
  marshallingError: -5,
  noNode: -101,
  badVersion: -103,
  nodeExists: -110,
  notReadOnly: -119,
} as const;

export const CreateFlags = {
  persistent: 0,
  ephemeral: 1,
  sequential: 2,
  ephemeralSequential: 3,
  container: 4,
  ttl: 5,
} as const;

export interface RawRequest {
  readonly type: number;
  readonly body: Buffer;
  /** The reserved xid, if the operation has one. */
  readonly xid?: number;
}

export type Data = string | Buffer | null;

/** Encodes a jute string or buffer. */
export function encodeString(value: Data): Buffer {
  if (value === null) return encodeInt(-1);
  const bytes = typeof value === "string" ? Buffer.from(value) : value;
  return Buffer.concat([encodeInt(bytes.length), bytes]);
}

export function encodeInt(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeInt32BE(value);
  return bytes;
}

export function encodeLong(value: bigint): Buffer {
  const bytes = Buffer.alloc(8);
  bytes.writeBigInt64BE(value);
  return bytes;
}

/** Encodes an ACL list. */
export function encodeAcl(...entries: readonly [perms: number, scheme: string, id: string | null][]): Buffer {
  const fields = entries.flatMap(([perms, scheme, id]) => [
    encodeInt(perms),
    encodeString(scheme),
    encodeString(id),
  ]);
  return Buffer.concat([encodeInt(entries.length), ...fields]);
}

/** An encoded ACL list that grants all permissions to everyone. */
export const openAcl = encodeAcl([31, "world", "anyone"]);

export function encodeCreateBody(path: string, data: Data = "", flags = 0, acl = openAcl): Buffer {
  return Buffer.concat([encodeString(path), encodeString(data), acl, encodeInt(flags)]);
}

function build(type: number, ...fields: readonly Buffer[]): RawRequest {
  return { type, body: Buffer.concat(fields) };
}

function defineCreate(type: number, defaultFlags: number = CreateFlags.persistent) {
  return (path: string, data: Data = "", flags = defaultFlags, acl = openAcl): RawRequest =>
    build(type, encodeCreateBody(path, data, flags, acl));
}

function defineRead(type: number) {
  return (path: string, shouldWatch = false): RawRequest =>
    build(type, encodeString(path), Buffer.of(Number(shouldWatch)));
}

function defineMulti(type: number) {
  return (ops: readonly RawRequest[]): RawRequest => {
    const fields = ops.flatMap((op) => [encodeInt(op.type), Buffer.of(0), encodeInt(-1), op.body]);
    return build(type, Buffer.concat(fields), encodeInt(-1), Buffer.of(1), encodeInt(-1));
  };
}

/** Builds requests, by the name of the operation. A version of -1 matches any version. */
export const requests = {
  create: defineCreate(Op.create),
  create2: defineCreate(Op.create2),
  createContainer: defineCreate(Op.createContainer, CreateFlags.container),
  createTTL: (path: string, data: Data, ttlMs: bigint, acl = openAcl): RawRequest =>
    build(Op.createTTL, encodeCreateBody(path, data, CreateFlags.ttl, acl), encodeLong(ttlMs)),
  delete: (path: string, version = -1): RawRequest =>
    build(Op.delete, encodeString(path), encodeInt(version)),
  check: (path: string, version: number): RawRequest =>
    build(Op.check, encodeString(path), encodeInt(version)),
  setData: (path: string, data: Data, version = -1): RawRequest =>
    build(Op.setData, encodeString(path), encodeString(data), encodeInt(version)),
  setACL: (path: string, acl: Buffer): RawRequest => build(Op.setACL, encodeString(path), acl, encodeInt(-1)),
  exists: defineRead(Op.exists),
  getData: defineRead(Op.getData),
  getChildren: defineRead(Op.getChildren),
  getChildren2: defineRead(Op.getChildren2),
  getACL: (path: string): RawRequest => build(Op.getACL, encodeString(path)),
  sync: (path = "/"): RawRequest => build(Op.sync, encodeString(path)),
  multi: defineMulti(Op.multi),
  multiRead: defineMulti(Op.multiRead),
  reconfig: (joining: string | null, leaving: string | null): RawRequest =>
    build(Op.reconfig, ...[joining, leaving, null].map(encodeString), encodeLong(-1n)),
  setWatches: (
    zxid: bigint,
    ...pathLists: [data: string[], exist: string[], child: string[]]
  ): RawRequest => {
    const fields = pathLists.flatMap((paths) => [encodeInt(paths.length), ...paths.map(encodeString)]);
    return { ...build(Op.setWatches, encodeLong(zxid), ...fields), xid: Xid.setWatches };
  },
  auth: (scheme: string, credentials: Data): RawRequest => ({
    ...build(Op.auth, encodeInt(0), encodeString(scheme), encodeString(credentials)),
    xid: Xid.auth,
  }),
  ping: (): RawRequest => ({ ...build(Op.ping), xid: Xid.ping }),
  closeSession: (): RawRequest => build(Op.closeSession),
} as const;

/** Encodes a frame: a length prefix followed by the parts. */
export function encodeFrame(...parts: readonly Buffer[]): Buffer {
  const body = Buffer.concat(parts);
  return Buffer.concat([encodeInt(body.length), body]);
}

/**
 * A minimal ZooKeeper client that shares no code or constants with the server. Works over any socket.
 *
 * The named operations throw if the server returns an error. To inspect the reply instead, pass one of
 * `requests` to `call`, or to `submit` for pipelining. `send` and `request` take arbitrary bytes.
 */
export class RawClient {
  readonly socket: Socket;
  sessionId = 0n;
  password: Buffer = Buffer.alloc(16);
  timeoutMs = 0;
  /** Whether the server reported that it is read-only. */
  isReadOnly = false;
  #buffer: Buffer = Buffer.alloc(0);
  #frames: Buffer[] = [];
  #waiters: ((frame: Buffer | null) => void)[] = [];
  #isClosed = false;
  #lastXid = 0;

  constructor(socket: Socket) {
    this.socket = socket;
    socket.on("data", (chunk: Buffer) => this.#onData(chunk));
    socket.on("error", () => this.#onClose());
    socket.on("close", () => this.#onClose());
  }

  static async open(port: number, host = "127.0.0.1"): Promise<RawClient> {
    const socket = connectTcp(port, host);
    const client = new RawClient(socket);
    await once(socket, "connect");
    return client;
  }

  /** Connects and establishes a new session. Throws if the server closes the connection instead. */
  static async openSession(port: number, timeoutMs?: number): Promise<RawClient> {
    const client = await RawClient.open(port);
    if (!(await client.connect(timeoutMs))) throw new Error(`failed to establish a session on port ${port}`);
    return client;
  }

  #onData(chunk: Buffer): void {
    this.#buffer = Buffer.concat([this.#buffer, chunk]);
    while (this.#buffer.length >= 4 && this.#buffer.length >= 4 + this.#buffer.readInt32BE(0)) {
      const end = 4 + this.#buffer.readInt32BE(0);
      const frame = this.#buffer.subarray(4, end);
      this.#buffer = this.#buffer.subarray(end);
      const waiter = this.#waiters.shift();
      if (waiter === undefined) this.#frames.push(frame);
      else waiter(frame);
    }
  }

  #onClose(): void {
    this.#isClosed = true;
    for (const waiter of this.#waiters.splice(0)) waiter(null);
  }

  /** Returns the next frame, or null if the server closed the connection. */
  nextFrame(): Promise<Buffer | null> {
    const bufferedFrame = this.#frames.shift();
    if (bufferedFrame !== undefined) return Promise.resolve(bufferedFrame);
    if (this.#isClosed) return Promise.resolve(null);
    return new Promise((resolve) => this.#waiters.push(resolve));
  }

  /**
   * Sends a ConnectRequest and reads the response. Returns true if the server responded, or false if it
   * closed the connection.
   */
  async connect(
    timeoutMs = 30_000,
    sessionId = 0n,
    password: Buffer = Buffer.alloc(16),
    readOnly = false,
  ): Promise<boolean> {
    this.socket.write(
      encodeFrame(
        encodeInt(0),
        encodeLong(0n),
        encodeInt(timeoutMs),
        encodeLong(sessionId),
        encodeInt(password.length),
        password,
        Buffer.from([readOnly ? 1 : 0]),
      ),
    );
    const response = await this.nextFrame();
    if (response === null) return false;
    this.timeoutMs = response.readInt32BE(4);
    this.sessionId = response.readBigInt64BE(8);
    this.password = Buffer.from(response.subarray(20, 36));
    this.isReadOnly = response[36] === 1;
    return true;
  }

  send(xid: number, type: number, ...body: readonly Buffer[]): void {
    this.socket.write(encodeFrame(encodeInt(xid), encodeInt(type), ...body));
  }

  /** Returns the next reply or event, or null if the server closed the connection. */
  async next(): Promise<RawReply | null> {
    const bytes = await this.nextFrame();
    if (bytes === null) return null;
    return {
      xid: bytes.readInt32BE(0),
      zxid: bytes.readBigInt64BE(4),
      err: bytes.readInt32BE(12),
      body: bytes.subarray(16),
    };
  }

  /** Sends a request and returns the next reply or event. */
  async request(xid: number, type: number, ...body: readonly Buffer[]): Promise<RawReply> {
    this.send(xid, type, ...body);
    const reply = await this.next();
    if (reply === null) throw new Error("the server closed the connection");
    return reply;
  }

  /** Sends a request without waiting for the reply, and returns its xid. */
  submit({ type, body, xid = ++this.#lastXid }: RawRequest): number {
    this.send(xid, type, body);
    return xid;
  }

  /** Sends a request and returns the next reply or event, regardless of its error code. */
  call({ type, body, xid = ++this.#lastXid }: RawRequest): Promise<RawReply> {
    return this.request(xid, type, body);
  }

  /** Like `call`, but throws on an error that is not in `allowedErrors`. */
  async execute(request: RawRequest, ...allowedErrors: readonly number[]): Promise<RawReply> {
    const reply = await this.call(request);
    if (reply.err === Code.ok || allowedErrors.includes(reply.err)) return reply;
    const name = Object.entries(Op).find(([, type]) => type === request.type)?.[0];
    throw new Error(`${name} failed with error ${reply.err}`);
  }

  create(path: string, data?: Data, flags?: number): Promise<RawReply> {
    return this.execute(requests.create(path, data, flags));
  }

  delete(path: string): Promise<RawReply> {
    return this.execute(requests.delete(path));
  }

  setData(path: string, data: Data): Promise<RawReply> {
    return this.execute(requests.setData(path, data));
  }

  /** Returns a znode's data as text, or null if the znode does not exist. */
  async getData(path: string, shouldWatch = false): Promise<string | null> {
    const { err, body } = await this.execute(requests.getData(path, shouldWatch), Code.noNode);
    return err === Code.ok ? body.toString("utf8", 4, 4 + body.readInt32BE(0)) : null;
  }

  async exists(path: string, shouldWatch = false): Promise<boolean> {
    return (await this.execute(requests.exists(path, shouldWatch), Code.noNode)).err === Code.ok;
  }

  /** Syncs, then returns a znode's ephemeral owner, or null if the znode does not exist. */
  async getEphemeralOwner(path: string): Promise<bigint | null> {
    await this.sync();
    const { err, body } = await this.execute(requests.exists(path), Code.noNode);
    return err === Code.ok ? body.readBigInt64BE(44) : null;
  }

  sync(): Promise<RawReply> {
    return this.execute(requests.sync());
  }

  /** The server reports the failure of an operation in the reply body, so such a failure does not throw. */
  multi(ops: readonly RawRequest[]): Promise<RawReply> {
    return this.execute(requests.multi(ops));
  }

  addAuth(scheme: string, credentials: Data): Promise<RawReply> {
    return this.execute(requests.auth(scheme, credentials));
  }

  ping(): Promise<RawReply> {
    return this.execute(requests.ping());
  }

  closeSession(): Promise<RawReply> {
    return this.execute(requests.closeSession());
  }

  /** Closes the connection, but not the session. */
  close(): void {
    this.socket.destroy();
  }
}
