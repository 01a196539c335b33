import { createHash } from "node:crypto";
import { readableBytesMax } from "../../core/readableBytes.ts";
import {
  loadRestoredState,
  restoredZxid,
  type RestoredState,
} from "../../core/server/upkeep/restoredState.ts";
import type { ZooKeeperServer } from "../../core/server/zooKeeperServer.ts";
import { SnapshotError } from "../../core/storage/snapshotError.ts";
import type { PreparedState, ServerStorage } from "../../core/storage/storage.ts";
import { errorText } from "../../core/thrown.ts";
import type { DataTree } from "../../core/tree/dataTree.ts";
import { setImmediate } from "../../node/realTime.ts";
import type { ServerContext } from "../runtime/serverContext.ts";
import { gzipInflater } from "./gzip.ts";
import { ZabraError } from "../../core/zabraError.ts";
import type { Restored } from "./liveData.ts";

/** Bytes to load before yielding to client requests. Loading this much takes a fraction of a millisecond. */
const sliceBytes = 32 * 1024;

/** The server whose data is replaced. */
export interface RestoreHost {
  readonly context: Pick<ServerContext, "config" | "life" | "log" | "machines">;
  readonly storage: ServerStorage;
  /** Returns an empty tree, configured for this server, to load the snapshot into. */
  emptyTree(): DataTree;
  /**
   * Returns whether this restore could be a repeat of the previous one, so that calling `before` is
   * worthwhile.
   */
  mayBelong(): boolean;
  /**
   * Returns the result of the previous restore if this one repeats it with the same snapshot, in which case
   * nothing needs to change. Otherwise returns null.
   *
   * @param digest SHA-256 of the stream.
   */
  before(digest: string): Restored | null;
  /** Called once the restored state has taken effect. */
  restored(digest: string, restored: Restored): void;
  /** Returns whether there is too little memory for a second tree. */
  isShortOfMemory(): boolean;
  /**
   * Replaces the current state, first on disk and then in memory. Resolves to false if the replacement is not
   * confirmed, because leadership changed or this server is shutting down.
   */
  replace(state: RestoredState, prepared: PreparedState): Promise<boolean>;
}

/**
 * Restores a snapshot (see `LiveData.restore`):
 *
 * load and validate it in a second tree -> write it with a higher zxid -> disconnect clients, replace
 *
 * Until the last step, nothing changes and clients are still served. A crash leaves either the old state or
 * the new one, because startup loads the newest snapshot and replays only later transactions.
 */
export async function restoreLive(
  host: RestoreHost,
  pieces: AsyncIterable<Uint8Array>,
  bytes: number,
): Promise<Restored> {
  const { context, storage } = host;
  servingCore(context);
  const stream = new HashedStream(pieces);
  let state: RestoredState | ZabraError;
  try {
    state = await load(host, stream, bytes);
  } catch (error) {
    // Garbage from the previous restore may still occupy memory. Repeating the same snapshot needs no memory.
    if (!(error instanceof ZabraError) || error.code !== "NO_MEMORY" || !host.mayBelong()) throw error;
    await stream.passOver();
    state = error;
  } finally {
    await stream.close();
  }
  const { digest } = stream;
  const before = host.before(digest);
  if (before !== null) return { ...before, isRepeated: true };
  if (state instanceof ZabraError) throw state;
  const prepared = await prepare(storage, state);
  try {
    checkOrder(servingCore(context), state);
  } catch (error) {
    await prepared.remove();
    throw error;
  }
  const { nodeCount } = state.tree;
  if (!(await host.replace(state, prepared)))
    throw new ZabraError(
      "the restore was interrupted by an election or a shutdown. The ensemble has either the old data or the " +
        "restored data: check which, and send the snapshot again if necessary",
      "",
      { code: "NOT_NOW" },
    );
  context.log.warn(
    { zxid: `0x${state.zxid.toString(16)}`, nodes: nodeCount },
    "all data is replaced by a restored snapshot; all sessions have ended",
  );
  const restored = { zxid: state.zxid, nodeCount };
  host.restored(digest, restored);
  return restored;
}

/** Returns the core if it can perform a restore. Otherwise throws an error with the reason and advice. */
function servingCore({ config, life, machines }: RestoreHost["context"]): ZooKeeperServer {
  const { core, peer } = machines;
  if (core === null || !life.isServing || core.role.kind === "readOnly")
    throw new ZabraError("this server has no leader: nothing can be restored until it serves writes", "", {
      code: "NOT_NOW",
    });
  if (core.role.kind !== "learner") return core;
  const leader = peer?.currentVote.leader;
  throw new ZabraError(
    `server ${config.ensemble?.sid} does not lead any more, but server ${leader} does`,
    "Nothing has changed: send the snapshot again",
    { code: "NOT_NOW" },
  );
}

/** Throws if the restored state's zxid has been superseded, for example because a new epoch has started. */
function checkOrder(core: ZooKeeperServer, state: RestoredState): void {
  if (state.zxid === restoredZxid(core.lastProcessedZxid, core.role.kind === "alone")) return;
  throw new ZabraError(
    "a leader was elected during the restore",
    "Nothing has changed: send the snapshot again",
    { code: "NOT_NOW" },
  );
}

async function load(host: RestoreHost, stream: HashedStream, bytes: number): Promise<RestoredState> {
  const { context } = host;
  const { limits, tree: rules } = context.config;
  try {
    return await loadRestoredState(() => stream.next(), {
      tree: host.emptyTree(),
      digestEnabled: rules.digestEnabled,
      juteLengthMax: readableBytesMax(limits.juteMaxBufferBytes + limits.juteMaxBufferExtraBytes),
      bytes,
      inflater: gzipInflater,
      nextSlice: () => nextSlice(host),
      zxid: () => {
        const core = servingCore(context);
        return restoredZxid(core.lastProcessedZxid, core.role.kind === "alone");
      },
      report: ({ level, message, details }) => context.log[level](details ?? {}, `restore: ${message}`),
    });
  } catch (error) {
    if (!(error instanceof SnapshotError)) throw error;
    throw new ZabraError(`the stream is no usable snapshot: ${error.message}`, "Nothing has changed", {
      code: "BAD_SNAPSHOT",
    });
  }
}

async function nextSlice({ context, isShortOfMemory }: RestoreHost): Promise<void> {
  await new Promise((goOn) => setImmediate(goOn));
  servingCore(context);
  if (isShortOfMemory())
    throw new ZabraError(
      "there is no memory for the restored tree beside the present one",
      "Nothing has changed. Give the server more memory, or stop it and restore the file (docs/operating.md#restore)",
      { code: "NO_MEMORY" },
    );
}

/** Splits a stream into slices and computes the SHA-256 of the bytes read. */
class HashedStream {
  readonly #slices: AsyncGenerator<Uint8Array, undefined>;
  readonly #hash = createHash("sha256");

  constructor(pieces: AsyncIterable<Uint8Array>) {
    this.#slices = slicesOf(pieces);
  }

  /** Returns the next slice, or null at the end of the stream. */
  async next(): Promise<Uint8Array | null> {
    const { done, value } = await this.#slices.next();
    if (done === true) return null;
    this.#hash.update(value);
    return value;
  }

  /** Reads and discards the rest of the stream. */
  async passOver(): Promise<void> {
    while ((await this.next()) !== null) await new Promise((goOn) => setImmediate(goOn));
  }

  get digest(): string {
    return this.#hash.copy().digest("hex");
  }

  async close(): Promise<void> {
    await this.#slices.return(undefined);
  }
}

async function* slicesOf(pieces: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, undefined> {
  try {
    for await (const piece of pieces)
      for (let at = 0; at < piece.length; at += sliceBytes) yield piece.subarray(at, at + sliceBytes);
  } catch (error) {
    throw new ZabraError(`the stream has broken off: ${errorText(error)}`, "Nothing has changed", {
      code: "BAD_SNAPSHOT",
    });
  }
}

async function prepare(
  storage: ServerStorage,
  { tree, timeouts, zxid }: RestoredState,
): Promise<PreparedState> {
  let prepared: PreparedState | null;
  try {
    prepared = await storage.prepareState(tree.snapshot(zxid, timeouts));
  } catch (error) {
    throw new ZabraError(errorText(error), "Nothing has changed", { code: "NOT_NOW" });
  }
  // An in-memory server has nothing to install.
  return prepared ?? { install: () => Promise.resolve(), remove: () => Promise.resolve() };
}
