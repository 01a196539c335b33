import { AddWatchMode, EventType, WatcherType, Xid } from "../../protocol/flags.ts";
import { OpCode } from "../../protocol/opcodes.ts";
import type { WatcherEvent } from "../../protocol/records/client.ts";
import type { Answer } from "./call.ts";
import type { Ask, ClientSession } from "./clientSession.ts";
import type { ClientWorld } from "./clientWorld.ts";
import { WatchReader, type WatchEvent } from "./watchReader.ts";
import { ThrottledOpError } from "./zooKeeperErrors.ts";

/** The paths in one request may have as many characters. Servers limit the size of a request. */
const batchLengthMax = 128 * 1024;
/** The same for servers that take little, and have closed connections at longer ones. */
const batchLengthMin = 8 * 1024;
const restoreRetryMs = 250;

const typeNames: Readonly<Record<number, Exclude<WatchEvent["type"], "missed">>> = {
  [EventType.NodeCreated]: "created",
  [EventType.NodeDeleted]: "deleted",
  [EventType.NodeDataChanged]: "changed",
  [EventType.NodeChildrenChanged]: "children",
};

const parentOf = (path: string): string => path.slice(0, Math.max(1, path.lastIndexOf("/")));

/** A watch on the servers and its readers. */
interface Watched {
  /** The path as the servers know it. */
  readonly path: string;
  readonly isRecursive: boolean;
  readonly readers: Set<WatchReader>;
  /** True when a server has answered that it has the watch. */
  isSet: boolean;
  /** Number of `#restore` calls that await their reply. */
  restores: number;
}

/**
 * The watches of a session. They are persistent ones, so a server keeps them until the connection ends.
 *
 * ZooKeeper before 3.9 keeps only the watch that was added last to a path, and cannot remove a persistent
 * watch by its type. The requests here work on every version: the recursive watch is always added last, and
 * removal uses the type ANY.
 */
export class ClientWatches {
  readonly #ask: ClientSession["ask"];
  readonly #world: Pick<ClientWorld, "after">;
  /** Removes the chroot from a path. */
  readonly #shown: (path: string) => string;
  readonly #plain = new Map<string, Watched>();
  readonly #recursive = new Map<string, Watched>();
  /** The paths whose watches are about to be restored again. */
  readonly #throttledPaths = new Set<string>();
  /** The last zxid before the events that nobody has seen; null while there is a connection. */
  #gapZxid: bigint | null = null;
  /** The zxid of the last event. Events do not count as seen, because a transaction can cause several. */
  #eventZxid = 0n;
  #batchLength = batchLengthMax;

  constructor(ask: ClientSession["ask"], shown: (path: string) => string, world: Pick<ClientWorld, "after">) {
    this.#world = world;
    this.#ask = ask;
    this.#shown = shown;
  }

  /** Watches a path, and sends the request for it unless another reader has done so. */
  add(path: string, isRecursive: boolean): WatchReader {
    const table = isRecursive ? this.#recursive : this.#plain;
    const known = table.get(path);
    const watched = known ?? { path, isRecursive, readers: new Set(), isSet: false, restores: 0 };
    const reader: WatchReader = new WatchReader(this.#shown(path), () => this.#remove(watched, reader));
    watched.readers.add(reader);
    if (known !== undefined) return reader;
    table.set(path, watched);
    const added = this.#register(watched);
    if (!isRecursive) this.#restore(this.#recursive.get(path), added);
    return reader;
  }

  /** Sends addWatch. If it fails, so do the readers, unless an established watch was only throttled. */
  #register(watched: Watched): Promise<Answer<unknown>> {
    const { path, isRecursive } = watched;
    const mode = isRecursive ? AddWatchMode.PERSISTENT_RECURSIVE : AddWatchMode.PERSISTENT;
    const { answer } = this.#ask(OpCode.addWatch, this.#shown(path), { path, mode });
    answer.then(
      () => (watched.isSet = true),
      (error: unknown) => {
        const table = isRecursive ? this.#recursive : this.#plain;
        if (watched.isSet && error instanceof ThrottledOpError) {
          if (this.#throttledPaths.has(path)) return;
          this.#throttledPaths.add(path);
          this.#world.after(restoreRetryMs, () => {
            this.#throttledPaths.delete(path);
            this.#restore(this.#plain.get(path), answer);
            this.#restore(this.#recursive.get(path), answer);
          });
          return;
        }
        if (table.get(path) === watched) table.delete(path);
        for (const each of watched.readers) each.fail(error);
      },
    );
    return answer;
  }

  /**
   * Adds a watch again right after a request that may have displaced it. Its readers get `missed` if a
   * transaction was applied between the two requests.
   */
  #restore(watched: Watched | undefined, displaced: Promise<Answer<unknown>>): void {
    if (watched === undefined) return;
    watched.restores++;
    Promise.all([displaced.catch(() => null), this.#register(watched)]).then(
      ([before, { zxid }]) => {
        watched.restores--;
        if (zxid !== before?.zxid) for (const reader of watched.readers) reader.miss(zxid);
      },
      () => watched.restores--,
    );
  }

  /** Hands an event to its readers. */
  onEvent({ type, path }: WatcherEvent, zxid: bigint): void {
    const name = typeNames[type];
    if (name === undefined || path === null) return;
    this.#eventZxid = zxid;
    const event = { type: name, path: this.#shown(path), zxid };
    const tell = (watched: Watched | undefined, told = event): void =>
      watched?.readers.forEach((reader) => reader.push(told));
    tell(this.#plain.get(path));
    if (name === "children") return;
    // Servers before 3.9 send no zxid, and no `children` event while a recursive watch is on the same path.
    if (zxid < 0n && name !== "changed" && path !== "/") {
      const parent = this.#plain.get(parentOf(path));
      if (parent !== undefined && (parent.restores > 0 || this.#recursive.has(parent.path)))
        tell(parent, { type: "children", path: this.#shown(parent.path), zxid });
    }
    if (this.#recursive.size === 0) return;
    for (let above = path; above !== "/"; above = parentOf(above)) tell(this.#recursive.get(above));
    tell(this.#recursive.get("/"));
  }

  /**
   * Sets all watches again on a connection. If the servers have gone on since `sinceZxid`, the readers are
   * told that they may have missed something. After a long outage they always are, because servers that were
   * restored from a backup can have different data at the same zxid.
   */
  async renew(ask: Ask, sinceZxid: bigint, isLongOutage: boolean): Promise<void> {
    const gapZxid = (this.#gapZxid ??= sinceZxid);
    // Recursive watches go last.
    const all = [...this.#plain.values(), ...this.#recursive.values()].filter(({ isSet }) => isSet);
    for (const batch of batchesOf(all, this.#batchLength)) {
      const pathsOf = (isRecursive: boolean): string[] =>
        batch.filter((watched) => watched.isRecursive === isRecursive).map(({ path }) => path);
      const record = {
        relativeZxid: gapZxid,
        dataWatches: [],
        existWatches: [],
        childWatches: [],
        persistentWatches: pathsOf(false),
        persistentRecursiveWatches: pathsOf(true),
      };
      const { zxid } = await ask(OpCode.setWatches2, record, Xid.SET_WATCHES).catch((error: unknown) => {
        this.#batchLength = Math.max(batchLengthMin, this.#batchLength / 2);
        throw error;
      });
      // A restore to exactly `gapZxid` undoes the events after it.
      const hasGap = isLongOutage || zxid > gapZxid || this.#eventZxid > gapZxid;
      for (const { readers } of batch)
        for (const reader of readers) if (hasGap || reader.missesOnReconnect) reader.miss(zxid);
    }
    this.#gapZxid = null;
  }

  /** Ends all iterations, with an error unless it is null. */
  end(error: unknown): void {
    for (const { readers } of [...this.#plain.values(), ...this.#recursive.values()])
      for (const reader of readers) {
        if (error === null) reader.end();
        else reader.fail(error);
      }
    this.#plain.clear();
    this.#recursive.clear();
  }

  #remove(watched: Watched, reader: WatchReader): void {
    const { path, isRecursive, readers } = watched;
    const table = isRecursive ? this.#recursive : this.#plain;
    readers.delete(reader);
    if (readers.size > 0 || table.get(path) !== watched) return;
    table.delete(path);
    // The plain watch stays on the server until the recursive one is removed.
    if (this.#recursive.has(path)) return;
    const { answer } = this.#ask(OpCode.removeWatches, this.#shown(path), { path, type: WatcherType.ANY });
    // A connection that was lost meanwhile has taken the watch with it.
    answer.catch(() => {});
    this.#restore(this.#plain.get(path), answer);
  }
}

function batchesOf(all: readonly Watched[], lengthMax: number): Watched[][] {
  const batches: Watched[][] = [];
  let length = lengthMax;
  for (const watched of all) {
    length += watched.path.length + 4;
    if (length > lengthMax) {
      batches.push([]);
      length = watched.path.length + 4;
    }
    batches.at(-1)?.push(watched);
  }
  return batches;
}
