import { ErrorCode } from "../../../../protocol/errorCodes.ts";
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
import { noNode } from "../../tree/nodeRef.ts";
import { HeldRequest, type ClientConnection } from "../clients/clientConnection.ts";
import type { ServerState } from "../serverState.ts";
import { getParentPathOrError } from "../writes/prepareZnodeOps.ts";
import type { LocalSessionHandler } from "./localSessionHandler.ts";
import type { ReadHandler } from "./readHandler.ts";
import type { WriteHandler } from "./readOnlyWriteHandler.ts";

/**
 * The requirements for a write: `perms` on the znode at `path`, and a valid ACL if the request includes one.
 */
interface AclRequirement {
  readonly path: string | null | ErrorCode;
  readonly perms: number;
  /** The ACL in the request, or undefined if the request has none. */
  readonly acl?: readonly ACL[] | null;
}

/**
 * Rejects client writes that fail the ACL check before they reach the leader, so that they do not consume a
 * zxid (enableEagerACLCheck, ZooKeeperServer.authWriteRequest). This class wraps the regular `WriteHandler`
 * of a leader or learner and is not used unless the setting is enabled. Writes that pass are checked again by
 * the leader.
 *
 * DIFFERS: the rejection is sent after the replies to the connection's earlier requests. ZooKeeper sends it
 * immediately, and a client that receives replies out of order drops the connection.
 */
export class EagerAclWriteHandler implements WriteHandler {
  readonly #state: ServerState;
  readonly #readHandler: ReadHandler;
  readonly #writes: WriteHandler;
  readonly #localSessionHandler: LocalSessionHandler | null;

  constructor(
    state: ServerState,
    readHandler: ReadHandler,
    writes: WriteHandler,
    localSessionHandler: LocalSessionHandler | null,
  ) {
    this.#state = state;
    this.#readHandler = readHandler;
    this.#writes = writes;
    this.#localSessionHandler = localSessionHandler;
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
    // The writes that a commit barrier waits for may change the ACL.
    const head = connection.peek();
    const isTreeStale = head?.isHeld === false && head.barrierZxid !== undefined;
    const err = isTreeStale ? ErrorCode.OK : this.#checkAcl(connection, type, reader);
    reader.position = start;
    if (err === ErrorCode.OK)
      return this.#writes.write(connection, xid, type, reader, receivedMs, largeBytes);
    const rejectedRequest = HeldRequest.createRejected(xid, type, receivedMs, largeBytes, err, reader);
    reader.position = start;
    // As in ZooKeeper, a learner upgrades a local session even if the ACL check fails, but a leader does not.
    if (this.#state.role.kind === "learner")
      this.#localSessionHandler?.upgradeIfNeeded(
        this.#writes,
        connection,
        type,
        reader.readBytes(reader.remaining),
      );
    connection.enqueue(rejectedRequest);
    this.#readHandler.drain(connection);
  }

  propose(type: number, sessionId: bigint, body: Uint8Array, connection: ClientConnection | null): void {
    this.#writes.propose(type, sessionId, body, connection);
  }

  /** Returns NOAUTH, INVALIDACL or OK. All other errors are left to the leader. */
  #checkAcl({ authIds }: ClientConnection, type: number, reader: JuteReader): ErrorCode {
    const requirement = readAclRequirement(type, reader);
    if (requirement === null || typeof requirement.path === "number") return ErrorCode.OK;
    const { options, tree } = this.#state;
    const { path, perms, acl } = requirement;
    if (acl !== undefined && options.access.fixAcl(acl, authIds) === ErrorCode.INVALIDACL)
      return ErrorCode.INVALIDACL;
    const ref = path === null ? noNode : tree.find(path);
    return ref === noNode || options.access.isAllowed(tree.getAcl(ref), perms, authIds)
      ? ErrorCode.OK
      : ErrorCode.NOAUTH;
  }
}

/**
 * Returns the ACL requirement of a request, or null if the request cannot be decoded or its type is not
 * checked eagerly.
 */
function readAclRequirement(type: number, reader: JuteReader): AclRequirement | null {
  try {
    switch (type) {
      case OpCode.create:
      case OpCode.create2: {
        const { path, acl } = CreateRequest.read(reader);
        return { path: getParentPathOrError(path), perms: Perms.CREATE, acl };
      }
      case OpCode.delete:
        return { path: getParentPathOrError(DeleteRequest.read(reader).path), perms: Perms.DELETE };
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
