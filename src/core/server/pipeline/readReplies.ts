import { ErrorCode } from "../../../../protocol/errors.ts";
import { Perms } from "../../../../protocol/flags.ts";
import { JuteError } from "../../../../protocol/jute/juteError.ts";
import type { JuteReader } from "../../../../protocol/jute/reader.ts";
import type { JuteWriter } from "../../../../protocol/jute/writer.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import { javaTrim } from "../../java/javaTrim.ts";
import type { ClientConnection } from "../clients/clientConnection.ts";
import type { AccessControl } from "../../auth/accessControl.ts";
import { withoutAliases } from "../../auth/authId.ts";
import type { Tree } from "../../tree/tree.ts";
import type { WatchTables } from "../../watches/watchTables.ts";
import type { ServedClients } from "../clients/servedClients.ts";
import { NamespaceCounter } from "../telemetry/namespaceCounter.ts";
import { noNode } from "../../tree/nodeRef.ts";
import { writeMultiHeader } from "../../writes/applyTxn.ts";
import type { LongReads } from "./longReads.ts";
import { answerWatchRequest } from "./watchRequests.ts";
import { WatcherMode } from "../../watches/watcher.ts";
import type { WatchManager } from "../../watches/watchManager.ts";
import { AclList } from "../../../../protocol/records/client.ts";
import { isRead, readMultiOps } from "../../writes/multi.ts";

/**
 * Overhead added to the path and data size of each read, whether or not the reply contains a Stat
 * (DataTree.STAT_OVERHEAD_BYTES).
 */
const statOverheadBytes = 68;

/** Writes the replies to reads. */
export class ReadReplies {
  readonly #server: ServedClients;
  readonly #tree: Tree;
  readonly #tables: WatchTables<ClientConnection>;
  readonly #access: AccessControl;
  /** Limits the reply size, because one small request can read the same megabyte thousands of times. */
  readonly #multiReadBytesMax: number;
  readonly #long: LongReads;
  readonly #readBytes: NamespaceCounter;
  /** Total length of the names in the most recently written child list. */
  #namesLength = 0;

  constructor(server: ServedClients, long: LongReads) {
    this.#server = server;
    this.#tree = server.tree;
    this.#tables = server.watches;
    this.#access = server.options.access;
    this.#multiReadBytesMax = server.options.outboundBytesMax;
    this.#long = long;
    this.#readBytes = new NamespaceCounter(server.metrics.sets.readPerNamespace);
  }

  /** Accounts for the size of a list of names, which depends on the data rather than on the request. */
  #countList(bytes: number, connection: ClientConnection, type: number, path: string): void {
    if (this.#long.listed(bytes)) this.#server.account.slow.listed(connection, type, path);
  }

  /** Counts the bytes of a read for the per-namespace metrics. */
  #countRead(path: string, bytes: number): void {
    this.#readBytes.add(path, path.length + bytes + statOverheadBytes);
  }

  /**
   * Executes a read. Appends the reply body to `out` and returns 0, or returns an error code. On error, the
   * caller discards the body, except in one `multiRead` case.
   *
   * Paths are not validated. An invalid path is treated as a missing node, an empty path as the root, and a
   * null path results in MARSHALLINGERROR. Throws JuteError if the request cannot be decoded.
   */
  answer(connection: ClientConnection, type: number, reader: JuteReader, out: JuteWriter): ErrorCode {
    switch (type) {
      case OpCode.exists:
        return this.#exists(connection, reader.readString(), reader.readBoolean(), out);
      case OpCode.getData:
        return this.#getData(connection, reader.readString(), reader.readBoolean(), out);
      case OpCode.getChildren:
        return this.#getChildren(connection, reader.readString(), reader.readBoolean(), out, false);
      case OpCode.getChildren2:
        return this.#getChildren(connection, reader.readString(), reader.readBoolean(), out, true);
      case OpCode.getACL:
        return this.#getAcl(connection, reader.readString(), out);
      case OpCode.sync:
        // All earlier transactions have already been applied, because this server is the leader or
        // standalone. The path is echoed back without validation.
        out.writeString(reader.readString());
        return ErrorCode.OK;
      case OpCode.getEphemerals:
        return this.#getEphemerals(connection, reader.readString(), out);
      case OpCode.getAllChildrenNumber:
        return this.#getAllChildrenNumber(connection, reader.readString(), out);
      case OpCode.checkWatches:
      case OpCode.removeWatches:
      case OpCode.addWatch:
        return answerWatchRequest(this.#server, connection, type, reader, out);
      case OpCode.multiRead:
        return this.#multiRead(connection, reader, out);
      case OpCode.whoAmI:
        return this.#whoAmI(connection, out);
      default:
        return ErrorCode.UNIMPLEMENTED;
    }
  }

  /**
   * Handles exists. A requested watch is set even if the node does not exist, and fires when the node is
   * created.
   */
  #exists(connection: ClientConnection, path: string | null, watch: boolean, out: JuteWriter): ErrorCode {
    if (path === null) return ErrorCode.MARSHALLINGERROR;
    if (path.includes("\0")) return ErrorCode.BADARGUMENTS;
    const ref = this.#tree.find(path);
    if (ref !== noNode && !this.#access.allows(this.#tree.acl(ref), Perms.READ, connection.authIds)) {
      return ErrorCode.NOAUTH;
    }
    if (watch && !this.#watches(this.#tables.data, path, connection)) return ErrorCode.QUOTAEXCEEDED;
    if (ref === noNode) return ErrorCode.NONODE;
    this.#tree.writeStat(ref, out);
    this.#countRead(path, 0);
    return ErrorCode.OK;
  }

  /**
   * Sets a one-time watch.
   *
   * DIFFERS: returns false while memory is low, whereas ZooKeeper would run out of heap. The reply carries
   * the same error as a write that is rejected for lack of memory, so the client does not register the watch.
   */
  #watches(table: WatchManager<ClientConnection>, path: string, connection: ClientConnection): boolean {
    if (!this.#server.memory.admitsWatch(table, path, connection)) return false;
    table.add(path, connection, WatcherMode.STANDARD);
    return true;
  }

  /**
   * Returns the NodeRef of `path` if the connection has one of `perms` on it. Otherwise returns an ErrorCode,
   * which is negative.
   */
  #readable(connection: ClientConnection, path: string | null, perms: number): number {
    if (path === null) return ErrorCode.MARSHALLINGERROR;
    const ref = this.#tree.find(path);
    if (ref === noNode) return ErrorCode.NONODE;
    return this.#access.allows(this.#tree.acl(ref), perms, connection.authIds) ? ref : ErrorCode.NOAUTH;
  }

  #getData(connection: ClientConnection, path: string | null, watch: boolean, out: JuteWriter): ErrorCode {
    const ref = this.#readable(connection, path, Perms.READ);
    if (ref < 0 || path === null) return ref as ErrorCode;
    if (watch && !this.#watches(this.#tables.data, path, connection)) return ErrorCode.QUOTAEXCEEDED;
    this.#tree.writeData(ref, out);
    this.#tree.writeStat(ref, out);
    this.#countRead(path, this.#tree.dataLength(ref));
    return ErrorCode.OK;
  }

  #getChildren(
    connection: ClientConnection,
    path: string | null,
    watch: boolean,
    out: JuteWriter,
    withStat: boolean,
  ): ErrorCode {
    const ref = this.#readable(connection, path, Perms.READ);
    if (ref < 0 || path === null) return ref as ErrorCode;
    if (watch && !this.#watches(this.#tables.child, path, connection)) return ErrorCode.QUOTAEXCEEDED;
    const start = out.length;
    const bytes = this.#tree.writeChildren(ref, out);
    this.#namesLength = bytes;
    this.#countList(out.length - start, connection, OpCode.getChildren, path);
    if (withStat) this.#tree.writeStat(ref, out);
    this.#countRead(path, bytes);
    return ErrorCode.OK;
  }

  /**
   * Handles getACL, which requires READ or ADMIN permission. Without ADMIN, the hashes in digest entries are
   * masked.
   */
  #getAcl(connection: ClientConnection, path: string | null, out: JuteWriter): ErrorCode {
    const ref = this.#readable(connection, path, Perms.READ | Perms.ADMIN);
    if (ref < 0) return ref as ErrorCode;
    const acl = this.#tree.acl(ref);
    const open = this.#access.allows(acl, Perms.ADMIN, connection.authIds);
    AclList.write(out, (open ? acl : this.#access.mask(acl)).slice());
    this.#tree.writeStat(ref, out);
    return ErrorCode.OK;
  }

  /**
   * Lists the session's ephemeral nodes whose path starts with the prefix. The prefix may end in the middle
   * of a node name.
   */
  #getEphemerals(connection: ClientConnection, prefix: string | null, out: JuteWriter): ErrorCode {
    const all = prefix === null || javaTrim(prefix) === "" || javaTrim(prefix) === "/";
    const owned = this.#tree.ephemeralsAsShown(connection.sessionId);
    const paths = all ? owned : owned.filter((path) => path.startsWith(prefix));
    const start = out.length;
    out.writeVectorCount(paths.length);
    for (const path of paths) out.writeString(path);
    this.#countList(out.length - start, connection, OpCode.getEphemerals, prefix ?? "/");
    return ErrorCode.OK;
  }

  #getAllChildrenNumber(connection: ClientConnection, path: string | null, out: JuteWriter): ErrorCode {
    const ref = this.#readable(connection, path, Perms.READ);
    if (ref < 0 || path === null) return ref as ErrorCode;
    out.writeInt(this.#tree.allChildrenNumber(path));
    return ErrorCode.OK;
  }

  #whoAmI(connection: ClientConnection, out: JuteWriter): ErrorCode {
    const infos = withoutAliases(connection.authIds);
    out.writeVectorCount(infos.length);
    for (const id of infos) {
      out.writeString(id.scheme);
      // An identity without a provider, such as super, has no user name.
      out.writeString(this.#access.userName(id) ?? "");
    }
    return ErrorCode.OK;
  }

  /**
   * Executes getData and getChildren operations one at a time. If an operation fails, the error becomes its
   * result and the remaining operations still run. Watch flags are ignored.
   *
   * A write operation or a null path results in MARSHALLINGERROR. This is the only error reply with a body:
   * the results so far remain in `out` (spec/client.md#multi-read). Exceeding `multiRead.maxOps` or
   * `multiRead.maxResponseBytes` results in BADARGUMENTS.
   */
  #multiRead(connection: ClientConnection, reader: JuteReader, out: JuteWriter): ErrorCode {
    const ops = readMultiOps(reader);
    if (ops === null) return ErrorCode.MARSHALLINGERROR;
    const { multiReadMaxOps = 0, multiReadMaxResponseBytes = 0 } = this.#server.options;
    if (multiReadMaxOps > 0 && ops.length > multiReadMaxOps) return ErrorCode.BADARGUMENTS;
    let responseBytes = 0;
    const endMax = out.length + this.#multiReadBytesMax;
    for (const op of ops) {
      // DIFFERS: ZooKeeper does not limit the reply size, which can exhaust its heap.
      if (out.length > endMax) return ErrorCode.MARSHALLINGERROR;
      if (!isRead(op) || op.record.path === null) {
        writeMultiHeader(out, -1, true, -1);
        throw new MultiReadRefused();
      }
      const mark = out.length;
      writeMultiHeader(out, op.type, false, 0);
      const err =
        op.type === OpCode.getData
          ? this.#getData(connection, op.record.path, false, out)
          : this.#getChildren(connection, op.record.path, false, out, false);
      if (err !== ErrorCode.OK) {
        out.truncate(mark);
        writeMultiHeader(out, OpCode.error, false, err);
        out.writeInt(err);
      } else if (multiReadMaxResponseBytes > 0) {
        const ref = this.#tree.find(op.record.path);
        // ZooKeeper estimates the size of a child list as 4 bytes plus the name length for each child.
        responseBytes +=
          op.type === OpCode.getData
            ? this.#tree.dataLength(ref)
            : this.#namesLength + 4 * this.#tree.childCount(ref);
        if (responseBytes > multiReadMaxResponseBytes) return ErrorCode.BADARGUMENTS;
      }
    }
    writeMultiHeader(out, -1, true, -1);
    return ErrorCode.OK;
  }
}

/**
 * Thrown when a multiRead must be answered with MARSHALLINGERROR while keeping the body already written to
 * `out`.
 */
export class MultiReadRefused extends JuteError {
  constructor() {
    super("VALUE", 0, "a write or a null path inside multiRead");
    this.name = "MultiReadRefused";
  }
}
