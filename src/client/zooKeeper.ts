import { OpCode } from "../../protocol/opcodes.ts";
import type { Stat } from "../../protocol/records/client.ts";
import { aclEntries, aclOf, type AclEntry, type AclForm } from "./aclForm.ts";
import type { AskedType, RecordOf, ReplyOf } from "./call.ts";
import { fullPath, shownPath } from "./chroot.ts";
import { checkLogin, type LoginForm } from "./connectionLogin.ts";
import type { ClientSession, SessionEnd, SessionState } from "./clientSession.ts";
import type { ClientWatches } from "./clientWatches.ts";
import { bytesOf, createOp, isSequential, type Data } from "./createForm.ts";
import { deleteTree } from "./deleteTree.ts";
import {
  configPath,
  readConfig,
  reconfigRequest,
  type EnsembleConfig,
  type ReconfigureForm,
} from "./ensembleConfig.ts";
import {
  multiOps,
  multiResults,
  namesOf,
  readOps,
  readResults,
  type MultiOp,
  type MultiResult,
  type ReadOp,
  type ReadResult,
} from "./multiForm.ts";
import { onAbort } from "./onAbort.ts";
import { checkOptions, shown } from "../core/optionKinds.ts";
import {
  aclVersionKinds,
  createOptionKinds,
  deleteKinds,
  requestKinds,
  versionKinds,
  watchKinds,
  type ClientSessionInfo,
  type CreateOptions,
  type DeleteOptions,
  type RequestOptions,
  type VersionOptions,
  type WatchOptions,
} from "./requestOptions.ts";
import { listen, type SessionEvent } from "./sessionEvents.ts";
import { unless } from "./unless.ts";
import type { Watch } from "./watchReader.ts";
import { BadArgumentsError, NodeExistsError, NoNodeError, ZooKeeperError } from "./zooKeeperErrors.ts";

/** Only available in V8. */
const captureStackTrace: ((error: Error) => void) | undefined = Reflect.get(Error, "captureStackTrace");

/** The components that `connect` assembles into a client. */
export interface ZooKeeperParts {
  readonly session: ClientSession;
  readonly watches: ClientWatches;
  readonly chroot: string;
  /** The credentials that each connection authenticates with. */
  readonly identities: NonNullable<LoginForm["auth"]>[number][];
}

/**
 * Returns a client's underlying session, for use by recipes. Throws a TypeError if the argument is not a
 * client.
 */
export let sessionOf: (zk: ZooKeeper) => ClientSession;

/**
 * A session with a ZooKeeper ensemble. Failed requests reject with a `ZooKeeperError` that has a `code` and a
 * `path`.
 */
export class ZooKeeper {
  readonly #session: ClientSession;
  readonly #watches: ClientWatches;
  readonly #chroot: string;
  readonly #identities: ZooKeeperParts["identities"];

  static {
    sessionOf = (zk: unknown) => {
      if (typeof zk === "object" && zk !== null && #session in zk) return zk.#session;
      throw new TypeError(
        `the client is ${shown(zk)}; write what connect resolves with, as in lock(await connect(…), "/a")`,
      );
    };
  }

  constructor({ session, watches, chroot, identities }: ZooKeeperParts) {
    this.#identities = identities;
    this.#session = session;
    this.#watches = watches;
    this.#chroot = chroot;
  }

  get session(): ClientSessionInfo {
    const { id, password, state, timeoutMs } = this.#session;
    return { id, password: new Uint8Array(password), state, timeoutMs };
  }

  /** Resolves with the reason when the session ends. Never rejects. */
  get closed(): Promise<SessionEnd> {
    return this.#session.ended;
  }

  /**
   * Calls `listener` whenever the session enters the given state, or on every change for `"state"`. The state
   * is `"connecting"` while the client is disconnected. The first connection is established before any
   * listener can be added. Returns a function that removes the listener. Aborting `signal` also removes it.
   */
  on(event: SessionEvent, listener: (state: SessionState) => void, options?: RequestOptions): () => void {
    checkOptions("on", options, requestKinds);
    return listen(this.#session, event, listener, options?.signal);
  }

  /**
   * Closes the session after all previously submitted requests. Its ephemeral znodes are deleted immediately,
   * or after the session timeout if no server is reachable.
   */
  close(): Promise<void> {
    return this.#session.close();
  }

  /** Supports `await using zk = await connect(…)`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /**
   * Creates a znode and resolves with its path, which ends with a sequence number if the mode is sequential.
   */
  async create(path: string, data: Data = "", options: CreateOptions = {}): Promise<string> {
    checkOptions("create", options, createOptionKinds);
    const full = this.#full(path, isSequential(options.mode));
    try {
      return await this.#create(path, full, data, options);
    } catch (error) {
      if (options.parents !== true || !(error instanceof NoNodeError)) throw error;
    }
    await this.#createParents(full, options);
    return this.#create(path, full, data, options);
  }

  /** Reads a znode's data and stat. */
  async get(path: string, options?: RequestOptions): Promise<{ data: Uint8Array; stat: Stat }> {
    checkOptions("get", options, requestKinds);
    const record = { path: this.#full(path), watch: false };
    const { data, stat } = await this.#ask(OpCode.getData, path, record, options);
    return { data: data ?? new Uint8Array(0), stat };
  }

  /** Replaces a znode's data and resolves with the updated stat. */
  async set(path: string, data: Data, options: VersionOptions = {}): Promise<Stat> {
    checkOptions("set", options, versionKinds);
    const { version = -1, signal } = options;
    const record = { path: this.#full(path), data: bytesOf(data), version };
    return (await this.#ask(OpCode.setData, path, record, { signal })).stat;
  }

  /** Resolves with the stat, or with null if there is no such znode. */
  async exists(path: string, options?: RequestOptions): Promise<Stat | null> {
    checkOptions("exists", options, requestKinds);
    const record = { path: this.#full(path), watch: false };
    try {
      return (await this.#ask(OpCode.exists, path, record, options)).stat;
    } catch (error) {
      if (error instanceof NoNodeError) return null;
      throw error;
    }
  }

  /** Resolves with the names of the children, sorted. */
  async children(path: string, options?: RequestOptions): Promise<string[]> {
    checkOptions("children", options, requestKinds);
    const record = { path: this.#full(path), watch: false };
    return namesOf((await this.#ask(OpCode.getChildren, path, record, options)).children);
  }

  /** Resolves with the names of the children, sorted, and with the stat of the znode itself. */
  async childrenAndStat(path: string, options?: RequestOptions): Promise<{ children: string[]; stat: Stat }> {
    checkOptions("childrenAndStat", options, requestKinds);
    const record = { path: this.#full(path), watch: false };
    const { children, stat } = await this.#ask(OpCode.getChildren2, path, record, options);
    return { children: namesOf(children), stat };
  }

  async delete(path: string, options: DeleteOptions = {}): Promise<void> {
    checkOptions("delete", options, deleteKinds);
    const full = this.#full(path);
    const { version = -1, recursive = false, signal } = options;
    const record = { path: full, version };
    const remove = (): Promise<unknown> => this.#ask(OpCode.delete, path, record, { signal });
    if (!recursive) return void (await remove());
    if (full === "/") throw new BadArgumentsError(path, "/: the root cannot be deleted; delete its children");
    // Do not delete the descendants if the version does not match.
    if (version !== -1 && (await this.exists(path, { signal }))?.version !== Number(version))
      return void (await remove());
    const client = {
      children: (each: string) => this.children(each, { signal }),
      delete: (each: string) => this.delete(each, { signal }),
    };
    await deleteTree(client, path, remove);
  }

  /**
   * Applies all operations atomically. If any fails, none is applied, and the call rejects with the error of
   * the first failed operation.
   */
  async multi(ops: readonly MultiOp[], options?: RequestOptions): Promise<MultiResult[]> {
    checkOptions("multi", options, requestKinds);
    const record = multiOps(ops, (path, isOpen) => this.#full(path, isOpen));
    for (const op of ops) if ("create" in op) this.#countEphemeral(op);
    const results = await this.#ask(OpCode.multi, "", record, options);
    return multiResults(ops, results, (path) => shownPath(path, this.#chroot));
  }

  /** Reads several znodes at a single point in time. A failed read reports its error in its own result. */
  async multiRead(ops: readonly ReadOp[], options?: RequestOptions): Promise<ReadResult[]> {
    checkOptions("multiRead", options, requestKinds);
    const record = readOps(ops, (path) => this.#full(path));
    return readResults(ops, await this.#ask(OpCode.multiRead, "", record, options));
  }

  async getAcl(path: string, options?: RequestOptions): Promise<{ acl: AclEntry[]; stat: Stat }> {
    checkOptions("getAcl", options, requestKinds);
    const { acl, stat } = await this.#ask(OpCode.getACL, path, { path: this.#full(path) }, options);
    return { acl: aclEntries(acl), stat };
  }

  /**
   * Replaces a znode's ACL and resolves with the updated stat. `version` is compared with `stat.aversion`.
   */
  async setAcl(path: string, acl: AclForm, options: VersionOptions = {}): Promise<Stat> {
    checkOptions("setAcl", options, aclVersionKinds);
    const { version = -1, signal } = options;
    const record = { path: this.#full(path), acl: aclOf(acl), version };
    return (await this.#ask(OpCode.setACL, path, record, { signal })).stat;
  }

  /** Resolves with the paths of the session's ephemeral znodes at and below a path, sorted. */
  async ephemerals(path = "/", options?: RequestOptions): Promise<string[]> {
    checkOptions("ephemerals", options, requestKinds);
    const full = this.#full(path);
    const { ephemerals } = await this.#ask(OpCode.getEphemerals, path, { prefixPath: full }, options);
    const prefix = full === "/" ? "/" : `${full}/`;
    // The server matches by string prefix, so a query for /a also returns /ax.
    return (ephemerals ?? [])
      .flatMap((found) => (found === full || found?.startsWith(prefix) === true ? [found] : []))
      .map((found) => shownPath(found, this.#chroot))
      .sort();
  }

  /** Resolves with the total number of descendants of a znode. */
  async countBelow(path: string, options?: RequestOptions): Promise<number> {
    checkOptions("countBelow", options, requestKinds);
    const record = { path: this.#full(path) };
    return (await this.#ask(OpCode.getAllChildrenNumber, path, record, options)).totalNumber;
  }

  /**
   * Waits for the server to catch up with the leader, so that the next read reflects earlier writes by other
   * clients.
   */
  async sync(options?: RequestOptions): Promise<void> {
    checkOptions("sync", options, requestKinds);
    const record = { path: this.#chroot === "" ? "/" : this.#chroot };
    await this.#ask(OpCode.sync, "/", record, options);
  }

  /** Resolves with the identities that the session is authenticated as. */
  async whoAmI(options?: RequestOptions): Promise<{ scheme: string; id: string }[]> {
    checkOptions("whoAmI", options, requestKinds);
    const { clientInfo } = await this.#ask(OpCode.whoAmI, "", {}, options);
    return (clientInfo ?? []).map(({ authScheme, user }) => ({ scheme: authScheme ?? "", id: user ?? "" }));
  }

  /**
   * Adds credentials to the session, like the `auth` option. They also apply to later connections. Rejects
   * with an `AuthFailedError` if the server rejects them.
   */
  async addAuth(scheme: string, auth: Data, options?: RequestOptions): Promise<void> {
    checkOptions("addAuth", options, requestKinds);
    checkLogin({ auth: [{ scheme, auth }] });
    await this.#ask(OpCode.auth, "", { type: 0, scheme, auth: bytesOf(auth) }, options);
    this.#identities.push({ scheme, auth });
  }

  /** Resolves with the members of the ensemble. */
  async getConfig(options?: RequestOptions): Promise<EnsembleConfig> {
    checkOptions("getConfig", options, requestKinds);
    const record = { path: configPath, watch: false };
    return readConfig((await this.#ask(OpCode.getData, configPath, record, options)).data);
  }

  /** Changes the ensemble's membership and resolves with the new configuration. */
  async reconfigure(change: ReconfigureForm, options?: RequestOptions): Promise<EnsembleConfig> {
    checkOptions("reconfigure", options, requestKinds);
    const record = reconfigRequest(change);
    return readConfig((await this.#ask(OpCode.reconfig, configPath, record, options)).data);
  }

  /**
   * Watches a znode, which does not need to exist. The request is sent immediately, so no change is missed
   * after a subsequent `get`. The watch survives reconnects.
   */
  watch(path: string, options: WatchOptions = {}): Watch {
    checkOptions("watch", options, watchKinds);
    this.#session.acquisitions++;
    return this.#watches.add(this.#full(path), options.recursive === true);
  }

  #countEphemeral({ mode }: Pick<CreateOptions, "mode">): void {
    if (mode?.startsWith("ephemeral") === true) this.#session.acquisitions++;
  }

  async #create(path: string, full: string, data: Data, options: CreateOptions): Promise<string> {
    const { type, record } = createOp(full, data, options);
    this.#countEphemeral(options);
    const answer = await this.#ask(type, path, record, options);
    return shownPath(answer.path ?? full, this.#chroot);
  }

  /** Creates the missing ancestors of a path, including the chroot. */
  async #createParents(full: string, { acl = "open", signal }: CreateOptions): Promise<void> {
    const parent = full.slice(0, full.lastIndexOf("/"));
    if (parent === "") return;
    const form = { acl: acl === "read" ? "open" : acl, signal };
    const create = (): Promise<string> => this.#create(shownPath(parent, this.#chroot), parent, "", form);
    await create()
      .catch(async (error: unknown) => {
        if (!(error instanceof NoNodeError)) throw error;
        await this.#createParents(parent, form);
        return create();
      })
      .catch(unless(NodeExistsError, null));
  }

  async #ask<Type extends AskedType>(
    type: Type,
    path: string,
    record: RecordOf<Type>,
    { signal }: RequestOptions = {},
  ): Promise<ReplyOf<Type>> {
    signal?.throwIfAborted();
    const call = this.#session.ask(type, path, record);
    const cancel = onAbort(signal, () => call.fail(signal?.reason));
    try {
      return (await call.answer).body;
    } catch (error) {
      // The error was created where the response was read. Recapture the stack so that it points to the
      // caller.
      if (error instanceof ZooKeeperError) captureStackTrace?.(error);
      throw error;
    } finally {
      cancel();
    }
  }

  #full(path: string, isOpen = false): string {
    return fullPath(path, this.#chroot, isOpen);
  }
}
