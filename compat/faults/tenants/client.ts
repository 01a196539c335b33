// A tenant's session, which checks each reply and watch event against the model as it arrives.
import assert from "node:assert/strict";
import {
  Code,
  encodeInt,
  encodeLong,
  encodeString,
  Op,
  requests,
  Xid,
  type RawRequest,
} from "../../../test/harness/rawClient.ts";
import type { Member } from "../../harness/ensemble.ts";
import { canRead, canWrite, encodeValue, maxValueBytes, rootPath, znodes } from "./model.ts";
import type { History, Tenant, Write, Znode } from "./model.ts";
import { openConnection, type Connection, type Transport } from "./transports.ts";

export const outcomes = [
  "allowed read",
  "denied read",
  "allowed write",
  "denied write",
  "1 MB read",
  "1 MB write",
  "watch event",
] as const;
export type Outcome = (typeof outcomes)[number];

export interface ClientOptions {
  readonly tenant: Tenant;
  readonly member: Member;
  readonly transport: Transport;
  /** The port of the member or of a relay. */
  readonly port: number;
  /** Whether the session watches all znodes, including those that the tenant cannot read. */
  readonly hasRecursiveWatch: boolean;
}

export interface ClientListener {
  /** Called for each reply or event that was correct. */
  onOutcome(client: TenantClient, outcome: Outcome): void;
  onViolation(message: string): void;
  onDisconnect(client: TenantClient): void;
}

interface PendingRequest {
  /** Null for the ConnectRequest, whose response has no header. */
  readonly xid: number | null;
  readonly description: string;
  readonly expectedError: number;
  readonly checkBody: (body: Buffer) => void;
  readonly resolve: (hasReply: boolean) => void;
}

/** Sessions outlast the check, so they need no pings. */
export const sessionTimeoutMs = 600_000;
const noAuth = -102;
const runtimeInconsistency = -2;
const statBytes = 68;
const persistentRecursiveMode = 1;
/** The type NodeDataChanged and the state SyncConnected. */
const dataChangedPrefix = Buffer.concat([encodeInt(3), encodeInt(3)]);
const znodesByEvent = new Map(
  znodes.map((znode) => [
    Buffer.concat([dataChangedPrefix, encodeString(znode.path)]).toString("hex"),
    znode,
  ]),
);

function encodeMultiHeader(type: number, error: number): Buffer {
  return Buffer.concat([encodeInt(type), Buffer.of(0), encodeInt(error)]);
}

const multiEnd = Buffer.concat([encodeInt(-1), Buffer.of(1), encodeInt(-1)]);

function checkBytes(actual: Buffer, ...expectedParts: readonly Buffer[]): void {
  if (!actual.equals(Buffer.concat(expectedParts)))
    assert.fail(`unexpected bytes in the reply: ${actual.toString("hex", 0, 64)}`);
}

/** Each request resolves to true after a correct reply, and to false if the connection is lost first. */
export class TenantClient {
  readonly options: ClientOptions;
  sessionId = 0n;
  lastXid = 0;
  readonly #history: History;
  readonly #listener: ClientListener;
  #connection: Connection | null = null;
  readonly #pendingRequests: PendingRequest[] = [];
  readonly #seenVersions = new Map<Znode, number>();
  /** The znodes whose next change must send an event before any reply shows that change. */
  readonly #watchedZnodes = new Set<Znode>();

  constructor(options: ClientOptions, history: History, listener: ClientListener) {
    this.options = options;
    this.#history = history;
    this.#listener = listener;
  }

  get name(): string {
    const { tenant, transport, member } = this.options;
    return `${tenant.name} over ${transport} on server ${member.sid}`;
  }

  get pendingCount(): number {
    return this.#pendingRequests.length;
  }

  /** Opens a new session, unless the client is connected. Returns false if the member is not serving. */
  async connect(): Promise<boolean> {
    if (this.#connection !== null) return true;
    const { transport, port, tenant, hasRecursiveWatch } = this.options;
    this.#connection = await openConnection(transport, port, tenant, {
      onPacket: (packet) => this.#onPacket(packet),
      onCorruption: (error) => this.#listener.onViolation(`${this.name}: ${error.message}`),
      onClose: () => this.#onClose(),
    }).catch(() => null);
    const fields = [encodeInt(0), encodeLong(0n), encodeInt(sessionTimeoutMs), encodeLong(0n)];
    const hasSession = await this.#send(Buffer.concat([...fields, encodeString(Buffer.alloc(16))]), {
      xid: null,
      description: "connect",
      expectedError: Code.ok,
      checkBody: (body) => void (this.sessionId = body.readBigUInt64BE(8)),
    });
    if (!hasSession) return false;
    if (tenant.credentials !== undefined)
      await this.#call("auth", requests.auth("digest", tenant.credentials), true, checkBytes);
    if (hasRecursiveWatch) {
      const body = Buffer.concat([encodeString(rootPath), encodeInt(persistentRecursiveMode)]);
      await this.#call("addWatch", { type: Op.addWatch, body }, true, (reply) =>
        checkBytes(reply, encodeInt(Code.ok)),
      );
    }
    return this.#connection !== null;
  }

  /** After the reply, the session must not read anything older than what any client had seen before. */
  sync(): Promise<boolean> {
    const versions = znodes.map((znode) => this.#history.getLatestVersion(znode));
    return this.#call("sync", requests.sync(rootPath), true, (body) => {
      checkBytes(body, encodeString(rootPath));
      for (const [i, znode] of znodes.entries())
        this.#checkVersion(znode, Math.max(versions[i], this.#seenVersions.get(znode) ?? 0));
    });
  }

  async getData(znode: Znode, shouldWatch = false): Promise<boolean> {
    const isAllowed = canRead(this.options.tenant, znode);
    const request = requests.getData(znode.path, shouldWatch);
    const hasReply = await this.#call(`getData ${znode.path}`, request, isAllowed, (body) => {
      const end = 4 + body.readUInt32BE(0);
      const write = this.#history.identifyValue(znode, body.subarray(4, end));
      this.#history.recordVersion(write, this.#checkStat(znode, body.subarray(end), shouldWatch));
    });
    return hasReply && this.#record("read", isAllowed, znode.sizeBytes);
  }

  async exists(znode: Znode, shouldWatch: boolean): Promise<boolean> {
    const isAllowed = canRead(this.options.tenant, znode);
    const request = requests.exists(znode.path, shouldWatch);
    const hasReply = await this.#call(`exists ${znode.path}`, request, isAllowed, (body) =>
      this.#checkStat(znode, body, shouldWatch),
    );
    return hasReply && this.#record("read", isAllowed);
  }

  async setData(znode: Znode): Promise<boolean> {
    const isAllowed = canWrite(this.options.tenant, znode);
    const write = this.#history.createWrite(this.options.tenant, znode);
    const request = requests.setData(znode.path, encodeValue(write));
    const hasReply = await this.#call(`setData ${znode.path}`, request, isAllowed, (body) =>
      this.#checkWriteResult(write, body),
    );
    return hasReply && this.#record("write", isAllowed, znode.sizeBytes);
  }

  /** Sets the ACL that the znode already has. */
  async setAcl(znode: Znode): Promise<boolean> {
    const isAllowed = canWrite(this.options.tenant, znode);
    const request = requests.setACL(znode.path, znode.acl);
    const hasReply = await this.#call(`setACL ${znode.path}`, request, isAllowed, (body) =>
      this.#checkStat(znode, body),
    );
    return hasReply && this.#record("write", isAllowed);
  }

  /** Writes several different znodes in one transaction. */
  async multi(targets: readonly Znode[]): Promise<boolean> {
    const { tenant } = this.options;
    const deniedIndex = targets.findIndex((znode) => !canWrite(tenant, znode));
    const writes = targets.map((znode) => this.#history.createWrite(tenant, znode, deniedIndex < 0));
    const request = requests.multi(
      writes.map((write) => requests.setData(write.znode.path, encodeValue(write))),
    );
    const description = `multi ${targets.map(({ path }) => path).join(" ")}`;
    const hasReply = await this.#call(description, request, true, (body) => {
      const header = encodeMultiHeader(Op.setData, Code.ok);
      const getStat = (i: number): Buffer =>
        body.subarray(i * (header.length + statBytes) + header.length, (i + 1) * (header.length + statBytes));
      const results = writes.flatMap((_, i) => {
        if (deniedIndex < 0) return [header, getStat(i)];
        const error = [Code.ok, noAuth, runtimeInconsistency][Math.sign(i - deniedIndex) + 1];
        return [encodeMultiHeader(Op.error, error), encodeInt(error)];
      });
      checkBytes(body, ...results, multiEnd);
      if (deniedIndex < 0)
        for (const [i, write] of writes.entries()) this.#checkWriteResult(write, getStat(i));
    });
    return hasReply && this.#record("write", deniedIndex < 0);
  }

  #record(kind: "read" | "write", isAllowed: boolean, sizeBytes = 0): true {
    this.#listener.onOutcome(this, isAllowed ? `allowed ${kind}` : `denied ${kind}`);
    if (isAllowed && sizeBytes === maxValueBytes) this.#listener.onOutcome(this, `1 MB ${kind}`);
    return true;
  }

  #checkWriteResult(write: Write, stat: Buffer): void {
    this.#history.recordVersion(write, this.#checkStat(write.znode, stat));
  }

  /** Returns the znode's version. */
  #checkStat(znode: Znode, stat: Buffer, isWatchSet = false): number {
    assert.ok(stat.length === statBytes, `the stat has ${stat.length} bytes`);
    const version = stat.readInt32BE(32);
    this.#history.recordStat(znode, version, stat);
    this.#checkVersion(znode, version);
    if (isWatchSet || this.options.hasRecursiveWatch) this.#watchedZnodes.add(znode);
    return version;
  }

  #checkVersion(znode: Znode, version: number): void {
    const seenVersion = this.#seenVersions.get(znode) ?? 0;
    assert.ok(version >= seenVersion, `received version ${version} after version ${seenVersion}`);
    assert.ok(version === seenVersion || !this.#watchedZnodes.has(znode), `no event for ${znode.path}`);
    this.#seenVersions.set(znode, version);
  }

  #call(
    description: string,
    { type, body, xid = ++this.lastXid }: RawRequest,
    isAllowed: boolean,
    checkBody: (body: Buffer) => void,
  ): Promise<boolean> {
    return this.#send(Buffer.concat([encodeInt(xid), encodeInt(type), body]), {
      xid,
      description,
      expectedError: isAllowed ? Code.ok : noAuth,
      checkBody: isAllowed ? checkBody : checkBytes,
    });
  }

  #send(packet: Buffer, request: Omit<PendingRequest, "resolve">): Promise<boolean> {
    if (this.#connection === null) return Promise.resolve(false);
    this.#connection.send(packet);
    return new Promise((resolve) => this.#pendingRequests.push({ ...request, resolve }));
  }

  #onPacket(packet: Buffer): void {
    const isEvent = packet.length >= 4 && packet.readInt32BE(0) === Xid.watchEvent;
    const request = isEvent ? undefined : this.#pendingRequests.shift();
    try {
      if (isEvent) return this.#checkEvent(packet.subarray(16));
      assert.ok(request !== undefined, "received a reply without a request");
      if (request.xid !== null) {
        const [xid, error] = [packet.readInt32BE(0), packet.readInt32BE(12)];
        assert.ok(xid === request.xid, `expected xid ${request.xid}, but received ${xid}`);
        assert.ok(
          error === request.expectedError,
          `expected code ${request.expectedError}, but received ${error}`,
        );
      }
      request.checkBody(request.xid === null ? packet : packet.subarray(16));
      request.resolve(true);
    } catch (error) {
      const message = error instanceof Error ? error.message : String(error);
      this.#listener.onViolation(`${this.name}, ${request?.description ?? "unrequested packet"}: ${message}`);
    }
  }

  #checkEvent(body: Buffer): void {
    const znode = znodesByEvent.get(body.toString("hex"));
    if (znode === undefined)
      assert.fail(`unexpected event ${JSON.stringify(body.toString("latin1", 0, 64))}`);
    assert.ok(canRead(this.options.tenant, znode), `an event reveals a change of ${znode.path}`);
    const wasWatched = this.#watchedZnodes.delete(znode);
    assert.ok(wasWatched || this.options.hasRecursiveWatch, `an event without a watch on ${znode.path}`);
    this.#listener.onOutcome(this, "watch event");
  }

  #onClose(): void {
    if (this.sessionId !== 0n) this.#listener.onDisconnect(this);
    this.#connection = null;
    this.sessionId = 0n;
    this.#seenVersions.clear();
    this.#watchedZnodes.clear();
    for (const { resolve } of this.#pendingRequests.splice(0)) resolve(false);
  }
}
