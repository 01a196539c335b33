import { rmSync } from "node:fs";
import { join } from "node:path";
import { corruptByteSilently } from "../../../test/harness/silentCorruption.ts";
import { SpawnedServer } from "../../../test/harness/spawnedServer.ts";
import type { Ensemble } from "../../harness/ensemble.ts";
import { zabraBin } from "../../harness/paths.ts";
import { allocatePort, superUser } from "../../harness/server.ts";
import type { Scenario, ScenarioContext } from "./scenario.ts";
import { markerAclId, restart, writeMarker } from "./serverScenarios.ts";

/** A `zabra observe` process that keeps its metrics port across restarts. */
class Observer {
  readonly dataDir: string;
  readonly #context: ScenarioContext;
  readonly #port: number;
  readonly #addresses: string;
  #process: SpawnedServer | null = null;

  private constructor(context: ScenarioContext, port: number, addresses: string) {
    this.dataDir = join(context.dir, "observer");
    this.#context = context;
    this.#port = port;
    this.#addresses = addresses;
    context.addCleanup(() => this.stop());
  }

  static async start(context: ScenarioContext, ensemble: Ensemble): Promise<Observer> {
    const observer = new Observer(
      context,
      await context.addTarget("zabra-observer"),
      ensemble.getConnectString(),
    );
    await observer.restart();
    await context.waitUntilScraped();
    return observer;
  }

  /** Starts a new process, and waits until it has synchronized or must wait for its snapshot. */
  async restart({
    addresses = this.#addresses,
    args = [] as string[],
    removedPath = "",
  } = {}): Promise<void> {
    await this.stop();
    if (removedPath !== "") rmSync(removedPath, { recursive: true });
    const options = ["--data-dir", this.dataDir, "--port", "0", "--admin-port", String(this.#port), ...args];
    this.#process = new SpawnedServer([process.execPath, zabraBin, "observe", addresses, ...options], {
      output: { logFile: join(this.#context.dir, "observer.log") },
      shouldKillOnExit: true,
    });
    const isReady = async (): Promise<boolean> => {
      const response = await fetch(`http://127.0.0.1:${this.#port}/readyz`).catch(() => null);
      return response !== null && (response.ok || (await response.text()).includes("one snapshot per hour"));
    };
    await this.#process.waitUntilReady(isReady, { timeoutMs: 60_000, intervalMs: 200 });
  }

  async stop(): Promise<void> {
    await this.#process?.stop();
  }
}

const observerOutages: Scenario = async (context) => {
  const ensemble = await context.startEnsemble();
  const observer = await Observer.start(context, ensemble);
  await context.prove(
    ["ZooKeeperObserverDown"],
    () => observer.stop(),
    () => observer.restart(),
  );
  const loseSnapshots = async (): Promise<void> => {
    for (let count = 0; count < 2; count++) {
      await observer.restart({ removedPath: join(observer.dataDir, "version-2") });
      await context.waitUntilScraped();
    }
  };
  // The runbook says to wait for an hour. A new directory has the same effect.
  await context.prove(["ZooKeeperObserverWaiting"], loseSnapshots, () =>
    observer.restart({ removedPath: observer.dataDir }),
  );
  await context.prove(
    ["ZooKeeperObserverDisconnected"],
    () => ensemble.stop(),
    () => ensemble.start(),
  );
};

const observerRestartLoop: Scenario = async (context) => {
  const observer = await Observer.start(context, await context.startEnsemble());
  const restartRepeatedly = async (): Promise<void> => {
    for (let count = 0; count < 3; count++) {
      const restartTimeMs = Date.now();
      await observer.restart();
      await context.waitForNewProcess("zabra-observer", restartTimeMs);
    }
  };
  await context.prove(["ZooKeeperObserverRestarting"], restartRepeatedly, () => undefined);
};

const observerDifferences: Scenario = async (context) => {
  const ensemble = await context.startEnsemble();
  await writeMarker(context, ensemble, "/marker");
  const observer = await Observer.start(context, ensemble);
  const follower = await ensemble.waitForFollower();
  // Digests do not cover ACLs, so the follower does not notice this change.
  const corruptAcl = (): Promise<void> =>
    restart(follower, () => corruptByteSilently(follower.dataDir, "log", markerAclId));
  await context.prove(["ZooKeeperObserverVotersDiffer"], corruptAcl, () =>
    context.prove(
      ["ZooKeeperObserverUnproven"],
      // With only that follower to compare with, the observer cannot tell whose copy is wrong.
      async () => {
        const unreachableAddresses = [await allocatePort(), await allocatePort()].map(
          (port) => `127.0.0.1:${port}`,
        );
        await observer.restart({ addresses: [follower.connectString, ...unreachableAddresses].join() });
      },
      async () => {
        await restart(follower, () => follower.wipe());
        await observer.restart();
      },
    ),
  );
  const corruptAllVoters = async (): Promise<void> => {
    await context.waitUntilScraped();
    const laterMarker = await writeMarker(context, ensemble, "/later");
    await ensemble.stop();
    for (const { dataDir } of ensemble.members) corruptByteSilently(dataDir, "log", laterMarker);
    await ensemble.start();
    await writeMarker(context, ensemble, "/next");
  };
  await context.prove(["ZooKeeperObserverDifferent"], corruptAllVoters, () =>
    observer.restart({ removedPath: observer.dataDir }),
  );
};

const observerWithoutCredentials: Scenario = async (context) => {
  const ensemble = await context.startEnsemble();
  const zk = await context.connect(ensemble.members[0], { auth: [{ scheme: "digest", auth: superUser }] });
  for (const path of ["/", "/zookeeper", "/zookeeper/quota"])
    await zk.setAcl(path, [{ scheme: "ip", id: "192.0.2.1", perms: "cdrwa" }]);
  const observer = await Observer.start(context, ensemble);
  await context.prove(
    ["ZooKeeperObserverAclsUnchecked"],
    () => undefined,
    () => observer.restart({ args: ["--auth", `digest:${superUser}`] }),
  );
};

export const observerScenarios = {
  observerOutages,
  observerRestartLoop,
  observerDifferences,
  observerWithoutCredentials,
};
