import { QuorumConfig } from "../../../src/core/quorum/quorumConfig.ts";
import type { ClientConnection } from "../../../src/core/server/clients/clientConnection.ts";
import { BoundsCheck } from "../../simulation/ensemble/oracles/bounds.ts";
import { usualSettings } from "../../simulation/ensemble/settings.ts";
import { ignoringObserver, type ProcessHost } from "../../simulation/ensemble/processHost.ts";
import { SimulatedNetwork } from "../../simulation/ensemble/simulatedNetwork.ts";
import { SimulatedProcess } from "../../simulation/ensemble/simulatedProcess.ts";
import { StoredConfigs } from "../../simulation/ensemble/storedConfigs.ts";
import { VirtualTime, type Scheduled } from "../../simulation/ensemble/virtualTime.ts";
import type { SeededRandom } from "../../simulation/random.ts";
import { SimulatedDisk } from "../../simulation/simulatedDisk.ts";

/** The client's end of a connection. */
export interface ClientEnd {
  receive(bytes: Uint8Array): void;
  closed(): void;
}

const sids = [1n, 2n, 3n];

/** A simulated three-server ensemble that runs the production core and serves the real client library. */
export class VirtualEnsemble implements ProcessHost {
  readonly time = new VirtualTime();
  readonly network: SimulatedNetwork;
  readonly violations: string[] = [];
  readonly boundsCheck = new BoundsCheck((text) => this.violated(text));
  // The simulator's own tests check the remaining invariants.
  readonly observer = {
    ...ignoringObserver,
    onDigestMismatch: (sid: bigint, message: string) => this.violated(`server ${sid}: ${message}`),
  };
  readonly clientEnds = new WeakMap<ClientConnection, ClientEnd>();
  readonly #random: SeededRandom;
  readonly #processes = new Map<bigint, SimulatedProcess>();
  /** The disks of the servers that are down, and the timers that restart them. */
  readonly #down = new Map<bigint, { readonly disk: SimulatedDisk; readonly restart: Scheduled }>();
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

  /** Kills a random server and restarts it after `ms`. */
  killOne(ms: number): void {
    const sid = sids[this.#random.below(sids.length)];
    if (this.#processes.has(sid)) this.#kill(sid, ms);
  }

  /** Returns a copy of each server's disk. */
  backUp(): SimulatedDisk[] {
    return sids.map(
      (sid) =>
        (this.#processes.get(sid) ?? this.#down.get(sid))?.disk.crash(this.#random, true) ??
        new SimulatedDisk(),
    );
  }

  /** Kills all servers and restarts them after `ms`, with `disks` if given. */
  killAll(ms: number, disks?: readonly SimulatedDisk[]): void {
    sids.forEach((sid, i) => this.#kill(sid, ms, disks?.[i]));
  }

  #kill(sid: bigint, ms: number, replacement?: SimulatedDisk): void {
    const process = this.#processes.get(sid);
    this.#processes.delete(sid);
    const connections = [...(process?.core?.connections ?? [])];
    process?.kill(true);
    for (const connection of connections) this.clientClosed(connection);
    const down = this.#down.get(sid);
    down?.restart.cancel();
    const disk = replacement ?? process?.disk.crash(this.#random) ?? down?.disk ?? new SimulatedDisk();
    this.#down.set(sid, { disk, restart: this.time.after(ms, () => this.#start(sid, disk)) });
  }

  /**
   * Silently partitions a random server from its peers. The server keeps serving its clients until it detects
   * the partition.
   */
  isolateOne(ms: number): void {
    const sid = sids[this.#random.below(sids.length)];
    for (const other of sids) {
      this.network.cut(sid, other);
      this.network.cut(other, sid);
    }
    this.time.after(ms, () => this.network.healAll());
  }

  #start(sid: bigint, disk: SimulatedDisk): void {
    const options = {
      sid,
      configs: new StoredConfigs(this.#config),
      settings: usualSettings(sids.length),
      clockRate: 1,
      mutant: null,
    };
    const process = new SimulatedProcess(options, disk, this, this.#random);
    this.#processes.set(sid, process);
    void process.start();
  }

  process(sid: bigint): SimulatedProcess | null {
    return this.#processes.get(sid) ?? null;
  }

  toClient(connection: ClientConnection, bytes: Uint8Array): void {
    this.clientEnds.get(connection)?.receive(new Uint8Array(bytes));
  }

  clientClosed(connection: ClientConnection): void {
    this.clientEnds.get(connection)?.closed();
  }

  violated(text: string): void {
    this.violations.push(`${Math.round(this.time.nowMs) - 1_000_000} ms: ${text}`);
  }

  ended(sid: bigint, error: unknown): void {
    this.violated(`server ${sid} has ended: ${String(error)}`);
  }

  trace(): void {}
}
