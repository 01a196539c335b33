import { createHash } from "node:crypto";
import { QuorumConfig } from "../../../src/core/quorum/quorumConfig.ts";
import type { ClientConnection } from "../../../src/core/server/clients/clientConnection.ts";
import type { CommittedProposal } from "../../../src/core/storage/committedLog.ts";
import { pooledCopy } from "../pooledCopy.ts";
import { SeededRandom } from "../random.ts";
import { diskError, SimulatedDisk, type DiskOperation } from "../simulatedDisk.ts";
import { BitRot } from "./bitRot.ts";
import { BoundsCheck, boundsOf, type Bounds } from "./bounds.ts";
import type { ClientHost } from "./clientHost.ts";
import { ClientLedger } from "./clientLedger.ts";
import { deposeLeader } from "./deposedLeader.ts";
import { checkAgreement, checkNothingLeft } from "./endChecks.ts";
import type { FaultTools } from "./faultTools.ts";
import { MembershipChanges } from "./membershipChanges.ts";
import type { ProcessHost } from "./processHost.ts";
import { thisCode, type Release } from "./release.ts";
import { ReleaseChanges } from "./releaseChanges.ts";
import type { RunOptions, RunResult } from "./runOptions.ts";
import { sessionTimeoutMs, SimulatedClient } from "./simulatedClient.ts";
import { SimulatedNetwork } from "./simulatedNetwork.ts";
import type { SimulatedProcess } from "./simulatedProcess.ts";
import { StoredConfigs } from "./storedConfigs.ts";
import { Swarm, type Operation } from "./swarm.ts";
import { hideFile } from "./unseenFile.ts";
import { VirtualTime } from "./virtualTime.ts";
import type { Workload } from "./workloads/workload.ts";
import { workloads } from "./workloads/workloads.ts";

const tickTimeMs = 500;
/** Faults that end servers where they stand. */
export const deaths: readonly string[] = [
  "killOne",
  "killLeader",
  "killTwo",
  "killAll",
  "restartAllAtOnce",
  "powerLoss",
  "stumble",
  "leapfrog",
];
/** A quarter of the faults where two releases run. */
const releaseKinds = ["changeRelease", "changeRelease", "changeAllReleases"];
/** Simulated time in which all must be well again, once the faults are over. */
const healMs = 15_000;
const interruptionsAtEnd = 3;
/**
 * Of five servers, in one run of eight: two of these groups decide, which may be two servers, 1 and 5, while 2, 3 and 4
 * do not.
 */
const hierarchy = [
  ["group.1", "1:2"],
  ["group.2", "3:4"],
  ["group.3", "5"],
  ["weight.1", "2"],
] as const;
/** How often clients ask, one of these in each run: ms between answer and question at most. */
const thinkTimesMs = [20, 60, 60, 250];

/**
 * A whole ensemble and its clients, in one process, on a virtual clock, network and disk, all from one seed. Faults come
 * for a while, then all is healed, and everything must be as it should: one leader an epoch; what has one zxid is one
 * transaction everywhere; nothing acknowledged is lost; all trees are one; no client has gone back in time.
 */
export class EnsembleRun implements ProcessHost, ClientHost {
  readonly time = new VirtualTime();
  readonly network: SimulatedNetwork;
  readonly violations: string[] = [];
  readonly ledger = new ClientLedger((text) => this.violated(text));
  readonly boundsCheck = new BoundsCheck((text) => this.violated(text));
  quietSinceMs = Infinity;
  hasClockJumped = false;
  readonly operations: readonly Operation[];
  readonly workloads: readonly Workload[];
  readonly #hasLinearizableReads: boolean;
  readonly #keptDeaths: readonly string[];
  readonly #keptKinds: readonly string[];
  readonly #tools: FaultTools;
  readonly #releases: ReleaseChanges;
  readonly #rot: BitRot;
  readonly #met = new Map<string, number>();
  #newestEpoch = 0;
  readonly #options: Required<RunOptions>;
  readonly #bounds: Bounds;
  readonly #random: SeededRandom;
  readonly sids: readonly bigint[];
  readonly #config: QuorumConfig;
  readonly #processes = new Map<bigint, SimulatedProcess>();
  readonly #disks = new Map<bigint, SimulatedDisk>();
  readonly #clients: SimulatedClient[] = [];
  readonly endedSessions = new Set<bigint>();
  readonly #leaderByEpoch = new Map<number, bigint>();
  readonly #txnByZxid = new Map<bigint, Uint8Array>();
  readonly #faults = new Map<string, number>();
  readonly #trace: string[] = [];
  readonly #digest = createHash("sha1");

  constructor(options: RunOptions) {
    const swarm = new Swarm(options.seed);
    this.#options = {
      servers: 3,
      seconds: 30,
      lyingDisks: false,
      mutant: null,
      clients: 4,
      without: new Set(),
      kinds: [],
      workloads: options.mutant?.workloads ?? swarm.workloads,
      lastRelease: null,
      ...options,
    };
    this.#bounds = boundsOf(options.seed, this.#options.servers);
    this.#random = new SeededRandom(options.seed);
    this.network = new SimulatedNetwork(this.time, this.#fork());
    this.sids = Array.from({ length: this.#options.servers }, (_, i) => BigInt(i + 1));
    this.#changes = new MembershipChanges({
      sids: this.sids,
      process: (sid) => this.process(sid),
      leaderSid: () => this.#leaderSid(),
      newestZxid: () =>
        [...this.#txnByZxid.keys()].reduce((newest, zxid) => (zxid > newest ? zxid : newest), 0n),
      storedConfigs: (sid) => this.#configs.get(sid) ?? null,
    });
    const isHierarchical = this.sids.length === 5 && options.seed % 8 === 4;
    this.#config = QuorumConfig.fromEntries([
      ...this.sids.map((sid) => [`server.${sid}`, `10.0.0.${sid}:2888:3888`] as const),
      ...(isHierarchical ? hierarchy : []),
    ]);
    const { mutant, lastRelease } = this.#options;
    this.operations = swarm.operations;
    this.workloads = this.#options.workloads.map((name) => workloads[name](this));
    this.#hasLinearizableReads = mutant?.hasLinearizableReads ?? swarm.hasLinearizableReads;
    this.#keptDeaths = swarm.keepSome(deaths);
    this.#keptKinds = swarm.keepSome(this.#usualKinds);
    this.#tools = this.#lendTools();
    this.#rot = new BitRot(this.#tools);
    this.#releases = new ReleaseChanges(this.#tools, lastRelease);
  }

  #lendTools(): FaultTools {
    return {
      sids: this.sids,
      random: this.#random,
      network: this.network,
      clients: this.#clients,
      process: (sid) => this.process(sid),
      leaderSid: () => this.#leaderSid(),
      disk: (sid) => this.#disks.get(sid) ?? new SimulatedDisk(),
      configs: () =>
        [...this.#configs.values()].flatMap(({ committed, lastSeen }) => [committed, lastSeen ?? committed]),
      hasClockJumped: () => this.hasClockJumped,
      violated: (text) => this.violated(text),
      isCatchingUp: () => this.#isCatchingUp(),
      kill: (sid) => this.#kill(sid),
      restart: (sid) => this.#restart(sid),
      cutOff: (sids) => this.#cutOff(sids),
      later: (ms, run) => this.#later(ms, run),
      trace: (sid, text) => this.trace(sid, text),
      met: (what) => this.met(what),
    };
  }

  /** A generator of its own for each part, so that one part's questions do not change the answers of another. */
  #fork(): SeededRandom {
    return new SeededRandom(this.#random.below(2 ** 32));
  }

  async run(): Promise<RunResult> {
    for (const sid of this.sids) {
      this.#disks.set(sid, new SimulatedDisk());
      this.#rates.set(sid, 0.98 + this.#random.next() * 0.04);
      this.#start(sid);
    }
    const thinkMsMax = thinkTimesMs[this.#random.below(thinkTimesMs.length)];
    for (const name of ["a", "b", "c", "d"].slice(0, this.#options.clients)) {
      const client = new SimulatedClient(name, this, this.#fork(), thinkMsMax, this.#bounds);
      this.#clients.push(client);
      client.begin();
    }
    const beginMs = this.time.nowMs;
    const endMs = beginMs + this.#options.seconds * 1000;
    await this.time.runUntil(this.time.nowMs + 2000);
    while (this.time.nowMs < endMs && this.violations.length === 0) {
      this.#fault();
      await this.time.runUntil(this.time.nowMs + 300 + this.#random.below(3700));
    }
    await this.#heal();
    if (this.violations.length === 0) checkAgreement(this);
    // Nobody asks any more: sessions end, and what hangs on them.
    if (this.violations.length === 0) await this.time.runUntil(this.time.nowMs + sessionTimeoutMs * 1.5);
    if (this.violations.length === 0) checkNothingLeft(this);
    return {
      simulatedMs: this.time.nowMs - beginMs,
      violations: this.violations,
      requests: this.#clients.reduce((sum, { requestCount }) => sum + requestCount, 0),
      acked: this.#clients.reduce((sum, { ackedCount }) => sum + ackedCount, 0),
      epochs: this.#leaderByEpoch.size,
      faults: this.#faults,
      met: this.#met,
      expired: this.#clients.reduce((sum, { expiredCount }) => sum + expiredCount, 0),
      highest: this.boundsCheck.highest,
      faultCount: this.#faultCount,
      digest: this.#digest.digest("hex"),
      trace: this.#trace,
    };
  }

  // ---- servers ----------------------------------------------------------------------------------------------

  #start(sid: bigint): void {
    const disk = this.#disks.get(sid) ?? new SimulatedDisk();
    const random = this.#fork();
    disk.liesAboutSyncs = this.#options.lyingDisks;
    disk.isSlow = this.#slowSids.has(sid) || this.#options.seed % 3 === 0;
    disk.onOperation = ({ name }) => {
      const slow = this.#slowSids.has(sid) ? 40 : 1;
      if (name === "datasync") return this.time.sleep((0.3 + random.next() * 3) * slow);
      if (name === "write") return this.time.sleep(random.next() * 0.3 * slow);
      return undefined;
    };
    const { mutant, seed } = this.#options;
    // In every other run observers learn from followers.
    const hasObserverMasters = seed % 2 === 0;
    const configs = this.#configs.get(sid) ?? new StoredConfigs(this.#config);
    this.#configs.set(sid, configs);
    const clockRate = this.#rates.get(sid) ?? 1;
    const options = {
      sid,
      configs,
      tickTimeMs,
      clockRate,
      hasObserverMasters,
      hasLinearizableReads: this.#hasLinearizableReads,
      bounds: this.#bounds,
      mutant,
    };
    const process = this.releaseOf(sid).newProcess(options, disk, this, random);
    this.#processes.set(sid, process);
    void process.start();
  }

  /** Clocks drift by up to two in a hundred, and keep to it. */
  readonly #rates = new Map<bigint, number>();
  readonly #configs = new Map<bigint, StoredConfigs>();
  readonly #slowSids = new Set<bigint>();

  #kill(sid: bigint): void {
    const process = this.#processes.get(sid);
    if (process === undefined) return;
    this.#processes.delete(sid);
    process.kill(this.#random.chance(0.5));
    process.disk.onOperation = null;
    this.#disks.set(sid, process.disk.crash(this.#random));
  }

  #restart(sid: bigint): void {
    if (!this.#processes.has(sid)) this.#start(sid);
  }

  process(sid: bigint): SimulatedProcess | null {
    return this.#processes.get(sid) ?? null;
  }

  get clients(): readonly SimulatedClient[] {
    return this.#clients;
  }

  anyProcess(): SimulatedProcess | null {
    return this.process(this.#anySid());
  }

  releaseOf(sid: bigint): Release {
    return this.#releases.of(sid);
  }

  isDeposed({ core }: SimulatedProcess): boolean {
    return core?.role.kind === "leader" && Number(core.role.epochZxid >> 32n) < this.#newestEpoch;
  }

  get isOldLeaderDeposed(): boolean {
    if (this.#options.lastRelease === null) return false;
    return [...this.#processes].some(
      ([sid, each]) => this.releaseOf(sid) !== thisCode && this.isDeposed(each),
    );
  }

  #anySid(): bigint {
    return this.sids[this.#random.below(this.sids.length)];
  }

  #leaderSid(): bigint {
    for (const [sid, { core }] of this.#processes) if (core?.role.kind === "leader") return sid;
    return this.#anySid();
  }

  // ---- faults -----------------------------------------------------------------------------------------------

  #fault(): void {
    if (this.#isCatchingUp()) return;
    const { kinds, lastRelease } = this.#options;
    // Sudden death brings out the most, and comes as often as everything else together.
    let names = kinds.length > 0 ? kinds : this.#random.chance(0.4) ? this.#keptDeaths : this.#keptKinds;
    if (lastRelease !== null && this.#random.chance(0.25)) names = releaseKinds;
    const name = names[this.#random.below(names.length)];
    if (this.#options.without.has(this.#faultCount++)) return;
    this.#faults.set(name, (this.#faults.get(name) ?? 0) + 1);
    this.trace(0n, `fault: ${name}`);
    this.#kinds[name]();
  }

  /** Consequences of faults that have not come yet. */
  #pending = 0;

  #later(ms: number, run: () => void): void {
    this.#pending++;
    this.time.after(ms, () => {
      this.#pending--;
      run();
    });
  }

  /** One run in eight has false starts, too, and another one files that cannot be seen. */
  get #usualKinds(): readonly string[] {
    return Object.keys(this.#kinds).filter(
      (name) =>
        !releaseKinds.includes(name) &&
        (name !== "falseStart" || this.#options.seed % 8 === 6) &&
        (name !== "unseenFiles" || this.#options.seed % 8 === 2) &&
        (name !== "interruptChange" || this.#interruptsChanges),
    );
  }

  /** Two runs in five stop all servers in the middle of reconfigurations, among the faults and when these are over. */
  get #interruptsChanges(): boolean {
    const { kinds, seed } = this.#options;
    return kinds.length > 0 ? kinds.includes("interruptChange") : seed % 5 < 2;
  }

  readonly #kinds: Readonly<Record<string, () => void>> = {
    killOne: () => this.#killFor(this.#anySid()),
    killLeader: () => this.#killFor(this.#leaderSid()),
    killTwo: () => {
      this.#killFor(this.#anySid());
      this.#killFor(this.#anySid());
    },
    killAll: () => this.sids.forEach((sid) => this.#killFor(sid)),
    isolate: () => this.#isolate(this.#anySid()),
    isolateLeader: () => this.#isolate(this.#leaderSid()),
    cutOneWay: () => this.#cutFor([[this.#anySid(), this.#anySid()]]),
    mute: () => {
      // What it says arrives late, for so short a time that nobody takes it for gone.
      const sid = this.#anySid();
      for (const other of this.sids) if (other !== sid) this.network.cut(sid, other);
      this.#later(this.#random.below(2400), () => this.network.healAll());
    },
    cutFromLeader: () => {
      const leader = this.#leaderSid();
      this.#cutFor(this.sids.filter((sid) => sid !== leader).map((sid) => [leader, sid] as const));
    },
    pauseOne: () => this.#pause(this.#anySid()),
    pauseLeader: () => this.#pause(this.#leaderSid()),
    deposeLeader: () => deposeLeader(this.#tools),
    changeRelease: () => this.#releases.changeOne(),
    changeAllReleases: () => this.#releases.changeAll(),
    slowLinks: () => {
      this.network.slowMs = this.#random.below(300);
      this.#later(this.#random.below(5000), () => (this.network.slowMs = 0));
    },
    slowDisk: () => {
      const sid = this.#anySid();
      this.#slowSids.add(sid);
      this.#later(this.#random.below(5000), () => this.#slowSids.delete(sid));
    },
    wipe: () => {
      // A wiped server has forgotten what it has promised and acknowledged: this may only happen while all the others
      // are there and well, and they must stay so until it has everything again.
      if (!this.#areAllWell()) return;
      const sid = this.#anySid();
      this.#wiped = sid;
      this.#kill(sid);
      this.#disks.set(sid, new SimulatedDisk());
      this.#restart(sid);
    },
    fsyncError: () => this.#failDisk(["datasync"], "EIO"),
    writeError: () => this.#failDisk(["write", "truncate"], "EIO"),
    fullDisk: () => this.#failDisk(["write", "open"], "ENOSPC"),
    readError: () => this.#failDisk(["read"], "EIO"),
    folderError: () => this.#failDisk(["rename", "remove", "syncDirectory"], "EIO"),
    flippedBit: () => this.#damage(),
    rotOne: () => this.#rot.strike(1),
    rotTwo: () => this.#rot.strike(2),
    rotAll: () => this.#rot.strike(this.sids.length),
    unseenFiles: () => this.#hideFiles(),
    clockJump: () => {
      const process = this.anyProcess();
      this.hasClockJumped = true;
      if (process !== null) process.wallSkewMs += this.#random.below(7_200_000) - 3_600_000;
    },
    connectionsLost: () => this.anyProcess()?.dropConnections(),
    messagesLost: () => {
      this.network.lossRate = this.#random.next() * 0.6;
      this.#later(this.#random.below(6000), () => (this.network.lossRate = 0));
    },
    brokenSnapshots: () => {
      this.network.breaksSnapshots = true;
      this.#later(this.#random.below(4000), () => (this.network.breaksSnapshots = false));
    },
    bridge: () => {
      // One server hears all others, which do not hear each other in two halves.
      const half = Math.floor(this.sids.length / 2);
      const [left, right] = [this.sids.slice(0, half), this.sids.slice(half + 1)];
      this.#cutFor(
        left.flatMap((one) => right.flatMap((other) => [[one, other] as const, [other, one] as const])),
      );
    },
    restartAllAtOnce: () => this.#restartAll(),
    leapfrog: () => this.#leapfrog(),
    falseStart: () => this.#falseStart(),
    powerLoss: () => {
      // What disks have not written down yet is much when they are slow.
      for (const sid of this.sids) this.#slowSids.add(sid);
      this.#later(this.#random.below(1500), () => {
        this.#slowSids.clear();
        this.#restartAll();
      });
    },
    stumble: () => {
      // Each falls twice, the second time in the middle of the election and synchronisation behind the first.
      for (const sid of this.sids) {
        this.#killFor(sid, 600);
        this.#later(200 + this.#random.below(900), () => this.#killFor(sid, 3000));
      }
    },
    changeRole: () => {
      const sid = this.#anySid();
      this.#changes.ask((config) => {
        const isVoter = config.servers.get(sid)?.isParticipant === true;
        if (isVoter && config.votingMembers.size < 3) return null;
        return { joiningServers: this.#changes.line(sid, isVoter ? "observer" : "participant") };
      });
    },
    leave: () => this.#changes.ask((config) => this.#changes.leaves(config, this.#anySid())),
    leaderLeaves: () => this.#changes.ask((config) => this.#changes.leaves(config, this.#leaderSid())),
    joinAll: () =>
      this.#changes.ask(() => ({
        joiningServers: this.sids.map((sid) => this.#changes.line(sid, "participant")).join(","),
      })),
    reconfigureAndKill: () => {
      this.#kinds["changeRole"]();
      const sid = this.#leaderSid();
      this.#later(this.#random.next() * 20, () => this.#killFor(sid));
    },
    interruptChange: () => this.#interruptChange(),
    rollingRestart: () =>
      this.sids.forEach((sid, i) =>
        this.#later(i * 2500, () => {
          if (this.#isCatchingUp()) return;
          this.#kill(sid);
          this.#later(this.#random.below(300), () => this.#restart(sid));
        }),
      ),
  };

  // ---- faults of disks --------------------------------------------------------------------------------------

  /** Sids whose disk fails by a fault, or is damaged by one. */
  readonly #failing = new Set<bigint>();
  readonly #damaged = new Set<bigint>();

  /** The next operations of that kind fail: the server ends, and comes back on a disk that is well again. */
  #failDisk(names: readonly DiskOperation["name"][], code: string): void {
    const sid = this.#anySid();
    const disk = this.process(sid)?.disk;
    if (disk === undefined || this.#isCatchingUp()) return;
    this.#failing.add(sid);
    disk.fault = ({ name, path }) => (names.includes(name) ? diskError(code, path) : null);
    this.#later(this.#random.below(3000), () => {
      disk.fault = null;
      this.#failing.delete(sid);
    });
  }

  /** Some start again while their disk does not show all that it has: they refuse, until it does. */
  #hideFiles(): void {
    for (const sid of this.sids) {
      if (this.#isCatchingUp() || this.#random.chance(0.3)) continue;
      this.#kill(sid);
      const disk = this.#disks.get(sid);
      if (disk === undefined) continue;
      hideFile(disk, this.#random);
      this.#restart(sid);
      this.#later(500 + this.#random.below(2000), () => (disk.fault = null));
    }
  }

  /** A server whose data was damaged may refuse to start, or start with less: it counts as one that has forgotten. */
  #damage(): void {
    if (!this.#areAllWell()) return;
    const sid = this.#anySid();
    this.#wiped = sid;
    this.#damaged.add(sid);
    this.#kill(sid);
    this.#rot.flipAny(sid);
    this.#restart(sid);
  }

  ended(sid: bigint, error: unknown): void {
    if (this.#damaged.delete(sid)) {
      // What its operator would do.
      this.trace(sid, `refuses its damaged data: ${String(error)}`);
      this.#kill(sid);
      this.#disks.set(sid, new SimulatedDisk());
      this.#later(100, () => this.#restart(sid));
      return;
    }
    const isInjected = error instanceof Error && /simulated/.test(error.message);
    // The last release does not repair itself.
    if (!isInjected && this.releaseOf(sid) !== thisCode && this.#rot.hasFlips(sid))
      return this.#rot.mend(sid);
    if (!isInjected) return this.violated(`server ${sid}: ${String(error)}`);
    this.trace(sid, `ends: ${error.message}`);
    this.#later(0, () => {
      this.#kill(sid);
      const disk = this.#disks.get(sid);
      if (disk !== undefined) disk.fault = null;
    });
    this.#later(500 + this.#random.below(3000), () => this.#restart(sid));
  }

  // ---- other members ----------------------------------------------------------------------------------------

  readonly #changes: MembershipChanges;

  /**
   * All fall in the middle of a reconfiguration, and come back. What was proposed is on the disks of all, of some or of nobody;
   * a server that is in no configuration may be a new one, which knows the old members and itself.
   */
  #interruptChange(): void {
    if (this.#isCatchingUp()) return;
    const random = this.#random;
    const members = this.#changes.anyMembers(random);
    // Some may have logged much more than the others.
    const areSomeSlow = random.chance(0.5);
    for (const sid of this.sids) if (areSomeSlow && random.chance(0.5)) this.#slowSids.add(sid);
    this.#changes.ask(() => ({ newMembers: members.join(",") }));
    this.#later(random.next() * (areSomeSlow ? 120 : 25), () => {
      this.#slowSids.clear();
      for (const sid of this.sids) this.#kill(sid);
      if (random.chance(0.5)) this.#leavePending();
      const isAtOnce = random.chance(0.5);
      for (const sid of this.sids)
        if (isAtOnce) this.#restart(sid);
        else this.#later(random.below(600), () => this.#restart(sid));
    });
  }

  #leavePending(): void {
    for (const sid of this.#changes.strangers()) {
      const config = this.#changes.configOfJoiner(sid);
      if (config === null || this.#random.chance(0.5)) continue;
      this.#disks.set(sid, new SimulatedDisk());
      this.#configs.set(sid, new StoredConfigs(config));
      this.trace(sid, "is a new server");
    }
    const isEverywhere = this.#random.chance(0.5);
    const proposed = this.#changes.leavePending(this.#random, isEverywhere);
    if (proposed === null) return;
    this.trace(0n, `is proposed: ${proposed.text.replaceAll("\n", " ")}`);
    if (isEverywhere) this.#dueVersion = proposed.version;
  }

  /** Of a configuration that was proposed to all: it, or a newer one, has to be in force in the end. */
  #dueVersion = 0n;

  #faultCount = 0;
  #wiped: bigint | null = null;

  #areAllWell(): boolean {
    if (this.network.hasCuts || this.network.slowMs > 0 || this.#isCatchingUp()) return false;
    const leader = this.process(this.#leaderSid())?.peer?.leader ?? null;
    const followers = leader?.gauges.syncedFollowers ?? 0;
    return (
      followers === this.sids.length - 1 &&
      this.sids.every((sid) => {
        const process = this.process(sid);
        return process !== null && process.core !== null && process.pausedUntilMs <= this.time.nowMs;
      })
    );
  }

  #isCatchingUp(): boolean {
    if (this.#wiped === null) return false;
    const isBack = (this.process(this.#wiped)?.core?.learnerWrites ?? null) !== null;
    if (isBack) {
      this.#damaged.delete(this.#wiped);
      this.#wiped = null;
    }
    return !isBack;
  }

  /**
   * Some fall behind; then the leader has nobody but them, and they get from it what only those had that are away now; in
   * the middle of it all fall, and those that were behind meet those that were away. What the first ones have said to
   * have must be there, and count for no more than it is.
   */
  #leapfrog(): void {
    if (!this.#areAllWell()) return;
    const leader = this.#leaderSid();
    const others = this.sids.filter((sid) => sid !== leader);
    if (this.#random.chance(0.5)) others.reverse();
    const behind = others.slice(0, others.length / 2);
    const ahead = others.slice(others.length / 2);
    this.#cutOff(behind);
    this.#later(1000 + this.#random.below(2000), () => {
      this.network.healAll();
      this.#cutOff(ahead);
      this.#killFor(leader, 1);
      this.#later(220 + this.#random.below(500), () => {
        this.network.healAll();
        this.#killFor(leader, 4000);
        for (const sid of others) this.#killFor(sid, 1);
      });
    });
  }

  /**
   * A leader logs what nobody else has. After a fall of all it is elected with that, and falls again before anybody has
   * followed it. The others go on without it, and what it brings back has to go.
   */
  #falseStart(): void {
    if (!this.#areAllWell()) return;
    const leader = this.#leaderSid();
    const others = this.sids.filter((sid) => sid !== leader);
    this.#cutOff([leader]);
    this.#later(100 + this.#random.below(500), () => {
      for (const sid of this.sids) this.#kill(sid);
      this.network.healAll();
      this.network.slowMs = 150;
      for (const sid of [leader, ...others.slice(0, others.length / 2)]) this.#restart(sid);
      this.#later(300 + this.#random.below(400), () => {
        this.network.slowMs = 0;
        this.#kill(leader);
        for (const sid of others) this.#restart(sid);
        // When they have elected another one, and that one has proposed little or nothing.
        this.#later(200 + this.#random.below(250), () => this.#restart(leader));
      });
    });
  }

  #cutOff(sids: readonly bigint[]): void {
    for (const sid of sids)
      for (const other of this.sids) {
        if (sids.includes(other)) continue;
        this.network.cut(sid, other);
        this.network.cut(other, sid);
      }
  }

  #killFor(sid: bigint, msMax = 5000): void {
    // A server whose disk was wiped has promised things that it has forgotten: no other may be lost with it.
    if (this.#isCatchingUp()) return;
    this.#kill(sid);
    this.#later(this.#random.below(msMax), () => this.#restart(sid));
  }

  #restartAll(): void {
    for (const sid of this.sids) {
      if (this.#isCatchingUp()) return;
      this.#kill(sid);
      this.#restart(sid);
    }
  }

  #isolate(sid: bigint): void {
    this.#cutFor(
      this.sids.flatMap((other) =>
        other === sid
          ? []
          : ([
              [sid, other],
              [other, sid],
            ] as const),
      ),
    );
  }

  #cutFor(links: readonly (readonly [bigint, bigint])[]): void {
    for (const [from, to] of links) this.network.cut(from, to);
    this.#later(this.#random.below(8000), () => this.network.healAll());
  }

  #pause(sid: bigint): void {
    const process = this.process(sid);
    if (process !== null) process.pausedUntilMs = this.time.nowMs + this.#random.below(7000);
  }

  // ---- the end ----------------------------------------------------------------------------------------------

  async #heal(): Promise<void> {
    const { time } = this;
    this.trace(0n, "all is healed");
    this.network.healAll();
    this.#slowSids.clear();
    for (const { disk } of this.#processes.values()) disk.fault = null;
    const isOver = (): boolean =>
      this.#pending === 0 &&
      [...this.#processes.values()].every(({ pausedUntilMs }) => pausedUntilMs <= time.nowMs);
    await this.#until(isOver, 30_000);
    this.network.healAll();
    for (const sid of this.sids) this.#restart(sid);
    await this.#until(() => this.#isSettled(), healMs);
    for (let left = this.#interruptsChanges ? interruptionsAtEnd : 0; left > 0; left--) {
      this.trace(0n, "all fall in the middle of a reconfiguration");
      this.#interruptChange();
      await this.#until(() => this.#pending === 0, healMs);
      await this.#until(() => this.#isSettled(), healMs);
      if (!this.#isSettled()) this.violated("a reconfiguration in which all servers fell does not end");
    }
    // An observer that has just come may still be asked to leave; what follows must hold for all.
    await time.runUntil(time.nowMs + 1500);
    this.quietSinceMs = time.nowMs;
    await time.runUntil(time.nowMs + 1500);
    for (const client of this.#clients) client.finish();
    await this.#until(() => this.#clients.every(({ isIdle }) => isIdle), 20_000);
    await time.runUntil(time.nowMs + 500);
  }

  /** All serve, by one configuration, whose members have the roles that it gives them. */
  #isSettled(): boolean {
    const peers = this.sids.map((sid) => this.process(sid)?.peer ?? null);
    const version = peers[0]?.config.version ?? 0n;
    if (version < this.#dueVersion) return false;
    return this.sids.every((sid, i) => {
      const core = this.process(sid)?.core ?? null;
      const config = peers[i]?.config;
      if (core === null || config === undefined || config.version !== version) return false;
      return core.role.kind !== "leader" || config.votingMembers.has(sid);
    });
  }

  async #until(isDone: () => boolean, msMax: number): Promise<void> {
    const endMs = this.time.nowMs + msMax;
    while (this.time.nowMs < endMs && this.violations.length === 0 && !isDone())
      await this.time.runUntil(this.time.nowMs + 100);
  }

  // ---- what is seen -----------------------------------------------------------------------------------------

  applied(sid: bigint, { zxid, data }: CommittedProposal): void {
    const known = this.#txnByZxid.get(zxid);
    if (known === undefined) this.#txnByZxid.set(zxid, pooledCopy(data));
    else if (Buffer.compare(known, data) !== 0)
      this.violated(`server ${sid} has another transaction ${zxid.toString(16)}`);
  }

  leads(sid: bigint, epoch: number): void {
    const known = this.#leaderByEpoch.get(epoch);
    if (known !== undefined && known !== sid)
      this.violated(`servers ${known} and ${sid} both lead epoch ${epoch}`);
    this.#leaderByEpoch.set(epoch, sid);
    this.#rot.leads(sid, this.process(sid)?.peer?.config ?? this.#config);
    this.#newestEpoch = Math.max(this.#newestEpoch, epoch);
  }

  met(what: string): void {
    this.#met.set(what, (this.#met.get(what) ?? 0) + 1);
  }

  ends(sid: bigint, sessionId: bigint, silentMs: number): void {
    this.endedSessions.add(sessionId);
    // Its clock shows whole milliseconds.
    if (silentMs + 1 < sessionTimeoutMs)
      this.violated(
        `server ${sid} ends session ${sessionId.toString(16)} ${Math.round(silentMs)} ms after it has heard of it`,
      );
  }

  trace(sid: bigint, text: string): void {
    const line = `${((this.time.nowMs - 1_000_000) / 1000).toFixed(3)} ${sid === 0n ? "" : `server ${sid}: `}${text}`;
    this.#trace.push(line);
    this.#digest.update(line);
  }

  violated(text: string): void {
    this.trace(0n, `VIOLATED: ${text}`);
    if (this.violations.length < 20) this.violations.push(text);
  }

  toClient(connection: ClientConnection, bytes: Uint8Array): void {
    const client = connection.transport;
    if (client instanceof SimulatedClient)
      this.time.plainlyAfter(0.5, () => client.receive(connection, bytes));
  }

  clientClosed(connection: ClientConnection): void {
    const client = connection.transport;
    if (client instanceof SimulatedClient) this.time.after(1, () => client.lost(connection));
  }
}
