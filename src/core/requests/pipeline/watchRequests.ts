import { ErrorCode } from "../../../../protocol/errorCodes.ts";
import { AddWatchMode, EventType } from "../../../../protocol/flags.ts";
import { JuteError } from "../../../../protocol/jute/juteError.ts";
import type { JuteReader } from "../../../../protocol/jute/reader.ts";
import type { JuteWriter } from "../../../../protocol/jute/writer.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import { SetWatches, SetWatches2 } from "../../../../protocol/records/client.ts";
import { noNode } from "../../tree/nodeRef.ts";
import type { Tree } from "../../tree/tree.ts";
import type { ClientConnection } from "../clients/clientConnection.ts";
import { writeEvent, type WatchNotifier } from "../clients/watchNotifier.ts";
import type { CoreContext } from "../coreContext.ts";
import {
  WatcherMode,
  type Watcher,
  type WatchManager,
  type WatchPath,
  type WatchTables,
} from "../watches/watchManager.ts";

type PathList = readonly WatchPath[] | null;

/** The fields of a SetWatches2 request. A SetWatches request omits the two persistent watch lists. */
export interface SetWatchesLists {
  readonly relativeZxid: bigint;
  readonly dataWatches: PathList;
  readonly existWatches: PathList;
  readonly childWatches: PathList;
  readonly persistentWatches?: PathList;
  readonly persistentRecursiveWatches?: PathList;
}

/**
 * Callbacks for querying the tree and delivering missed events during setWatches. A path can be any string,
 * and the empty string is the root.
 */
export interface SetWatchesDeps {
  /** Returns the node's mzxid, or null if the node does not exist. */
  getMzxid(path: string): bigint | null;
  getPzxid(path: string): bigint | null;
  /**
   * Sends an event that the client missed while disconnected. The event has zxid -1 and precedes the reply.
   */
  sendEvent(type: EventType, path: string): void;
}

/**
 * A setWatches request in progress. Watches registered in earlier steps fire if the tree changes between
 * steps.
 */
export type SetWatchesIterator = Iterator<undefined, ErrorCode>;

/** Processes up to `maxCount` more paths. Returns the result, or null if more paths may remain. */
export function advanceSetWatches(iterator: SetWatchesIterator, maxCount: number): ErrorCode | null {
  for (let i = 0; i < maxCount; i++) {
    const step = iterator.next();
    if (step.done === true) return step.value;
  }
  return null;
}

/**
 * Handles setWatches and setWatches2 by re-registering a reconnecting client's watches (DataTree.setWatches).
 * If a node has changed since `relativeZxid`, its event is sent immediately instead. The lists are processed
 * in wire order, yielding after each path. A null list, or a null path in the data, exist or child list,
 * fails the request with MARSHALLINGERROR but keeps the watches already registered.
 */
export function* restoreWatches<W extends Watcher>(
  tables: WatchTables<W>,
  watcher: W,
  lists: SetWatchesLists,
  deps: SetWatchesDeps,
): Generator<undefined, ErrorCode> {
  const { relativeZxid, dataWatches, existWatches, childWatches } = lists;
  const { persistentWatches = [], persistentRecursiveWatches = [] } = lists;
  if (dataWatches === null) return ErrorCode.MARSHALLINGERROR;
  for (const path of dataWatches) {
    if (path === null) return ErrorCode.MARSHALLINGERROR;
    const eventType = EventType.NodeDataChanged;
    addWatchOrNotify(tables.data, watcher, path, deps.getMzxid(path), relativeZxid, eventType, deps);
    yield;
  }
  if (existWatches === null) return ErrorCode.MARSHALLINGERROR;
  for (const path of existWatches) {
    if (path === null) return ErrorCode.MARSHALLINGERROR;
    // For a watch set by exists, send NodeCreated if the node exists, regardless of its czxid. The event may
    // be redundant.
    if (deps.getMzxid(path) === null) tables.data.add(path, watcher, WatcherMode.STANDARD);
    else deps.sendEvent(EventType.NodeCreated, path);
    yield;
  }
  if (childWatches === null) return ErrorCode.MARSHALLINGERROR;
  for (const path of childWatches) {
    if (path === null) return ErrorCode.MARSHALLINGERROR;
    const eventType = EventType.NodeChildrenChanged;
    addWatchOrNotify(tables.child, watcher, path, deps.getPzxid(path), relativeZxid, eventType, deps);
    yield;
  }
  if (persistentWatches === null) return ErrorCode.MARSHALLINGERROR;
  for (const path of persistentWatches) {
    tables.child.add(path, watcher, WatcherMode.PERSISTENT);
    tables.data.add(path, watcher, WatcherMode.PERSISTENT);
    yield;
  }
  if (persistentRecursiveWatches === null) return ErrorCode.MARSHALLINGERROR;
  for (const path of persistentRecursiveWatches) {
    tables.data.add(path, watcher, WatcherMode.PERSISTENT_RECURSIVE);
    yield;
  }
  return ErrorCode.OK;
}

function addWatchOrNotify<W extends Watcher>(
  table: WatchManager<W>,
  watcher: W,
  path: string,
  changeZxid: bigint | null,
  relativeZxid: bigint,
  eventType: EventType,
  deps: SetWatchesDeps,
): void {
  if (changeZxid === null) deps.sendEvent(EventType.NodeDeleted, path);
  else if (changeZxid > relativeZxid) deps.sendEvent(eventType, path);
  else table.add(path, watcher, WatcherMode.STANDARD);
}

/**
 * Handles addWatch, checkWatches and removeWatches. These requests do not look up a node, so the path may be
 * null or invalid.
 */
export function handleWatchRequest(
  { watches, memory }: CoreContext,
  connection: ClientConnection,
  type: number,
  reader: JuteReader,
  out: JuteWriter,
): ErrorCode {
  const path = reader.readString();
  const typeOrMode = reader.readInt();
  if (type === OpCode.checkWatches) return watches.checkWatches(path, typeOrMode, connection);
  if (type === OpCode.removeWatches) return watches.removeWatches(path, typeOrMode, connection);
  const isRecursive = typeOrMode === AddWatchMode.PERSISTENT_RECURSIVE;
  const mode = isRecursive ? WatcherMode.PERSISTENT_RECURSIVE : WatcherMode.PERSISTENT;
  if (!memory.admitWatch(watches.data, path, connection, mode)) return ErrorCode.QUOTAEXCEEDED;
  const err = watches.addWatch(path, connection, typeOrMode);
  if (err === ErrorCode.OK) out.writeInt(0);
  return err;
}

/** The leading fields of a setWatches or setWatches2 request. */
interface SetWatchesHeader {
  /** The last zxid that the client had seen when it reconnected; 0 if the request is too short. */
  readonly relativeZxid: bigint;
  /** False if the request lists only persistent watches, for which no missed events are sent. */
  readonly hasOneTimeWatches: boolean;
}

/** Reads the leading fields of a setWatches request without decoding its paths or advancing the reader. */
export function peekSetWatches(reader: JuteReader): SetWatchesHeader {
  if (reader.remaining < 20) return { relativeZxid: 0n, hasOneTimeWatches: false };
  const { position } = reader;
  const relativeZxid = reader.readLong();
  // Reads the counts of the data, exist and child lists. `||` stops at the first nonempty list, so no paths
  // need to be skipped.
  const hasOneTimeWatches = reader.readInt() > 0 || reader.readInt() > 0 || reader.readInt() > 0;
  reader.position = position;
  return { relativeZxid, hasOneTimeWatches };
}

/** Handles setWatches by restoring a reconnected client's watches and sending the events it missed. */
export class WatchRestorer implements SetWatchesDeps {
  readonly #tree: Tree;
  readonly #watches: WatchTables<ClientConnection>;
  readonly #notifier: WatchNotifier;
  /** The connection currently being processed, or null between calls. */
  #connection: ClientConnection | null = null;

  constructor(tree: Tree, watches: WatchTables<ClientConnection>, notifier: WatchNotifier) {
    this.#tree = tree;
    this.#watches = watches;
    this.#notifier = notifier;
  }

  /** Decodes the request. Call `advance` to execute it. */
  begin(connection: ClientConnection, type: number, reader: JuteReader): SetWatchesIterator {
    try {
      const request = type === OpCode.setWatches ? SetWatches.read(reader) : SetWatches2.read(reader);
      return restoreWatches(this.#watches, connection, request, this);
    } catch (error) {
      if (error instanceof JuteError) return malformedRequestIterator;
      throw error;
    }
  }

  /**
   * Processes up to `maxCount` paths. For each path, either sets the watch or writes the missed event.
   * Returns the reply's error code, or null if paths remain.
   */
  advance(connection: ClientConnection, iterator: SetWatchesIterator, maxCount: number): ErrorCode | null {
    this.#connection = connection;
    const err = advanceSetWatches(iterator, maxCount);
    this.#connection = null;
    return err;
  }

  getMzxid(path: string): bigint | null {
    const ref = this.#tree.find(path);
    return ref === noNode ? null : this.#tree.getMzxid(ref);
  }

  getPzxid(path: string): bigint | null {
    const ref = this.#tree.find(path);
    return ref === noNode ? null : this.#tree.getPzxid(ref);
  }

  /**
   * Writes a missed event. As with regular events, a client is notified about an existing znode only if it
   * has read permission.
   */
  sendEvent(type: EventType, path: string): void {
    const connection = this.#connection;
    if (connection === null) return;
    const ref = this.#tree.find(path);
    if (ref !== noNode && !this.#notifier.canNotify(connection, this.#tree.getAcl(ref))) return;
    const start = connection.out.length;
    writeEvent(connection.out, -1n, type, path);
    this.#notifier.recordEvent(connection, connection.out.length - start);
  }
}

/** The iterator for a request that cannot be decoded. Its first step returns MARSHALLINGERROR. */
const malformedRequestIterator: SetWatchesIterator = {
  next: () => ({ done: true, value: ErrorCode.MARSHALLINGERROR }),
};
