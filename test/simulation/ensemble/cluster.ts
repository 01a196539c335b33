import { firstStartContent } from "../../../src/core/storage/dbAutocreate.ts";
import type { LearnerHandler } from "../../../src/core/zab/leader/learnerHandler.ts";
import { QuorumConfig } from "../../../src/core/zab/quorum/quorumConfig.ts";
import { SeededRandom } from "../random.ts";
import { SimulatedDisk } from "../simulatedDisk.ts";
import { SimulatedConfigFiles } from "./configFiles.ts";
import { ReleaseManager } from "./faults/releaseChanges.ts";
import type { Mutant } from "./mutants/mutant.ts";
import { toHex, type ViolationReporter } from "./oracles/reporter.ts";
import { findSplitBrain } from "./oracles/splitBrain.ts";
import type { ProcessDeps } from "./processInterfaces.ts";
import type { Release } from "./release.ts";
import type { Settings } from "./settings.ts";
import type { SimulatedNetwork, SimulatedSocket } from "./simulatedNetwork.ts";
import type { SimulatedProcess } from "./simulatedProcess.ts";
import type { VirtualTime } from "./virtualTime.ts";

/** Returns the bytes queued for a learner, without the proposals that no quorum has acknowledged either. */
function getLagBytes({ peer }: SimulatedProcess, handler: LearnerHandler): number {
  let bytes = handler.out.totalBytes;
  for (const { data } of peer?.leader?.server?.writePath.getOutstanding() ?? []) bytes -= data?.length ?? 0;
  return bytes;
}

export interface ClusterOptions {
  readonly sids: readonly bigint[];
  /** The initial configuration. */
  readonly config: QuorumConfig;
  readonly settings: Settings;
  readonly mutant: Mutant | null;
  readonly lastRelease: Release | null;
  /** Whether disks report a successful sync without persisting the data. */
  readonly hasLyingDisks: boolean;
  readonly hasSlowDisks: boolean;
  readonly hasSeparateVolumes: boolean;
}

/** The servers, disks and network of a simulation run. Provides the primitives used to inject faults. */
export class Cluster {
  readonly sids: readonly bigint[];
  readonly settings: Settings;
  readonly time: VirtualTime;
  readonly network: SimulatedNetwork;
  readonly random: SeededRandom;
  readonly reporter: ViolationReporter;
  readonly releases: ReleaseManager;
  readonly storedConfigs = new Map<bigint, SimulatedConfigFiles>();
  /** Servers whose disk latency is 40 times the normal latency. */
  readonly slowDiskSids = new Set<bigint>();
  /** No sync that starts before this time completes earlier, on any disk. */
  disksStalledUntilMs = 0;
  /** Whether a server has started with `zabra.protectSessions=false`. */
  hasPreventedSecretPasswords = false;
  /** Number of actions passed to `schedule()` that have not run yet. */
  pendingActionCount = 0;
  /** Called with each new process, before it starts. */
  onProcessCreated: ((process: SimulatedProcess) => void) | null = null;
  readonly #options: ClusterOptions;
  readonly #deps: ProcessDeps & ViolationReporter;
  readonly #processes = new Map<bigint, SimulatedProcess>();
  readonly #disks = new Map<bigint, SimulatedDisk>();
  /** Versions of the configurations that a leader has activated. */
  readonly #activatedVersions = new Set<bigint>();
  /**
   * IDs of servers that were replaced by a new server with the same ID. A replacement starts with no data, so
   * the split-brain check ignores it until it stores a committed configuration.
   */
  readonly #replacedSids = new Set<bigint>();
  readonly #sidsKeptDown = new Set<bigint>();
  readonly #clockRates = new Map<bigint, number>();

  constructor(options: ClusterOptions, deps: ProcessDeps & ViolationReporter, random: SeededRandom) {
    this.#options = options;
    this.#deps = this.reporter = deps;
    this.sids = options.sids;
    this.settings = options.settings;
    this.network = deps.network;
    this.time = deps.network.time;
    this.random = random;
    this.releases = new ReleaseManager(this, options.lastRelease);
    for (const sid of this.sids) {
      this.replaceServer(sid, options.config);
      this.#clockRates.set(sid, 0.99 + random.next() * 0.02);
      // Create the marker file of the first start. Server 1 gets the one of Zabra's own script.
      if (!this.settings.storage.dbAutocreate)
        this.getDisk(sid).putFile("/data/initialize", Buffer.from(sid === 1n ? firstStartContent : ""));
    }
  }

  getProcess(sid: bigint): SimulatedProcess | null {
    return this.#processes.get(sid) ?? null;
  }

  getDisk(sid: bigint): SimulatedDisk {
    return this.#disks.get(sid) ?? new SimulatedDisk();
  }

  /** Returns the newest committed configuration on any server, plus any newer proposed configurations. */
  getLiveConfigs(): QuorumConfig[] {
    const configStores = [...this.storedConfigs.values()];
    const { version } = configStores.reduce((newest, store) =>
      store.committed.version > newest.committed.version ? store : newest,
    ).committed;
    return configStores
      .flatMap(({ committed, lastSeen }) => [committed, lastSeen ?? committed])
      .filter((config) => config.version >= version);
  }

  /** Returns whether these servers form a quorum in every configuration that may be active. */
  isQuorum(sids: ReadonlySet<bigint>): boolean {
    return this.getLiveConfigs().every((config) => config.containsQuorum(sids));
  }

  pickRandomSid(): bigint {
    return this.sids[this.random.nextInt(this.sids.length)];
  }

  /** Returns the ID of a server that is currently leading, or a random server ID if there is no leader. */
  getLeaderSid(): bigint {
    for (const [sid, { core }] of this.#processes) if (core?.role.kind === "leader") return sid;
    return this.pickRandomSid();
  }

  getSidsExcept(...sids: bigint[]): bigint[] {
    return this.sids.filter((sid) => !sids.includes(sid));
  }

  trace(sid: bigint, message: string): void {
    this.#deps.trace(sid, message);
  }

  /**
   * Schedules a later step of a fault, such as the restart after a kill. The simulation does not end while
   * steps are pending.
   */
  schedule(delayMs: number, action: () => void): void {
    this.pendingActionCount++;
    this.time.schedule(delayMs, () => {
      this.pendingActionCount--;
      action();
    });
  }

  /** Starts the server if it is not already running. */
  restart(sid: bigint): void {
    const configs = this.storedConfigs.get(sid);
    if (this.#processes.has(sid) || this.#sidsKeptDown.has(sid) || configs === undefined) return;
    const { settings, mutant, hasLyingDisks, hasSlowDisks } = this.#options;
    const disk = this.getDisk(sid);
    const random = new SeededRandom(this.random.nextInt(2 ** 32));
    disk.shouldIgnoreSyncs = hasLyingDisks;
    disk.isSlow = hasSlowDisks || this.slowDiskSids.has(sid);
    // A repair moves files out of version-2, which may be a separate volume.
    disk.canRenameAcrossDirectories = !this.#options.hasSeparateVolumes;
    disk.onOperation = ({ name, path, position = 0, bytes = null }) => {
      this.network.recordOutput?.(`disk ${sid} ${name} ${path} ${position}`, bytes);
      const latencyFactor = this.slowDiskSids.has(sid) ? 40 : 1;
      const stallMs = Math.max(0, this.disksStalledUntilMs - this.time.nowMs);
      if (name === "datasync") return this.time.sleep(stallMs + (0.3 + random.next() * 3) * latencyFactor);
      if (name === "write") return this.time.sleep(random.next() * 0.3 * latencyFactor);
      return undefined;
    };
    // A downgrade keeps its sessions only with this setting.
    const allowsSecretPasswords = !this.releases.canDowngrade && random.chance(0.95);
    this.hasPreventedSecretPasswords ||= !allowsSecretPasswords;
    const clockRate = this.#clockRates.get(sid) ?? 1;
    const options = { sid, configs, settings, clockRate, mutant, allowsSecretPasswords };
    const release = this.releases.getRelease(sid);
    const process = release.createProcess(options, disk, this.#deps, random);
    const closeLearner = process.closeLearner.bind(process);
    process.closeLearner = (handler) => {
      const lagBytes = getLagBytes(process, handler);
      if (lagBytes > settings.bounds.learnerBytesMax) this.#deps.processListener.onSlowLearner();
      closeLearner(handler);
    };
    rejectWritesAfterClose(process);
    this.#processes.set(sid, process);
    this.onProcessCreated?.(process);
    void process.start();
  }

  kill(sid: bigint): void {
    const process = this.#processes.get(sid);
    if (process === undefined) return;
    this.#processes.delete(sid);
    process.kill(this.random.chance(0.5));
    process.disk.onOperation = null;
    // With forceSync=no, writes survive a process crash but not a power loss, so simulate only a process
    // crash.
    this.#disks.set(sid, process.disk.crash(this.random, !this.settings.storage.forceSync));
  }

  /** Kills the server, and ignores restarts until `healAll()` is called. */
  keepDown(sid: bigint): void {
    this.kill(sid);
    this.#sidsKeptDown.add(sid);
  }

  /** Ends all network faults and starts every server that is down. */
  healAll(): void {
    this.network.healAll();
    this.#sidsKeptDown.clear();
    for (const sid of this.sids) this.restart(sid);
  }

  /** Kills the server, and restarts it within `maxDelayMs`. */
  killAndRestart(sid: bigint, maxDelayMs = 5000): void {
    this.kill(sid);
    this.schedule(this.random.nextInt(maxDelayMs), () => this.restart(sid));
  }

  /** Replaces a stopped server's disk with an empty disk, but keeps the server's configuration files. */
  replaceDisk(sid: bigint): void {
    this.#disks.set(sid, new SimulatedDisk());
  }

  /** Gives a stopped server an empty disk and new configuration files. */
  replaceServer(sid: bigint, config: QuorumConfig): void {
    this.replaceDisk(sid);
    if (this.storedConfigs.has(sid)) this.#replacedSids.add(sid);
    this.storedConfigs.set(sid, new SimulatedConfigFiles(config, () => this.#checkConfigs(sid)));
  }

  /** Checks the configuration invariants after a server has stored a configuration as committed. */
  #checkConfigs(sid: bigint): void {
    const version = this.storedConfigs.get(sid)?.committed.version ?? 0n;
    if ((this.getProcess(sid)?.peer?.leader ?? null) !== null) this.#activatedVersions.add(version);
    this.#replacedSids.delete(sid);
    const splitBrain = findSplitBrain(
      new Map([...this.storedConfigs].filter(([storeSid]) => !this.#replacedSids.has(storeSid))),
    );
    if (splitBrain !== null)
      this.reporter.reportDataLoss(`split brain: ${splitBrain} could both acknowledge writes`);
    else if (!this.#activatedVersions.has(version))
      this.reporter.reportDataLoss(
        `server ${sid} activated configuration ${toHex(version)}, which no leader has committed`,
      );
  }

  pause(sid: bigint, durationMs: number): void {
    const process = this.getProcess(sid);
    if (process !== null)
      process.pausedUntilMs = Math.max(process.pausedUntilMs, this.time.nowMs + durationMs);
  }

  /** Delays all messages from the servers in `fromSids` to those in `toSids` for `durationMs`. */
  partition(fromSids: readonly bigint[], toSids: readonly bigint[], durationMs: number): void {
    const links = fromSids.flatMap((source) =>
      toSids.flatMap((target) => (source === target ? [] : [[source, target] as const])),
    );
    for (const [source, target] of links) this.network.partition(source, target);
    this.schedule(durationMs, () => links.forEach(([source, target]) => this.network.heal(source, target)));
  }

  /** Partitions these servers from the rest of the ensemble for `durationMs`. */
  isolate(sids: readonly bigint[], durationMs: number): void {
    this.partition(sids, this.getSidsExcept(...sids), durationMs);
    this.partition(this.getSidsExcept(...sids), sids, durationMs);
  }
}

/**
 * Hierarchical quorum settings. A quorum needs a weighted majority in two of the three groups, so servers 1
 * and 5 form a quorum, but servers 2, 3 and 4 do not.
 */
const fiveServerGroups = [
  ["group.1", "1:2"],
  ["group.2", "3:4"],
  ["group.3", "5"],
  ["weight.1", "2"],
] as const;

/** Returns the initial configuration, in which the last `observerCount` servers are observers. */
export function createInitialConfig(
  sids: readonly bigint[],
  observerCount: number,
  hasGroups: boolean,
): QuorumConfig {
  const getRoleSuffix = (index: number): string => (index >= sids.length - observerCount ? ":observer" : "");
  return QuorumConfig.fromEntries([
    ...sids.map((sid, index) => [`server.${sid}`, `10.0.0.${sid}:2888:3888${getRoleSuffix(index)}`] as const),
    ...(hasGroups ? fiveServerGroups : []),
  ]);
}

/**
 * Makes a sync fail on its next write once the connection is closed, as `PacketSocket.write` does. This wraps
 * the process so that it also applies to the previous release.
 */
function rejectWritesAfterClose(process: SimulatedProcess): void {
  const beginStream = process.beginStream.bind(process);
  process.beginStream = (handler) => {
    const stream = beginStream(handler);
    if (stream === null) return null;
    const { socket } = handler.transport as { readonly socket: SimulatedSocket };
    const closedError = new Error("the connection is closed");
    return {
      write: (bytes) => (socket.isClosed ? Promise.reject(closedError) : stream.write(bytes)),
      end: () => stream.end(),
      fail: (error) => {
        if (error !== closedError) stream.fail(error);
      },
    };
  };
}
