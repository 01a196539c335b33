import { CreateMode } from "../../protocol/flags.ts";
import type { Infer } from "../../protocol/jute/schema.ts";
import { OpCode } from "../../protocol/opcodes.ts";
import type { requestBodies } from "../../protocol/records/bodiesByOpcode.ts";
import type { ACL } from "../../protocol/records/client.ts";
import { openAcl } from "./coreClient.ts";
import { requestFrame } from "./coreFrames.ts";
import { frame, int, RawClient, text } from "./rawClient.ts";

const bytes = (value: string): Uint8Array => Buffer.from(value);
const own: ACL[] = [{ perms: 31, id: { scheme: "auth", id: "" } }];

/** A client that waits for each reply before it sends the next request. */
class Stepper {
  readonly #client: RawClient;
  #xid = 0;

  constructor(client: RawClient) {
    this.#client = client;
  }

  static async open(port: number, timeoutMs = 30_000): Promise<Stepper> {
    const client = await RawClient.open(port);
    await client.connect(timeoutMs);
    return new Stepper(client);
  }

  async ask<K extends keyof typeof requestBodies>(
    type: K,
    body: Infer<(typeof requestBodies)[K]>,
  ): Promise<void> {
    this.#client.socket.write(frame(Buffer.from(requestFrame(type, ++this.#xid, body))));
    await this.#client.next();
  }

  async create(path: string | null, flags: number = CreateMode.PERSISTENT, acl = openAcl): Promise<void> {
    await this.ask(OpCode.create, { path, data: null, acl, flags });
  }

  async raw(type: number, ...body: readonly Buffer[]): Promise<void> {
    this.#client.send(++this.#xid, type, ...body);
    await this.#client.next();
  }

  async auth(scheme: string, data: string): Promise<void> {
    this.#client.send(-4, OpCode.auth, int(0), text(scheme), text(data));
    await this.#client.next();
  }

  /** Closes the session, waits for the reply, and then closes the connection. */
  async end(): Promise<void> {
    await this.ask(OpCode.closeSession, {});
    this.#client.close();
  }

  /** Disconnects without closing the session, so that the session expires. */
  leave(): void {
    this.#client.close();
  }

  /** Waits until a znode is deleted. */
  async gone(path: string): Promise<void> {
    await this.ask(OpCode.exists, { path, watch: true });
    await this.#client.next();
  }
}

/**
 * Sends requests that produce every kind of audit log line, including those for rejected writes. The server
 * must have extendedTypesEnabled set.
 */
export async function auditSteps(port: number): Promise<void> {
  const one = await Stepper.open(port);
  await creates(one);
  await changes(one);
  await multis(one);
  await refusals(one);
  const other = await Stepper.open(port);
  await one.auth("digest", "alice:secret-of-alice");
  await one.create("/alice", CreateMode.EPHEMERAL, own);
  await one.ask(OpCode.setACL, { path: "/alice", acl: own, version: -1 });
  await other.ask(OpCode.setData, { path: "/alice", data: bytes("x"), version: -1 });
  await other.create("/b", CreateMode.EPHEMERAL);
  await other.ask(OpCode.getData, { path: "/b", watch: false });
  await other.ask(OpCode.sync, { path: "/" });
  await one.end();
  const expiring = await Stepper.open(port, 1);
  await expiring.create("/expires", CreateMode.EPHEMERAL);
  expiring.leave();
  await other.gone("/expires");
  await other.end();
}

async function creates(client: Stepper): Promise<void> {
  await client.create("/a");
  await client.create("/a");
  await client.create("/missing/a", CreateMode.EPHEMERAL);
  await client.create("/a/s-", CreateMode.PERSISTENT_SEQUENTIAL);
  await client.create("/a/es-", CreateMode.EPHEMERAL_SEQUENTIAL);
  await client.ask(OpCode.create2, { path: "/a/two", data: bytes("2"), acl: openAcl, flags: 0 });
  await client.ask(OpCode.createContainer, { path: "/a/c", data: null, acl: openAcl, flags: 4 });
  const ttl = { data: null, acl: openAcl, ttl: 1_000_000n };
  await client.ask(OpCode.createTTL, { path: "/a/ttl", flags: 5, ...ttl });
  await client.ask(OpCode.createTTL, { path: "/a/ttl-", flags: 6, ...ttl });
  await client.ask(OpCode.createTTL, { path: "/a/none", flags: 5, ...ttl, ttl: -5n });
}

async function changes(client: Stepper): Promise<void> {
  await client.ask(OpCode.setData, { path: "/a", data: bytes("x"), version: -1 });
  await client.ask(OpCode.setData, { path: "/a", data: bytes("x"), version: 77 });
  await client.ask(OpCode.setData, { path: "/missing", data: bytes("x"), version: -1 });
  const acl: ACL[] = [
    ...openAcl,
    { perms: 1, id: { scheme: "ip", id: "10.0.0.0/8" } },
    { perms: 6, id: { scheme: "digest", id: "bob:XsYtpmWm5EQm7Sy9uZ4ZQYkQvEo=" } },
  ];
  await client.ask(OpCode.setACL, { path: "/a/c", acl, version: -1 });
  await client.ask(OpCode.setACL, { path: "/missing", acl: openAcl, version: -1 });
  await client.ask(OpCode.setACL, { path: "/a/c", acl: [], version: -1 });
  await client.ask(OpCode.setACL, { path: "/a/c", acl: null, version: -1 });
  await client.ask(OpCode.delete, { path: "/a/two", version: -1 });
  await client.ask(OpCode.delete, { path: "/a", version: -1 });
  await client.ask(OpCode.delete, { path: "/missing", version: -1 });
}

async function multis(client: Stepper): Promise<void> {
  const node = { data: null, acl: openAcl };
  await client.ask(OpCode.multi, [
    { type: OpCode.create, record: { path: "/m", flags: 0, ...node } },
    { type: OpCode.create2, record: { path: "/m/s-", flags: 2, ...node } },
    { type: OpCode.createContainer, record: { path: "/m/c", flags: 4, ...node } },
    { type: OpCode.createTTL, record: { path: "/m/ttl", flags: 5, ...node, ttl: 1_000_000n } },
    { type: OpCode.setData, record: { path: "/m", data: bytes("x"), version: -1 } },
    { type: OpCode.check, record: { path: "/m", version: -1 } },
    { type: OpCode.create, record: { path: "/m/e", flags: 1, ...node } },
    { type: OpCode.delete, record: { path: "/m/e", version: -1 } },
    { type: OpCode.create, record: { path: "/m/e", flags: 0, ...node } },
  ]);
  await client.ask(OpCode.multi, [
    { type: OpCode.create, record: { path: "/n", flags: 0, ...node } },
    { type: OpCode.delete, record: { path: "/missing", version: -1 } },
    { type: OpCode.create, record: { path: "/o", flags: 0, ...node } },
  ]);
  await client.ask(OpCode.multi, []);
  await client.raw(OpCode.multi, int(1), Buffer.of(0), int(-1), text("/cut"));
}

async function refusals(client: Stepper): Promise<void> {
  await client.create("no-slash");
  await client.create("");
  await client.create(null);
  await client.create("/flags", 99);
  await client.create("/no-acl", 0, []);
  await client.create("/back\\slash and = and ü", CreateMode.PERSISTENT);
  await client.raw(OpCode.create, int(7));
  await client.raw(OpCode.delete);
  await client.ask(OpCode.reconfig, {
    joiningServers: "server.9=x:1:2",
    leavingServers: null,
    newMembers: null,
    curConfigId: -1n,
  });
}

/**
 * Replaces the parts of audit lines that vary between runs with placeholders: timestamps, session IDs and the
 * server's user name. Also masks password hashes, which ZooKeeper logs and Zabra omits.
 */
export function comparableAudit(lines: readonly string[]): string[] {
  const sessions: string[] = [];
  return lines.map((line) =>
    line
      .replace(/^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d,\d{3}/, "<TIME>")
      .replace(/\bsession=(0x[0-9a-f]+)/, (_, id: string) => {
        if (!sessions.includes(id)) sessions.push(id);
        return `session=<SESSION_${sessions.indexOf(id) + 1}>`;
      })
      .replace(/\buser=\S+(?=\toperation=(?:server|ephemeral))/, "user=<USER>")
      .replace(/(digest:\w+:)[\w+/]{27}=/g, "$1x"),
  );
}
