import { encodeInt, encodeLong, encodeString, openAcl, RawClient } from "../../../test/harness/rawClient.ts";

const opCodes = {
  create: 1,
  delete: 2,
  setData: 5,
  setACL: 7,
  check: 13,
  multi: 14,
  createContainer: 19,
  createTTL: 21,
  closeSession: -11,
} as const;
/**
 * An ACL that denies the writer all access to the znode. The writer can still delete the znode, because the
 * parent's ACL allows it.
 */
const restrictedAcl = Buffer.concat([
  encodeInt(2),
  encodeInt(31),
  encodeString("digest"),
  encodeString("bob:x="),
  encodeInt(1),
  encodeString("ip"),
  encodeString("10.0.0.1"),
]);
const errorOpCode = -1;
const nodeExistsErrorCode = -110;
const maxTrackedNodes = 1000;

/** The last acknowledged state of a znode. */
export interface ExpectedZnode {
  readonly data: string;
  readonly acl: Buffer;
  readonly isEphemeral: boolean;
}

/**
 * An in-flight request. `expected` is the state of `path` once the request is acknowledged, or null for a
 * delete.
 */
interface PendingRequest {
  readonly path: string;
  readonly expected: ExpectedZnode | null;
  /**
   * True for a multi that is expected to fail. The failure is reported in the reply body, and the reply
   * header has no error.
   */
  readonly shouldFail: boolean;
  /** The counter value that this request sets, if any. */
  readonly counter: number | null;
}

/**
 * A session that writes under its own parent znode as fast as the server responds, and records which writes
 * were acknowledged. The workload creates, updates and deletes znodes of all types, changes ACLs, sends
 * successful and failing multis, and increments a counter.
 */
export class Writer {
  readonly name: string;
  /** All znodes under `/<name>` that must exist. */
  readonly expectedZnodes = new Map<string, ExpectedZnode>();
  /** Paths of requests that never received a reply, so their outcome is unknown. */
  readonly uncertainPaths = new Set<string>();
  /** Highest counter value acknowledged. */
  counter = 0;
  /** Highest counter value sent. */
  sentCounter = 0;
  lastZxid = 0n;
  ackedCount = 0;
  #client: RawClient | null = null;
  #sessionId = 0n;
  #timeoutMs = 0;
  #password: Buffer = Buffer.alloc(16);
  #createdCount = 0;
  #hasCreatedBaseNodes = false;
  #xid = 0;
  readonly #random: () => number;
  readonly #hasExtendedTypes: boolean;

  /**
   * If `hasExtendedTypes` is false, the writer creates no container or TTL znodes, which older servers do not
   * support.
   */
  constructor(name: string, random: () => number, hasExtendedTypes = true) {
    this.name = name;
    this.#random = random;
    this.#hasExtendedTypes = hasExtendedTypes;
  }

  get sessionId(): bigint {
    return this.#sessionId;
  }

  get counterPath(): string {
    return `/${this.name}/counter`;
  }

  /** Connects to the server. Later calls resume the same session, and throw if the session has expired. */
  async connect(port: number): Promise<void> {
    const client = await RawClient.open(port);
    const isNewSession = this.#sessionId === 0n;
    if (!(await client.connect(600_000, this.#sessionId, this.#password)))
      throw new Error(`${this.name}: the server closed the connection`);
    if (client.sessionId === 0n) {
      throw new Error(`${this.name}: the server does not know session 0x${this.#sessionId.toString(16)}`);
    }
    if (!isNewSession && client.timeoutMs !== this.#timeoutMs)
      throw new Error(
        `${this.name}: the session timeout was ${this.#timeoutMs} ms, but is now ${client.timeoutMs} ms`,
      );
    this.#sessionId = client.sessionId;
    this.#timeoutMs = client.timeoutMs;
    this.#password = client.password;
    this.#client = client;
    if (this.#hasCreatedBaseNodes) return;
    for (const [path, data] of [
      [`/${this.name}`, ""],
      [this.counterPath, "0"],
    ]) {
      const reply = await client.request(
        1,
        opCodes.create,
        encodeString(path),
        encodeString(data),
        openAcl,
        encodeInt(0),
      );
      // The znode may already exist if an earlier connection was lost before the reply arrived.
      if (reply.err !== 0 && reply.err !== nodeExistsErrorCode)
        throw new Error(`creating ${path} failed with error ${reply.err}`);
    }
    this.#hasCreatedBaseNodes = true;
  }

  /** Keeps `maxInFlight` requests in flight until the connection is lost. Throws on an invalid reply. */
  async write(maxInFlight: number): Promise<void> {
    const client = this.#client;
    if (client === null) return;
    const pending: PendingRequest[] = [];
    const send = (): void => void pending.push(this.#send(client, pending));
    for (let i = 0; i < maxInFlight; i++) send();
    for (let reply = await client.next(); reply !== null; reply = await client.next()) {
      const request = pending.shift();
      if (request === undefined) throw new Error(`${this.name}: received a reply with no pending request`);
      if (reply.err !== 0) throw new Error(`${this.name}: error ${reply.err} for ${request.path}`);
      if (request.shouldFail && reply.body.readInt32BE(0) !== errorOpCode)
        throw new Error(`${this.name}: a multi with a failing version check deleted ${request.path}`);
      this.lastZxid = reply.zxid;
      this.ackedCount++;
      this.#recordAck(request);
      send();
    }
    for (const { path } of pending) this.uncertainPaths.add(path);
    client.close();
    this.#client = null;
  }

  /** Closes the connection, which causes `write` to return. */
  disconnect(): void {
    this.#client?.close();
  }

  #recordAck({ path, expected, shouldFail, counter }: PendingRequest): void {
    if (shouldFail) return;
    if (counter !== null) this.counter = counter;
    if (path === this.counterPath) return;
    if (expected === null) this.expectedZnodes.delete(path);
    else this.expectedZnodes.set(path, expected);
  }

  /**
   * Creates an ephemeral znode in a new session and closes the session gracefully. Returns the path of the
   * znode, which the server must have deleted.
   */
  async createAndCloseSession(port: number): Promise<string> {
    const path = `/${this.name}/closed${this.#createdCount++}`;
    const client = await RawClient.open(port);
    await client.connect(600_000);
    const createReply = await client.request(
      1,
      opCodes.create,
      encodeString(path),
      encodeString("gone"),
      openAcl,
      encodeInt(1),
    );
    const closeReply = await client.request(2, opCodes.closeSession);
    if (createReply.err !== 0 || closeReply.err !== 0)
      throw new Error(
        `${path}: create returned ${createReply.err} and closeSession returned ${closeReply.err}`,
      );
    client.close();
    return path;
  }

  #send(client: RawClient, pending: readonly PendingRequest[]): PendingRequest {
    const xid = ++this.#xid;
    // Above `maxTrackedNodes`, favor deletes over creates so that the tree does not keep growing in a long
    // run.
    const shouldDelete = this.expectedZnodes.size > maxTrackedNodes && this.#random() < 0.5;
    const choice = shouldDelete ? 0 : Math.floor(this.#random() * 10);
    // Pick only znodes with no in-flight request, because only their current state is known.
    const busyPaths = new Set(pending.map(({ path }) => path));
    const idleZnode = choice < 4 ? this.#pickIdleZnode(busyPaths) : null;
    if (idleZnode === null) return this.#sendCreateOrIncrement(client, xid, choice);
    const [path, expected] = idleZnode;
    const data = `${this.name} ${xid}`;
    if (choice === 0) {
      client.send(xid, opCodes.delete, encodeString(path), encodeInt(-1));
      return { path, expected: null, shouldFail: false, counter: null };
    }
    if (choice === 1 && expected.acl === openAcl) {
      client.send(xid, opCodes.setACL, encodeString(path), restrictedAcl, encodeInt(-1));
      return { path, expected: { ...expected, acl: restrictedAcl }, shouldFail: false, counter: null };
    }
    if (choice === 2) {
      // The version check that follows the delete fails, so the delete must be rolled back.
      const deleteOp = encodeMultiOp(opCodes.delete, encodeString(path), encodeInt(-1));
      client.send(
        xid,
        opCodes.multi,
        deleteOp,
        encodeMultiOp(opCodes.check, encodeString(this.counterPath), encodeInt(-7)),
        multiTerminator,
      );
      return { path, expected, shouldFail: true, counter: null };
    }
    if (expected.acl !== openAcl) return this.#sendCreateOrIncrement(client, xid, 9);
    client.send(xid, opCodes.setData, encodeString(path), encodeString(data), encodeInt(-1));
    return { path, expected: { ...expected, data }, shouldFail: false, counter: null };
  }

  #sendCreateOrIncrement(client: RawClient, xid: number, choice: number): PendingRequest {
    const path = `/${this.name}/n${this.#createdCount++}`;
    const data = `${this.name} ${xid}`;
    const acl = choice % 2 === 0 ? openAcl : restrictedAcl;
    const createFields = [encodeString(path), encodeString(data), acl];
    const pending = {
      path,
      expected: { data, acl, isEphemeral: choice === 4 },
      shouldFail: false,
      counter: null,
    };
    if (choice >= 8) {
      const counter = ++this.sentCounter;
      const setFields = [encodeString(this.counterPath), encodeString(String(counter)), encodeInt(-1)];
      if (choice === 9) {
        client.send(xid, opCodes.setData, ...setFields);
        return { ...pending, path: this.counterPath, counter };
      }
      client.send(
        xid,
        opCodes.multi,
        encodeMultiOp(opCodes.create, ...createFields, encodeInt(0)),
        encodeMultiOp(opCodes.setData, ...setFields),
        multiTerminator,
      );
      return { ...pending, counter };
    }
    if (choice === 5 && this.#hasExtendedTypes)
      client.send(xid, opCodes.createTTL, ...createFields, encodeInt(5), encodeLong(3_600_000n));
    else if (choice === 6 && this.#hasExtendedTypes)
      client.send(xid, opCodes.createContainer, ...createFields, encodeInt(4));
    else client.send(xid, opCodes.create, ...createFields, encodeInt(choice === 4 ? 1 : 0));
    return pending;
  }

  /**
   * Picks one of the oldest znodes without an in-flight request. This is cheap because the map is in creation
   * order.
   */
  #pickIdleZnode(busyPaths: ReadonlySet<string>): [string, ExpectedZnode] | null {
    let skipCount = Math.floor(this.#random() * 20);
    for (const entry of this.expectedZnodes) {
      if (busyPaths.has(entry[0]) || skipCount-- > 0) continue;
      return entry;
    }
    return null;
  }
}

function encodeMultiOp(type: number, ...body: readonly Buffer[]): Buffer {
  return Buffer.concat([encodeInt(type), Buffer.of(0), encodeInt(-1), ...body]);
}

const multiTerminator = Buffer.concat([encodeInt(-1), Buffer.of(1), encodeInt(-1)]);
