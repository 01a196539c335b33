import { errorCodeName } from "../../../protocol/errorCodes.ts";
import { CreateMode } from "../../../protocol/flags.ts";
import { OpCode, opCodeName } from "../../../protocol/opcodes.ts";
import { CreateRequest, type ACL } from "../../../protocol/records/client.ts";
import type { MultiRequestOp } from "../../../protocol/records/multiRecords.ts";
import { ConnectionLossError, ZooKeeperError } from "../../client/errors.ts";
import { createStreamLink, nodePlatform } from "../../client/node/platform.ts";
import {
  Call,
  type ReplyBody,
  type RequestBody,
  type RequestType,
} from "../../client/session/pendingRequest.ts";
import { ServerConnection } from "../../client/session/serverConnection.ts";
import { getOpPath, sendBatch } from "../../client/subtree/batchOps.ts";
import type { Tree } from "../../core/tree/tree.ts";
import { clearInterval, clearTimeout, delay, setInterval, setTimeout } from "../../node/realTime.ts";
import { ZabraError } from "../../util/zabraError.ts";
import type { ClusterMember } from "../cluster/clusterMember.ts";
import { waitForLeader } from "../cluster/polling.ts";

/** Interval for polling the state of the members. */
const pollIntervalMs = 10;
/**
 * Requested session timeout. The server caps it at maxSessionTimeout, which the test server raises from the
 * usual 20 ticks.
 */
const sessionTimeoutMs = 60_000;

type TargetMember = Pick<ClusterMember, "connectInProcess" | "core" | "runInCore" | "isServing" | "isLeader">;

/** A connection with its own session, and the member that it is connected to. */
interface MemberSession {
  readonly member: TargetMember;
  readonly connection: ServerConnection;
  readonly sessionId: bigint;
}

/** Thrown when the server responds with an error code. */
export class RequestRejectedError extends Error {
  /** A value of `ErrorCode`. */
  readonly code: number;

  constructor(type: number, path: string, code: number) {
    super(`${opCodeName(type)} ${path}: ${errorCodeName(code)}`);
    this.name = "RequestRejectedError";
    this.code = code;
  }
}

/**
 * A superuser client that is not affected by injected faults. It sends writes to the leader, and fails over
 * to the next leader if that server stops. Reads access the in-process tree directly. Requests reject with a
 * `RequestRejectedError`, or with a `ConnectionLossError` if their outcome is unknown.
 */
export class SuperuserClient {
  readonly #members: readonly TargetMember[];
  #session: MemberSession | null = null;
  #connectPromise: Promise<void> | null = null;
  #isClosed = false;

  constructor(members: readonly TargetMember[]) {
    this.#members = members;
  }

  /** Closes the session. */
  close(): void {
    this.#isClosed = true;
    this.#closeSession();
  }

  /**
   * Applies all operations atomically. On failure, rejects with a `RequestRejectedError` for the first
   * operation that failed.
   */
  async write(ops: MultiRequestOp[]): Promise<void> {
    await sendBatch(this.#request.bind(this), ops, {
      toError: (op, code) => new RequestRejectedError(op.type, getOpPath(op), code),
    });
  }

  async setAcl(path: string, acl: ACL[]): Promise<void> {
    await this.#request(OpCode.setACL, path, { path, acl, version: -1 });
  }
  async #request<Type extends RequestType>(
    type: Type,
    path: string,
    record: RequestBody<Type>,
  ): Promise<ReplyBody<Type>> {
    const memberSession = await this.#ensureConnected();
    const call = new Call(type, path, record);
    memberSession.connection.send(call);
    return waitForReply(memberSession, call);
  }

  // ---- in-process access -------------------------------------------------------------------------------

  /**
   * Resolves with the most up-to-date member's tree, which contains every write that any client has seen. The
   * tree may change after the current event-loop iteration.
   */
  async getTree(): Promise<Tree> {
    await this.#waitForLeader();
    const cores = this.#members.flatMap(({ core }) => core ?? []);
    return cores.reduce((newestCore, core) =>
      core.lastProcessedZxid > newestCore.lastProcessedZxid ? core : newestCore,
    ).tree;
  }

  /** Whether a session exists and is not closing. */
  isSessionAlive(sessionId: bigint): boolean {
    return this.#members.some((member) => {
      const session = member.isLeader ? member.core?.sessions.get(sessionId) : undefined;
      return session !== undefined && !session.closing;
    });
  }

  /** Creates an ephemeral znode that is owned by another client's session. */
  async createEphemeralForSession(
    ownerId: bigint,
    path: string,
    data: Uint8Array | null,
    acl: ACL[],
  ): Promise<void> {
    const memberSession = await this.#ensureConnected();
    const { member, connection } = memberSession;
    const record = { path, data, acl, flags: CreateMode.EPHEMERAL };
    const call = new Call(OpCode.create, path, record);
    connection.expectReply(call);
    member.runInCore((core) => {
      const serverConnection = [...core.connections].find(
        ({ sessionId }) => sessionId === memberSession.sessionId,
      );
      if (serverConnection === undefined || core.leaderWrites === null)
        connection.drop(new Error("the server is no longer the leader"));
      else core.leaderWrites.propose(OpCode.create, ownerId, CreateRequest.encode(record), serverConnection);
    });
    await waitForReply(memberSession, call);
  }

  // ---- connection --------------------------------------------------------------------------------------

  /** Resolves with the current leader. */
  async #waitForLeader(): Promise<TargetMember> {
    const leader = await waitForLeader(this.#members, () => this.#isClosed);
    if (this.#isClosed)
      throw new ZabraError("the test server has stopped", "start a new test server", { code: "CONFLICT" });
    if (leader !== undefined) return leader;
    throw new ZabraError(
      "the ensemble has no quorum",
      "start, resume or rejoin enough servers to form a quorum",
      {
        code: "CONFLICT",
      },
    );
  }

  async #ensureConnected(): Promise<MemberSession> {
    for (;;) {
      const member = await this.#waitForLeader();
      if (this.#session?.member === member) return this.#session;
      // Retry after a failure, because the member may have stopped serving.
      this.#connectPromise ??= this.#connect(member)
        .catch(() => delay(pollIntervalMs))
        .finally(() => (this.#connectPromise = null));
      await this.#connectPromise;
    }
  }

  async #connect(member: TargetMember): Promise<void> {
    this.#closeSession();
    const stream = member.connectInProcess();
    const connection = new ServerConnection(
      {
        ...nodePlatform,
        setTimer,
        open: (_, listener) => createStreamLink(stream, listener, (error) => error),
      },
      { host: "", port: 0 },
      sessionTimeoutMs,
      { onEvent: () => {}, onReply: () => {} },
    );
    const request = {
      lastZxidSeen: 0n,
      timeOut: sessionTimeoutMs,
      sessionId: 0n,
      passwd: new Uint8Array(16),
    };
    const { sessionId } = await waitWhileServing(member, connection, connection.open(request, false));
    this.#session = { member, connection, sessionId };
    void connection.ended.then(({ message }) => {
      if (this.#session?.connection === connection) this.#session = null;
      for (const call of connection.takePending()) call.fail(new ConnectionLossError("", message));
    });
    if (this.#isClosed) this.#closeSession();
  }

  /** Closes the session, so that the server removes it immediately and closes its connection. */
  #closeSession(): void {
    const call = new Call(OpCode.closeSession, "", {});
    call.reply.catch(() => {});
    this.#session?.connection.send(call);
    this.#session = null;
  }
}

/** Schedules the ping timer without keeping the process alive. */
function setTimer(ms: number, callback: () => void): () => void {
  const timer = setTimeout(callback, ms).unref();
  return () => clearTimeout(timer);
}

async function waitForReply<Type extends RequestType>(
  { member, connection }: MemberSession,
  call: Call<Type>,
): Promise<ReplyBody<Type>> {
  try {
    return (await waitWhileServing(member, connection, call.reply)).body;
  } catch (error) {
    if (!(error instanceof ZooKeeperError) || error instanceof ConnectionLossError) throw error;
    throw new RequestRejectedError(call.type, call.path, error.code);
  }
}

/**
 * Waits for a response for as long as the member is serving. Polling is needed because a paused member does
 * not close its connections.
 */
async function waitWhileServing<T>(
  member: TargetMember,
  connection: ServerConnection,
  reply: Promise<T>,
): Promise<T> {
  const watchdogTimer = setInterval(() => {
    if (!member.isServing) connection.drop(new Error("the server did not respond"));
  }, pollIntervalMs);
  try {
    return await reply;
  } finally {
    clearInterval(watchdogTimer);
  }
}
