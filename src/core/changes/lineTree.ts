import { limitNodeName, statNodeName } from "../tree/quota/quotaPaths.ts";
import { LineError, znodeIn, type ByteCodec, type KeptField } from "./lineForm.ts";
import { isCount, isOwn, quotaRoot } from "./ownPaths.ts";
import type { Wanted } from "./treeChanges.ts";
import { emptyZnode, parentPath, type Znode } from "./znodeWalk.ts";

/** Takes the znodes of a file, parents first. It has `/`, `/zookeeper` and the root of quotas beforehand. */
export interface ZnodeSink {
  has(path: string): boolean;
  /** Adds a znode, or replaces one of those three. */
  put(path: string, znode: Znode): void;
}

/** Puts the lines of an export together, in the order of their file. */
export class LineTree {
  readonly #sink: ZnodeSink;
  readonly #codec: ByteCodec;
  /** Znodes without a line that lead to others. */
  readonly #ways = new Set(["/", "/zookeeper", quotaRoot]);
  readonly #kept = new Map<string, readonly KeptField[]>();

  constructor(sink: ZnodeSink, codec: ByteCodec) {
    this.#sink = sink;
    this.#codec = codec;
  }

  /** Takes a line, which may be blank. Throws a `LineError`. */
  add(line: string): void {
    if (line.trim() === "") return;
    const { path, data, acl, isContainer, ttlMs, next, kept } = znodeIn(line, this.#codec);
    if (isOwn(path) || isCount(path))
      throw new LineError(`${path} belongs to the server; leave the line out`);
    const isThere = this.#sink.has(path);
    const isFixed = path === "/" || path === "/zookeeper" || path === quotaRoot;
    if (isThere && !this.#ways.has(path))
      throw new LineError(`${path} is there a second time; leave one out`);
    if (isThere && !isFixed)
      throw new LineError(`${path} comes after what is below it; put its line before those`);
    this.#makeWay(parentPath(path));
    if (kept.length > 0) this.#kept.set(path, kept);
    this.#ways.delete(path);
    const kind = isThere ? "void" : isContainer ? "container" : ttlMs === 0 ? "void" : "ttl";
    this.#sink.put(path, { ...emptyZnode, data, acl, kind, ttlMs, created: next });
    // The server counts in a znode beside the limits, if there is one.
    if (path.startsWith(`${quotaRoot}/`) && path.endsWith(`/${limitNodeName}`)) {
      const count = { ...emptyZnode, data: this.#codec.utf8("count=0,bytes=0") };
      this.#sink.put(`${parentPath(path)}/${statNodeName}`, count);
    }
  }

  #makeWay(path: string): void {
    if (this.#sink.has(path)) return;
    this.#makeWay(parentPath(path));
    this.#sink.put(path, emptyZnode);
    this.#ways.add(path);
  }

  /** Returns what the lines want of a server. `tree` has the znodes that the sink has taken. */
  wanted<Source>(tree: Source): Wanted<Source> {
    return {
      tree,
      path: "/",
      deletes: false,
      isOnlyWay: (path) => this.#ways.has(path),
      keptAt: (path) => this.#kept.get(path) ?? [],
    };
  }
}
