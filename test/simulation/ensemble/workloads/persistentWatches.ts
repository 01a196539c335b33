import { AddWatchMode, EventType, WatcherType } from "../../../../protocol/flags.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import {
  ask,
  noWatches,
  type Part,
  type Steps,
  type User,
  type WatchEvent,
  type Workload,
  type WorkloadHost,
} from "./workload.ts";

const top = "/news";
const paths = [top, `${top}/below`];

/** The time in which one connection had a watch, by the zxids of answers, and the zxids of its events. */
interface Span {
  readonly name: string;
  readonly isRecursive: boolean;
  readonly from: bigint;
  until: bigint;
  readonly told: bigint[];
}

/** What all clients have written and heard. */
interface News {
  readonly pathByZxid: Map<bigint, string>;
  readonly spans: Span[];
}

/**
 * Persistent watches, also recursive ones. While a connection has one, it hears of each change once and in order, before
 * any later answer. Changes between two connections are not reported, as in ZooKeeper.
 */
export function persistentWatches(host: WorkloadHost): Workload {
  const news: News = { pathByZxid: new Map(), spans: [] };

  function checkEnd(): void {
    for (const { name, isRecursive, from, until, told } of news.spans) {
      const heard = new Set(told);
      for (const [zxid, path] of news.pathByZxid)
        if (zxid > from && zxid <= until && (isRecursive || path === top) && !heard.has(zxid))
          return host.violated(`the persistent watch of ${name} misses the change ${zxid.toString(16)}`);
    }
  }

  return { znodes: paths.map((path) => ({ path })), join: (user) => new Reader(host, user, news), checkEnd };
}

class Reader implements Part {
  readonly #host: WorkloadHost;
  readonly #user: User;
  readonly #news: News;
  readonly #isRecursive: boolean;
  /** Whether the session has the watch, so that each new connection sets it. */
  #isWatching = false;
  #span: Span | null = null;

  constructor(host: WorkloadHost, user: User, news: News) {
    this.#host = host;
    this.#user = user;
    this.#news = news;
    this.#isRecursive = user.random.chance(0.5);
  }

  *round(): Steps {
    const { random } = this.#user;
    if (!this.#isWatching) return yield* this.#add();
    if (random.chance(0.03)) return yield* this.#remove();
    const path = paths[random.below(paths.length)];
    const { zxid } = yield* ask(OpCode.setData, { path, data: null, version: -1 });
    this.#news.pathByZxid.set(zxid, path);
    if (this.#span !== null) this.#span.until = zxid;
  }

  *#add(): Steps {
    const mode = this.#isRecursive ? AddWatchMode.PERSISTENT_RECURSIVE : AddWatchMode.PERSISTENT;
    this.#begin((yield* ask(OpCode.addWatch, { path: top, mode })).zxid);
  }

  *#remove(): Steps {
    this.#isWatching = false;
    const type = this.#isRecursive ? WatcherType.PERSISTENT_RECURSIVE : WatcherType.PERSISTENT;
    const { zxid } = yield* ask(OpCode.removeWatches, { path: top, type });
    if (this.#span !== null) this.#span.until = zxid;
    this.#span = null;
  }

  #begin(zxid: bigint): void {
    this.#isWatching = true;
    this.#span = { name: this.#user.name, isRecursive: this.#isRecursive, from: zxid, until: zxid, told: [] };
    this.#news.spans.push(this.#span);
  }

  *connected(isSameSession: boolean): Steps {
    this.#span = null;
    if (!isSameSession) this.#isWatching = false;
    if (!this.#isWatching) return;
    const list = this.#isRecursive ? "persistentRecursiveWatches" : "persistentWatches";
    this.#begin((yield* ask(OpCode.setWatches2, { ...noWatches, [list]: [top] })).zxid);
  }

  told({ type, path, zxid }: WatchEvent): void {
    const { name } = this.#user;
    const span = this.#span;
    if (span === null || type !== EventType.NodeDataChanged || (path !== top && !this.#isRecursive))
      return this.#host.violated(
        `${name} gets an event of type ${type} for ${path} that it did not watch for`,
      );
    if (zxid <= (span.told.at(-1) ?? span.from) || zxid <= this.#user.lastZxid)
      this.#host.violated(`the persistent watch of ${name} reports ${zxid.toString(16)} out of its turn`);
    span.told.push(zxid);
    this.#host.met("events of persistent watches");
  }
}
