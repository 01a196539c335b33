/**
 * A path in which `$R` stands for the sequence's root znode, which differs on every replay. Like all types in
 * this file, this type is JSON-serializable so that test cases can be saved.
 */

export type PathTemplate = string | null;

export interface AclEntry {
  readonly perms: number;
  readonly scheme: string | null;
  readonly id: string | null;
}

export type AclSpec = readonly AclEntry[] | null;

/**
 * The last seen zxid to send in a setWatches or connect request: the last zxid received by connection `conn`,
 * zero, or a zxid ahead of the server's.
 */
export type LastSeenZxid = { readonly conn: number } | "zero" | "ahead";

export interface CreateFields {
  readonly path: PathTemplate;
  readonly data: string | null;
  readonly acl: AclSpec;
  readonly flags: number;
}

/** A request that changes the tree, either on its own or as part of a multi. */
export type WriteRequest =
  | ({ readonly op: "create" | "create2" | "createContainer" } & CreateFields)
  | ({ readonly op: "createTTL"; readonly ttl: number } & CreateFields)
  | { readonly op: "delete" | "check"; readonly path: PathTemplate; readonly version: number }
  | {
      readonly op: "setData";
      readonly path: PathTemplate;
      readonly data: string | null;
      readonly version: number;
    }
  | { readonly op: "setACL"; readonly path: PathTemplate; readonly acl: AclSpec; readonly version: number };

export type ReadRequest =
  | {
      readonly op: "exists" | "getData" | "getChildren" | "getChildren2";
      readonly path: PathTemplate;
      readonly watch: boolean;
    }
  | {
      readonly op: "getACL" | "sync" | "getEphemerals" | "getAllChildrenNumber";
      readonly path: PathTemplate;
    }
  | { readonly op: "whoAmI" };

export interface WatchLists {
  readonly data: readonly string[] | null;
  readonly exist: readonly string[] | null;
  readonly child: readonly string[] | null;
}

export type WatchRequest =
  | ({ readonly op: "setWatches"; readonly seen: LastSeenZxid } & WatchLists)
  | ({
      readonly op: "setWatches2";
      readonly seen: LastSeenZxid;
      readonly persistent: readonly string[] | null;
      readonly recursive: readonly string[] | null;
    } & WatchLists)
  | { readonly op: "addWatch"; readonly path: PathTemplate; readonly mode: number }
  | { readonly op: "removeWatches" | "checkWatches"; readonly path: PathTemplate; readonly type: number };

export type SessionRequest =
  | { readonly op: "auth"; readonly scheme: string | null; readonly auth: string | null }
  | { readonly op: "sasl"; readonly token: string | null }
  | { readonly op: "ping" | "closeSession" }
  | { readonly op: "createSession"; readonly timeOut: number }
  | { readonly op: "deleteContainer"; readonly path: PathTemplate }
  | {
      readonly op: "reconfig";
      readonly joining: string | null;
      readonly leaving: string | null;
      readonly newMembers: string | null;
      readonly configId: number;
    }
  | { readonly op: "raw"; readonly type: number; readonly hex: string };

export type MultiOp = WriteRequest | ReadRequest;

export type PlainRequest =
  | WriteRequest
  | ReadRequest
  | WatchRequest
  | SessionRequest
  | { readonly op: "multi" | "multiRead"; readonly ops: readonly MultiOp[]; readonly noEnd?: true };

/**
 * Ways to mutate a request. `xid` sets an unusual xid, `cut` truncates the body to that many bytes, and
 * `tail` appends bytes (hex). `frame` pads the data so that the frame has that many bytes, including the
 * header (create and setData only).
 */
export interface RequestMutation {
  readonly xid?: number;
  readonly cut?: number;
  readonly tail?: string;
  readonly frame?: number;
}

export type Request = PlainRequest & RequestMutation;

export interface OpenStep {
  readonly kind: "open";
  readonly conn: number;
  /**
   * The session to resume, identified by the number of the connection that created it. Null creates a new
   * session.
   */
  readonly resume: number | null;
  readonly timeoutMs: number;
  readonly password?: "wrong" | "none";
  readonly seen?: LastSeenZxid;
  readonly readOnly?: "yes" | "absent";
}

export interface SendStep {
  readonly kind: "send";
  readonly conn: number;
  /** The requests, which are sent in a single socket write. */
  readonly requests: readonly Request[];
  /** If set, the step does not wait for expiring nodes to be deleted, because later steps still use them. */
  readonly hold?: true;
}

export type Step =
  | OpenStep
  | SendStep
  /** The client closes its socket, but the session stays alive. */
  | { readonly kind: "drop"; readonly conn: number }
  /**
   * Leaves the session idle until both servers have expired it. The connection stays open if `silent` is set,
   * and is closed otherwise.
   */
  | { readonly kind: "expire"; readonly conn: number; readonly session: number; readonly silent: boolean }
  | { readonly kind: "restart"; readonly signal: "SIGKILL" | "SIGTERM" }
  | { readonly kind: "pause"; readonly ms: number; readonly hold?: true };

/** A saved regression case: a sequence that exposed a now-fixed difference between the servers. */
export interface SavedCase {
  readonly name: string;
  readonly why: string;
  /**
   * Prefix of the root znode's name. The prefix is saved because the order of some results depends on the
   * path's hash code.
   */
  readonly family: string;
  /** Additional zoo.cfg settings. */
  readonly keys?: Readonly<Record<string, string>>;
  readonly steps: readonly Step[];
}
