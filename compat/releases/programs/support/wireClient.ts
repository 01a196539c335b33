/* A minimal ZooKeeper client. It shares no code with Zabra, so a codec change cannot hide on both sides. */
import { createHash } from "node:crypto";
import { createConnection, type Socket } from "node:net";
import { requireValue, waitUntil } from "./checks.ts";

export const CreateMode = { persistent: 0, ephemeral: 1, sequential: 2, container: 4, ttl: 5 } as const;

const OpCode = {
  create: 1,
  delete: 2,
  getData: 4,
  setData: 5,
  getACL: 6,
  setACL: 7,
  getChildren: 8,
  sync: 9,
  multi: 14,
  reconfig: 16,
  createContainer: 19,
  createTTL: 21,
  auth: 100,
  getEphemerals: 103,
  closeSession: -11,
} as const;
const notificationXid = -1;
const authXid = -4;

type Data = string | Buffer | null;
type Operation = ["create" | "set", string, Data] | ["delete", string];

interface Acl {
  perms: number;
  scheme: string;
  id: string;
}

interface CreateOptions {
  flags?: number;
  acl?: Acl[];
  ttlMs?: number;
}

interface ConnectOptions {
  timeoutMs?: number;
  /** A session to resume. */
  session?: Session;
  host?: string;
  lastZxidSeen?: number;
}

/** Zxids and session IDs are hexadecimal strings, so that a Stat can be stored as JSON. */
interface Stat {
  czxid: string;
  mzxid: string;
  ctime: number;
  mtime: number;
  version: number;
  cversion: number;
  aversion: number;
  ephemeralOwner: string;
  dataLength: number;
  numChildren: number;
  pzxid: string;
}

export interface Session {
  id: string;
  passwd: string;
}

export interface Znode {
  data: string | null;
  acl: string[];
  stat: Stat;
}

export type Tree = Record<string, Znode>;

function encodeInt(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeInt32BE(value);
  return bytes;
}

function encodeLong(value: number | string): Buffer {
  const bytes = Buffer.alloc(8);
  bytes.writeBigInt64BE(BigInt.asIntN(64, BigInt(value)));
  return bytes;
}

function encodeBoolean(value: boolean): Buffer {
  return Buffer.of(Number(value));
}

function encodeData(data: Data): Buffer {
  if (data === null) return encodeInt(-1);
  return Buffer.concat([encodeInt(Buffer.byteLength(data)), Buffer.from(data)]);
}

function encodeAcl(acl: Acl[]): Buffer {
  const entries = acl.flatMap(({ perms, scheme, id }) => [
    encodeInt(perms),
    encodeData(scheme),
    encodeData(id),
  ]);
  return Buffer.concat([encodeInt(acl.length), ...entries]);
}

function encodeCreate(path: string, data: Data, options: CreateOptions = {}): Buffer[] {
  const { flags = CreateMode.persistent, acl = [{ perms: 31, scheme: "world", id: "anyone" }] } = options;
  return [encodeData(path), encodeData(data), encodeAcl(acl), encodeInt(flags)];
}

function encodeOperation([name, path, data = null]: Operation): [type: number, body: Buffer[]] {
  if (name === "create") return [OpCode.create, encodeCreate(path, data)];
  if (name === "set") return [OpCode.setData, [encodeData(path), encodeData(data), encodeInt(-1)]];
  return [OpCode.delete, [encodeData(path), encodeInt(-1)]];
}

/** Returns short text unchanged, and other data as its length and hash. */
function summarizeData(data: Buffer | null): string | null {
  if (data === null) return null;
  const text = data.toString();
  const isText = data.length <= 300 && Buffer.from(text).equals(data);
  return isText ? text : `${data.length} bytes, sha256 ${createHash("sha256").update(data).digest("hex")}`;
}

class Reader {
  #bytes: Buffer;

  constructor(bytes: Buffer) {
    this.#bytes = bytes;
  }

  #take(length: number): Buffer {
    const bytes = this.#bytes.subarray(0, length);
    this.#bytes = this.#bytes.subarray(length);
    return bytes;
  }

  readInt(): number {
    return this.#take(4).readInt32BE();
  }

  readHexLong(): string {
    return `0x${this.#take(8).readBigUInt64BE().toString(16)}`;
  }

  readBuffer(): Buffer | null {
    const length = this.readInt();
    return length < 0 ? null : this.#take(length);
  }

  readString(): string {
    return String(this.readBuffer());
  }

  readList<T>(readElement: () => T): T[] {
    return Array.from({ length: Math.max(0, this.readInt()) }, readElement);
  }

  readStat(): Stat {
    return {
      czxid: this.readHexLong(),
      mzxid: this.readHexLong(),
      ctime: Number(this.readHexLong()),
      mtime: Number(this.readHexLong()),
      version: this.readInt(),
      cversion: this.readInt(),
      aversion: this.readInt(),
      ephemeralOwner: this.readHexLong(),
      dataLength: this.readInt(),
      numChildren: this.readInt(),
      pzxid: this.readHexLong(),
    };
  }
}

/** A failed request rejects with an error whose `code` is the ZooKeeper error code. */
export class WireClient {
  readonly socket: Socket;
  readonly events: { type: number; state: number; path: string }[] = [];
  /** The negotiated session timeout. */
  timeoutMs = 0;
  session: Session = { id: "0x0", passwd: "0".repeat(32) };
  readonly #pending = new Map<
    number | "handshake",
    { resolve(reply: Reader): void; reject(error: Error): void }
  >();
  #lastXid = 0;
  #received = Buffer.alloc(0);

  private constructor(port: number, host: string) {
    this.socket = createConnection({ port, host, noDelay: true });
    this.socket.on("data", (chunk) => this.#handleData(chunk));
    this.socket.on("error", () => undefined);
    this.socket.on("close", () => {
      for (const { reject } of this.#pending.values()) reject(new Error("connection lost"));
    });
  }

  static async connect(
    port: number,
    { timeoutMs = 30_000, session, host = "127.0.0.1", lastZxidSeen = 0 }: ConnectOptions = {},
  ): Promise<WireClient> {
    const client = new WireClient(port, host);
    const { id, passwd } = session ?? client.session;
    const reply = await client.#send("handshake", [
      encodeInt(0),
      encodeLong(lastZxidSeen),
      encodeInt(timeoutMs),
      encodeLong(id),
      encodeData(Buffer.from(passwd, "hex")),
      encodeBoolean(false),
    ]);
    reply.readInt(); // protocolVersion
    client.timeoutMs = reply.readInt();
    client.session = { id: reply.readHexLong(), passwd: requireValue(reply.readBuffer()).toString("hex") };
    if (client.timeoutMs <= 0) throw new Error("the session has expired");
    return client;
  }

  #send(key: number | "handshake", fields: Buffer[]): Promise<Reader> {
    if (this.socket.destroyed) return Promise.reject(new Error("connection lost"));
    this.socket.write(encodeData(Buffer.concat(fields)));
    return new Promise((resolve, reject) => this.#pending.set(key, { resolve, reject }));
  }

  #request(type: number, body: Buffer[], xid = ++this.#lastXid): Promise<Reader> {
    return this.#send(xid, [encodeInt(xid), encodeInt(type), ...body]);
  }

  #handleData(chunk: Buffer): void {
    this.#received = Buffer.concat([this.#received, chunk]);
    while (this.#received.length >= 4) {
      const end = 4 + this.#received.readInt32BE();
      if (this.#received.length < end) return;
      this.#handleFrame(new Reader(this.#received.subarray(4, end)));
      this.#received = this.#received.subarray(end);
    }
  }

  #handleFrame(frame: Reader): void {
    if (this.#pending.has("handshake")) return this.#settle("handshake", 0, frame);
    const xid = frame.readInt();
    frame.readHexLong(); // zxid
    const code = frame.readInt();
    if (xid === notificationXid)
      this.events.push({ type: frame.readInt(), state: frame.readInt(), path: frame.readString() });
    else this.#settle(xid, code, frame);
  }

  #settle(key: number | "handshake", code: number, reply: Reader): void {
    const pending = this.#pending.get(key);
    this.#pending.delete(key);
    if (code === 0) pending?.resolve(reply);
    else pending?.reject(Object.assign(new Error(`request ${key} failed with code ${code}`), { code }));
  }

  async create(path: string, data: Data, options: CreateOptions = {}): Promise<string> {
    const body = encodeCreate(path, data, options);
    if (options.ttlMs !== undefined)
      return (await this.#request(OpCode.createTTL, [...body, encodeLong(options.ttlMs)])).readString();
    const type = options.flags === CreateMode.container ? OpCode.createContainer : OpCode.create;
    return (await this.#request(type, body)).readString();
  }

  async delete(path: string): Promise<void> {
    await this.#request(...encodeOperation(["delete", path]));
  }

  async set(path: string, data: Data): Promise<Stat> {
    return (await this.#request(...encodeOperation(["set", path, data]))).readStat();
  }

  async get(path: string, watch = false): Promise<{ data: Buffer | null; stat: Stat }> {
    const reply = await this.#request(OpCode.getData, [encodeData(path), encodeBoolean(watch)]);
    return { data: reply.readBuffer(), stat: reply.readStat() };
  }

  async getText(path: string): Promise<string> {
    return String((await this.get(path)).data);
  }

  async children(path: string): Promise<string[]> {
    const reply = await this.#request(OpCode.getChildren, [encodeData(path), encodeBoolean(false)]);
    return reply.readList(() => reply.readString()).sort();
  }

  async getAcl(path: string): Promise<Acl[]> {
    const reply = await this.#request(OpCode.getACL, [encodeData(path)]);
    return reply.readList(() => ({
      perms: reply.readInt(),
      scheme: reply.readString(),
      id: reply.readString(),
    }));
  }

  async setAcl(path: string, acl: Acl[]): Promise<void> {
    await this.#request(OpCode.setACL, [encodeData(path), encodeAcl(acl), encodeInt(-1)]);
  }

  async auth(scheme: string, credentials: string): Promise<void> {
    await this.#request(OpCode.auth, [encodeInt(0), encodeData(scheme), encodeData(credentials)], authXid);
  }

  async sync(): Promise<void> {
    await this.#request(OpCode.sync, [encodeData("/")]);
  }

  async ephemerals(): Promise<string[]> {
    const reply = await this.#request(OpCode.getEphemerals, [encodeData("/")]);
    return reply.readList(() => reply.readString()).sort();
  }

  async reconfig(joiningServers: string): Promise<string> {
    const body = [encodeData(joiningServers), encodeData(null), encodeData(null), encodeLong(-1)];
    return (await this.#request(OpCode.reconfig, body)).readString();
  }

  async multi(...operations: Operation[]): Promise<void> {
    const body = operations
      .map(encodeOperation)
      .flatMap(([type, fields]) => [encodeInt(type), encodeBoolean(false), encodeInt(-1), ...fields]);
    await this.#request(OpCode.multi, [...body, encodeInt(-1), encodeBoolean(true), encodeInt(-1)]);
  }

  /** Reads a znode and all of its descendants. */
  async tree(path = "/"): Promise<Tree> {
    const { data, stat } = await this.get(path);
    const acl = (await this.getAcl(path)).map(({ perms, scheme, id }) => `${perms} ${scheme}:${id}`);
    const tree = { [path]: { data: summarizeData(data), acl, stat } };
    for (const name of await this.children(path))
      Object.assign(tree, await this.tree(path === "/" ? `/${name}` : `${path}/${name}`));
    return tree;
  }

  async close(): Promise<void> {
    await this.#request(OpCode.closeSession, []).catch(() => undefined);
    this.disconnect();
  }

  /** Closes the connection but not the session. */
  disconnect(): void {
    this.socket.destroy();
  }
}

export async function waitForDisconnect(client: WireClient): Promise<void> {
  await waitUntil("the connection to close", () => client.socket.destroyed);
}

/** Resolves with 0 on success, and otherwise with the error's code or, if it has none, its message. */
export function getErrorCode(promise: Promise<unknown>): Promise<number | string> {
  return promise.then(
    () => 0,
    ({ code, message }) => code ?? message,
  );
}
