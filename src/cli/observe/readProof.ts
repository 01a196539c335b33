import type { ConnectOptions } from "../../client/node/nodeClient.ts";
import type { Tree } from "../../core/tree/tree.ts";
import { delay, steadyMs } from "../../node/realTime.ts";
import { TreeWalk } from "./treeWalk.ts";
import { VoterSessions, type VoterSession } from "./voterSessions.ts";
import {
  compareZnode,
  copyZnode,
  isUnchanged,
  knownIdentities,
  type Znode,
  type ZnodeResult,
} from "./znodeComparison.ts";

const roundMs = 1000;
const readTimeoutMs = 10_000;
/** Time allowed for a write to reach the observer, and for the leader to apply it. */
const writeMs = 300;
const applyMs = 700;
/**
 * Number of znodes read per round. Up to half are recently written znodes, and the rest come from the tree
 * walk.
 */
const readsMax = 20;
/** When digests already cover the data, the walk does not download znodes larger than this. */
const smallDataBytes = 16 * 1024;
/** Limits for the load that the search for a differing znode puts on each server. */
const searchBatchSize = 50;
const searchPauseMs = 20;
const searchTimeoutMs = 20_000;

/** A znode that differs between servers, with the IDs of the servers that responded. */
export interface ZnodeDifference {
  readonly path: string;
  /** Servers whose znode differs from the observer's. Never empty. */
  readonly differing: readonly number[];
  /** Servers that return the same znode as the observer, or deny access as its ACL requires. */
  readonly agreeing: readonly number[];
}

export interface ReadProofHost {
  /** Returns the tree while this server is following a leader, or null otherwise. */
  tree(): Tree | null;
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

interface Reading extends ZnodeDifference {
  readonly own: Znode;
  /** The results from the servers that responded. */
  readonly results: readonly ZnodeResult[];
}

/**
 * Walks the tree slowly and compares znodes, including their ACLs, with each server. A difference is reported
 * only if the local znode did not change while the servers were read, so a concurrent write never causes a
 * false positive.
 */
export class ReadProof {
  /** Number of znodes that matched in all parts that the session can read. */
  compared = 0;
  /** Number of znodes that matched completely, and number that a server did not return in full. */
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
  awaitsFullWalk = false;
  /** Resolves after the first round. */
  readonly started: Promise<void>;
  readonly #host: ReadProofHost;
  readonly #stopped = new AbortController();
  readonly #sessions: VoterSessions;
  readonly #addressCount: number;
  readonly #identities: ReadonlySet<string>;
  readonly #written = new Set<string>();
  readonly #done: Promise<void>;
  #walk = new TreeWalk();
  /** Whether the current walk has skipped a server or part of a znode. */
  #hasWalkSkipped = false;
  /** The most recently reported znode. It is reread every round. */
  #reported: ZnodeDifference | null = null;

  /** @param addresses The servers' client addresses. */
  constructor(addresses: readonly string[], client: ConnectOptions, host: ReadProofHost) {
    this.#host = host;
    this.#addressCount = new Set(addresses).size;
    this.#identities = knownIdentities(client);
    this.#sessions = new VoterSessions(addresses, client, this.#stopped.signal, (text) => host.warn(text));
    // An unresponsive server must not delay the others.
    this.started = Promise.race([this.#sessions.started, this.#pause(roundMs)]).then(() => this.#round());
    this.#done = this.#run();
  }

  /** Called when a transaction has changed a znode. */
  written(path: string): void {
    if (this.#written.size < readsMax / 2 && !/^\/zookeeper(\/|$)/.test(path)) this.#written.add(path);
  }

  /**
   * Called when digests differ. After that, only a walk that skips nothing can show that the trees are equal.
   */
  requireFullWalk(): void {
    this.awaitsFullWalk = true;
    // The current walk may already have passed the differing znode.
    this.#hasWalkSkipped = true;
  }

  /** Closes the sessions. */
  async stop(): Promise<void> {
    this.#stopped.abort();
    await Promise.all([this.#done, this.#sessions.closed]);
  }

  /** Searches for a znode that differs, starting with `candidates`. Null if none is found in time. */
  async search(candidates: readonly string[]): Promise<ZnodeDifference | null> {
    await this.started;
    const walk = new TreeWalk();
    const untilMs = steadyMs() + searchTimeoutMs;
    let paths = candidates.slice(0, searchBatchSize);
    for (let tree = this.#host.tree(); tree !== null && steadyMs() < untilMs; tree = this.#host.tree()) {
      const found = await this.#confirm(tree, await this.#read(copyZnodes(tree, paths, Infinity)));
      if (found.length > 0) return found[0];
      if (walk.isDone || this.#stopped.signal.aborted || this.#sessions.connected.length === 0) break;
      await this.#pause(searchPauseMs);
      paths = walk.next(tree, searchBatchSize);
    }
    return null;
  }

  async #pause(ms: number): Promise<void> {
    await delay(ms, null, { signal: this.#stopped.signal }).catch(() => undefined);
  }

  async #run(): Promise<void> {
    await this.started;
    while (!this.#stopped.signal.aborted) {
      await this.#pause(roundMs);
      await this.#round();
    }
  }

  async #round(): Promise<void> {
    const tree = this.#host.tree();
    const serverCount = this.#sessions.connected.length;
    if (tree === null || serverCount === 0 || this.#stopped.signal.aborted) return;
    if (this.#walk.isDone) {
      this.awaitsFullWalk &&= this.#hasWalkSkipped;
      this.#hasWalkSkipped = false;
      this.#walk = new TreeWalk();
    }
    const reported = this.#reported;
    const { suspectPath } = this;
    const watched = [...new Set([reported?.path ?? [], suspectPath ?? []].flat())];
    const paths = new Set(this.#written);
    this.#written.clear();
    for (const path of this.#walk.next(tree, readsMax - paths.size - watched.length)) paths.add(path);
    for (const path of watched) paths.delete(path);
    const dataBytesMax = this.#host.hasDigests() && !this.awaitsFullWalk ? smallDataBytes : Infinity;
    const readings = await this.#read([
      ...copyZnodes(tree, watched, Infinity),
      ...copyZnodes(tree, [...paths], dataBytesMax),
    ]);
    for (const { results } of readings) this.#count(results);
    if (reported !== null && isResolved(reported, readings)) {
      this.#reported = null;
      this.#host.onResolved();
    }
    const found = await this.#confirm(tree, readings);
    const suspect = readings.find(({ path }) => path === suspectPath);
    if (this.suspectPath === suspectPath && suspect?.agreeing.length !== 0) this.suspectPath = null;
    // Prefer a znode that matches no server, because that is the more serious finding.
    const next =
      found.find((each) => this.#isConclusive(each)) ??
      (this.#reported === null ? found.find(({ agreeing }) => agreeing.length > 0) : undefined);
    if (next !== undefined) {
      this.#reported = next;
      this.#host.onDifference(next);
    } else if (found.length > 0 && this.#reported === null && this.suspectPath === null) {
      const [{ path, differing }] = found;
      this.suspectPath = path;
      this.#host.warn(
        `znode ${path} differs on server ${differing.join(", ")}; waiting for the other servers to tell which copy is wrong`,
      );
    }
  }

  #count(results: readonly ZnodeResult[]): void {
    const isWithheld = results.includes("hidden") || results.includes("partial");
    if (isWithheld || results.length < this.#addressCount) this.#hasWalkSkipped = true;
    if (results.includes("different")) return;
    if (results.some((result) => result !== "hidden")) this.compared++;
    if (results.length > 0 && results.every((result) => result === "same")) this.aclsCompared++;
    else this.aclsSkipped++;
  }

  /**
   * Returns whether the observer's copy is the wrong one: it differs from every server that responded, those
   * servers are a majority of the given addresses, and at least one of them is not already known to differ
   * from the other voters.
   */
  #isConclusive({ agreeing, differing }: ZnodeDifference): boolean {
    const known = this.#reported?.differing ?? [];
    return (
      agreeing.length === 0 &&
      differing.length > this.#addressCount / 2 &&
      differing.some((id) => !known.includes(id))
    );
  }

  /** Compares znodes with each connected server. */
  async #read(znodes: readonly Znode[]): Promise<Reading[]> {
    const signal = AbortSignal.any([this.#stopped.signal, AbortSignal.timeout(readTimeoutMs)]);
    const readFrom = async (session: VoterSession): Promise<ZnodeResult[]> => {
      try {
        await session.zk.sync({ signal });
        return await Promise.all(
          znodes.map((own) => compareZnode(own, session.zk, this.#identities, signal)),
        );
      } catch (error) {
        session.failure ??= error;
        return [];
      }
    };
    const sessions = this.#sessions.connected;
    const results = await Promise.all(sessions.map(readFrom));
    const serversWith = (index: number, ...wanted: ZnodeResult[]): number[] =>
      sessions.filter((_, i) => wanted.includes(results[i][index])).map(({ id }) => id);
    return znodes.map((own, index) => ({
      own,
      path: own.path,
      results: results.flatMap((each) => each.at(index) ?? []),
      differing: serversWith(index, "different"),
      agreeing: serversWith(index, "same", "partial", "hidden"),
    }));
  }

  /** Returns the differences that cannot be explained by an in-flight write. */
  async #confirm(tree: Tree, readings: readonly Reading[]): Promise<ZnodeDifference[]> {
    const keep = (list: readonly Reading[]): Reading[] =>
      list.filter(
        ({ own, differing }) => differing.length > 0 && this.#host.tree() === tree && isUnchanged(tree, own),
      );
    let suspects = keep(readings);
    for (const ms of [writeMs, applyMs]) {
      if (suspects.length === 0) return [];
      await this.#pause(ms);
      suspects = keep(suspects);
    }
    if (suspects.length > 0) suspects = keep(await this.#read(suspects.map(({ own }) => own)));
    // Sync last, because a ZooKeeper 3.4 leader logs every sync.
    if (suspects.length === 0 || !(await this.#host.sync())) return [];
    return keep(suspects).map(({ path, differing, agreeing }) => ({ path, differing, agreeing }));
  }
}

function copyZnodes(tree: Tree, paths: readonly string[], dataBytesMax: number): Znode[] {
  return paths.flatMap((path) => copyZnode(tree, path, dataBytesMax) ?? []);
}

/** Whether a znode was deleted, or is now equal on all servers on which it differed. */
function isResolved({ path, differing }: ZnodeDifference, readings: readonly Reading[]): boolean {
  const reading = readings.find((each) => each.path === path);
  return reading === undefined || differing.every((id) => reading.agreeing.includes(id));
}
