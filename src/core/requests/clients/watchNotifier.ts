import { keeperStateSyncConnected, Perms, Xid, type EventType } from "../../../../protocol/flags.ts";
import { JuteWriter } from "../../../../protocol/jute/writer.ts";
import type { ACL } from "../../../../protocol/records/client.ts";
import type { AccessControl } from "../../auth/accessControl.ts";
import type { ServerMetrics } from "../../metrics/serverMetrics.ts";
import type { ServerStats } from "../../metrics/serverStats.ts";
import type { TreeListener } from "../../tree/nodeRef.ts";
import type { ServerHooks } from "../telemetry/hooks.ts";
import { NamespaceCounter } from "../telemetry/namespaceMetrics.ts";
import { WatchTriggers, type WatchListener, type WatchTables } from "../watches/watchManager.ts";
import type { ClientConnection } from "./clientConnection.ts";
import { frameLengthBytes, type ReplySender } from "./replySender.ts";

/**
 * Converts tree changes into watch events and writes them to the connections' output buffers. Each event is
 * encoded once and copied to every watcher, because there may be thousands of watchers.
 */
export class WatchNotifier implements TreeListener, WatchListener<ClientConnection, readonly ACL[]> {
  readonly #triggers: WatchTriggers<ClientConnection, readonly ACL[]>;
  readonly #access: AccessControl;
  readonly #metrics: ServerMetrics;
  readonly #writeBytesCounter: NamespaceCounter;
  readonly #stats: ServerStats;
  readonly #replies: ReplySender;
  readonly #hooks: ServerHooks;
  readonly #frame = new JuteWriter(256);
  #frameType = 0;
  #framePath = "";
  #zxid = 0n;

  constructor(
    tables: WatchTables<ClientConnection>,
    access: AccessControl,
    metrics: ServerMetrics,
    stats: ServerStats,
    replies: ReplySender,
    hooks: ServerHooks,
  ) {
    this.#hooks = hooks;
    this.#triggers = new WatchTriggers(tables, this);
    this.#access = access;
    this.#metrics = metrics;
    this.#writeBytesCounter = new NamespaceCounter(metrics.sets.writePerNamespace);
    this.#stats = stats;
    this.#replies = replies;
  }

  onCreate(path: string, bytes: number, acl: readonly ACL[], parentAcl: readonly ACL[], zxid: bigint): void {
    this.#beginChange(path, bytes, zxid);
    this.#triggers.onCreate(path, acl, parentAcl);
  }

  onDelete(path: string, acl: readonly ACL[], parentAcl: readonly ACL[], zxid: bigint): void {
    this.#beginChange(path, 0, zxid);
    this.#hooks.txns?.onDelete(path, acl);
    this.#triggers.onDelete(path, acl, parentAcl);
  }

  onDataChange(path: string, bytes: number, acl: readonly ACL[], zxid: bigint): void {
    this.#beginChange(path, bytes, zxid);
    this.#triggers.onDataChange(path, acl);
  }

  onTtlNodeChange(isCreated: boolean): void {
    const { counters } = this.#metrics;
    (isCreated ? counters.ttlNodeCreatedCount : counters.ttlNodeDeletedCount).add(1);
  }

  #beginChange(path: string, bytes: number, zxid: bigint): void {
    this.#zxid = zxid;
    this.#frameType = 0;
    this.#writeBytesCounter.add(path, path.length + bytes);
  }

  /** Returns whether a client may be notified about a znode with this ACL (ServerCnxn.process). */
  canNotify(watcher: ClientConnection, acl: readonly ACL[]): boolean {
    return this.#access.isAllowed(acl, Perms.READ, watcher.authIds);
  }

  /**
   * Sends an event to one watcher. A client without read permission on the znode receives no event, but its
   * watch is still removed.
   */
  notify(watcher: ClientConnection, type: EventType, path: string, acl: readonly ACL[]): void {
    if (!this.canNotify(watcher, acl)) return;
    this.#hooks.sessions?.onWatchFired(watcher, path, acl);
    if (type !== this.#frameType || path !== this.#framePath) {
      this.#frame.clear();
      writeEvent(this.#frame, this.#zxid, type, path);
      this.#frameType = type;
      this.#framePath = path;
    }
    watcher.out.writeBytes(this.#frame.view());
    this.recordEvent(watcher, this.#frame.length);
    this.#replies.scheduleFlush(watcher);
  }

  /**
   * Updates the statistics for an event frame written to a connection. `frameBytes` includes the length
   * prefix.
   */
  recordEvent(connection: ClientConnection, frameBytes: number): void {
    const bytes = frameBytes - frameLengthBytes;
    this.#stats.recordResponse(connection.stats, bytes);
    this.#metrics.counters.watchBytes.add(bytes);
  }

  recordTrigger(type: EventType, count: number): void {
    const { summaries } = this.#metrics;
    switch (type) {
      case 1:
        return summaries.nodeCreatedWatchCount.add(count);
      case 2:
        return summaries.nodeDeletedWatchCount.add(count);
      case 3:
        return summaries.nodeChangedWatchCount.add(count);
      case 4:
        return summaries.nodeChildrenWatchCount.add(count);
    }
  }
}

/**
 * Writes a complete event frame. `zxid` is the transaction's zxid, or -1 for a missed event that is delivered
 * by setWatches.
 */
export function writeEvent(out: JuteWriter, zxid: bigint, type: EventType, path: string): void {
  const mark = out.beginFrame();
  out.writeInt(Xid.NOTIFICATION);
  out.writeLong(zxid);
  out.writeInt(0);
  out.writeInt(type);
  out.writeInt(keeperStateSyncConnected);
  out.writeString(path);
  out.endFrame(mark);
}
