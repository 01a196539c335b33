import { expect } from "chai";
import { QuorumConfig } from "../../../src/core/quorum/quorumConfig.ts";
import { SeededRandom } from "../random.ts";
import { SimulatedDisk } from "../simulatedDisk.ts";
import { BoundsCheck } from "./oracles/bounds.ts";
import { usualSettings } from "./settings.ts";
import { ignoringObserver, type ProcessHost } from "./processHost.ts";
import { SimulatedNetwork } from "./simulatedNetwork.ts";
import { SimulatedProcess } from "./simulatedProcess.ts";
import { StoredConfigs } from "./storedConfigs.ts";
import { VirtualTime } from "./virtualTime.ts";

const sids = [1n, 2n, 3n];
const settings = usualSettings(sids.length);
/** The `tickTime` of a `QuietEnsemble`, in ms. */
export const { tickTimeMs } = settings.server;

/** A three-server ensemble on virtual time, with no clients and no automatic fault injection. */
export class QuietEnsemble {
  readonly time = new VirtualTime();
  readonly network: SimulatedNetwork;
  readonly processes = new Map<bigint, SimulatedProcess>();
  readonly #random: SeededRandom;
  readonly #configs = new Map<bigint, StoredConfigs>();

  constructor(seed: number) {
    this.#random = new SeededRandom(seed);
    this.network = new SimulatedNetwork(this.time, new SeededRandom(seed));
    const config = QuorumConfig.fromEntries(sids.map((sid) => [`server.${sid}`, `10.0.0.${sid}:2888:3888`]));
    for (const sid of sids) {
      this.#configs.set(sid, new StoredConfigs(config));
      this.start(sid, new SimulatedDisk());
    }
  }

  start(sid: bigint, disk: SimulatedDisk): void {
    const configs = this.#configs.get(sid);
    if (configs === undefined) throw new Error(`there is no server ${sid}`);
    const options = { sid, configs, settings, clockRate: 1, mutant: null };
    disk.onOperation = () => this.time.sleep(1);
    const random = new SeededRandom(this.#random.below(2 ** 32));
    const process = new SimulatedProcess(options, disk, this.#host(), random);
    this.processes.set(sid, process);
    void process.start();
  }

  /** Simulates a power loss: kills a server and restarts it from the data that survived on its disk. */
  restart(sid: bigint): void {
    const process = this.processes.get(sid);
    if (process === undefined) throw new Error(`there is no server ${sid}`);
    process.kill(true);
    process.disk.onOperation = null;
    this.start(sid, process.disk.crash(this.#random));
  }

  #host(): ProcessHost {
    const fail = (text: string): void => expect.fail(text);
    return {
      boundsCheck: new BoundsCheck(fail),
      network: this.network,
      process: (sid) => this.processes.get(sid) ?? null,
      observer: {
        ...ignoringObserver,
        onDigestMismatch: (sid, message) => fail(`server ${sid}: ${message}`),
      },
      trace: () => undefined,
      violated: fail,
      ended: (sid, error) => fail(`server ${sid} has ended: ${String(error)}`),
      toClient: () => undefined,
      clientClosed: () => undefined,
    };
  }

  pass(ms: number): Promise<void> {
    return this.time.runUntil(this.time.nowMs + ms);
  }

  get leader(): SimulatedProcess | null {
    return [...this.processes.values()].find(({ core }) => core?.role.kind === "leader") ?? null;
  }

  isolate(sid: bigint): void {
    for (const other of sids) {
      if (other === sid) continue;
      this.network.cut(sid, other);
      this.network.cut(other, sid);
    }
  }
}
