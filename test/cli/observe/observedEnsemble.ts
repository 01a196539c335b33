import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect, type ConnectOptions, type ZooKeeper } from "../../../src/client/node/nodeClient.ts";
import { TestEnsemble } from "../../ensemble/testEnsemble.ts";
import { Observer } from "./observerProcess.ts";

/** A running three-server ensemble, with the observers and clients of one test. */
export class ObservedEnsemble {
  readonly ensemble: TestEnsemble;
  readonly scratch = mkdtempSync(join(tmpdir(), "zabra-observe-"));
  readonly dataDir = join(this.scratch, "observer");
  readonly #observers: Observer[] = [];
  readonly #clients: ZooKeeper[] = [];

  private constructor(ensemble: TestEnsemble) {
    this.ensemble = ensemble;
  }

  static async start(config: Record<string, string | boolean> = {}): Promise<ObservedEnsemble> {
    const ensemble = await TestEnsemble.make(3, [], config);
    await ensemble.start();
    return new ObservedEnsemble(ensemble);
  }

  observe(...args: string[]): Observer {
    const addresses = this.ensemble.members.flatMap((each) =>
      each.server === null ? [] : each.connectString,
    );
    const observer = new Observer(addresses.join(), this.dataDir, ...args);
    this.#observers.push(observer);
    return observer;
  }

  /** Connects to an address, by default to member 1, with optional digest credentials. */
  async connect(address: unknown = this.ensemble.member(1).connectString, auth?: string): Promise<ZooKeeper> {
    const options: ConnectOptions = auth === undefined ? {} : { auth: [{ scheme: "digest", auth }] };
    const client = await connect(String(address), { ...options, sessionTimeoutMs: 60_000 });
    this.#clients.push(client);
    return client;
  }

  async end(): Promise<void> {
    await Promise.all(this.#clients.map((client) => client.close()));
    await Promise.all(this.#observers.map((observer) => observer.stop()));
    await this.ensemble.end();
    rmSync(this.scratch, { recursive: true, force: true });
  }
}
