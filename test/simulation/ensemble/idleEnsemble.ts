import { expect } from "chai";
import { SeededRandom } from "../random.ts";
import { SimulatedDisk } from "../simulatedDisk.ts";
import { createInitialConfig } from "./cluster.ts";
import { SimulatedConfigFiles } from "./configFiles.ts";
import { BoundsChecker } from "./oracles/bounds.ts";
import { noopProcessListener, type ProcessDeps } from "./processInterfaces.ts";
import { getDefaultSettings } from "./settings.ts";
import { SimulatedNetwork } from "./simulatedNetwork.ts";
import { SimulatedProcess } from "./simulatedProcess.ts";
import { VirtualTime } from "./virtualTime.ts";

const sids = [1n, 2n, 3n];
const settings = getDefaultSettings(sids.length);
/** The `tickTime` of an `IdleEnsemble`, in ms. */
export const { tickTimeMs } = settings.server;

/** An ensemble of three voters on virtual time, with no clients and no automatic fault injection. */
export class IdleEnsemble {
  readonly time = new VirtualTime();
  readonly network: SimulatedNetwork;
  readonly processes = new Map<bigint, SimulatedProcess>();
  onProcessExit: ProcessDeps["onProcessExit"] = (sid, error) =>
    expect.fail(`server ${sid} exited: ${String(error)}`);
  readonly #settings: typeof settings;
  readonly #random: SeededRandom;
  readonly #configFilesBySid = new Map<bigint, SimulatedConfigFiles>();

  constructor(
    seed: number,
    peerOptions: Partial<typeof settings.peer> = {},
    logDir = settings.storage.dirs.logs,
    hasObserver = false,
  ) {
    const storage = { ...settings.storage, dirs: { ...settings.storage.dirs, logs: logDir } };
    this.#settings = { ...settings, storage, peer: { ...settings.peer, ...peerOptions } };
    this.#random = new SeededRandom(seed);
    this.network = new SimulatedNetwork(this.time, new SeededRandom(seed));
    const config = createInitialConfig(hasObserver ? [...sids, 4n] : sids, Number(hasObserver), false);
    for (const sid of config.servers.keys()) {
      this.#configFilesBySid.set(sid, new SimulatedConfigFiles(config));
      this.start(sid, new SimulatedDisk());
    }
  }

  start(sid: bigint, disk: SimulatedDisk): void {
    const configs = this.#configFilesBySid.get(sid);
    if (configs === undefined) throw new Error(`unknown server ${sid}`);
    const options = { sid, configs, settings: this.#settings, clockRate: 1, mutant: null };
    disk.onOperation = () => this.time.sleep(1);
    const random = new SeededRandom(this.#random.nextInt(2 ** 32));
    const process = new SimulatedProcess(options, disk, this.#createProcessDeps(), random);
    this.processes.set(sid, process);
    void process.start();
  }

  /** Simulates a power loss: kills a server and restarts it from the data that survived on its disk. */
  restart(sid: bigint): void {
    const process = this.processes.get(sid);
    if (process === undefined) throw new Error(`unknown server ${sid}`);
    process.kill(true);
    process.disk.onOperation = null;
    this.start(sid, process.disk.crash(this.#random));
  }

  #createProcessDeps(): ProcessDeps {
    const fail = (reason: string): void => expect.fail(reason);
    return {
      boundsChecker: new BoundsChecker(fail),
      network: this.network,
      getProcess: (sid) => this.processes.get(sid) ?? null,
      processListener: {
        ...noopProcessListener,
        onDigestMismatch: (sid, message) => fail(`server ${sid}: ${message}`),
      },
      trace: () => undefined,
      reportViolation: fail,
      onProcessExit: (sid, error) => this.onProcessExit(sid, error),
      sendToClient: () => undefined,
      onClientClose: () => undefined,
      onUnread: () => fail("an idle ensemble has no client requests"),
    };
  }

  advance(durationMs: number): Promise<void> {
    return this.time.runUntil(this.time.nowMs + durationMs);
  }

  get leader(): SimulatedProcess | null {
    return [...this.processes.values()].find(({ core }) => core?.role.kind === "leader") ?? null;
  }

  isolate(sid: bigint): void {
    for (const otherSid of this.processes.keys()) {
      if (otherSid === sid) continue;
      this.network.partition(sid, otherSid);
      this.network.partition(otherSid, sid);
    }
  }
}
