/** What a client library does on the wire, as its source has it. */
export interface Library {
  readonly name: string;
  readonly firstXid: number;
  /** Whether xids start again with each connection. */
  readonly restartsXids: boolean;
  /** Whether it pings at fixed intervals. Otherwise it pings only after a third of the session timeout without a request. */
  readonly pingsWhileBusy: boolean;
  /** Whether it gives up a connection that is silent for two thirds of the session timeout. */
  readonly hasReadTimeout: boolean;
  /** Whether it waits for a ConnectResponse much longer than its share of the session timeout. */
  readonly hasLongConnectTimeout: boolean;
  readonly reconnectDelayMsMax: number;
  /** Whether the replies to pings advance its last zxid. Those to ordinary requests always do. */
  readonly takesZxidOfPings: boolean;
  /**
   * How it sets its watches on a new connection. "special": with the xid -8. "ordinary": as a normal request. "none": it
   * forgets them when it loses a connection.
   */
  readonly setWatches: "special" | "ordinary" | "none";
  /** Whether it splits a long list of watches into several requests. */
  readonly splitsWatches: boolean;
  readonly hasPersistentWatches: boolean;
  readonly canBeReadOnly: boolean;
}

/** ClientCnxn.java of ZooKeeper 3.9, which Curator uses. */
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

/** protocol/connection.py and client.py of kazoo 2.10. */
const kazoo: Library = {
  ...java,
  name: "kazoo",
  restartsXids: true,
  reconnectDelayMsMax: 5,
  setWatches: "none",
  hasPersistentWatches: false,
};

/** conn.go of go-zookeeper 1.0. */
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

/** zookeeper.c of ZooKeeper 3.4, which takes the zxid from every reply header. */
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

/** ConnectionManager.js of node-zookeeper-client 1.1. Its first xid is 0, like that of the server's own transactions. */
const node: Library = {
  ...java,
  name: "node-zookeeper-client",
  firstXid: 0,
  hasReadTimeout: false,
  splitsWatches: false,
  hasPersistentWatches: false,
  canBeReadOnly: false,
};

/** The common ones come twice. */
export const libraries: readonly Library[] = [java, java, kazoo, kazoo, go, c, node];
