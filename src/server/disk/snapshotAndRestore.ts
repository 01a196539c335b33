import { join } from "node:path";
import type { RestoredState } from "../../core/server/upkeep/restoredState.ts";
import type { ZooKeeperServer } from "../../core/server/zooKeeperServer.ts";
import type { SnapshotSource } from "../../core/storage/storageInterfaces.ts";
import type { PreparedState, ServerStorage } from "../../core/storage/storage.ts";
import { errorText } from "../../core/thrown.ts";
import type { DataTree } from "../../core/tree/dataTree.ts";
import type { MemoryGuard } from "../limits/memoryGuard.ts";
import { delay, steadyMs } from "../../node/realTime.ts";
import type { ServerContext } from "../runtime/serverContext.ts";
import { ZabraError } from "../../core/zabraError.ts";
import type { LiveData, LiveSnapshot, Restored } from "./liveData.ts";

/** The server components that snapshots are taken from and restored into. */
export interface RunningDataHost {
  readonly context: ServerContext;
  readonly storage: ServerStorage;
  readonly memory: Pick<MemoryGuard, "isShortNow" | "reclaim">;
  createTree(): DataTree;
  /** Replaces the current state of a standalone server with a restored state. */
  replaceAlone(state: RestoredState, prepared: PreparedState): Promise<void>;
  /** Forwards a snapshot to the leader; see `RestoreViaLeader.pass`. */
  passRestore(pieces: AsyncIterable<Uint8Array>, bytes: number): Promise<Restored | string>;
}

/**
 * DIFFERS: ZooKeeper restores one server at a time, and its documentation says to restore the same snapshot
 * on each member in turn. The same snapshot arriving through another member within this time of the previous
 * one counts as the same restore. After that, it is treated as a new request for the old data.
 */
const seriesMsMax = 60_000;
/** Interval at which the server polls for a role, in ms. */
const lookMs = 50;
/** Number of failed attempts to forward a snapshot to the same leader before giving up. */
const vainCallsMax = 3;

/** The most recent restore that this server performed for its ensemble. */
interface Series {
  readonly digest: string;
  readonly restored: Restored;
  /** The role in which this server holds the restored state. In a later role, the data may be different. */
  readonly core: ZooKeeperServer | null;
  /** The members that were sent the snapshot. */
  readonly sids: Set<bigint>;
  lastMs: number;
}

/**
 * Takes and restores snapshots on this server. The implementation is loaded lazily, because few servers need
 * it.
 */
export class RunningData implements LiveData {
  readonly #host: RunningDataHost;
  /** Whether a restore requested through this server is in progress. */
  #isAsked = false;
  /** Resolves when the restore running on this server finishes. Null if there is none. */
  #running: Promise<void> | null = null;
  #series: Series | null = null;

  constructor(host: RunningDataHost) {
    this.#host = host;
  }

  async snapshot(): Promise<LiveSnapshot> {
    const { context, storage } = this.#host;
    const source = (): SnapshotSource => {
      const { core } = context.machines;
      if (core === null || !context.life.isServing)
        throw new ZabraError("this server serves no clients, so its state is not known to be current", "", {
          code: "NOT_NOW",
        });
      return core.snapshotSource();
    };
    const { takeLiveSnapshot } = await import("./liveSnapshot.ts");
    const startMs = steadyMs();
    try {
      const taken = await takeLiveSnapshot(source, storage, join(context.config.disk.dataDir, "version-2"));
      context.machines.core?.metrics.summaries.snapshottime.add(Math.trunc(steadyMs() - startMs));
      return taken;
    } catch (error) {
      throw error instanceof ZabraError ? error : new ZabraError(errorText(error), "", { code: "NOT_NOW" });
    }
  }

  async role(): Promise<void> {
    await this.#role().catch(() => undefined);
  }

  async restore(pieces: AsyncIterable<Uint8Array>, bytes = 0): Promise<Restored> {
    if (this.#isAsked)
      throw new ZabraError("another restore is running", "wait for its end", { code: "NOT_NOW" });
    this.#isAsked = true;
    try {
      return await this.#restoreAnywhere(pieces, bytes);
    } finally {
      this.#isAsked = false;
    }
  }

  /** Restores a snapshot forwarded by the learner `sid`, after waiting for any restore in progress. */
  async takeRestore(pieces: AsyncIterable<Uint8Array>, bytes: number, sid: bigint): Promise<Restored> {
    while (this.#running !== null) await this.#running;
    const restoring = this.#restoreAndReclaim(pieces, bytes, sid);
    const over = restoring.then(
      () => undefined,
      () => undefined,
    );
    this.#running = over;
    try {
      return await restoring;
    } finally {
      this.#running = null;
    }
  }

  async #restoreAndReclaim(pieces: AsyncIterable<Uint8Array>, bytes: number, sid: bigint): Promise<Restored> {
    try {
      return await this.#restoreHere(pieces, bytes, sid);
    } finally {
      // The replaced tree, or the new one that did not fit in memory, can now be garbage collected.
      await this.#host.memory.reclaim();
    }
  }

  /** Restores on this server, or forwards the snapshot to the leader. */
  async #restoreAnywhere(pieces: AsyncIterable<Uint8Array>, bytes: number): Promise<Restored> {
    const { context } = this.#host;
    for (let vainCalls = 1; ; vainCalls++) {
      const core = await this.#role();
      if (core.role.kind !== "learner")
        return this.takeRestore(pieces, bytes, context.config.ensemble?.sid ?? 0n);
      const passed = await this.#host.passRestore(pieces, bytes);
      if (typeof passed !== "string") {
        // This server may be the last to resynchronize with the leader.
        await this.role();
        return passed;
      }
      // The leader may have just stepped down without this server having noticed yet.
      await delay(lookMs * 2 ** vainCalls);
      if (context.machines.core === core && vainCalls >= vainCallsMax) throw this.#notTaken(passed);
    }
  }

  /**
   * Resolves when this server has a role that allows a restore. It may have just lost its leader, for example
   * because of another restore. Rejects if it has had no leader for `initLimit` ticks.
   */
  async #role(): Promise<ZooKeeperServer> {
    const { clock, config, life, machines } = this.#host.context;
    const { ensemble, sessions } = config;
    const patienceMs = ensemble === null ? 0 : ensemble.initLimit * sessions.tickTimeMs;
    for (;;) {
      const { core, peer } = machines;
      if (core !== null && life.isServing && core.role.kind !== "readOnly") return core;
      clock.enter();
      const contact = peer?.contact();
      const isHopeless = contact === undefined || (contact.state === "looking" && contact.forMs > patienceMs);
      if (isHopeless || !life.isServing)
        throw new ZabraError(
          "this server has no leader: nothing can be restored until it serves writes",
          "",
          { code: "NOT_NOW" },
        );
      await delay(lookMs);
    }
  }

  #notTaken(reason: string): ZabraError {
    const { config, machines } = this.#host.context;
    const leader = machines.peer?.currentVote.leader;
    return new ZabraError(
      `server ${config.ensemble?.sid} cannot pass the snapshot on to the leader, server ${leader}, and nothing has changed: ` +
        reason,
      "",
      { code: "NOT_NOW" },
    );
  }

  async #restoreHere(pieces: AsyncIterable<Uint8Array>, bytes: number, sid: bigint): Promise<Restored> {
    const { context, storage, memory } = this.#host;
    const { restoreLive } = await import("./liveRestore.ts");
    const startMs = steadyMs();
    const restored = await restoreLive(
      {
        context,
        storage,
        emptyTree: () => this.#host.createTree(),
        mayBelong: () => this.#openSeries(sid) !== null,
        before: (digest) => this.#before(digest, sid),
        restored: (digest, done) => {
          const { core } = context.machines;
          this.#series = { digest, restored: done, core, sids: new Set([sid]), lastMs: steadyMs() };
        },
        isShortOfMemory: () => memory.isShortNow(),
        replace: (state, prepared) => this.#replace(state, prepared),
      },
      pieces,
      bytes,
    );
    context.machines.core?.metrics.summaries.restoreTime.add(Math.trunc(steadyMs() - startMs));
    return restored;
  }

  /** Returns the series of restores that a request from member `sid` could be part of, or null. */
  #openSeries(sid: bigint): Series | null {
    const series = this.#series;
    if (series === null || series.core !== this.#host.context.machines.core) return null;
    return series.sids.has(sid) || steadyMs() - series.lastMs > seriesMsMax ? null : series;
  }

  #before(digest: string, sid: bigint): Restored | null {
    const series = this.#openSeries(sid);
    if (series?.digest !== digest) return null;
    series.sids.add(sid);
    series.lastMs = steadyMs();
    this.#host.context.log.info(
      `server ${sid} was sent the snapshot that the ensemble has just restored: nothing has to change for it`,
    );
    return series.restored;
  }

  async #replace(state: RestoredState, prepared: PreparedState): Promise<boolean> {
    const { context } = this.#host;
    const { clock, life, turn, machines } = context;
    const { peer } = machines;
    if (peer === null) {
      await this.#host.replaceAlone(state, prepared);
      return true;
    }
    return new Promise((resolve, reject) => {
      clock.enter();
      const isBegun = life.guarded(() => peer.restore(state, prepared, resolve), false);
      turn.request();
      if (isBegun) return;
      void prepared.remove();
      reject(
        new ZabraError("this server does not lead any more", "Nothing has changed: send the snapshot again", {
          code: "NOT_NOW",
        }),
      );
    });
  }
}
