import { OpCode } from "../../../protocol/opcodes.ts";
import { ReconfigRequest } from "../../../protocol/records/client.ts";
import { Notification } from "../../../protocol/records/election.ts";
import { defaultCoreOptions, defaultEnsembleConfig } from "../../harness/defaultOptions.ts";
import { SimulatedConfigFiles } from "../../simulation/ensemble/configFiles.ts";
import { BoundsChecker } from "../../simulation/ensemble/oracles/bounds.ts";
import { noopProcessListener, type RemoteProcess } from "../../simulation/ensemble/processInterfaces.ts";
import { getDefaultSettings, type Settings } from "../../simulation/ensemble/settings.ts";
import { SeededRandom } from "../../simulation/random.ts";
import type { SimulatedDisk } from "../../simulation/simulatedDisk.ts";
import { corruptLogs, corruptTree, restoreSnapshot } from "./dataCommands.ts";
import { createDisk, dataDir } from "./initialDisk.ts";
import { formatVote, parseFields, parseMembers, parseSids, parseVote, type Fields } from "./notation.ts";
import { RecordedProcess } from "./recordedProcess.ts";
import { ScriptedClients } from "./scriptedClients.ts";
import { createClosingProxy, parseLinks, ScriptedNetwork } from "./scriptedNetwork.ts";
import { Transcript, type Topic } from "./transcript.ts";

const simulatorSettings = getDefaultSettings(3);

const topicsBySuffix = new Map<string, readonly Topic[]>([
  ["quiet", ["state", "log"]],
  ["discovery", ["state", "log", "discovery"]],
]);
const diskFields = ["zxid", "epoch", "accepted", "session", "initialize", "uncommitted"];
const historyFields = ["history", "base", "origin", "history-epoch", "uncommitted-history"];
const damageFields = [
  "digest-mismatch",
  "lost-logs",
  "deleted-log",
  "corrupt",
  "just-repaired",
  "no-database",
];
const settingFields = [
  "members",
  "proposed",
  "reconfig",
  "read-only",
  "observer-masters",
  "leaderTimeoutMs",
  "observerDelayMs",
  "observerReconnectDelayMs",
  "maxTimeToWaitForEpochMs",
  "keepConnections",
  "leaderServes",
  "force-snapshot",
];

/** What a server keeps across restarts. */
interface Server {
  readonly settings: Settings;
  readonly configs: SimulatedConfigFiles;
  disk: SimulatedDisk;
}

/**
 * Runs a scenario on whole peers, with the simulator's processes and disks. A server that the scenario does
 * not start is scripted: it sends only the votes of `send` commands, and refuses learner connections.
 */
export class PeerRunner {
  readonly #network = new ScriptedNetwork();
  readonly #time = this.#network.time;
  readonly #transcript = new Transcript(this.#time);
  readonly #clients = new ScriptedClients(this.#time, this.#transcript);
  readonly #proxiedSids = new Set<bigint>();
  readonly #servers = new Map<bigint, Server>();
  readonly #processes = new Map<bigint, RecordedProcess>();
  readonly #failures: string[] = [];
  readonly #historyIds: bigint[] = [];
  readonly #keys: string[] = [];
  #config = parseMembers("1,2,3");
  #oracleSid: bigint | null = null;
  /** Collects the votes that arrive while servers are starting. Null at any other time. */
  #deferredDeliveries: (() => void)[] | null = null;

  /** Runs a command and everything that it causes without a delay. Returns the reaction. */
  async run(words: readonly string[]): Promise<string[]> {
    const topics = topicsBySuffix.get(words[words.length - 1]);
    this.#transcript.begin(topics ?? ["state", "log", "vote"]);
    await this.#execute(topics === undefined ? words : words.slice(0, -1));
    await this.#advance(0);
    if (this.#failures.length > 0) throw new Error(this.#failures.join("\n"));
    return this.#transcript.format();
  }

  async #execute([verb, target, ...args]: readonly string[]): Promise<void> {
    switch (verb) {
      case "ensemble":
        return this.#defineEnsemble(target, args);
      case "server":
        return this.#defineServers(parseSids(target), args);
      case "start":
        return this.#start(
          parseSids(target),
          !parseFields(args, ["no-secret-passwords"]).has("no-secret-passwords"),
        );
      case "bootstrap":
        return this.#bootstrap(parseSids(target));
      case "kill":
      case "crash":
        return parseSids(target).forEach((sid) => this.#kill(sid, verb === "crash"));
      case "pause":
        return parseSids(target).forEach((sid) => this.#pause(sid, Number(args[0])));
      case "slow-disk":
        return this.#slowDownDisk(BigInt(target), Number(args[0]));
      case "oracle":
        return void (this.#oracleSid = BigInt(target));
      case "remove":
        return this.#removeMember(target);
      case "run":
        return this.#advance(Number(target));
      case "histories":
        return this.#printHistories();
      case "erase":
        return this.#getServer(BigInt(target)).disk.eraseFile(`${dataDir}/${args[0]}`);
      case "passwords":
        return this.#printPasswords();
      case "status":
        return this.#printStatus();
      default:
        return this.#executeServerCommand(verb, target, args);
    }
  }

  async #executeServerCommand(verb: string, target: string, args: readonly string[]): Promise<void> {
    switch (verb) {
      case "connect":
        return this.#clients.connect(
          target,
          this.#getProcess(BigInt(args[0])),
          parseFields(args.slice(1), ["session", "timeout"]),
        );
      case "ping":
        return this.#clients.keepPinging(target, Number(args[0]));
      case "close-session":
        return this.#clients.closeSession(target);
      case "create":
        return this.#clients.create(
          target,
          args[0],
          parseFields(args.slice(1), ["ephemeral"]).has("ephemeral"),
        );
      case "exists":
        return this.#clients.exists(target, args[0]);
      case "multi":
        return this.#clients.createMany(target, Number(args[0]));
      case "slow-writes":
        return this.#getProcess(BigInt(target)).slowDownWrites(() =>
          this.#pause(BigInt(target), Number(args[0])),
        );
      case "corrupt-tree":
        return corruptTree(this.#getProcess(BigInt(target)));
      case "corrupt-logs":
        return corruptLogs(this.#getProcess(BigInt(target)));
      case "restore":
        return this.#restore(this.#getProcess(BigInt(target)));
      case "proxy":
        return void this.#proxiedSids.add(BigInt(target));
      case "suspend-timeout":
        return this.#getProcess(BigInt(target)).suspendLeaderTimeout();
      case "backpressure":
        return this.#getProcess(BigInt(target)).pauseReading();
      case "listen-error":
        return this.#getProcess(BigInt(target)).failListener();
      default:
        return this.#executeNetworkCommand(verb, target, args);
    }
  }

  #executeNetworkCommand(verb: string, target: string, args: readonly string[]): void {
    const network = this.#network;
    const links = parseLinks(target);
    switch (verb) {
      case "send":
        return links.forEach(([from, to]) => this.#deliverVote(from, to, parseVote(args, this.#config)));
      case "hold":
        return network.hold(links);
      case "deliver":
        return network.release(links).forEach((deliver) => deliver());
      case "drop":
        return void network.release(links);
      case "delay":
        return links.forEach(([from, to]) => network.setDelay(from, to, Number(args[0])));
      case "partition":
        return links.forEach(([from, to]) => network.partition(from, to));
      case "heal":
        return links.forEach(([from, to]) => network.heal(from, to));
      case "close":
        return links.forEach(([from, to]) => this.#getProcess(to).onElectionConnectionLost(from));
      default:
        throw new Error(`unknown command ${verb}`);
    }
  }

  #advance(durationMs: number): Promise<void> {
    // Pending promise callbacks run only after an event.
    this.#time.schedule(0, () => undefined);
    return this.#time.runUntil(this.#time.nowMs + durationMs);
  }

  #defineEnsemble(members: string, args: readonly string[]): void {
    const hierarchyKeys = args.flatMap((arg) => /^(?:group|weight)\.\d+/.exec(arg) ?? []);
    this.#config = parseMembers(members, parseFields(args, hierarchyKeys));
  }

  async #defineServers(sids: readonly bigint[], args: readonly string[]): Promise<void> {
    const fields = parseFields(args, [...diskFields, ...historyFields, ...damageFields, ...settingFields]);
    const [members, proposed] = [fields.get("members"), fields.get("proposed")];
    for (const sid of sids) {
      const configs = new SimulatedConfigFiles(members === undefined ? this.#config : parseMembers(members));
      if (proposed !== undefined) configs.saveProposed(parseMembers(proposed));
      this.#servers.set(sid, {
        settings: this.#createSettings(fields),
        configs,
        disk: await createDisk(fields),
      });
    }
  }

  /** Returns a server's settings. Unless a field sets them, observers have no random delays. */
  #createSettings(fields: Fields): Settings {
    const { server, peer, storage } = simulatorSettings;
    const { tickTimeMs, maxGraceMs } = defaultCoreOptions;
    const reconfigEnabled = fields.has("reconfig");
    const getOracleSid = (): bigint | null => this.#oracleSid;
    return {
      ...simulatorSettings,
      server: {
        ...server,
        tickTimeMs,
        maxGraceMs,
        maxSessionTimeoutMs: 20 * tickTimeMs,
        localSessionsEnabled: fields.has("read-only"),
        auth: { ...server.auth, skipAcl: true },
        prep: { ...server.prep, reconfigEnabled, skipAcl: true },
      },
      peer: {
        ...peer,
        ...defaultEnsembleConfig,
        tickTimeMs,
        maxGraceMs,
        connectLimit: defaultEnsembleConfig.initLimit,
        election: defaultEnsembleConfig,
        observerDelayMs: Number(fields.get("observerDelayMs") ?? 0),
        observerReconnectDelayMs: Number(fields.get("observerReconnectDelayMs") ?? 0),
        maxTimeToWaitForEpochMs: Number(fields.get("maxTimeToWaitForEpochMs") ?? -1),
        keepConnections: fields.get("keepConnections") !== "false",
        leaderServes: fields.get("leaderServes") !== "no",
        forceSnapshot: fields.has("force-snapshot"),
        reconfigEnabled,
        hasObserverMasters: fields.has("observer-masters"),
        readOnlyModeEnabled: fields.has("read-only"),
        leaderTimeoutMs: Number(fields.get("leaderTimeoutMs") ?? 1800),
      },
      storage: {
        ...storage,
        dirs: { snapshots: dataDir, logs: fields.has("lost-logs") ? "/logs/version-2" : dataDir },
        dbAutocreate: !fields.has("no-database"),
      },
      get oracleSid() {
        return getOracleSid();
      },
    };
  }

  /** Starts the servers together: each of them receives the first votes of the others. */
  async #start(sids: readonly bigint[], allowsSecretPasswords = true): Promise<void> {
    const firstVotes: (() => void)[] = [];
    this.#deferredDeliveries = firstVotes;
    for (const sid of sids) {
      if (this.#processes.has(sid)) throw new Error(`server ${sid} is already running`);
      const process = this.#createProcess(sid, allowsSecretPasswords);
      this.#processes.set(sid, process);
      void process.start();
      await this.#advance(0);
    }
    this.#deferredDeliveries = null;
    for (const deliver of firstVotes) deliver();
  }

  #createProcess(sid: bigint, allowsSecretPasswords: boolean): RecordedProcess {
    const { settings, configs, disk } = this.#getServer(sid);
    const fail = (message: string): void => void this.#failures.push(message);
    return new RecordedProcess({ sid, configs, settings, clockRate: 1, allowsSecretPasswords }, disk, {
      transcript: this.#transcript,
      network: this.#network,
      boundsChecker: new BoundsChecker(fail),
      processListener: noopProcessListener,
      getProcess: (otherSid) => this.#getRemoteProcess(otherSid),
      sendVote: (from, to, vote) => this.#sendVote(from, to, vote),
      reportViolation: fail,
      onProcessExit: (_, error) => fail(`server ${sid} exited: ${String(error)}`),
      sendToClient: (connection, bytes) => this.#clients.receive(connection, bytes),
      onClientClose: (connection) => this.#clients.onClose(connection),
      onUnread: (connection, frames) => this.#clients.send(connection, frames),
    });
  }

  /** Returns what the other servers reach at the address of server `sid`. */
  #getRemoteProcess(sid: bigint): RemoteProcess | null {
    const process = this.#processes.get(sid) ?? null;
    const isPortOpen = process?.listeningPort === "quorum";
    return this.#proxiedSids.has(sid) && !isPortOpen ? createClosingProxy(sid, process) : process;
  }

  async #bootstrap(sids: readonly bigint[]): Promise<void> {
    this.#transcript.begin([]);
    await this.#start(sids);
    await this.#advance(3000);
    this.#transcript.begin(["state"]);
    this.#printStatus();
  }

  #printStatus(): void {
    const processes = [...this.#processes.values()].toSorted((a, b) => Number(a.sid - b.sid));
    for (const { sid, status } of processes) this.#transcript.add("state", sid, status);
  }

  /** Prints each identity as a letter, and the number of znodes that clients have created. */
  #printHistories(): void {
    for (const { sid, data } of [...this.#processes.values()].toSorted((a, b) => Number(a.sid - b.sid))) {
      const id = data?.historyRecord.history?.id;
      if (id !== undefined && !this.#historyIds.includes(id)) this.#historyIds.push(id);
      const name = id === undefined ? "no identity" : `history ${"ABCDEF"[this.#historyIds.indexOf(id)]}`;
      this.#transcript.add("state", sid, `has ${name} and ${data?.tree.listEarlyZnodes(100).length} znodes`);
    }
  }

  /** Prints each key as a letter, and which passwords new sessions get. */
  #printPasswords(): void {
    for (const { sid, data } of [...this.#processes.values()].toSorted((a, b) => Number(a.sid - b.sid))) {
      const passwords = data?.sessionPasswords;
      const key = passwords?.secret?.key?.join();
      if (key !== undefined && !this.#keys.includes(key)) this.#keys.push(key);
      const name = key === undefined ? "no key" : `key ${"ABCDEF"[this.#keys.indexOf(key)]}`;
      const state = `secret passwords are ${passwords?.isEnabled === true ? "on" : "off"}`;
      this.#transcript.add("state", sid, `has ${name} in version ${passwords?.secret?.version}; ${state}`);
    }
  }

  /** Unlike a killed process, a crashed machine loses its packets in flight. */
  #kill(sid: bigint, isMachineFailure: boolean): void {
    const process = this.#getProcess(sid);
    process.kill(isMachineFailure);
    this.#processes.delete(sid);
    this.#getServer(sid).disk = process.disk.crash(new SeededRandom(1), true);
  }

  #pause(sid: bigint, durationMs: number): void {
    this.#getProcess(sid).pausedUntilMs = this.#time.nowMs + durationMs;
  }

  #slowDownDisk(sid: bigint, syncMs: number): void {
    this.#getServer(sid).disk.onOperation = ({ name }) =>
      name === "datasync" ? new Promise<void>((resolve) => this.#time.schedule(syncMs, resolve)) : undefined;
  }

  /** Does not wait for the restore, which needs the virtual time to advance. */
  #restore(leader: RecordedProcess): void {
    const onComplete = (isRestored: boolean): void =>
      this.#transcript.add("state", leader.sid, `has ${isRestored ? "completed" : "abandoned"} the restore`);
    restoreSnapshot(leader, onComplete).catch((error: unknown) => this.#failures.push(String(error)));
  }

  #removeMember(leavingServers: string): void {
    const leader = [...this.#processes.values()].find(({ core }) => core?.role.kind === "leader");
    if (leader === undefined) throw new Error("there is no leader");
    const request = { joiningServers: null, leavingServers, newMembers: null, curConfigId: -1n };
    const body = ReconfigRequest.encode(request);
    leader.handleInput(() => leader.core?.leaderWrites?.propose(OpCode.reconfig, 0n, body, null));
  }

  #sendVote(from: bigint, to: bigint, vote: Notification): void {
    const text = `${formatVote(vote, this.#config)}${this.#network.describeLink([from, to])}`;
    this.#transcript.add("vote", from, text, to);
    this.#network.sendVote([from, to], () => this.#deliverVote(from, to, vote));
  }

  /** A vote for a paused server waits in its socket. A vote for a server that is down is lost. */
  #deliverVote(from: bigint, to: bigint, vote: Notification): void {
    if (this.#deferredDeliveries !== null)
      return void this.#deferredDeliveries.push(() => this.#deliverVote(from, to, vote));
    const process = this.#processes.get(to);
    if (process === undefined) return;
    const deliver = (): void => process.receiveNotification(from, Notification.encode(vote));
    this.#time.schedule(Math.max(0, process.pausedUntilMs - this.#time.nowMs), deliver);
  }

  #getServer(sid: bigint): Server {
    const server = this.#servers.get(sid);
    if (server === undefined) throw new Error(`server ${sid} is not defined`);
    return server;
  }

  #getProcess(sid: bigint): RecordedProcess {
    const process = this.#processes.get(sid);
    if (process === undefined) throw new Error(`server ${sid} is not running`);
    return process;
  }
}
