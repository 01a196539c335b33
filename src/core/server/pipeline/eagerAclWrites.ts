import { ErrorCode } from "../../../../protocol/errors.ts";
import { Perms } from "../../../../protocol/flags.ts";
import { JuteError } from "../../../../protocol/jute/juteError.ts";
import { JuteReader } from "../../../../protocol/jute/reader.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import {
  CreateRequest,
  DeleteRequest,
  SetACLRequest,
  SetDataRequest,
  type ACL,
} from "../../../../protocol/records/client.ts";
import { parentOf } from "../../writes/delete.ts";
import { noNode } from "../../tree/nodeRef.ts";
import { HeldRequest, type ClientConnection } from "../clients/clientConnection.ts";
import type { ServerState } from "../serverState.ts";
import type { LocalSessionRequests } from "./localSessionRequests.ts";
import type { ReadRequests } from "./readRequests.ts";
import type { Writes } from "./writes.ts";

/**
 * The requirements for a write: `perms` on the znode at `path`, and a valid ACL if the request includes one.
 */
interface Need {
  readonly path: string | null | ErrorCode;
  readonly perms: number;
  /** Undefined if the request has no ACL. */
  readonly acl?: readonly ACL[] | null;
}

/**
 * Rejects client writes that fail the ACL check before they reach the leader, so that they do not consume a
 * zxid (enableEagerACLCheck, ZooKeeperServer.authWriteRequest). This class wraps the regular `Writes` of a
 * leader or learner and is not used unless the setting is enabled. The leader checks the writes that pass
 * again.
 *
 * DIFFERS: the rejection is sent after the replies to the connection's earlier requests. ZooKeeper sends it
 * immediately, and a client that receives replies out of order drops the connection.
 */
export class EagerAclWrites implements Writes {
  readonly #state: ServerState;
  readonly #reads: ReadRequests;
  readonly #writes: Writes;
  readonly #localRequests: LocalSessionRequests | null;

  constructor(
    state: ServerState,
    reads: ReadRequests,
    writes: Writes,
    localRequests: LocalSessionRequests | null,
  ) {
    this.#state = state;
    this.#reads = reads;
    this.#writes = writes;
    this.#localRequests = localRequests;
  }

  write(
    connection: ClientConnection,
    xid: number,
    type: number,
    reader: JuteReader,
    receivedMs: number,
    largeBytes: number,
  ): void {
    const start = reader.position;
    const err = this.#judge(connection, type, reader);
    reader.position = start;
    if (err === ErrorCode.OK)
      return this.#writes.write(connection, xid, type, reader, receivedMs, largeBytes);
    // A learner upgrades a local session to a global session before checking ACLs; a leader does so
    // afterward.
    if (this.#state.role.kind === "learner")
      this.#localRequests?.beforeWrite(this.#writes, connection, type, reader.readBytes(reader.remaining));
    connection.enqueue(HeldRequest.refused(xid, type, receivedMs, largeBytes, err));
    this.#reads.drain(connection);
  }

  propose(type: number, sessionId: bigint, body: Uint8Array, connection: ClientConnection | null): void {
    this.#writes.propose(type, sessionId, body, connection);
  }

  /** Returns NOAUTH, INVALIDACL or OK. All other errors are left to the leader. */
  #judge({ authIds }: ClientConnection, type: number, reader: JuteReader): ErrorCode {
    const need = readNeed(type, reader);
    if (need === null || typeof need.path === "number") return ErrorCode.OK;
    const { options, tree } = this.#state;
    const { path, perms, acl } = need;
    if (acl !== undefined && options.access.fixAcl(acl, authIds) === ErrorCode.INVALIDACL)
      return ErrorCode.INVALIDACL;
    const ref = path === null ? noNode : tree.find(path);
    return ref === noNode || options.access.allows(tree.acl(ref), perms, authIds)
      ? ErrorCode.OK
      : ErrorCode.NOAUTH;
  }
}

/**
 * Returns the requirements for a request, or null if it cannot be decoded or only the leader checks its type.
 */
function readNeed(type: number, reader: JuteReader): Need | null {
  try {
    switch (type) {
      case OpCode.create:
      case OpCode.create2: {
        const { path, acl } = CreateRequest.read(reader);
        return { path: parentOf(path), perms: Perms.CREATE, acl };
      }
      case OpCode.delete:
        return { path: parentOf(DeleteRequest.read(reader).path), perms: Perms.DELETE };
      case OpCode.setData:
        return { path: SetDataRequest.read(reader).path, perms: Perms.WRITE };
      case OpCode.setACL: {
        const { path, acl } = SetACLRequest.read(reader);
        return { path, perms: Perms.ADMIN, acl };
      }
      default:
        return null;
    }
  } catch (error) {
    if (error instanceof JuteError) return null;
    throw error;
  }
}
