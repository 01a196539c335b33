import { ZabraError } from "../../core/zabraError.ts";
import { errorCodeName } from "../../../protocol/errors.ts";
import { CreateMode } from "../../../protocol/flags.ts";
import { OpCode, opCodeName } from "../../../protocol/opcodes.ts";
import { CreateRequest, type ACL } from "../../../protocol/records/client.ts";
import type { MultiRequestOp } from "../../../protocol/records/multiRecords.ts";
import { Call, type AskedType, type RecordOf, type ReplyOf } from "../../client/call.ts";
import { linkOver, nodeWorld } from "../../client/node/nodeWorld.ts";
import { ServerConnection } from "../../client/serverConnection.ts";
import { ConnectionLossError, ZooKeeperError } from "../../client/zooKeeperErrors.ts";
import type { Tree } from "../../core/tree/tree.ts";
import { clearInterval, clearTimeout, delay, setInterval, setTimeout } from "../../node/realTime.ts";
import type { EngineMember } from "../engine/engineMember.ts";
import { untilLed } from "../engine/until.ts";

/** Pause between two looks at the members. */
const lookMs = 10;
/** The server grants at most 20 ticks of it. */
const sessionTimeoutMs = 60_000;

type Member = Pick<EngineMember, "connectInside" | "core" | "input" | "isServing" | "isLeader">;

/** A connection with a session of its own, and the member at its other end. */
interface Link {
  readonly member: Member;
  readonly connection: ServerConnection;
  readonly sessionId: bigint;
}

/** An answer with an error code. */
export class RefusedRequest extends Error {
  /** A value of `ErrorCode`. */
  readonly code: number;

  constructor(type: number, path: string, code: number) {
    super(`${opCodeName(type)} ${path}: ${errorCodeName(code)}`);
    this.name = "RefusedRequest";
    this.code = code;
  }
}

/**
 * A client that may write everything, and that no fault strikes. It asks the leader, and finds the next one
 * when that one stops. Reads need no requests: the tree is in this process. Its requests reject with a
 * `RefusedRequest`, or with a `ConnectionLossError` if it cannot know whether they were carried out.
 */
export class SuperClient {
  readonly #members: readonly Member[];
  #link: Link | null = null;
  #opening: Promise<void> | null = null;
  #isClosed = false;

  constructor(members: readonly Member[]) {
    this.#members = members;
  }

  /** Ends the session. */
  close(): void {
    this.#isClosed = true;
    this.#leave();
  }

  /** Carries out all operations, or none. Then it rejects with the `RefusedRequest` of the first refusal. */
  async write(ops: MultiRequestOp[]): Promise<void> {
    const [{ type, record }] = ops;
    const path = record.path ?? "";
    // A request of its own may have as much data as a client's. A check has to stand in a multi.
    if (ops.length === 1 && type !== OpCode.check) return void (await this.#ask(type, path, record));
    const results = await this.#ask(OpCode.multi, path, ops);
    for (const [at, result] of results.entries())
      if (result.type === OpCode.error && result.record.err !== 0)
        throw new RefusedRequest(ops[at].type, ops[at].record.path ?? "", result.record.err);
  }

  async setAcl(path: string, acl: ACL[]): Promise<void> {
    await this.#ask(OpCode.setACL, path, { path, acl, version: -1 });
  }
  async #ask<Type extends AskedType>(
    type: Type,
    path: string,
    record: RecordOf<Type>,
  ): Promise<ReplyOf<Type>> {
    const link = await this.#connected();
    const call = new Call(type, path, record);
    link.connection.send(call);
    return answerOf(link, call);
  }

  // ---- what no client can do ---------------------------------------------------------------------------

  /** Resolves with a tree that has every write that a client knows of. It stands still in this turn only. */
  async tree(): Promise<Tree> {
    await this.#leader();
    const cores = this.#members.flatMap(({ core }) => core ?? []);
    return cores.reduce((newest, core) => (core.lastProcessedZxid > newest.lastProcessedZxid ? core : newest))
      .tree;
  }

  /** Tells whether a session exists and is not being closed. */
  isAlive(session: bigint): boolean {
    return this.#members.some((member) => {
      const found = member.isLeader ? member.core?.sessions.get(session) : undefined;
      return found !== undefined && !found.closing;
    });
  }

  /** Creates an ephemeral znode that belongs to the session of somebody else. */
  async createFor(session: bigint, path: string, data: Uint8Array | null, acl: ACL[]): Promise<void> {
    const link = await this.#connected();
    const { member, connection } = link;
    const record = { path, data, acl, flags: CreateMode.EPHEMERAL };
    const call = new Call(OpCode.create, path, record);
    connection.expect(call);
    member.input((core) => {
      const own = [...core.connections].find(({ sessionId }) => sessionId === link.sessionId);
      if (own === undefined || core.leaderWrites === null)
        connection.drop(new Error("the server leads no longer"));
      else core.leaderWrites.propose(OpCode.create, session, CreateRequest.encode(record), own);
    });
    await answerOf(link, call);
  }

  // ---- connection --------------------------------------------------------------------------------------

  /** Resolves with the member that decides on writes. */
  async #leader(): Promise<Member> {
    const leader = await untilLed(this.#members, () => this.#isClosed);
    if (this.#isClosed)
      throw new ZabraError("the test server has stopped", "start another one", { code: "CONFLICT" });
    if (leader !== undefined) return leader;
    throw new ZabraError("too few servers work together", "start, resume or rejoin some of them", {
      code: "CONFLICT",
    });
  }

  async #connected(): Promise<Link> {
    for (;;) {
      const member = await this.#leader();
      if (this.#link?.member === member) return this.#link;
      // The member may serve no longer.
      this.#opening ??= this.#connect(member)
        .catch(() => delay(lookMs))
        .finally(() => (this.#opening = null));
      await this.#opening;
    }
  }

  async #connect(member: Member): Promise<void> {
    this.#leave();
    const stream = member.connectInside();
    const connection = new ServerConnection(
      { ...nodeWorld, after, open: (_, events) => linkOver(stream, events, (error) => error) },
      { host: "", port: 0 },
      sessionTimeoutMs,
      { onEvent: () => {}, onAnswer: () => {} },
    );
    const request = {
      lastZxidSeen: 0n,
      timeOut: sessionTimeoutMs,
      sessionId: 0n,
      passwd: new Uint8Array(16),
    };
    const { sessionId } = await whileServing(member, connection, connection.open(request, false));
    this.#link = { member, connection, sessionId };
    void connection.ended.then(({ message }) => {
      if (this.#link?.connection === connection) this.#link = null;
      for (const call of connection.takeUnanswered()) call.fail(new ConnectionLossError("", message));
    });
    if (this.#isClosed) this.#leave();
  }

  /** Ends the session, so that the server forgets it at once and closes its connection. */
  #leave(): void {
    const call = new Call(OpCode.closeSession, "", {});
    call.answer.catch(() => {});
    this.#link?.connection.send(call);
    this.#link = null;
  }
}

/** The timer of the pings does not keep the process alive. */
function after(ms: number, run: () => void): () => void {
  const timer = setTimeout(run, ms).unref();
  return () => clearTimeout(timer);
}

async function answerOf<Type extends AskedType>(
  { member, connection }: Link,
  call: Call<Type>,
): Promise<ReplyOf<Type>> {
  try {
    return (await whileServing(member, connection, call.answer)).body;
  } catch (error) {
    if (!(error instanceof ZooKeeperError) || error instanceof ConnectionLossError) throw error;
    throw new RefusedRequest(call.type, call.path, error.code);
  }
}

/** Waits for an answer as long as the member serves. One that stands still does not close its connections. */
async function whileServing<T>(member: Member, connection: ServerConnection, answer: Promise<T>): Promise<T> {
  const watchdog = setInterval(() => {
    if (!member.isServing) connection.drop(new Error("the server did not answer"));
  }, lookMs);
  try {
    return await answer;
  } finally {
    clearInterval(watchdog);
  }
}
