import type { ClientConnection } from "../../../src/core/requests/clients/clientConnection.ts";
import { QuorumConfig } from "../../../src/core/zab/quorum/quorumConfig.ts";
import { ClientTransport } from "../../simulation/ensemble/clients/transport.ts";
import { SimulatedConfigFiles } from "../../simulation/ensemble/configFiles.ts";
import { BoundsChecker } from "../../simulation/ensemble/oracles/bounds.ts";
import { noopProcessListener, type ProcessDeps } from "../../simulation/ensemble/processInterfaces.ts";
import { getDefaultSettings } from "../../simulation/ensemble/settings.ts";
import { SimulatedNetwork } from "../../simulation/ensemble/simulatedNetwork.ts";
import { SimulatedProcess } from "../../simulation/ensemble/simulatedProcess.ts";
import { VirtualTime, type Timer } from "../../simulation/ensemble/virtualTime.ts";
import type { SeededRandom } from "../../simulation/random.ts";
import { SimulatedDisk } from "../../simulation/simulatedDisk.ts";

/** The client's end of a connection. */
export interface ClientEndpoint {
  receive(bytes: Uint8Array): void;
  onClose(): void;
}

const sids = [1n, 2n, 3n];

/** A simulated three-server ensemble that runs the production core and serves the real client library. */
export class VirtualEnsemble implements ProcessDeps {
  readonly time = new VirtualTime();
  readonly network: SimulatedNetwork;
  readonly violations: string[] = [];
  readonly boundsChecker = new BoundsChecker((message) => this.reportViolation(message));
  // Check only for digest mismatches. The simulator's own tests cover the other invariants.
  readonly processListener = {
    ...noopProcessListener,
    onDigestMismatch: (sid: bigint, message: string) => this.reportViolation(`server ${sid}: ${message}`),
  };
  readonly clientEndpoints = new WeakMap<ClientConnection, ClientEndpoint>();
  readonly #random: SeededRandom;
  readonly #processes = new Map<bigint, SimulatedProcess>();
  /** The disks of the servers that are down, and the timers that restart them. */
  readonly #stoppedServers = new Map<bigint, { readonly disk: SimulatedDisk; readonly restart: Timer }>();
  readonly #config = QuorumConfig.fromEntries(
    sids.map((sid) => [`server.${sid}`, `10.0.0.${sid}:2888:3888`]),
  );

  constructor(random: SeededRandom) {
    this.#random = random;
    this.network = new SimulatedNetwork(this.time, random);
    for (const sid of sids) this.#start(sid, new SimulatedDisk());
  }

  get leader(): SimulatedProcess | undefined {
    return [...this.#processes.values()].find(({ core }) => core?.role.kind === "leader");
  }

  get processes(): SimulatedProcess[] {
    return [...this.#processes.values()];
  }

  /** Kills a random server and restarts it after `downtimeMs`. */
  killRandomServer(downtimeMs: number): void {
    const sid = sids[this.#random.nextInt(sids.length)];
    if (this.#processes.has(sid)) this.#kill(sid, downtimeMs);
  }

  /** Returns a copy of each server's disk. */
  backUp(): SimulatedDisk[] {
    return sids.map(
      (sid) =>
        (this.#processes.get(sid) ?? this.#stoppedServers.get(sid))?.disk.crash(this.#random, true) ??
        new SimulatedDisk(),
    );
  }

  /**
   * Kills all servers and restarts them after `downtimeMs`. If `disks` is given, it replaces the servers'
   * disks.
   */
  killAll(downtimeMs: number, disks?: readonly SimulatedDisk[]): void {
    sids.forEach((sid, i) => this.#kill(sid, downtimeMs, disks?.[i]));
  }

  #kill(sid: bigint, downtimeMs: number, replacementDisk?: SimulatedDisk): void {
    const process = this.#processes.get(sid);
    this.#processes.delete(sid);
    const connections = [...(process?.core?.connections ?? [])];
    process?.kill(true);
    for (const connection of connections) this.onClientClose(connection);
    const stoppedServer = this.#stoppedServers.get(sid);
    stoppedServer?.restart.cancel();
    const disk =
      replacementDisk ?? process?.disk.crash(this.#random) ?? stoppedServer?.disk ?? new SimulatedDisk();
    this.#stoppedServers.set(sid, {
      disk,
      restart: this.time.schedule(downtimeMs, () => this.#start(sid, disk)),
    });
  }

  /**
   * Silently partitions a random server from its peers. The server keeps serving its clients until it detects
   * the partition.
   */
  isolateRandomServer(durationMs: number): void {
    const sid = sids[this.#random.nextInt(sids.length)];
    for (const peerSid of sids) {
      this.network.partition(sid, peerSid);
      this.network.partition(peerSid, sid);
    }
    this.time.schedule(durationMs, () => this.network.healAll());
  }

  #start(sid: bigint, disk: SimulatedDisk): void {
    const options = {
      sid,
      configs: new SimulatedConfigFiles(this.#config),
      settings: getDefaultSettings(sids.length),
      clockRate: 1,
      mutant: null,
    };
    const process = new SimulatedProcess(options, disk, this, this.#random);
    this.#processes.set(sid, process);
    void process.start();
  }

  getProcess(sid: bigint): SimulatedProcess | null {
    return this.#processes.get(sid) ?? null;
  }

  sendToClient(connection: ClientConnection, bytes: Uint8Array): void {
    this.clientEndpoints.get(connection)?.receive(new Uint8Array(bytes));
  }

  onClientClose(connection: ClientConnection): void {
    this.clientEndpoints.get(connection)?.onClose();
  }

  onUnread(connection: ClientConnection, frames: readonly Uint8Array[]): void {
    ClientTransport.find(connection)?.unread(frames);
  }

  reportViolation(message: string): void {
    this.violations.push(`${Math.round(this.time.nowMs) - 1_000_000} ms: ${message}`);
  }

  onProcessExit(sid: bigint, error: unknown): void {
    this.reportViolation(`server ${sid} exited: ${String(error)}`);
  }

  trace(): void {}
}
