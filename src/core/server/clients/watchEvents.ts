import type { EventType } from "../../../../protocol/flags.ts";
import { keeperStateSyncConnected, Perms, Xid } from "../../../../protocol/flags.ts";
import { JuteWriter } from "../../../../protocol/jute/writer.ts";
import type { ACL } from "../../../../protocol/records/client.ts";
import type { AccessControl } from "../../auth/accessControl.ts";
import { frameLengthBytes } from "./replyFrame.ts";
import type { Taps } from "../telemetry/taps.ts";
import { NamespaceCounter } from "../telemetry/namespaceCounter.ts";
import type { ServerMetrics } from "../../stats/serverMetrics.ts";
import type { ServerStats } from "../../stats/serverStats.ts";
import type { TreeListener } from "../../tree/nodeRef.ts";
import { WatchTriggers } from "../../watches/watchTriggers.ts";
import type { WatchSink } from "../../watches/watcher.ts";
import type { WatchTables } from "../../watches/watchTables.ts";
import type { ClientConnection } from "./clientConnection.ts";
import type { Replies } from "./replies.ts";

/**
 * Converts tree changes into watch events and writes them to the connections' output buffers. Each event is
 * encoded once and copied to every watcher, because there may be thousands of watchers.
 */
export class WatchEvents implements TreeListener, WatchSink<ClientConnection, readonly ACL[]> {
  readonly #triggers: WatchTriggers<ClientConnection, readonly ACL[]>;
  readonly #access: AccessControl;
  readonly #metrics: ServerMetrics;
  readonly #written: NamespaceCounter;
  readonly #stats: ServerStats;
  readonly #replies: Replies;
  readonly #taps: Taps;
  readonly #frame = new JuteWriter(256);
  #frameType = 0;
  #framePath = "";
  #zxid = 0n;

  constructor(
    tables: WatchTables<ClientConnection>,
    access: AccessControl,
    metrics: ServerMetrics,
    stats: ServerStats,
    replies: Replies,
    taps: Taps,
  ) {
    this.#taps = taps;
    this.#triggers = new WatchTriggers(tables, this);
    this.#access = access;
    this.#metrics = metrics;
    this.#written = new NamespaceCounter(metrics.sets.writePerNamespace);
    this.#stats = stats;
    this.#replies = replies;
  }

  created(path: string, bytes: number, acl: readonly ACL[], parentAcl: readonly ACL[], zxid: bigint): void {
    this.#start(path, bytes, zxid);
    this.#triggers.created(path, acl, parentAcl);
  }

  deleted(path: string, acl: readonly ACL[], parentAcl: readonly ACL[], zxid: bigint): void {
    this.#start(path, 0, zxid);
    this.#taps.txns?.deleted(path, acl);
    this.#triggers.deleted(path, acl, parentAcl);
  }

  dataChanged(path: string, bytes: number, acl: readonly ACL[], zxid: bigint): void {
    this.#start(path, bytes, zxid);
    this.#triggers.dataChanged(path, acl);
  }

  ttlNodeChanged(isCreated: boolean): void {
    const { counters } = this.#metrics;
    (isCreated ? counters.ttlNodeCreatedCount : counters.ttlNodeDeletedCount).add(1);
  }

  #start(path: string, bytes: number, zxid: bigint): void {
    this.#zxid = zxid;
    this.#frameType = 0;
    this.#written.add(path, path.length + bytes);
  }

  /** Returns whether a client may be notified about a znode with this ACL (ServerCnxn.process). */
  mayHear(watcher: ClientConnection, acl: readonly ACL[]): boolean {
    return this.#access.allows(acl, Perms.READ, watcher.authIds);
  }

  /**
   * Sends an event to one watcher. A client without read permission on the znode receives no event, but its
   * watch is still removed.
   */
  notify(watcher: ClientConnection, type: EventType, path: string, acl: readonly ACL[]): void {
    if (!this.mayHear(watcher, acl)) return;
    this.#taps.sessions?.watchFired(watcher, path, acl);
    if (type !== this.#frameType || path !== this.#framePath) {
      this.#frame.clear();
      writeEvent(this.#frame, this.#zxid, type, path);
      this.#frameType = type;
      this.#framePath = path;
    }
    watcher.out.writeBytes(this.#frame.view());
    this.count(watcher, this.#frame.length);
    this.#replies.wrote(watcher);
  }

  /**
   * Updates the statistics for an event frame written to a connection. `frameBytes` includes the length
   * prefix.
   */
  count(connection: ClientConnection, frameBytes: number): void {
    const bytes = frameBytes - frameLengthBytes;
    this.#stats.sentRecord(connection.stats, bytes);
    this.#metrics.counters.watchBytes.add(bytes);
  }

  reached(type: EventType, count: number): void {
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
