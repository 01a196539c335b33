import { JuteReader } from "../../../../protocol/jute/reader.ts";
import { JuteWriter } from "../../../../protocol/jute/writer.ts";
import { formatHex } from "../../../../protocol/longs.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import { Stat } from "../../../../protocol/records/client.ts";
import type { AccessControl } from "../../auth/accessControl.ts";
import { withoutAliases } from "../../auth/authId.ts";
import { aclText } from "../../auth/aclText.ts";
import { javaTrim } from "../../java/javaTrim.ts";
import { noNode } from "../../tree/nodeRef.ts";
import type { Tree } from "../../tree/tree.ts";
import { txnPaths, type TxnOp } from "../../writes/txnOp.ts";
import type { ClientConnection } from "../clients/clientConnection.ts";
import type { Proposal } from "../pipeline/proposal.ts";
import type { ServerState } from "../serverState.ts";
import { auditLine, type AuditFields, type AuditLog } from "./auditLine.ts";
import { auditedOperations, readAuditedBody, type AuditedBody } from "./auditedRequest.ts";

/** A client's write whose transaction is not committed yet. */
interface AuditedRequest {
  readonly cxid: number;
  readonly client: Pick<AuditFields, "session" | "user" | "ip">;
  readonly body: AuditedBody;
}

const ephemeralDeletion = "ephemeralZNodeDeletionOnSessionCloseOrExpire";

/**
 * Writes audit log entries for writes from this server's clients and for ephemeral nodes deleted when a
 * session ends (AuditHelper, DataTree.deleteNodes). Each write is tracked from its request until its
 * transaction commits, even if the client disconnects in the meantime.
 */
export class AuditTrail {
  readonly #log: AuditLog;
  readonly #access: AccessControl;
  readonly #tree: Tree;
  readonly #isLearner: boolean;
  /** In-flight writes by session, oldest first. */
  readonly #waiting = new Map<bigint, AuditedRequest[]>();

  constructor(log: AuditLog, { options, tree, role }: ServerState) {
    this.#log = log;
    this.#access = options.access;
    this.#tree = tree;
    this.#isLearner = role.kind === "learner";
  }

  /**
   * Tracks a client write until its transaction commits. If the leader cannot decode the request, there is no
   * transaction and the entry is written immediately. `reader` must be positioned at the start of the body
   * and is not advanced.
   */
  asked(
    connection: ClientConnection,
    cxid: number,
    type: number,
    reader: JuteReader,
    isDecodable: boolean,
  ): void {
    const body = readAuditedBody(type, reader);
    if (body === null) return;
    const { sessionId, origin } = connection;
    const client = { session: formatHex(sessionId), user: this.#users(connection), ip: origin.remoteAddress };
    const request = { cxid, client, body };
    if (!isDecodable) {
      // ZooKeeper fails on an undecodable multi before it writes an entry.
      if (type !== OpCode.multi && !connection.stale) this.#failed(request);
      return;
    }
    // A leader does not respond to a forwarded request that it cannot decode.
    if (this.#isLearner && !body.isWhole) return;
    const others = this.#waiting.get(sessionId);
    if (others === undefined) this.#waiting.set(sessionId, [request]);
    else others.push(request);
  }

  /**
   * Writes the entries for a transaction. Called immediately before the transaction is applied to the tree.
   */
  commits({ op, clientId, cxid, requestType, refusal, connection }: Proposal): void {
    if (op.type === OpCode.closeSession) {
      this.#waiting.delete(clientId);
      return this.#sessionEnds(clientId, op.record?.paths2Delete ?? []);
    }
    // A leader running an earlier Zabra release deletes a long list of ephemerals in several multis with
    // session ID 0.
    if (op.type === OpCode.multi && clientId === 0n) return this.#endBegins(op.record);
    if (op.type === OpCode.createSession) return;
    // On a leader, a write from a learner may have the same session and cxid as a write from a local client.
    if (!this.#isLearner && connection === null) return;
    const request = this.#take(clientId, cxid);
    if (request === null) return;
    if (op.type === OpCode.error) return this.#failed(request);
    // The client receives a different error from the one in the transaction log. ZooKeeper writes no entry in
    // this case.
    if (refusal !== 0 && requestType !== OpCode.multi) return;
    if (op.type === OpCode.multi) return this.#multi(request, op.record);
    this.#line(request, txnPaths(op)[0] ?? null, true);
  }

  /**
   * Removes and returns the request for this transaction, or null if it did not come from a client of this
   * server.
   */
  #take(sessionId: bigint, cxid: number): AuditedRequest | null {
    const waiting = this.#waiting.get(sessionId);
    const index = waiting?.findIndex((request) => request.cxid === cxid) ?? -1;
    if (waiting === undefined || index < 0) return null;
    // Transactions arrive in request order, so any earlier requests will never get one and can be dropped.
    const request = waiting.splice(0, index + 1)[index];
    if (waiting.length === 0) this.#waiting.delete(sessionId);
    return request;
  }

  #failed(request: AuditedRequest): void {
    this.#line(request, request.body.path, false);
  }

  #line({ client, body }: AuditedRequest, znode: string | null, isSuccess: boolean): void {
    const { operation, mode, acl } = body;
    // ZooKeeper fails to write an entry if the create mode is unknown or the ACL is missing.
    if (mode === undefined || acl === null) return;
    this.#write({
      ...client,
      operation,
      znode,
      znodeType: mode,
      // DIFFERS: ZooKeeper also logs password hashes, which can be used to guess the passwords.
      acl: acl && aclText(this.#access.mask(acl)),
      result: isSuccess ? "success" : "failure",
    });
  }

  /**
   * Writes an entry for each mutating operation, or a single entry for the whole multi if any operation
   * failed.
   */
  #multi(request: AuditedRequest, ops: readonly TxnOp[]): void {
    if (ops.some(({ type }) => type === OpCode.error)) return this.#failed(request);
    const { client, body } = request;
    for (const op of ops) {
      const operation = auditedOperations.get(op.type);
      if (operation === null) continue;
      const [znode = null] = txnPaths(op);
      const znodeType = operation === "create" ? body.modes.get(znode ?? "") : null;
      this.#write({ ...client, operation, znode, znodeType, result: "success" });
    }
  }

  /**
   * Every peer logs the deletions caused by closing a session, because they are not tied to any client
   * connection.
   */
  #sessionEnds(sessionId: bigint, named: readonly (string | null)[]): void {
    const paths = new Set([...named, ...this.#tree.ephemeralsOf(sessionId)]);
    for (const path of paths) this.#deleted(sessionId, path);
  }

  #endBegins(ops: readonly TxnOp[]): void {
    for (const op of ops) {
      const [path = null] = txnPaths(op);
      const ref = this.#tree.find(path ?? "");
      if (ref === noNode) continue;
      const stat = new JuteWriter(128);
      this.#tree.writeStat(ref, stat);
      this.#deleted(Stat.read(new JuteReader(stat.view())).ephemeralOwner, path);
    }
  }

  #deleted(sessionId: bigint, znode: string | null): void {
    this.#write({
      session: formatHex(sessionId),
      user: this.#log.serverUser,
      operation: ephemeralDeletion,
      znode,
      result: this.#tree.find(znode ?? "") === noNode ? "failure" : "success",
    });
  }

  #write(fields: AuditFields): void {
    this.#log.write(auditLine(fields), fields.result === "failure");
  }

  /** Returns the user names of the client's identities, including its IP address (AuthUtil.getUsers). */
  #users({ authIds }: ClientConnection): string | null {
    const names = withoutAliases(authIds).flatMap((id) => this.#access.userName(id) ?? []);
    return names.filter((name) => javaTrim(name) !== "").join(",") || null;
  }
}

/** Returns null if audit logging is disabled or the server is read-only and therefore has no transactions. */
export function makeAuditTrail(state: ServerState): AuditTrail | null {
  const { auditLog = null } = state.options;
  return auditLog === null || state.role.kind === "readOnly" ? null : new AuditTrail(auditLog, state);
}
