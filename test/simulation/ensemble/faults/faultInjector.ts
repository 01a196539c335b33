import { createDiskError, type DiskOperation } from "../../simulatedDisk.ts";
import type { SimulatedClient } from "../clients/simulatedClient.ts";
import type { Cluster } from "../cluster.ts";
import type { TransientState } from "../processInterfaces.ts";
import type { DataFaultInjector } from "./dataFaults.ts";
import { crashInEmptyEpoch, interruptDiscovery, returnDuringDiscovery } from "./discoveryFaults.ts";
import { injectErrorAfterRoll, injectReadErrors } from "./diskFaults.ts";
import type { ReconfigInjector } from "./membershipChanges.ts";
import {
  createBadLeaderPacket,
  sendInvalidClientFrames,
  sendInvalidLearnerPackets,
  sendWrongPassword,
} from "./protocolFaults.ts";
import {
  abandonConnections,
  crashDuringCatchUp,
  crashLeaderBeforeSync,
  deposeLeader,
  expireDuringResume,
  floodIsolatedLeader,
  injectFaultIntoBareMajority,
  interruptWrites,
  isolateLearner,
  overlapCleanup,
  overlapWrites,
  replaceRunningLeader,
  restartUnnoticed,
  resyncDuring,
  strandClients,
} from "./scenarios.ts";
import { raceSessions } from "./sessionScenarios.ts";

/** How long an armed trigger waits for a server to enter the target state. */
const triggerTimeoutMs = 15_000;

/**
 * A fault to inject when server `sid` has just entered a `TransientState`. The fault may affect that server
 * or its peers.
 */
type TargetedFault = (sid: bigint) => void;

interface Trigger {
  readonly state: TransientState;
  readonly deadlineMs: number;
  /** Number of occurrences of the state to skip before triggering. */
  skipCount: number;
}

/**
 * Waits for a server to enter a short-lived state, such as syncing with the leader, and then injects up to
 * three faults.
 */
class TargetedFaultInjector {
  readonly #cluster: Cluster;
  readonly #faults: Readonly<Record<string, TargetedFault>>;
  #triggers: Trigger[] = [];

  constructor(cluster: Cluster, faults: Readonly<Record<string, TargetedFault>>) {
    this.#cluster = cluster;
    this.#faults = faults;
  }

  arm(state: TransientState): void {
    const { time, random } = this.#cluster;
    const skipCount = state === "learnerSyncing" ? random.nextInt(4) : 0;
    this.#triggers.push({ state, deadlineMs: time.nowMs + triggerTimeoutMs, skipCount });
  }

  disarm(): void {
    this.#triggers = [];
  }

  onTransientState(sid: bigint, state: TransientState): void {
    const cluster = this.#cluster;
    const { random, time } = cluster;
    const trigger = this.#triggers.find(
      (candidate) => candidate.state === state && candidate.deadlineMs > time.nowMs,
    );
    if (trigger === undefined || trigger.skipCount-- > 0) return;
    this.#triggers = this.#triggers.filter((candidate) => candidate !== trigger);
    cluster.reporter.recordCase(`faults injected in state ${state}`);
    const faultNames = Object.keys(this.#faults);
    // A learner hardly ever synchronizes during a reconfiguration by chance, so make that half of the faults.
    if (state === "reconfigPending") faultNames.push(...faultNames.map(() => "resyncWithoutQuorum"));
    for (let count = 1 + random.nextInt(3); count > 0; count--) {
      const name = faultNames[random.nextInt(faultNames.length)];
      // Inject immediately or within about two round trips. A round trip, including the disk write, takes
      // about 5 ms.
      cluster.schedule(random.chance(0.4) ? 0 : random.next() * 10, () => {
        cluster.trace(sid, `injecting ${name} in state ${state}`);
        this.#faults[name](sid);
      });
    }
  }
}

type FaultGroup = Readonly<Record<string, () => void>>;

/**
 * Defines and injects all fault types, organized by group and name.
 */
export class FaultInjector {
  readonly groups: Readonly<Record<string, FaultGroup>>;
  readonly targeted: TargetedFaultInjector;
  hadLowMemory = false;
  /**
   * Version of the last proposed configuration that was injected onto all disks. By the end of the run, this
   * version or a newer one must be active.
   */
  requiredConfigVersion = 0n;
  readonly #cluster: Cluster;
  readonly #clients: readonly SimulatedClient[];
  readonly #dataFaults: DataFaultInjector;
  readonly #membershipChanges: ReconfigInjector;
  /** Faults that a failover series selects. They are in no group, so a run never picks them at random. */
  readonly #seriesFaults: FaultGroup = {
    divergeDuringWrites: () =>
      interruptWrites(this.#cluster, this.#clients, (sid) => this.#dataFaults.injectDivergence(sid)),
    isolateLearner: () => isolateLearner(this.#cluster, this.#clients),
    resyncDuringReconfig: () => resyncDuring(this.#cluster, this.#clients, () => this.inject("joinAll")),
  };

  constructor(
    cluster: Cluster,
    clients: readonly SimulatedClient[],
    dataFaults: DataFaultInjector,
    membershipChanges: ReconfigInjector,
  ) {
    this.#cluster = cluster;
    this.#clients = clients;
    this.#dataFaults = dataFaults;
    this.#membershipChanges = membershipChanges;
    this.targeted = new TargetedFaultInjector(cluster, this.#createTriggerActions());
    this.groups = {
      crashes: this.#createCrashFaults(),
      processes: this.#createProcessFaults(),
      network: this.#createNetworkFaults(),
      disks: this.#createDiskFaults(),
      data: this.#createDataFaults(),
      clients: this.#createClientFaults(),
      membership: this.#createMembershipFaults(),
      aimed: this.#createTargetedFaults(),
      staleLeader: {
        floodIsolatedLeader: () => floodIsolatedLeader(cluster, clients),
        strandClients: () => strandClients(cluster, clients),
        interruptWrites: () => interruptWrites(cluster, clients),
        replaceRunningLeader: () => replaceRunningLeader(cluster, clients),
        abandonConnections: () => abandonConnections(cluster, clients),
        wipeUnnoticed: () => restartUnnoticed(cluster, (sid) => dataFaults.wipe(sid)),
      },
      sessions: { raceSessions: () => raceSessions(cluster, clients) },
      discovery: {
        crashInEmptyEpoch: () => crashInEmptyEpoch(cluster, clients),
        interruptDiscovery: () => interruptDiscovery(cluster),
        returnDuringDiscovery: () => returnDuringDiscovery(cluster, clients, (sid) => dataFaults.wipe(sid)),
      },
      releases: {
        changeRelease: () => cluster.releases.switchOne(),
        changeAllReleases: () => cluster.releases.switchAll(),
      },
    };
  }

  inject(name: string): void {
    const group = [...Object.values(this.groups), this.#seriesFaults].find((faults) => name in faults);
    if (group === undefined) throw new Error(`unknown fault ${name}`);
    group[name]();
  }

  /** Returns a random fault duration, which may be shorter or longer than `syncLimit * tickTime`. */
  #pickDurationMs(): number {
    const { random, settings } = this.#cluster;
    const { syncLimit, tickTimeMs } = settings.peer;
    return random.nextInt(syncLimit * tickTimeMs * (random.chance(0.5) ? 1 : 3));
  }

  #createCrashFaults(): FaultGroup {
    const cluster = this.#cluster;
    const { sids, random } = cluster;
    const restartAll = (): void => sids.forEach((sid) => cluster.killAndRestart(sid, 1));
    return {
      killOne: () => cluster.killAndRestart(cluster.pickRandomSid()),
      killLeader: () => cluster.killAndRestart(cluster.getLeaderSid()),
      killTwo: () =>
        [cluster.pickRandomSid(), cluster.pickRandomSid()].forEach((sid) => cluster.killAndRestart(sid)),
      killAll: () => sids.forEach((sid) => cluster.killAndRestart(sid)),
      restartAllAtOnce: restartAll,
      powerLoss: () => {
        // Slow down the disks first, so that more unsynced data is lost.
        for (const sid of sids) cluster.slowDiskSids.add(sid);
        cluster.schedule(random.nextInt(1500), () => {
          cluster.slowDiskSids.clear();
          restartAll();
        });
      },
      killTwice: () => {
        // The second crash occurs during the election and synchronization that follow the first crash.
        for (const sid of sids) {
          cluster.killAndRestart(sid, 600);
          cluster.schedule(200 + random.nextInt(900), () => cluster.killAndRestart(sid, 3000));
        }
      },
      leapfrog: () => crashDuringCatchUp(cluster),
      falseStart: () => crashLeaderBeforeSync(cluster),
    };
  }

  #createProcessFaults(): FaultGroup {
    const cluster = this.#cluster;
    const { sids, random } = cluster;
    return {
      pauseOne: () => cluster.pause(cluster.pickRandomSid(), this.#pickDurationMs()),
      pauseLeader: () => cluster.pause(cluster.getLeaderSid(), this.#pickDurationMs()),
      deposeLeader: () => deposeLeader(cluster, this.#clients),
      rollingRestart: () =>
        sids.forEach((sid, i) => cluster.schedule(i * 2500, () => this.#stopGracefully(sid))),
      lowMemory: () => {
        for (const sid of random.chance(0.5) ? sids : [cluster.pickRandomSid()])
          this.#injectMemoryPressure(sid);
        if (random.chance(0.5)) this.inject("moveClients");
      },
      clockJump: () => {
        const process = cluster.getProcess(cluster.pickRandomSid());
        this.#dataFaults.hasClockJumped = true;
        if (process !== null) process.wallSkewMs += random.nextInt(7_200_000) - 3_600_000;
      },
    };
  }

  #stopGracefully(sid: bigint, onStopped?: () => void): void {
    const cluster = this.#cluster;
    const process = cluster.getProcess(sid);
    if (process === null) return;
    const restart = (): void => {
      if (cluster.getProcess(sid) !== process) return;
      cluster.killAndRestart(sid, 300);
      onStopped?.();
    };
    void process.stop().then(() => cluster.schedule(0, restart));
    // The grace period sometimes ends during the shutdown.
    cluster.schedule(cluster.random.chance(0.25) ? 100 : 1500, restart);
  }

  #injectMemoryPressure(sid: bigint): void {
    const cluster = this.#cluster;
    const { random } = cluster;
    const process = cluster.getProcess(sid);
    this.hadLowMemory = true;
    const level = (["enough", "short", "short", "full"] as const)[random.nextInt(4)];
    process?.setMemoryState({
      level,
      spareBytes: random.chance(0.5) ? 1e9 : 500,
      cacheBytes: 0,
      growthBytes: random.chance(0.5) ? 1e9 : 100,
    });
    cluster.schedule(random.nextInt(5000), () =>
      process?.setMemoryState({ level: "enough", spareBytes: Infinity }),
    );
  }

  #createNetworkFaults(): FaultGroup {
    const cluster = this.#cluster;
    const { sids, random, network } = cluster;
    return {
      isolate: () => cluster.isolate([cluster.pickRandomSid()], this.#pickDurationMs()),
      isolateLeader: () => cluster.isolate([cluster.getLeaderSid()], this.#pickDurationMs()),
      partition: () =>
        cluster.isolate(
          sids.filter(() => random.chance(0.5)),
          this.#pickDurationMs(),
        ),
      cutOneWay: () =>
        cluster.partition([cluster.pickRandomSid()], [cluster.pickRandomSid()], this.#pickDurationMs()),
      mute: () => cluster.partition([cluster.pickRandomSid()], sids, this.#pickDurationMs()),
      deafen: () => cluster.partition(sids, [cluster.pickRandomSid()], this.#pickDurationMs()),
      cutFromLeader: () => cluster.partition([cluster.getLeaderSid()], sids, this.#pickDurationMs()),
      bridge: () => {
        // Partition the ensemble into two halves, with one server that can still reach both.
        const midpoint = Math.floor(sids.length / 2);
        const [leftSids, rightSids, durationMs] = [
          sids.slice(0, midpoint),
          sids.slice(midpoint + 1),
          this.#pickDurationMs(),
        ];
        cluster.partition(leftSids, rightSids, durationMs);
        cluster.partition(rightSids, leftSids, durationMs);
      },
      slowLinks: () => {
        network.maxExtraDelayMs = random.nextInt(300);
        cluster.schedule(random.nextInt(5000), () => (network.maxExtraDelayMs = 0));
      },
      slowServer: () => this.#delayLinks(cluster.pickRandomSid()),
      connectionsLost: () => cluster.getProcess(cluster.pickRandomSid())?.dropConnections(),
      messagesLost: () => {
        network.lossRate = random.next() * 0.6;
        cluster.schedule(random.nextInt(6000), () => (network.lossRate = 0));
      },
      badLearner: () => sendInvalidLearnerPackets(cluster),
      badLeaderPacket: () =>
        cluster.getProcess(cluster.pickRandomSid())?.injectLeaderPacket(createBadLeaderPacket(random)),
      portFailure: () => this.#injectListenError(cluster.pickRandomSid()),
      brokenSnapshots: () => {
        network.shouldBreakSnapshots = true;
        cluster.schedule(random.nextInt(4000), () => (network.shouldBreakSnapshots = false));
      },
    };
  }

  #injectListenError(sid: bigint): void {
    const process = this.#cluster.getProcess(sid);
    if (process !== null && process.listeningPort !== null)
      process.handleInput(() => process.peer?.onListenError("the port is in use"));
  }

  /** Delays either all outgoing or all incoming traffic of the server. */
  #delayLinks(sid: bigint): void {
    const cluster = this.#cluster;
    const { random, network } = cluster;
    const isOutgoing = random.chance(0.5);
    const delayAll = (delayMs: number): void => {
      for (const otherSid of cluster.getSidsExcept(sid))
        network.setDelay(isOutgoing ? sid : otherSid, isOutgoing ? otherSid : sid, delayMs);
    };
    delayAll(this.#pickDurationMs() / 3);
    cluster.schedule(random.nextInt(8000), () => delayAll(0));
  }

  #createDiskFaults(): FaultGroup {
    const cluster = this.#cluster;
    const { random } = cluster;
    return {
      slowDisk: () => this.#slowDownDisk(cluster.pickRandomSid()),
      stallDisks: () => this.inject("overlapCleanup"),
      fsyncError: () => {
        this.#injectDiskError(cluster.pickRandomSid(), ["datasync"], "EIO");
        if (random.chance(0.5)) this.inject("errorAfterRoll");
      },
      errorAfterRoll: () => {
        const disk = cluster.getProcess(cluster.pickRandomSid())?.disk;
        if (disk === undefined || disk.faultInjector !== null) return;
        injectErrorAfterRoll(disk, random);
        for (const client of this.#clients) client.repeat("set", 10);
        cluster.schedule(4000, () => (disk.faultInjector = null));
      },
      writeError: () => this.#injectDiskError(cluster.pickRandomSid(), ["write", "truncate"], "EIO"),
      fullDisk: () => this.#injectDiskError(cluster.pickRandomSid(), ["write", "open"], "ENOSPC"),
      readError: () => this.#injectDiskError(cluster.pickRandomSid(), ["read"], "EIO"),
      folderError: () =>
        this.#injectDiskError(cluster.pickRandomSid(), ["rename", "remove", "syncDirectory"], "EIO"),
      unseenFiles: () => {
        // Restart some servers while reads of their data files fail. Startup must not succeed until the files
        // are readable again.
        for (const sid of cluster.sids.filter(() => random.chance(0.7))) {
          cluster.kill(sid);
          const disk = cluster.getDisk(sid);
          injectReadErrors(disk, random);
          cluster.restart(sid);
          cluster.schedule(500 + random.nextInt(2000), () => (disk.faultInjector = null));
        }
      },
    };
  }

  #slowDownDisk(sid: bigint): void {
    const cluster = this.#cluster;
    cluster.slowDiskSids.add(sid);
    cluster.schedule(cluster.random.nextInt(5000), () => cluster.slowDiskSids.delete(sid));
  }

  /**
   * Makes these disk operations fail for a while. A server that hits the error exits and is restarted with a
   * working disk.
   */
  #injectDiskError(sid: bigint, operations: readonly DiskOperation["name"][], code: string): void {
    const cluster = this.#cluster;
    const disk = cluster.getProcess(sid)?.disk;
    if (disk === undefined) return;
    disk.shouldTearFailedWrites = cluster.random.chance(0.5);
    disk.faultInjector = ({ name, path }) => (operations.includes(name) ? createDiskError(code, path) : null);
    cluster.schedule(cluster.random.nextInt(3000), () => (disk.faultInjector = null));
  }

  #createDataFaults(): FaultGroup {
    const cluster = this.#cluster;
    const dataFaults = this.#dataFaults;
    return {
      wipe: () => dataFaults.wipe(cluster.pickRandomSid()),
      loseLogVolume: () => dataFaults.loseLogVolume(cluster.pickRandomSid()),
      loseLogsAfterStop: () => {
        const sid = cluster.pickRandomSid();
        this.#stopGracefully(sid, () => dataFaults.loseLogVolume(sid));
      },
      deleteDirectoryId: () => dataFaults.deleteDirectoryId(cluster.pickRandomSid()),
      deleteLogs: () => dataFaults.deleteLogs(cluster.pickRandomSid()),
      corruptOne: () => dataFaults.corrupt([cluster.pickRandomSid()]),
      corruptSeveral: () => dataFaults.corrupt(cluster.sids.filter(() => cluster.random.chance(0.7))),
      diverge: () => {
        if (cluster.random.chance(0.5)) dataFaults.injectDivergence(cluster.pickRandomSid());
        else this.inject("divergeDuringWrites");
      },
      wipeInBareMajority: () => injectFaultIntoBareMajority(cluster, (sid) => dataFaults.wipe(sid)),
      loseLogsInBareMajority: () =>
        injectFaultIntoBareMajority(cluster, (sid) => dataFaults.loseLogVolume(sid)),
      corruptInBareMajority: () => injectFaultIntoBareMajority(cluster, (sid) => dataFaults.corrupt([sid])),
    };
  }

  #createClientFaults(): FaultGroup {
    const { random } = this.#cluster;
    return {
      isolateClient: () => this.#disruptClient("both"),
      muteClient: () => this.#disruptClient("up"),
      deafenClient: () => this.#disruptClient("down"),
      pauseClient: () => this.#disruptClient("pause"),
      flapClients: () => {
        for (const client of this.#clients) client.flap(3 + random.nextInt(10));
        if (random.chance(0.5)) this.inject("slowLinks");
      },
      badClient: () => {
        sendInvalidClientFrames(this.#cluster);
        this.inject("wrongPassword");
      },
      wrongPassword: () =>
        sendWrongPassword(this.#cluster, this.#clients[random.nextInt(this.#clients.length)].session),
      changeTimeouts: () =>
        this.#clients.forEach(({ session }) => session.changeTimeout(random.chance(0.6) ? 0.5 : 2)),
      overlapWrites: () => overlapWrites(this.#cluster, this.#clients),
      overlapCleanup: () => overlapCleanup(this.#cluster, this.#clients),
      moveClients: () =>
        this.#clients.forEach(({ session }) =>
          session.reconnect(random.nextInt(random.chance(0.5) ? 20 : 500)),
        ),
    };
  }

  /**
   * Partitions or pauses a client for a duration that may be shorter or longer than its session timeout.
   * Sometimes, another client's session also expires during a resume.
   */
  #disruptClient(mode: "both" | "up" | "down" | "pause"): void {
    const cluster = this.#cluster;
    const { session } = this.#clients[cluster.random.nextInt(this.#clients.length)];
    const durationMs = session.timeoutMs * (0.3 + cluster.random.next() * 1.7);
    cluster.trace(0n, `client ${session.name} disrupted for ${Math.round(durationMs)} ms`);
    if (mode === "pause") session.pause(durationMs);
    if (mode === "both" || mode === "up") session.uplink.block(durationMs);
    if (mode === "both" || mode === "down") session.downlink.block(durationMs);
    cluster.schedule(durationMs, () => undefined);
    const otherClient = this.#clients.find((client) => client.session !== session);
    if (otherClient !== undefined && cluster.random.chance(0.4)) expireDuringResume(cluster, otherClient);
  }

  #createMembershipFaults(): FaultGroup {
    const cluster = this.#cluster;
    const membershipChanges = this.#membershipChanges;
    return {
      changeRole: () => {
        const sid = cluster.pickRandomSid();
        membershipChanges.requestReconfig(({ votingMembers }) => ({
          joiningServers: membershipChanges.formatServerLine(
            sid,
            votingMembers.has(sid) ? "observer" : "participant",
          ),
        }));
      },
      leave: () =>
        membershipChanges.requestReconfig((config) =>
          membershipChanges.buildLeaveRequest(config, cluster.pickRandomSid()),
        ),
      leaderLeaves: () =>
        membershipChanges.requestReconfig((config) =>
          membershipChanges.buildLeaveRequest(config, cluster.getLeaderSid()),
        ),
      joinAll: () =>
        membershipChanges.requestReconfig(() => ({
          joiningServers: cluster.sids
            .map((sid) => membershipChanges.formatServerLine(sid, "participant"))
            .join(","),
        })),
      replaceMembers: () =>
        membershipChanges.requestReconfig(() => ({
          newMembers: membershipChanges.pickRandomMembers(cluster.random).join(","),
        })),
      interruptChange: () => this.#interruptReconfig(),
    };
  }

  /**
   * Crashes and restarts all servers during a reconfiguration, leaving the proposed configuration on all,
   * some or none of the disks. May also replace a non-member with a new server that is configured to join the
   * ensemble.
   */
  #interruptReconfig(): void {
    const cluster = this.#cluster;
    const { random, sids } = cluster;
    if (!cluster.settings.peer.reconfigEnabled) return;
    // Slow down some disks, so that the servers' logs end at different points.
    const hasSlowDisks = random.chance(0.5);
    for (const sid of sids) if (hasSlowDisks && random.chance(0.5)) cluster.slowDiskSids.add(sid);
    this.inject("replaceMembers");
    cluster.schedule(random.next() * (hasSlowDisks ? 120 : 25), () => {
      cluster.slowDiskSids.clear();
      const maxRestartDelayMs = random.chance(0.5) ? 1 : 600;
      for (const sid of sids) cluster.killAndRestart(sid, maxRestartDelayMs);
      if (random.chance(0.5)) this.#injectPendingConfig();
    });
  }

  #injectPendingConfig(): void {
    const cluster = this.#cluster;
    const { random } = cluster;
    for (const sid of this.#membershipChanges.findNonMembers()) {
      const config = this.#membershipChanges.createJoinerConfig(sid);
      if (config === null || random.chance(0.5)) continue;
      this.#dataFaults.replaceDisk(sid);
      cluster.replaceServer(sid, config);
      cluster.trace(sid, "replaced by a new server");
    }
    const isOnAllDisks = random.chance(0.5);
    const proposedConfig = this.#membershipChanges.leavePendingConfig(random, isOnAllDisks);
    if (proposedConfig === null) return;
    cluster.trace(0n, `pending configuration: ${proposedConfig.text.replaceAll("\n", " ")}`);
    if (isOnAllDisks) this.requiredConfigVersion = proposedConfig.version;
  }

  /**
   * Creates the targeted faults. Each one arms a trigger for a `TransientState` and, where needed, injects a
   * fault that leads to that state.
   */
  #createTargetedFaults(): FaultGroup {
    const { random } = this.#cluster;
    const createTargetedFault =
      (state: TransientState, ...precursorFaults: string[]) =>
      (): void => {
        this.targeted.arm(state);
        if (precursorFaults.length > 0) this.inject(precursorFaults[random.nextInt(precursorFaults.length)]);
      };
    return {
      aimAtElection: createTargetedFault("elected", "killLeader", "restartAllAtOnce"),
      aimAtSync: createTargetedFault("learnerSyncing", "connectionsLost", "killOne", "wipe", "killLeader"),
      aimAtReconfig: createTargetedFault(
        "reconfigPending",
        "replaceMembers",
        "replaceMembers",
        "joinAll",
        "changeRole",
      ),
      aimAtSessionClose: createTargetedFault("sessionClosing", "isolateClient", "pauseClient"),
      aimAtResumption: createTargetedFault("sessionResuming", "moveClients", "flapClients"),
      aimAtSnapshot: createTargetedFault("snapshotting"),
      aimAtRepair: createTargetedFault("repairing", "corruptOne"),
      aimAtDigestMismatch: createTargetedFault("digestMismatch", "diverge"),
    };
  }

  #createTriggerActions(): Readonly<Record<string, TargetedFault>> {
    const cluster = this.#cluster;
    const { sids, random } = cluster;
    return {
      kill: (sid) => cluster.killAndRestart(sid, 1500),
      killLeader: () => cluster.killAndRestart(cluster.getLeaderSid()),
      killOthers: (sid) =>
        cluster.getSidsExcept(sid).forEach((otherSid) => cluster.killAndRestart(otherSid, 1500)),
      isolate: (sid) => cluster.isolate([sid], this.#pickDurationMs()),
      pause: (sid) => cluster.pause(sid, this.#pickDurationMs()),
      muteSome: () =>
        cluster.partition(
          sids.filter(() => random.chance(0.5)),
          sids,
          this.#pickDurationMs(),
        ),
      deafenSome: () =>
        cluster.partition(
          sids,
          sids.filter(() => random.chance(0.5)),
          this.#pickDurationMs(),
        ),
      delay: (sid) => this.#delayLinks(sid),
      slowDisks: () => sids.filter(() => random.chance(0.7)).forEach((sid) => this.#slowDownDisk(sid)),
      failDisk: (sid) =>
        this.#injectDiskError(sid, random.chance(0.5) ? ["write", "datasync"] : ["rename", "remove"], "EIO"),
      resyncAny: () => cluster.getProcess(cluster.pickRandomSid())?.dropConnections(),
      resyncWithoutQuorum: () => {
        // Keep all proposals uncommitted while one learner synchronizes.
        const learnerSid = cluster.pickRandomSid();
        cluster.partition(
          cluster.getSidsExcept(learnerSid),
          [cluster.getLeaderSid()],
          this.#pickDurationMs() / 2,
        );
        cluster.getProcess(learnerSid)?.dropConnections();
      },
      badLeaderPacket: (sid) => cluster.getProcess(sid)?.injectLeaderPacket(createBadLeaderPacket(random)),
      reconfigure: () => this.inject("replaceMembers"),
      moveClients: () => this.inject("moveClients"),
      lowMemory: () => this.inject("lowMemory"),
    };
  }
}
