import { QuorumConfig } from "../../../src/core/quorum/quorumConfig.ts";
import { SeededRandom } from "../random.ts";
import { SimulatedDisk } from "../simulatedDisk.ts";
import { ReleaseChanges } from "./faults/releaseChanges.ts";
import type { Mutant } from "./mutants/mutant.ts";
import { findSplitBrain } from "./oracles/configOracle.ts";
import { hex, type Verdicts } from "./oracles/verdicts.ts";
import type { ProcessHost } from "./processHost.ts";
import type { Release } from "./release.ts";
import type { Settings } from "./settings.ts";
import type { SimulatedNetwork } from "./simulatedNetwork.ts";
import type { SimulatedProcess } from "./simulatedProcess.ts";
import { StoredConfigs } from "./storedConfigs.ts";
import type { VirtualTime } from "./virtualTime.ts";

export interface ClusterOptions {
  readonly sids: readonly bigint[];
  /** The initial configuration. */
  readonly config: QuorumConfig;
  readonly settings: Settings;
  readonly mutant: Mutant | null;
  readonly lastRelease: Release | null;
  /** Whether disks report a successful sync without persisting the data. */
  readonly lyingDisks: boolean;
  readonly slowDisks: boolean;
  readonly hasOwnVolumes: boolean;
}

/** The servers, disks and network of a run, with the primitive operations from which faults are built. */
export class Cluster {
  readonly sids: readonly bigint[];
  readonly settings: Settings;
  readonly time: VirtualTime;
  readonly network: SimulatedNetwork;
  readonly random: SeededRandom;
  readonly verdicts: Verdicts;
  readonly releases: ReleaseChanges;
  readonly storedConfigs = new Map<bigint, StoredConfigs>();
  /** Servers whose disks take forty times as long as usual. */
  readonly slowSids = new Set<bigint>();
  /** Number of scheduled follow-up actions of faults that have not run yet. */
  pendingCount = 0;
  readonly #options: ClusterOptions;
  readonly #host: ProcessHost & Verdicts;
  readonly #processes = new Map<bigint, SimulatedProcess>();
  readonly #disks = new Map<bigint, SimulatedDisk>();
  /** Versions of the configurations that a leader has activated. */
  readonly #decidedVersions = new Set<bigint>();
  /**
   * Replacement servers that reuse an earlier server's ID. They start empty, so their votes do not count
   * until they have joined.
   */
  readonly #replacedSids = new Set<bigint>();
  readonly #clockRates = new Map<bigint, number>();

  constructor(options: ClusterOptions, host: ProcessHost & Verdicts, random: SeededRandom) {
    this.#options = options;
    this.#host = this.verdicts = host;
    this.sids = options.sids;
    this.settings = options.settings;
    this.network = host.network;
    this.time = host.network.time;
    this.random = random;
    this.releases = new ReleaseChanges(this, options.lastRelease);
    for (const sid of this.sids) {
      this.replaceServer(sid, options.config);
      this.#clockRates.set(sid, 0.99 + random.next() * 0.02);
      // Create the marker file that zkServer-initialize.sh leaves for the first start.
      if (!this.settings.storage.dbAutocreate) this.disk(sid).put("/data/initialize", new Uint8Array(0));
    }
  }

  process(sid: bigint): SimulatedProcess | null {
    return this.#processes.get(sid) ?? null;
  }

  disk(sid: bigint): SimulatedDisk {
    return this.#disks.get(sid) ?? new SimulatedDisk();
  }

  /** Returns the newest committed configuration on any disk, plus any proposed after it. */
  liveConfigs(): QuorumConfig[] {
    const stored = [...this.storedConfigs.values()];
    const { version } = stored.reduce((one, other) =>
      other.committed.version > one.committed.version ? other : one,
    ).committed;
    return stored
      .flatMap(({ committed, lastSeen }) => [committed, lastSeen ?? committed])
      .filter((config) => config.version >= version);
  }

  anySid(): bigint {
    return this.sids[this.random.below(this.sids.length)];
  }

  /** Returns the ID of a leader, or of a random server if there is no leader. */
  leaderSid(): bigint {
    for (const [sid, { core }] of this.#processes) if (core?.role.kind === "leader") return sid;
    return this.anySid();
  }

  othersThan(...sids: bigint[]): bigint[] {
    return this.sids.filter((sid) => !sids.includes(sid));
  }

  trace(sid: bigint, text: string): void {
    this.#host.trace(sid, text);
  }

  /** Schedules a follow-up action of a fault. The run does not end until the action has run. */
  later(ms: number, run: () => void): void {
    this.pendingCount++;
    this.time.after(ms, () => {
      this.pendingCount--;
      run();
    });
  }

  /** Starts the server if it is not already running. */
  restart(sid: bigint): void {
    const configs = this.storedConfigs.get(sid);
    if (this.#processes.has(sid) || configs === undefined) return;
    const { settings, mutant, lyingDisks, slowDisks } = this.#options;
    const disk = this.disk(sid);
    const random = new SeededRandom(this.random.below(2 ** 32));
    disk.liesAboutSyncs = lyingDisks;
    disk.isSlow = slowDisks || this.slowSids.has(sid);
    // A repair moves files out of version-2, which may be a separate volume.
    disk.renamesAcrossDirectories = !this.#options.hasOwnVolumes;
    disk.onOperation = ({ name }) => {
      const factor = this.slowSids.has(sid) ? 40 : 1;
      if (name === "datasync") return this.time.sleep((0.3 + random.next() * 3) * factor);
      if (name === "write") return this.time.sleep(random.next() * 0.3 * factor);
      return undefined;
    };
    const options = { sid, configs, settings, clockRate: this.#clockRates.get(sid) ?? 1, mutant };
    const process = this.releases.of(sid).newProcess(options, disk, this.#host, random);
    this.#processes.set(sid, process);
    void process.start();
  }

  kill(sid: bigint): void {
    const process = this.#processes.get(sid);
    if (process === undefined) return;
    this.#processes.delete(sid);
    process.kill(this.random.chance(0.5));
    process.disk.onOperation = null;
    // With forceSync=no, a write survives the process but not a power failure.
    this.#disks.set(sid, process.disk.crash(this.random, !this.settings.storage.forceSync));
  }

  /** Kills the server, and restarts it within `msMax`. */
  killFor(sid: bigint, msMax = 5000): void {
    this.kill(sid);
    this.later(this.random.below(msMax), () => this.restart(sid));
  }

  /** Replaces a stopped server's disk with an empty one. Its configuration files are preserved. */
  replaceDisk(sid: bigint): void {
    this.#disks.set(sid, new SimulatedDisk());
  }

  /** Gives a stopped server an empty disk and new configuration files. */
  replaceServer(sid: bigint, config: QuorumConfig): void {
    this.replaceDisk(sid);
    if (this.storedConfigs.has(sid)) this.#replacedSids.add(sid);
    this.storedConfigs.set(sid, new StoredConfigs(config, () => this.#checkConfigs(sid)));
  }

  /** Checks the configuration invariants after a server has stored a configuration as committed. */
  #checkConfigs(sid: bigint): void {
    const version = this.storedConfigs.get(sid)?.committed.version ?? 0n;
    if ((this.process(sid)?.peer?.leader ?? null) !== null) this.#decidedVersions.add(version);
    this.#replacedSids.delete(sid);
    const split = findSplitBrain(
      new Map([...this.storedConfigs].filter(([each]) => !this.#replacedSids.has(each))),
    );
    if (split !== null) this.verdicts.lostData(`${split} could both acknowledge writes`, true);
    else if (!this.#decidedVersions.has(version))
      this.verdicts.lostData(
        `server ${sid} activates configuration ${hex(version)}, which no leader has committed`,
        true,
      );
  }

  pause(sid: bigint, ms: number): void {
    const process = this.process(sid);
    if (process !== null) process.pausedUntilMs = Math.max(process.pausedUntilMs, this.time.nowMs + ms);
  }

  /** Delays all messages from the `from` servers to the `to` servers for `ms`. */
  cut(from: readonly bigint[], to: readonly bigint[], ms: number): void {
    const links = from.flatMap((one) =>
      to.flatMap((other) => (one === other ? [] : [[one, other] as const])),
    );
    for (const [one, other] of links) this.network.cut(one, other);
    this.later(ms, () => links.forEach(([one, other]) => this.network.heal(one, other)));
  }

  /** Partitions these servers from the rest of the ensemble for `ms`. */
  isolate(sids: readonly bigint[], ms: number): void {
    this.cut(sids, this.othersThan(...sids), ms);
    this.cut(this.othersThan(...sids), sids, ms);
  }
}

/**
 * With these groups, a quorum needs two of the three groups. Servers 1 and 5 form a quorum, but servers 2, 3
 * and 4 do not.
 */
const groupsOfFive = [
  ["group.1", "1:2"],
  ["group.2", "3:4"],
  ["group.3", "5"],
  ["weight.1", "2"],
] as const;

/** Returns the initial configuration, in which the last `observerCount` servers are observers. */
export function firstConfig(
  sids: readonly bigint[],
  observerCount: number,
  hasGroups: boolean,
): QuorumConfig {
  const roleOf = (index: number): string => (index >= sids.length - observerCount ? ":observer" : "");
  return QuorumConfig.fromEntries([
    ...sids.map((sid, index) => [`server.${sid}`, `10.0.0.${sid}:2888:3888${roleOf(index)}`] as const),
    ...(hasGroups ? groupsOfFive : []),
  ]);
}
