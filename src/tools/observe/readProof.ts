import { JuteWriter } from "../../../protocol/jute/writer.ts";
import { Stat } from "../../../protocol/records/client.ts";
import { connect, type ConnectOptions } from "../../client/node/nodeClient.ts";
import type { ZooKeeper } from "../../client/zooKeeper.ts";
import { NoAuthError, NoNodeError } from "../../client/zooKeeperErrors.ts";
import { isOwn } from "../../core/changes/ownPaths.ts";
import { childrenOf } from "../../core/changes/znodeWalk.ts";
import { errorText } from "../../core/thrown.ts";
import { noNode } from "../../core/tree/nodeRef.ts";
import type { Tree } from "../../core/tree/tree.ts";
import { delay } from "../../node/realTime.ts";

const roundMs = 1000;
const writeMs = 300;
/** Znodes of a round. Half of them at most are those that were written last; the others walk the tree. */
const readsMax = 20;

export interface ReadProofHost {
  /** The tree while this server follows a leader, else null. */
  tree(): Tree | null;
  /** Resolves with true when the tree has all that is committed now, with false if the leader is gone. */
  sync(): Promise<boolean>;
  differs(path: string): void;
  warn(message: string): void;
}

interface Znode {
  readonly data: Uint8Array;
  readonly stat: Stat;
}

/**
 * Compares znodes with a voter, where transactions have no digests. A znode differs only if it was the same
 * here before and after the voter was asked. So no write in between can look like a difference.
 */
export class ReadProof {
  /** Znodes that were equal. */
  compared = 0;
  readonly #host: ReadProofHost;
  readonly #stopped = new AbortController();
  readonly #written = new Set<string>();
  /** Znodes that the walk has not visited yet, by parent. */
  readonly #walk: { readonly prefix: string; readonly names: string[] }[] = [];
  readonly #done: Promise<void>;

  /** @param readers Client ports, in the order in which they are tried. */
  constructor(readers: readonly string[], client: ConnectOptions, host: ReadProofHost) {
    this.#host = host;
    this.#done = this.#run(readers, client);
  }

  /** A transaction has changed a znode. */
  written(path: string): void {
    if (this.#written.size < readsMax / 2) this.#written.add(path);
  }

  /** Ends the session at the voter. */
  async stop(): Promise<void> {
    this.#stopped.abort();
    await this.#done;
  }

  async #run(readers: readonly string[], client: ConnectOptions): Promise<void> {
    const { signal } = this.#stopped;
    for (let turn = 0; !signal.aborted; turn++) {
      const reader = readers[turn % readers.length];
      let zk: ZooKeeper | null = null;
      try {
        zk = await connect(reader, { ...client, sessionTimeoutMs: 10_000, oneRound: true, signal });
        for (;;) {
          await this.#round(zk, signal);
          await delay(roundMs, null, { signal });
        }
      } catch (error) {
        if (!this.#stopped.signal.aborted) this.#host.warn(`no znodes from ${reader}: ${errorText(error)}`);
      }
      await zk?.close();
      await delay(roundMs, null, { signal }).catch(() => undefined);
    }
  }

  async #round(zk: ZooKeeper, stopped: AbortSignal): Promise<void> {
    const tree = this.#host.tree();
    if (tree === null) return;
    const paths = this.#choose(tree);
    const before = paths.map((path) => znodeAt(tree, path));
    const signal = AbortSignal.any([stopped, AbortSignal.timeout(10_000)]);
    await zk.sync({ signal });
    const theirs = await Promise.all(paths.map((path) => zk.get(path, { signal }).catch(absence)));
    let unequal = paths.flatMap((path, i) => {
      const [own, other] = [before[i], theirs[i]];
      if (own === null || other === "hidden") return [];
      if (other === "missing" || !isSame(own, other)) return [{ path, own }];
      this.compared++;
      return [];
    });
    const isUnchanged = ({ path, own }: (typeof unequal)[number]): boolean => {
      const after = znodeAt(tree, path);
      return after !== null && isSame(own, after) && own.stat.pzxid === after.stat.pzxid;
    };
    // Mostly a write is on its way here. A leader of 3.4 logs each sync, so that comes last.
    if (unequal.length > 0) await delay(writeMs, null, { signal });
    unequal = this.#host.tree() === tree ? unequal.filter(isUnchanged) : [];
    if (unequal.length === 0 || !(await this.#host.sync())) return;
    const found = unequal.find(isUnchanged);
    if (found !== undefined) this.#host.differs(found.path);
  }

  #choose(tree: Tree): string[] {
    const paths = new Set(this.#written);
    this.#written.clear();
    if (this.#walk.length === 0) this.#walk.push({ prefix: "", names: [""] });
    for (let top = this.#walk.at(-1); top !== undefined && paths.size < readsMax; top = this.#walk.at(-1)) {
      const name = top.names.pop();
      if (name === undefined) {
        this.#walk.pop();
        continue;
      }
      const path = `${top.prefix}/${name}`;
      const ref = tree.find(path);
      // Each server writes /zookeeper by itself.
      if (ref === noNode || path === "/zookeeper") continue;
      paths.add(path);
      this.#walk.push({ prefix: path === "/" ? "" : path, names: childrenOf(tree, ref) });
    }
    return [...paths].filter((path) => !isOwn(path));
  }
}

function absence(error: unknown): "missing" | "hidden" {
  if (error instanceof NoNodeError) return "missing";
  if (error instanceof NoAuthError) return "hidden";
  throw error;
}

function znodeAt(tree: Tree, path: string): Znode | null {
  const ref = tree.find(path);
  if (ref === noNode) return null;
  const writer = new JuteWriter(128);
  tree.writeStat(ref, writer);
  return { data: new Uint8Array(tree.data(ref) ?? []), stat: Stat.decode(writer.view()) };
}

/** Apache's own servers disagree about pzxid after a snapshot (ZOOKEEPER-3125), so it is left out. */
const comparedFields = [
  "czxid",
  "mzxid",
  "ctime",
  "mtime",
  "version",
  "cversion",
  "aversion",
  "numChildren",
] as const;

function isSame(own: Znode, other: { data: Uint8Array; stat: Record<keyof Stat, bigint | number> }): boolean {
  const { ephemeralOwner } = other.stat;
  // Some versions show the marks of containers and TTL nodes, which are negative, as owners.
  const isSameOwner =
    own.stat.ephemeralOwner === ephemeralOwner || (own.stat.ephemeralOwner === 0n && ephemeralOwner < 0n);
  return (
    isSameOwner &&
    comparedFields.every((field) => BigInt(own.stat[field]) === BigInt(other.stat[field])) &&
    Buffer.compare(own.data, other.data) === 0
  );
}
