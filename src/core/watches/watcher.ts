import type { EventType } from "../../../protocol/flags.ts";

/** The per-connection state used by the watch tables. Watches are keyed by this object. */
export interface Watcher {
  /** True once the connection has closed. Its in-flight requests then cannot register watches. */
  readonly stale: boolean;
  /**
   * Number of the last trigger that notified this connection, initially 0. Only `WatchTables` modifies it.
   */
  lastTriggerNumber: number;
}

/** A path as sent by the client. Watch registration does not validate it, so it can be null or invalid. */
export type WatchPath = string | null;

/**
 * Receives the events of a trigger while the tables are being iterated. `notify` may remove watchers, for
 * example by closing a connection, but must not add a watch or start another trigger. `Acl` is the tree's ACL
 * reference type, which the tables pass through unchanged.
 */
export interface WatchSink<W extends Watcher, Acl> {
  /**
   * Delivers an event to one connection. If the client lacks READ permission on the node, the event is
   * dropped, but the watch is still consumed.
   */
  notify(watcher: W, type: EventType, path: string, acl: Acl): void;
  /**
   * Records the number of connections that a trigger matched, including those that were already notified or
   * whose event was dropped (node_*_watch_count).
   */
  reached(type: EventType, count: number): void;
}

/**
 * The lifetime and scope of a watch (WatcherMode). The values are bit flags because one entry can have
 * multiple modes.
 */
export const WatcherMode = { STANDARD: 1, PERSISTENT: 2, PERSISTENT_RECURSIVE: 4 } as const;
export type WatcherMode = (typeof WatcherMode)[keyof typeof WatcherMode];
