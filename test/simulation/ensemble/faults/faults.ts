import { diskError, type DiskOperation } from "../../simulatedDisk.ts";
import type { SimulatedClient } from "../clients/simulatedClient.ts";
import type { Cluster } from "../cluster.ts";
import type { RareState } from "../processHost.ts";
import { AimedFaults, type Strike } from "./aimedFaults.ts";
import { badLeaderPacket, sendBadFrames, sendBadPackets } from "./badPeers.ts";
import type { DataFaults } from "./dataFaults.ts";
import type { MembershipChanges } from "./membershipChanges.ts";
import { bareMajority, deposeLeader, falseStart, leapfrog } from "./scenarios.ts";
import { hideFile } from "./unseenFile.ts";

type Kinds = Readonly<Record<string, () => void>>;

/**
 * All fault types, by group and name. Faults are injected regardless of whether the ensemble can survive
 * them.
 */
export class Faults {
  readonly groups: Readonly<Record<string, Kinds>>;
  readonly aimed: AimedFaults;
  wasMemoryShort = false;
  /**
   * The version of a configuration that was proposed to all servers. This version or a newer one must be
   * active at the end of the run.
   */
  dueVersion = 0n;
  readonly #cluster: Cluster;
  readonly #clients: readonly SimulatedClient[];
  readonly #data: DataFaults;
  readonly #changes: MembershipChanges;

  constructor(
    cluster: Cluster,
    clients: readonly SimulatedClient[],
    data: DataFaults,
    changes: MembershipChanges,
  ) {
    this.#cluster = cluster;
    this.#clients = clients;
    this.#data = data;
    this.#changes = changes;
    this.aimed = new AimedFaults(cluster, this.#strikes());
    this.groups = {
      crashes: this.#crashes(),
      processes: this.#processFaults(),
      network: this.#networkFaults(),
      disks: this.#diskFaults(),
      data: this.#dataFaults(),
      clients: this.#clientFaults(),
      membership: this.#membershipFaults(),
      aimed: this.#aimedFaults(),
      releases: {
        changeRelease: () => cluster.releases.changeOne(),
        changeAllReleases: () => cluster.releases.changeAll(),
      },
    };
  }

  inject(name: string): void {
    const group = Object.values(this.groups).find((kinds) => name in kinds);
    if (group === undefined) throw new Error(`there is no fault named ${name}`);
    group[name]();
  }

  /** Returns a random duration that may be shorter or longer than the sync limit. */
  #durationMs(): number {
    const { random, settings } = this.#cluster;
    const { syncLimit, tickTimeMs } = settings.peer;
    return random.below(syncLimit * tickTimeMs * (random.chance(0.5) ? 1 : 3));
  }

  #crashes(): Kinds {
    const cluster = this.#cluster;
    const { sids, random } = cluster;
    const restartAll = (): void => sids.forEach((sid) => cluster.killFor(sid, 1));
    return {
      killOne: () => cluster.killFor(cluster.anySid()),
      killLeader: () => cluster.killFor(cluster.leaderSid()),
      killTwo: () => [cluster.anySid(), cluster.anySid()].forEach((sid) => cluster.killFor(sid)),
      killAll: () => sids.forEach((sid) => cluster.killFor(sid)),
      restartAllAtOnce: restartAll,
      powerLoss: () => {
        // Slow disks accumulate more unsynced data.
        for (const sid of sids) cluster.slowSids.add(sid);
        cluster.later(random.below(1500), () => {
          cluster.slowSids.clear();
          restartAll();
        });
      },
      killTwice: () => {
        // The second crash hits during the election and synchronization that follow the first.
        for (const sid of sids) {
          cluster.killFor(sid, 600);
          cluster.later(200 + random.below(900), () => cluster.killFor(sid, 3000));
        }
      },
      leapfrog: () => leapfrog(cluster),
      falseStart: () => falseStart(cluster),
    };
  }

  #processFaults(): Kinds {
    const cluster = this.#cluster;
    const { sids, random } = cluster;
    return {
      pauseOne: () => cluster.pause(cluster.anySid(), this.#durationMs()),
      pauseLeader: () => cluster.pause(cluster.leaderSid(), this.#durationMs()),
      deposeLeader: () => deposeLeader(cluster, this.#clients),
      rollingRestart: () =>
        sids.forEach((sid, i) => cluster.later(i * 2500, () => this.#stopGracefully(sid))),
      lowMemory: () => {
        for (const sid of random.chance(0.5) ? sids : [cluster.anySid()]) this.#limitMemory(sid);
        if (random.chance(0.5)) this.inject("moveClients");
      },
      clockJump: () => {
        const process = cluster.process(cluster.anySid());
        this.#data.hasClockJumped = true;
        if (process !== null) process.wallSkewMs += random.below(7_200_000) - 3_600_000;
      },
    };
  }

  #stopGracefully(sid: bigint): void {
    const cluster = this.#cluster;
    const process = cluster.process(sid);
    if (process === null) return;
    void process.stop();
    cluster.later(100, () => cluster.process(sid) === process && cluster.killFor(sid, 300));
  }

  #limitMemory(sid: bigint): void {
    const cluster = this.#cluster;
    const { random } = cluster;
    const process = cluster.process(sid);
    this.wasMemoryShort = true;
    const level = (["enough", "short", "short", "full"] as const)[random.below(4)];
    process?.setMemory({
      level,
      spareBytes: random.chance(0.5) ? 1e9 : 500,
      growthBytes: random.chance(0.5) ? 1e9 : 100,
    });
    cluster.later(random.below(5000), () => process?.setMemory({ level: "enough", spareBytes: Infinity }));
  }

  #networkFaults(): Kinds {
    const cluster = this.#cluster;
    const { sids, random, network } = cluster;
    return {
      isolate: () => cluster.isolate([cluster.anySid()], this.#durationMs()),
      isolateLeader: () => cluster.isolate([cluster.leaderSid()], this.#durationMs()),
      partition: () =>
        cluster.isolate(
          sids.filter(() => random.chance(0.5)),
          this.#durationMs(),
        ),
      cutOneWay: () => cluster.cut([cluster.anySid()], [cluster.anySid()], this.#durationMs()),
      mute: () => cluster.cut([cluster.anySid()], sids, this.#durationMs()),
      deafen: () => cluster.cut(sids, [cluster.anySid()], this.#durationMs()),
      cutFromLeader: () => cluster.cut([cluster.leaderSid()], sids, this.#durationMs()),
      bridge: () => {
        // Partition the ensemble into two halves, with one server that can still reach both.
        const half = Math.floor(sids.length / 2);
        const [left, right, ms] = [sids.slice(0, half), sids.slice(half + 1), this.#durationMs()];
        cluster.cut(left, right, ms);
        cluster.cut(right, left, ms);
      },
      slowLinks: () => {
        network.slowMs = random.below(300);
        cluster.later(random.below(5000), () => (network.slowMs = 0));
      },
      slowServer: () => this.#delayLinks(cluster.anySid()),
      connectionsLost: () => cluster.process(cluster.anySid())?.dropConnections(),
      messagesLost: () => {
        network.lossRate = random.next() * 0.6;
        cluster.later(random.below(6000), () => (network.lossRate = 0));
      },
      badLearner: () => sendBadPackets(cluster),
      badLeaderPacket: () => cluster.process(cluster.anySid())?.injectLeaderPacket(badLeaderPacket(random)),
      portFailure: () => this.#failPort(cluster.anySid()),
      brokenSnapshots: () => {
        network.breaksSnapshots = true;
        cluster.later(random.below(4000), () => (network.breaksSnapshots = false));
      },
    };
  }

  #failPort(sid: bigint): void {
    const process = this.#cluster.process(sid);
    if (process !== null && process.listening !== null)
      process.input(() => process.peer?.portFailed("the port is in use"));
  }

  /** Delays either all outgoing or all incoming traffic of the server. */
  #delayLinks(sid: bigint): void {
    const cluster = this.#cluster;
    const { random, network } = cluster;
    const isOutgoing = random.chance(0.5);
    const delayAll = (ms: number): void => {
      for (const other of cluster.othersThan(sid))
        network.delay(isOutgoing ? sid : other, isOutgoing ? other : sid, ms);
    };
    delayAll(this.#durationMs() / 3);
    cluster.later(random.below(8000), () => delayAll(0));
  }

  #diskFaults(): Kinds {
    const cluster = this.#cluster;
    const { random } = cluster;
    return {
      slowDisk: () => this.#slowDisk(cluster.anySid()),
      fsyncError: () => this.#failDisk(cluster.anySid(), ["datasync"], "EIO"),
      writeError: () => this.#failDisk(cluster.anySid(), ["write", "truncate"], "EIO"),
      fullDisk: () => this.#failDisk(cluster.anySid(), ["write", "open"], "ENOSPC"),
      readError: () => this.#failDisk(cluster.anySid(), ["read"], "EIO"),
      folderError: () => this.#failDisk(cluster.anySid(), ["rename", "remove", "syncDirectory"], "EIO"),
      unseenFiles: () => {
        // Restart some servers while their disk hides a file. They must not start until the file is visible
        // again.
        for (const sid of cluster.sids.filter(() => random.chance(0.7))) {
          cluster.kill(sid);
          const disk = cluster.disk(sid);
          hideFile(disk, random);
          cluster.restart(sid);
          cluster.later(500 + random.below(2000), () => (disk.fault = null));
        }
      },
    };
  }

  #slowDisk(sid: bigint): void {
    const cluster = this.#cluster;
    cluster.slowSids.add(sid);
    cluster.later(cluster.random.below(5000), () => cluster.slowSids.delete(sid));
  }

  /** Makes these disk operations fail for a while. The server exits and restarts with a working disk. */
  #failDisk(sid: bigint, names: readonly DiskOperation["name"][], code: string): void {
    const cluster = this.#cluster;
    const disk = cluster.process(sid)?.disk;
    if (disk === undefined) return;
    disk.tearsFailedWrites = cluster.random.chance(0.5);
    disk.fault = ({ name, path }) => (names.includes(name) ? diskError(code, path) : null);
    cluster.later(cluster.random.below(3000), () => (disk.fault = null));
  }

  #dataFaults(): Kinds {
    const cluster = this.#cluster;
    const data = this.#data;
    return {
      wipe: () => data.wipe(cluster.anySid()),
      loseLogVolume: () => data.loseLogVolume(cluster.anySid()),
      corruptOne: () => data.corrupt([cluster.anySid()]),
      corruptSeveral: () => data.corrupt(cluster.sids.filter(() => cluster.random.chance(0.7))),
      diverge: () => data.diverge(cluster.anySid()),
      wipeInBareMajority: () => bareMajority(cluster, (sid) => data.wipe(sid)),
      loseLogsInBareMajority: () => bareMajority(cluster, (sid) => data.loseLogVolume(sid)),
      corruptInBareMajority: () => bareMajority(cluster, (sid) => data.corrupt([sid])),
    };
  }

  #clientFaults(): Kinds {
    const { random } = this.#cluster;
    return {
      isolateClient: () => this.#hitClient("both"),
      muteClient: () => this.#hitClient("up"),
      deafenClient: () => this.#hitClient("down"),
      pauseClient: () => this.#hitClient("pause"),
      flapClients: () => {
        for (const client of this.#clients) client.flap(3 + random.below(10));
        if (random.chance(0.5)) this.inject("slowLinks");
      },
      badClient: () => sendBadFrames(this.#cluster),
      moveClients: () =>
        this.#clients.forEach(({ session }) =>
          session.reconnect(random.below(random.chance(0.5) ? 20 : 500)),
        ),
    };
  }

  /** Partitions or pauses a client for a duration that may be shorter or longer than its session timeout. */
  #hitClient(how: "both" | "up" | "down" | "pause"): void {
    const cluster = this.#cluster;
    const { session } = this.#clients[cluster.random.below(this.#clients.length)];
    const ms = session.timeoutMs * (0.3 + cluster.random.next() * 1.7);
    cluster.trace(0n, `client ${session.name} is hit for ${Math.round(ms)} ms`);
    if (how === "pause") session.pause(ms);
    if (how === "both" || how === "up") session.uplink.block(ms);
    if (how === "both" || how === "down") session.downlink.block(ms);
    cluster.later(ms, () => undefined);
  }

  #membershipFaults(): Kinds {
    const cluster = this.#cluster;
    const changes = this.#changes;
    return {
      changeRole: () => {
        const sid = cluster.anySid();
        changes.ask(({ votingMembers }) => ({
          joiningServers: changes.line(sid, votingMembers.has(sid) ? "observer" : "participant"),
        }));
      },
      leave: () => changes.ask((config) => changes.leaves(config, cluster.anySid())),
      leaderLeaves: () => changes.ask((config) => changes.leaves(config, cluster.leaderSid())),
      joinAll: () =>
        changes.ask(() => ({
          joiningServers: cluster.sids.map((sid) => changes.line(sid, "participant")).join(","),
        })),
      replaceMembers: () => changes.ask(() => ({ newMembers: changes.anyMembers(cluster.random).join(",") })),
      interruptChange: () => this.#interruptChange(),
    };
  }

  /**
   * Crashes and restarts all servers in the middle of a reconfiguration. The proposed configuration may be on
   * all, some or none of the disks. A server that is not in any configuration may be replaced by a new one
   * that knows only the old members and itself.
   */
  #interruptChange(): void {
    const cluster = this.#cluster;
    const { random, sids } = cluster;
    if (!cluster.settings.peer.reconfigEnabled) return;
    // Slow disks let some servers log much more than others.
    const areSomeSlow = random.chance(0.5);
    for (const sid of sids) if (areSomeSlow && random.chance(0.5)) cluster.slowSids.add(sid);
    this.inject("replaceMembers");
    cluster.later(random.next() * (areSomeSlow ? 120 : 25), () => {
      cluster.slowSids.clear();
      const msMax = random.chance(0.5) ? 1 : 600;
      for (const sid of sids) cluster.killFor(sid, msMax);
      if (random.chance(0.5)) this.#leavePending();
    });
  }

  #leavePending(): void {
    const cluster = this.#cluster;
    const { random } = cluster;
    for (const sid of this.#changes.strangers()) {
      const config = this.#changes.configOfJoiner(sid);
      if (config === null || random.chance(0.5)) continue;
      this.#data.wipe(sid);
      cluster.replaceServer(sid, config);
      cluster.trace(sid, "is a new server");
    }
    const isEverywhere = random.chance(0.5);
    const proposed = this.#changes.leavePending(random, isEverywhere);
    if (proposed === null) return;
    cluster.trace(0n, `is proposed: ${proposed.text.replaceAll("\n", " ")}`);
    if (isEverywhere) this.dueVersion = proposed.version;
  }

  /**
   * Each of these faults arms a trigger for a rare state, then injects one of the faults that lead to that
   * state.
   */
  #aimedFaults(): Kinds {
    const { random } = this.#cluster;
    const aim =
      (state: RareState, ...causes: string[]) =>
      (): void => {
        this.aimed.arm(state);
        if (causes.length > 0) this.inject(causes[random.below(causes.length)]);
      };
    return {
      aimAtElection: aim("elected", "killLeader", "restartAllAtOnce"),
      aimAtSync: aim("learnerSyncing", "connectionsLost", "killOne", "wipe", "killLeader"),
      aimAtReconfig: aim("reconfigPending", "replaceMembers", "replaceMembers", "joinAll", "changeRole"),
      aimAtSessionClose: aim("sessionClosing", "isolateClient", "pauseClient"),
      aimAtResumption: aim("sessionResuming", "moveClients", "flapClients"),
      aimAtSnapshot: aim("snapshotting"),
      aimAtRepair: aim("repairing", "corruptOne"),
      aimAtDigestMismatch: aim("digestMismatch", "diverge"),
    };
  }

  #strikes(): Readonly<Record<string, Strike>> {
    const cluster = this.#cluster;
    const { sids, random } = cluster;
    return {
      kill: (sid) => cluster.killFor(sid, 1500),
      killLeader: () => cluster.killFor(cluster.leaderSid()),
      killOthers: (sid) => cluster.othersThan(sid).forEach((other) => cluster.killFor(other, 1500)),
      isolate: (sid) => cluster.isolate([sid], this.#durationMs()),
      pause: (sid) => cluster.pause(sid, this.#durationMs()),
      muteSome: () =>
        cluster.cut(
          sids.filter(() => random.chance(0.5)),
          sids,
          this.#durationMs(),
        ),
      deafenSome: () =>
        cluster.cut(
          sids,
          sids.filter(() => random.chance(0.5)),
          this.#durationMs(),
        ),
      delay: (sid) => this.#delayLinks(sid),
      slowDisks: () => sids.filter(() => random.chance(0.7)).forEach((sid) => this.#slowDisk(sid)),
      failDisk: (sid) =>
        this.#failDisk(sid, random.chance(0.5) ? ["write", "datasync"] : ["rename", "remove"], "EIO"),
      resyncAny: () => cluster.process(cluster.anySid())?.dropConnections(),
      resyncWithoutQuorum: () => {
        // Keep all proposals uncommitted while one learner synchronizes.
        const learner = cluster.anySid();
        cluster.cut(cluster.othersThan(learner), [cluster.leaderSid()], this.#durationMs() / 2);
        cluster.process(learner)?.dropConnections();
      },
      badLeaderPacket: (sid) => cluster.process(sid)?.injectLeaderPacket(badLeaderPacket(random)),
      reconfigure: () => this.inject("replaceMembers"),
      moveClients: () => this.inject("moveClients"),
      lowMemory: () => this.inject("lowMemory"),
    };
  }
}
