import { createHash } from "node:crypto";
import { JuteWriter } from "../../../protocol/jute/writer.ts";
import { Stat } from "../../../protocol/records/client.ts";
import { ConnectionLossError, NoAuthError, NoNodeError } from "../../client/errors.ts";
import { connect, type ConnectOptions } from "../../client/node/nodeClient.ts";
import { decodeAcl, type AclEntry } from "../../client/operationCodec.ts";
import { readChildNames } from "../../client/subtree/znodeSource.ts";
import { getSession, type ZooKeeper } from "../../client/zooKeeper.ts";
import { noNode } from "../../core/tree/nodeRef.ts";
import type { Tree } from "../../core/tree/tree.ts";
import { delay, monotonicMs } from "../../node/realTime.ts";
import { getErrorMessage } from "../../util/errorInspection.ts";

/** One depth-first pass over a tree that may change between batches. */
class TreeWalk {
  /** Znodes that have not been visited yet, by parent. */
  readonly #stack: { readonly prefix: string; readonly names: string[] }[] = [{ prefix: "", names: [""] }];

  get isDone(): boolean {
    return this.#stack.length === 0;
  }

  /** Returns the next paths, up to `count`. */
  next(tree: Tree, count: number): string[] {
    const paths: string[] = [];
    for (
      let frame = this.#stack.at(-1);
      frame !== undefined && paths.length < count;
      frame = this.#stack.at(-1)
    ) {
      const name = frame.names.pop();
      if (name === undefined) {
        this.#stack.pop();
        continue;
      }
      const path = `${frame.prefix}/${name}`;
      const nodeRef = tree.find(path);
      // Skip /zookeeper, which each server writes independently.
      if (nodeRef === noNode || path === "/zookeeper") continue;
      paths.push(path);
      this.#stack.push({ prefix: path === "/" ? "" : path, names: readChildNames(tree, nodeRef) });
    }
    return paths;
  }
}

/** A copy of one of the observer's znodes. */
export interface Znode {
  readonly path: string;
  /** The znode's data, or null if it is excluded from the comparison. */
  readonly data: Uint8Array | null;
  readonly stat: Stat;
  readonly acl: readonly AclEntry[];
}

/** Copies a znode, omitting data longer than `maxDataBytes`. Returns null if the znode does not exist. */
export function copyZnode(tree: Tree, path: string, maxDataBytes: number): Znode | null {
  const nodeRef = tree.find(path);
  if (nodeRef === noNode) return null;
  const writer = new JuteWriter(128);
  tree.writeStat(nodeRef, writer);
  const stat = Stat.decode(writer.view());
  const data = stat.dataLength > maxDataBytes ? null : new Uint8Array(tree.getData(nodeRef) ?? []);
  return { path, data, stat, acl: decodeAcl(tree.getAcl(nodeRef)) };
}

/** Returns whether a znode is unchanged since it was copied. */
export function isUnchanged(tree: Tree, { path, stat }: Znode): boolean {
  const currentStat = copyZnode(tree, path, -1)?.stat;
  return currentStat !== undefined && isSameStat(stat, currentStat) && stat.pzxid === currentStat.pzxid;
}

/**
 * The result of comparing a znode with a server's copy:
 * - `partial`: the visible parts are equal, but the server withholds the data or a password hash.
 * - `hidden`: the server denies access, which may be consistent with the observer's ACL.
 */
type ZnodeComparisonResult = "same" | "partial" | "hidden" | "different";

/**
 * Returns the identities, as `scheme:id`, that every server is certain to grant a session with these options.
 */
function getKnownIdentities({ auth = [] }: ConnectOptions): ReadonlySet<string> {
  const digestIds = auth
    .filter(({ scheme }) => scheme === "digest")
    .map((entry) => Buffer.from(entry.auth))
    // Skip non-ASCII credentials, because their hash depends on the server's charset.
    .filter((bytes) => bytes.every((byte) => byte < 0x80))
    .map(
      (bytes) =>
        `digest:${bytes.toString().split(":")[0]}:${createHash("sha1").update(bytes).digest("base64")}`,
    );
  return new Set(["world:anyone", ...digestIds]);
}

/**
 * Compares a znode with a server's copy.
 *
 * @param identities The identities that every server grants (see `getKnownIdentities`). Other identities,
 * such as a superuser, may be valid on only some servers.
 */
async function compareZnode(
  localZnode: Znode,
  zk: ZooKeeper,
  identities: ReadonlySet<string>,
  signal: AbortSignal,
): Promise<ZnodeComparisonResult> {
  const [aclResult, dataResult] = await Promise.all([
    zk.getAcl(localZnode.path, { signal }).catch(classifyError),
    localZnode.data === null ? null : zk.get(localZnode.path, { signal }).catch(classifyError),
  ]);
  if (aclResult === "missing" || dataResult === "missing") return "different";
  if (aclResult === "hidden") {
    const isGranted = localZnode.acl.some(
      ({ scheme, id, perms }) => /[ra]/.test(perms) && identities.has(`${scheme}:${id}`),
    );
    return isGranted ? "different" : "hidden";
  }
  const isSameData =
    dataResult === null ||
    dataResult === "hidden" ||
    localZnode.data === null ||
    Buffer.compare(localZnode.data, dataResult.data) === 0;
  if (
    !isSameData ||
    !isSameStat(localZnode.stat, aclResult.stat) ||
    !matchesMaskedAcl(localZnode.acl, aclResult.acl)
  )
    return "different";
  const isMasked = aclResult.acl.some(({ scheme, id }) => scheme === "digest" && id.endsWith(":x"));
  return isMasked || dataResult === "hidden" ? "partial" : "same";
}

function classifyError(error: unknown): "missing" | "hidden" {
  if (error instanceof NoNodeError) return "missing";
  if (error instanceof NoAuthError) return "hidden";
  throw error;
}

/**
 * Compares two ACLs, allowing for password hashes that the server masks as `x` for a session without the
 * ADMIN permission.
 */
function matchesMaskedAcl(localAcl: readonly AclEntry[], remoteAcl: readonly AclEntry[]): boolean {
  return (
    localAcl.length === remoteAcl.length &&
    localAcl.every(({ scheme, id, perms }, i) => {
      const isMasked =
        scheme === "digest" && remoteAcl[i].id === id.replace(/:[^\n\r\u0085\u2028\u2029]*/g, ":x");
      return (
        scheme === remoteAcl[i].scheme && perms === remoteAcl[i].perms && (id === remoteAcl[i].id || isMasked)
      );
    })
  );
}

/**
 * The stat fields to compare. pzxid is excluded, because even Apache ZooKeeper servers can disagree on it
 * after a snapshot (ZOOKEEPER-3125).
 */
const comparedStatFields = [
  "czxid",
  "mzxid",
  "ctime",
  "mtime",
  "version",
  "cversion",
  "aversion",
  "numChildren",
  "dataLength",
] as const;

function isSameStat(localStat: Stat, remoteStat: Record<keyof Stat, bigint | number>): boolean {
  const { ephemeralOwner } = remoteStat;
  // Some ZooKeeper versions expose the negative markers for containers and TTL nodes as the ephemeral owner.
  const isSameOwner =
    localStat.ephemeralOwner === ephemeralOwner || (localStat.ephemeralOwner === 0n && ephemeralOwner < 0n);
  return (
    isSameOwner && comparedStatFields.every((field) => BigInt(localStat[field]) === BigInt(remoteStat[field]))
  );
}

const roundIntervalMs = 1000;
const readTimeoutMs = 10_000;
/**
 * Time allowed for a write to reach the observer (`propagationDelayMs`), and for the leader to apply the
 * write (`applyDelayMs`).
 */
const propagationDelayMs = 300;
const applyDelayMs = 700;
/**
 * Number of znodes read per round. Up to half are recently written znodes, and the rest come from the tree
 * walk.
 */
const maxReadsPerRound = 20;
/** Maximum data size that the tree walk downloads for a znode when digests already verify the data. */
const maxWalkDataBytes = 16 * 1024;
/** Batch size, delay and timeout that limit the server load while searching for a differing znode. */
const searchBatchSize = 50;
const searchBatchDelayMs = 20;
const searchTimeoutMs = 20_000;

/** A znode that differs between servers, with the IDs of the servers that responded. */
export interface ZnodeDifference {
  readonly path: string;
  /** Servers whose znode differs from the observer's. Never empty. */
  readonly differingIds: readonly number[];
  /**
   * Servers that return the same znode as the observer, or that deny access consistently with the znode's
   * ACL.
   */
  readonly agreeingIds: readonly number[];
}

interface ZnodeVerifierDeps {
  /** Returns the tree while this server is following a leader, or null otherwise. */
  getTree(): Tree | null;
  /** Returns whether digests are being used to verify znode data. */
  hasDigests(): boolean;
  /**
   * Resolves with true once the tree contains everything committed so far, or with false if the leader is
   * lost.
   */
  sync(): Promise<boolean>;
  onDifference(difference: ZnodeDifference): void;
  /** Called when the most recently reported znode no longer differs. */
  onResolved(): void;
  warn(message: string): void;
}

interface ZnodeComparison extends ZnodeDifference {
  readonly localZnode: Znode;
  /** The results from the servers that responded. */
  readonly results: readonly ZnodeComparisonResult[];
}

/**
 * Walks the tree slowly and compares znodes, including their ACLs, with each server. A difference is reported
 * only if the local znode did not change while the servers were read, so a concurrent write never causes a
 * false positive.
 */
export class ZnodeVerifier {
  /** Number of znodes that matched in all parts that the session can read. */
  compared = 0;
  /** Number of znodes that matched completely, and number of znodes that a server did not return in full. */
  aclsCompared = 0;
  aclsSkipped = 0;
  /**
   * A differing znode that is reread every round until enough servers have responded to determine which copy
   * is wrong.
   */
  suspectPath: string | null = null;
  /**
   * Set by `requireFullWalk`, and cleared once a single walk has fully compared every znode with every
   * server.
   */
  needsFullWalk = false;
  /** Resolves after the first round. */
  readonly started: Promise<void>;
  readonly #deps: ZnodeVerifierDeps;
  readonly #abortController = new AbortController();
  readonly #sessions: VoterSessions;
  readonly #addressCount: number;
  readonly #identities: ReadonlySet<string>;
  readonly #recentlyWrittenPaths = new Set<string>();
  readonly #loopPromise: Promise<void>;
  #walk = new TreeWalk();
  /** Whether the current walk has skipped a server or part of a znode. */
  #isWalkIncomplete = false;
  /** The most recently reported znode. It is reread every round. */
  #reportedDifference: ZnodeDifference | null = null;

  /** @param addresses The servers' client addresses. */
  constructor(addresses: readonly string[], clientOptions: ConnectOptions, deps: ZnodeVerifierDeps) {
    this.#deps = deps;
    this.#addressCount = new Set(addresses).size;
    this.#identities = getKnownIdentities(clientOptions);
    this.#sessions = new VoterSessions(addresses, clientOptions, this.#abortController.signal, (text) =>
      deps.warn(text),
    );
    // Start the first round after at most one interval, so that an unresponsive server cannot delay it.
    this.started = Promise.race([this.#sessions.started, this.#sleep(roundIntervalMs)]).then(() =>
      this.#runRound(),
    );
    this.#loopPromise = this.#run();
  }

  /** Called when a transaction has changed a znode. */
  onWrite(path: string): void {
    if (this.#recentlyWrittenPaths.size < maxReadsPerRound / 2 && !/^\/zookeeper(\/|$)/.test(path))
      this.#recentlyWrittenPaths.add(path);
  }

  /**
   * Called when digests differ. The trees are not considered equal again until a tree walk has compared every
   * znode with every server.
   */
  requireFullWalk(): void {
    this.needsFullWalk = true;
    // The current walk may already have passed the differing znode.
    this.#isWalkIncomplete = true;
  }

  /** Closes the sessions. */
  async stop(): Promise<void> {
    this.#abortController.abort();
    await Promise.all([this.#loopPromise, this.#sessions.closed]);
  }

  /**
   * Searches for a znode that differs, starting with `candidates`. Resolves with null if none is found in
   * time.
   */
  async search(candidates: readonly string[]): Promise<ZnodeDifference | null> {
    await this.started;
    const walk = new TreeWalk();
    const deadlineMs = monotonicMs() + searchTimeoutMs;
    let paths = candidates.slice(0, searchBatchSize);
    for (
      let tree = this.#deps.getTree();
      tree !== null && monotonicMs() < deadlineMs;
      tree = this.#deps.getTree()
    ) {
      const differences = await this.#confirmDifferences(
        tree,
        await this.#compareWithServers(copyZnodes(tree, paths, Infinity)),
      );
      if (differences.length > 0) return differences[0];
      if (
        walk.isDone ||
        this.#abortController.signal.aborted ||
        this.#sessions.connectedSessions.length === 0
      )
        break;
      await this.#sleep(searchBatchDelayMs);
      paths = walk.next(tree, searchBatchSize);
    }
    return null;
  }

  async #sleep(delayMs: number): Promise<void> {
    await delay(delayMs, null, { signal: this.#abortController.signal }).catch(() => undefined);
  }

  async #run(): Promise<void> {
    await this.started;
    while (!this.#abortController.signal.aborted) {
      await this.#sleep(roundIntervalMs);
      await this.#runRound();
    }
  }

  async #runRound(): Promise<void> {
    const tree = this.#deps.getTree();
    const serverCount = this.#sessions.connectedSessions.length;
    if (tree === null || serverCount === 0 || this.#abortController.signal.aborted) return;
    if (this.#walk.isDone) {
      this.needsFullWalk &&= this.#isWalkIncomplete;
      this.#isWalkIncomplete = false;
      this.#walk = new TreeWalk();
    }
    const reportedDifference = this.#reportedDifference;
    const { suspectPath } = this;
    const watchedPaths = [...new Set([reportedDifference?.path ?? [], suspectPath ?? []].flat())];
    const paths = new Set(this.#recentlyWrittenPaths);
    this.#recentlyWrittenPaths.clear();
    for (const path of this.#walk.next(tree, maxReadsPerRound - paths.size - watchedPaths.length))
      paths.add(path);
    for (const path of watchedPaths) paths.delete(path);
    const maxDataBytes = this.#deps.hasDigests() && !this.needsFullWalk ? maxWalkDataBytes : Infinity;
    const comparisons = await this.#compareWithServers([
      ...copyZnodes(tree, watchedPaths, Infinity),
      ...copyZnodes(tree, [...paths], maxDataBytes),
    ]);
    for (const { results } of comparisons) this.#recordResults(results);
    if (reportedDifference !== null && isResolved(reportedDifference, comparisons)) {
      this.#reportedDifference = null;
      this.#deps.onResolved();
    }
    const differences = await this.#confirmDifferences(tree, comparisons);
    const suspectComparison = comparisons.find(({ path }) => path === suspectPath);
    if (this.suspectPath === suspectPath && suspectComparison?.agreeingIds.length !== 0)
      this.suspectPath = null;
    // Prefer a znode on which the observer disagrees with every server, because that is the more serious
    // finding.
    const nextDifference =
      differences.find((difference) => this.#isConclusive(difference)) ??
      (this.#reportedDifference === null
        ? differences.find(({ agreeingIds }) => agreeingIds.length > 0)
        : undefined);
    if (nextDifference !== undefined) {
      this.#reportedDifference = nextDifference;
      this.#deps.onDifference(nextDifference);
    } else if (differences.length > 0 && this.#reportedDifference === null && this.suspectPath === null) {
      const [{ path, differingIds }] = differences;
      this.suspectPath = path;
      this.#deps.warn(
        `znode ${path} differs on server ${differingIds.join(", ")}; waiting for the other servers to ` +
          "determine which copy is wrong",
      );
    }
  }

  #recordResults(results: readonly ZnodeComparisonResult[]): void {
    const isWithheld = results.includes("hidden") || results.includes("partial");
    if (isWithheld || results.length < this.#addressCount) this.#isWalkIncomplete = true;
    if (results.includes("different")) return;
    if (results.some((result) => result !== "hidden")) this.compared++;
    if (results.length > 0 && results.every((result) => result === "same")) this.aclsCompared++;
    else this.aclsSkipped++;
  }

  /**
   * Returns whether the observer's copy of the znode is wrong: it differs from every server that responded,
   * those servers are a majority of the given addresses, and at least one of them is not already known to
   * differ from the other voters.
   */
  #isConclusive({ agreeingIds, differingIds }: ZnodeDifference): boolean {
    const knownDifferingIds = this.#reportedDifference?.differingIds ?? [];
    return (
      agreeingIds.length === 0 &&
      differingIds.length > this.#addressCount / 2 &&
      differingIds.some((id) => !knownDifferingIds.includes(id))
    );
  }

  /** Compares znodes with each connected server. */
  async #compareWithServers(znodes: readonly Znode[]): Promise<ZnodeComparison[]> {
    const signal = AbortSignal.any([this.#abortController.signal, AbortSignal.timeout(readTimeoutMs)]);
    const compareWithServer = async (session: VoterSession): Promise<ZnodeComparisonResult[]> => {
      try {
        await session.zk.sync({ signal });
        return await Promise.all(
          znodes.map((localZnode) => compareZnode(localZnode, session.zk, this.#identities, signal)),
        );
      } catch (error) {
        session.failure ??= error;
        return [];
      }
    };
    const sessions = this.#sessions.connectedSessions;
    const results = await Promise.all(sessions.map(compareWithServer));
    const findServersWithResult = (index: number, ...expectedResults: ZnodeComparisonResult[]): number[] =>
      sessions.filter((_, i) => expectedResults.includes(results[i][index])).map(({ id }) => id);
    return znodes.map((localZnode, index) => ({
      localZnode,
      path: localZnode.path,
      results: results.flatMap((serverResults) => serverResults.at(index) ?? []),
      differingIds: findServersWithResult(index, "different"),
      agreeingIds: findServersWithResult(index, "same", "partial", "hidden"),
    }));
  }

  /** Returns the differences that cannot be explained by an in-flight write. */
  async #confirmDifferences(tree: Tree, comparisons: readonly ZnodeComparison[]): Promise<ZnodeDifference[]> {
    const filterStableDifferences = (candidates: readonly ZnodeComparison[]): ZnodeComparison[] =>
      candidates.filter(
        ({ localZnode, differingIds }) =>
          differingIds.length > 0 && this.#deps.getTree() === tree && isUnchanged(tree, localZnode),
      );
    let suspects = filterStableDifferences(comparisons);
    for (const delayMs of [propagationDelayMs, applyDelayMs]) {
      if (suspects.length === 0) return [];
      await this.#sleep(delayMs);
      suspects = filterStableDifferences(suspects);
    }
    if (suspects.length > 0)
      suspects = filterStableDifferences(
        await this.#compareWithServers(suspects.map(({ localZnode }) => localZnode)),
      );
    // Sync only after the other checks, because a ZooKeeper 3.4 leader logs every sync.
    if (suspects.length === 0 || !(await this.#deps.sync())) return [];
    return filterStableDifferences(suspects).map(({ path, differingIds, agreeingIds }) => ({
      path,
      differingIds,
      agreeingIds,
    }));
  }
}

function copyZnodes(tree: Tree, paths: readonly string[], maxDataBytes: number): Znode[] {
  return paths.flatMap((path) => copyZnode(tree, path, maxDataBytes) ?? []);
}

/** Whether a znode was deleted, or is now equal on all servers on which it differed. */
function isResolved(
  { path, differingIds }: ZnodeDifference,
  comparisons: readonly ZnodeComparison[],
): boolean {
  const comparison = comparisons.find((entry) => entry.path === path);
  return comparison === undefined || differingIds.every((id) => comparison.agreeingIds.includes(id));
}

const sessionPollIntervalMs = 1000;
/** A session that has not reconnected within this time is replaced. */
const reconnectTimeoutMs = 30_000;
/**
 * Maximum backoff for an unreachable server and for a server that rejects the client. The backoff after a
 * rejection is longer, because the server logs every attempt.
 */
const maxUnreachableBackoffMs = 5000;
const maxRejectedBackoffMs = 600_000;
/**
 * Timeout for closing a session, so that a hung server cannot delay shutdown. The session is then left to
 * expire.
 */
const closeTimeoutMs = 1000;

export interface VoterSession {
  /** The ID of the server. */
  readonly id: number;
  readonly zk: ZooKeeper;
  /** The error from the last use of the session, or null. A failed session is replaced. */
  failure: unknown;
}

/** Maintains one client session per server for reading its znodes. */
export class VoterSessions {
  /** Resolves after the first connection attempt to each server has finished. */
  readonly started: Promise<unknown>;
  readonly #sessions = new Set<VoterSession>();
  readonly #sessionLoops: Promise<void>[] = [];
  readonly #clientOptions: ConnectOptions;
  readonly #signal: AbortSignal;
  readonly #warn: (message: string) => void;

  /** @param signal Closes the sessions when aborted. */
  constructor(
    addresses: readonly string[],
    clientOptions: ConnectOptions,
    signal: AbortSignal,
    warn: (message: string) => void,
  ) {
    this.#clientOptions = clientOptions;
    this.#signal = signal;
    this.#warn = warn;
    this.started = Promise.all(
      addresses.map(
        (address) =>
          new Promise<void>(
            (onAttempt) => void this.#sessionLoops.push(this.#maintainSession(address, onAttempt)),
          ),
      ),
    );
  }

  /** The usable sessions, one for each server, ordered by server ID. */
  get connectedSessions(): VoterSession[] {
    const usableSessions = [...this.#sessions].filter(
      ({ zk, failure }) => failure === null && zk.session.state === "connected",
    );
    return [...new Map(usableSessions.map((session) => [session.id, session])).values()].sort(
      (a, b) => a.id - b.id,
    );
  }

  /** Resolves when all sessions are closed or abandoned. */
  get closed(): Promise<unknown> {
    return Promise.all(this.#sessionLoops);
  }

  async #maintainSession(address: string, onAttempt: () => void): Promise<void> {
    const signal = this.#signal;
    for (let backoffMs = sessionPollIntervalMs; !signal.aborted; backoffMs *= 2) {
      const startMs = monotonicMs();
      const failure = await this.#runSession(address, onAttempt).catch((error: unknown) => error);
      onAttempt();
      if (this.#signal.aborted) return;
      this.#warn(`cannot read znodes from ${address}: ${getErrorMessage(failure)}`);
      if (monotonicMs() - startMs > reconnectTimeoutMs) backoffMs = sessionPollIntervalMs;
      const isUnreachable = failure instanceof ConnectionLossError;
      backoffMs = Math.min(backoffMs, isUnreachable ? maxUnreachableBackoffMs : maxRejectedBackoffMs);
      await delay(backoffMs, null, { signal }).catch(() => undefined);
    }
  }

  /** Opens a session and holds it until it is unusable. Resolves or rejects with the reason. */
  async #runSession(address: string, onOpen: () => void): Promise<unknown> {
    const signal = this.#signal;
    const zk = await connect(address, {
      ...this.#clientOptions,
      sessionTimeoutMs: 10_000,
      oneRound: true,
      signal,
    });
    // Suppress the client's retry warnings, because the caller logs a lost session.
    getSession(zk).onRetry = () => {};
    // The top byte of a session ID is the ID of the server that created the session.
    const session: VoterSession = { id: Number(BigInt.asUintN(8, zk.session.id >> 56n)), zk, failure: null };
    this.#sessions.add(session);
    void zk.closed.then(({ error }) => (session.failure ??= error));
    onOpen();
    try {
      for (let lastConnectedMs = monotonicMs(); session.failure === null;) {
        await delay(sessionPollIntervalMs, null, { signal });
        if (zk.session.state === "connected") lastConnectedMs = monotonicMs();
        else if (monotonicMs() - lastConnectedMs > reconnectTimeoutMs) return new ConnectionLossError("");
      }
      return session.failure;
    } finally {
      this.#sessions.delete(session);
      await Promise.race([zk.close(), delay(closeTimeoutMs, null, { ref: false })]);
    }
  }
}
