/** The wire behavior of a client library, based on its source code. */
export interface Library {
  readonly name: string;
  readonly firstXid: number;
  /** Whether xids restart on each connection. */
  readonly restartsXids: boolean;
  /**
   * Whether the library pings at fixed intervals. If false, it pings only after being idle for a third of the
   * session timeout.
   */
  readonly pingsWhileBusy: boolean;
  /** Whether the library drops a connection after receiving nothing for two thirds of the session timeout. */
  readonly hasReadTimeout: boolean;
  /**
   * Whether the library waits for a ConnectResponse much longer than the per-server share of the session
   * timeout.
   */
  readonly hasLongConnectTimeout: boolean;
  readonly reconnectDelayMsMax: number;
  /** Whether ping replies advance the last seen zxid. Replies to ordinary requests always do. */
  readonly takesZxidOfPings: boolean;
  /**
   * How the library restores watches on a new connection:
   * - "special": with xid -8.
   * - "ordinary": as a normal request.
   * - "none": it discards its watches on connection loss.
   */
  readonly setWatches: "special" | "ordinary" | "none";
  /** Whether the library splits a long list of watches into several requests. */
  readonly splitsWatches: boolean;
  readonly hasPersistentWatches: boolean;
  readonly canBeReadOnly: boolean;
}

/** Based on ClientCnxn.java in ZooKeeper 3.9, which Curator also uses. */
const java: Library = {
  name: "Java",
  firstXid: 1,
  restartsXids: false,
  pingsWhileBusy: false,
  hasReadTimeout: true,
  hasLongConnectTimeout: false,
  reconnectDelayMsMax: 1000,
  takesZxidOfPings: false,
  setWatches: "special",
  splitsWatches: true,
  hasPersistentWatches: true,
  canBeReadOnly: true,
};

/** Based on protocol/connection.py and client.py in kazoo 2.10. */
const kazoo: Library = {
  ...java,
  name: "kazoo",
  restartsXids: true,
  reconnectDelayMsMax: 5,
  setWatches: "none",
  hasPersistentWatches: false,
};

/** Based on conn.go in go-zookeeper 1.0. */
const go: Library = {
  ...java,
  name: "Go",
  pingsWhileBusy: true,
  hasLongConnectTimeout: true,
  reconnectDelayMsMax: 5,
  setWatches: "ordinary",
  hasPersistentWatches: false,
  canBeReadOnly: false,
};

/** Based on zookeeper.c in ZooKeeper 3.4, which takes the zxid from every reply header. */
const c: Library = {
  ...java,
  name: "C",
  firstXid: 1_700_000_000,
  reconnectDelayMsMax: 5,
  takesZxidOfPings: true,
  splitsWatches: false,
  hasPersistentWatches: false,
  canBeReadOnly: false,
};

/**
 * Based on ConnectionManager.js in node-zookeeper-client 1.1. Its first xid is 0, the same xid that
 * server-generated transactions use.
 */
const node: Library = {
  ...java,
  name: "node-zookeeper-client",
  firstXid: 0,
  hasReadTimeout: false,
  splitsWatches: false,
  hasPersistentWatches: false,
  canBeReadOnly: false,
};

/** The most common libraries are listed twice so that they are picked more often. */
export const libraries: readonly Library[] = [java, java, kazoo, kazoo, go, c, node];
