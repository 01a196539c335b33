import {
  Code,
  CreateFlags,
  encodeAcl,
  Op,
  openAcl,
  RawClient,
  requests,
} from "../../test/harness/rawClient.ts";
import type { ZnodeDump } from "./dumpTree.ts";

/**
 * An ACL that denies the writer all access to the znode. The writer can still delete the znode, because the
 * parent's ACL allows it.
 */
const restrictedAcl = encodeAcl([31, "digest", "bob:x="], [1, "ip", "10.0.0.1"]);
const maxTrackedNodes = 1000;

/** A server has lost or altered an acknowledged write or a session. Retrying must never hide this error. */
export class DataLossError extends Error {}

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
  #sentCount = 0;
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
      throw new DataLossError(
        `${this.name}: the server does not know session 0x${this.#sessionId.toString(16)}`,
      );
    }
    if (!isNewSession && client.timeoutMs !== this.#timeoutMs)
      throw new DataLossError(
        `${this.name}: the session timeout was ${this.#timeoutMs} ms, but is now ${client.timeoutMs} ms`,
      );
    this.#sessionId = client.sessionId;
    this.#timeoutMs = client.timeoutMs;
    this.#password = client.password;
    this.#client = client;
    if (this.#hasCreatedBaseNodes) return;
    // The znodes may already exist if an earlier connection was lost before the reply arrived.
    await client.execute(requests.create(`/${this.name}`), Code.nodeExists);
    await client.execute(requests.create(this.counterPath, "0"), Code.nodeExists);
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
      if (request.shouldFail && reply.body.readInt32BE(0) !== Op.error)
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
    const client = await RawClient.openSession(port, 600_000);
    await client.create(path, "gone", CreateFlags.ephemeral);
    await client.closeSession();
    client.close();
    return path;
  }

  #send(client: RawClient, pending: readonly PendingRequest[]): PendingRequest {
    const sequence = ++this.#sentCount;
    // Above `maxTrackedNodes`, favor deletes over creates so that the tree does not keep growing in a long
    // run.
    const shouldDelete = this.expectedZnodes.size > maxTrackedNodes && this.#random() < 0.5;
    const choice = shouldDelete ? 0 : Math.floor(this.#random() * 10);
    // Pick only znodes with no in-flight request, because only their current state is known.
    const busyPaths = new Set(pending.map(({ path }) => path));
    const idleZnode = choice < 4 ? this.#pickIdleZnode(busyPaths) : null;
    if (idleZnode === null) return this.#sendCreateOrIncrement(client, sequence, choice);
    const [path, expected] = idleZnode;
    const data = `${this.name} ${sequence}`;
    if (choice === 0) {
      client.submit(requests.delete(path));
      return { path, expected: null, shouldFail: false, counter: null };
    }
    if (choice === 1 && expected.acl === openAcl) {
      client.submit(requests.setACL(path, restrictedAcl));
      return { path, expected: { ...expected, acl: restrictedAcl }, shouldFail: false, counter: null };
    }
    if (choice === 2) {
      // The version check that follows the delete fails, so the delete must be rolled back.
      client.submit(requests.multi([requests.delete(path), requests.check(this.counterPath, -7)]));
      return { path, expected, shouldFail: true, counter: null };
    }
    if (expected.acl !== openAcl) return this.#sendCreateOrIncrement(client, sequence, 9);
    client.submit(requests.setData(path, data));
    return { path, expected: { ...expected, data }, shouldFail: false, counter: null };
  }

  #sendCreateOrIncrement(client: RawClient, sequence: number, choice: number): PendingRequest {
    const path = `/${this.name}/n${this.#createdCount++}`;
    const data = `${this.name} ${sequence}`;
    const acl = choice % 2 === 0 ? openAcl : restrictedAcl;
    const flags = choice === 4 ? CreateFlags.ephemeral : CreateFlags.persistent;
    const create = requests.create(path, data, flags, acl);
    const pending = {
      path,
      expected: { data, acl, isEphemeral: choice === 4 },
      shouldFail: false,
      counter: null,
    };
    if (choice >= 8) {
      const counter = ++this.sentCounter;
      const increment = requests.setData(this.counterPath, String(counter));
      if (choice === 9) {
        client.submit(increment);
        return { ...pending, path: this.counterPath, counter };
      }
      client.submit(requests.multi([create, increment]));
      return { ...pending, counter };
    }
    if (choice === 5 && this.#hasExtendedTypes)
      client.submit(requests.createTTL(path, data, 3_600_000n, acl));
    else if (choice === 6 && this.#hasExtendedTypes)
      client.submit(requests.createContainer(path, data, CreateFlags.container, acl));
    else client.submit(create);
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

/**
 * Verifies a tree against a writer's acknowledged writes: no acknowledged write may be lost or rolled back,
 * and the tree may not contain anything that was never requested. Requests that were in flight during the
 * crash may or may not have been applied, so the writer's expected state for those paths is updated from the
 * tree.
 */
export function verifyWriter(writer: Writer, tree: ReadonlyMap<string, ZnodeDump>, zxid: bigint): void {
  if (zxid < writer.lastZxid)
    throw new DataLossError(`the tree is at zxid ${zxid}, but ${writer.lastZxid} was acknowledged`);
  for (const [path, expected] of writer.expectedZnodes) {
    if (!writer.uncertainPaths.has(path)) verifyNode(writer, path, expected, tree.get(path));
  }
  for (const [path, actual] of tree) {
    if (
      !path.startsWith(`/${writer.name}/`) ||
      path === writer.counterPath ||
      writer.expectedZnodes.has(path)
    )
      continue;
    if (!writer.uncertainPaths.has(path))
      throw new DataLossError(`${path} exists with data ${actual.data}, but was deleted or never created`);
  }
  reconcileUncertainWrites(writer, tree);
  const counter = Number(tree.get(writer.counterPath)?.data);
  if (!(counter >= writer.counter && counter <= writer.sentCounter)) {
    throw new DataLossError(`${writer.counterPath} is ${counter}, but ${writer.counter} was acknowledged`);
  }
  writer.counter = counter;
}

function verifyNode(
  writer: Writer,
  path: string,
  expected: ExpectedZnode,
  actual: ZnodeDump | undefined,
): void {
  if (actual === undefined)
    throw new DataLossError(`${path} was acknowledged with data ${expected.data}, but is missing`);
  if (actual.data !== expected.data)
    throw new DataLossError(
      `${path} was acknowledged with data ${expected.data}, but has data ${actual.data}`,
    );
  if (!actual.acl.equals(expected.acl))
    throw new DataLossError(`${path} has lost its ACL: ${actual.acl.toString("latin1")}`);
  const expectedOwner = expected.isEphemeral ? writer.sessionId : 0n;
  if (actual.ephemeralOwner !== expectedOwner) {
    throw new DataLossError(
      `${path} belongs to session 0x${actual.ephemeralOwner.toString(16)}, expected 0x${expectedOwner.toString(16)}`,
    );
  }
}

function reconcileUncertainWrites(writer: Writer, tree: ReadonlyMap<string, ZnodeDump>): void {
  for (const path of writer.uncertainPaths) {
    const actual = tree.get(path);
    if (path === writer.counterPath) continue;
    if (actual === undefined) writer.expectedZnodes.delete(path);
    else {
      const previous = writer.expectedZnodes.get(path);
      const acl = previous !== undefined && previous.acl.equals(actual.acl) ? previous.acl : actual.acl;
      writer.expectedZnodes.set(path, { data: actual.data, acl, isEphemeral: actual.ephemeralOwner !== 0n });
    }
  }
  writer.uncertainPaths.clear();
}
