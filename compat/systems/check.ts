/**
 * Runs Kafka and SolrCloud, with two nodes each, while their ensemble migrates from ZooKeeper to Zabra and
 * fails over. A client writes throughout. After each step, the check changes the system's metadata, and
 * verifies sessions, cluster state, all metadata so far and every acknowledged write.
 *
 * --wipe replaces the migration with one that loses the data directories. The check must then fail.
 *
 *   npx tsx compat/systems/check.ts [kafka] [solr] [--wipe]
 */
import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { fail, finishAndExit, pass, printSkipped } from "../../test/harness/results.ts";
import { compareEndState, sharedHistoryOptions } from "../harness/compareTrees.ts";
import { dumpTree } from "../harness/dumpTree.ts";
import { Ensemble, type Member } from "../harness/ensemble.ts";
import { findMissingTool } from "./java.ts";
import { createKafka } from "./kafka/cluster.ts";
import { createSolr } from "./solr/cluster.ts";
import { retryUntilPassing, type System, type SystemNode, type SystemOptions } from "./system.ts";

const factoryByName = new Map<string, (options: SystemOptions) => Promise<System>>([
  ["kafka", createKafka],
  ["solr", createSolr],
]);
const writeIntervalMs = 200;
const minWritesPerStep = 10;

class Scenario {
  readonly #name: string;
  readonly #system: System;
  readonly #ensemble: Ensemble;
  readonly #ackedIds: string[] = [];
  /** The sessions that must survive, by the ephemeral znodes that they own. */
  readonly #sessionByPath = new Map<string, bigint>();
  #writeCount = 0;

  constructor(name: string, system: System, ensemble: Ensemble) {
    this.#name = name;
    this.#system = system;
    this.#ensemble = ensemble;
  }

  /** Stops at the first failure, because each step builds on the previous one. */
  async run(shouldWipe: boolean): Promise<void> {
    const [system, ensemble] = [this.#system, this.#ensemble];
    await this.#startNodes(system.nodes);
    await system.initialize();
    await this.#runStep("runs on ZooKeeper", async () => {});
    await (shouldWipe ? this.#migrateWithoutData() : this.#migrate());

    const leader = await ensemble.getLeader();
    await this.#runStep("Zabra's leader is killed", async () => {
      await leader.kill();
      await ensemble.waitUntilFormed(ensemble.getMembersExcept(leader));
    });
    await this.#runStep("the former leader rejoins", () => ensemble.start([leader]));

    const coordinator = this.#findCoordinator();
    await this.#runStep(`the ${system.coordinatorTitle} is killed, and its session expires`, async () => {
      this.#sessionByPath.delete(system.coordinatorPath);
      await this.#stopNode(coordinator, "SIGKILL");
    });
    await this.#runStep(`the former ${system.coordinatorTitle} rejoins`, () =>
      this.#startNodes([coordinator]),
    );
    await this.#runStep("all nodes and all Zabra servers restart", async () => {
      for (const node of system.nodes) await this.#stopNode(node, "SIGTERM");
      this.#sessionByPath.clear();
      await ensemble.stop();
      await ensemble.start();
      await this.#startNodes(system.nodes);
    });
  }

  /** Replaces the leader last, as the migration guide does. */
  async #migrate(): Promise<void> {
    const leader = await this.#ensemble.getLeader();
    for (const member of [...this.#ensemble.getMembersExcept(leader), leader]) {
      await this.#runStep(`server ${member.sid} restarts as Zabra`, async () => {
        await member.stop();
        member.kind = "zabra";
        await member.start();
        await this.#ensemble.waitUntilFormed();
      });
    }
  }

  /** Stops all members at once, because a single empty member would recover the data from its leader. */
  #migrateWithoutData(): Promise<void> {
    return this.#runStep("all servers restart as Zabra without their data", async () => {
      await this.#ensemble.stop();
      for (const member of this.#ensemble.members) {
        member.wipe();
        member.kind = "zabra";
      }
      await this.#ensemble.start();
    });
  }

  async #runStep(description: string, run: () => Promise<void>): Promise<void> {
    const system = this.#system;
    try {
      await this.#runWhileWriting(async () => {
        await run();
        await retryUntilPassing(() => system.verifyCluster(this.#liveNodes));
        await system.changeMetadata();
        await retryUntilPassing(() => system.verifyMetadata(this.#liveNodes));
      });
      await retryUntilPassing(() => system.verifyData(this.#ackedIds, this.#liveNodes));
      await this.#verifySessions();
      await retryUntilPassing(() => this.#verifySameTrees());
    } catch (error) {
      throw new Error(`${description}: ${String(error)}`, { cause: error });
    }
    pass(
      `${this.#name}: ${description} (${this.#ackedIds.length} of ${this.#writeCount} writes acknowledged)`,
    );
  }

  /** A write may fail during `run`, but writes must succeed afterward. */
  async #runWhileWriting(run: () => Promise<void>): Promise<void> {
    let isWriting = true;
    let lastError: unknown;
    const writeUntilStopped = async (): Promise<void> => {
      while (isWriting) {
        const id = `write-${++this.#writeCount}`;
        await this.#system.write(id).then(
          () => this.#ackedIds.push(id),
          (error: unknown) => (lastError = error),
        );
        await sleep(writeIntervalMs);
      }
    };
    const writer = writeUntilStopped();
    try {
      await run();
      const targetCount = this.#ackedIds.length + minWritesPerStep;
      await retryUntilPassing(async () =>
        assert.ok(this.#ackedIds.length >= targetCount, `writes fail: ${String(lastError)}`),
      );
    } finally {
      isWriting = false;
      await writer;
    }
  }

  /** Both systems recover from an expired session, so their own state would not reveal one. */
  async #verifySessions(): Promise<void> {
    const { nodes } = await dumpTree((await this.#ensemble.getLeader()).port);
    const paths = [this.#system.coordinatorPath, ...this.#liveNodes.map((node) => node.registrationPath)];
    for (const path of paths) {
      const session = nodes.get(path)?.ephemeralOwner;
      assert.ok(session, `${path} is missing or not ephemeral`);
      assert.equal(session, this.#sessionByPath.get(path) ?? session, `${path} belongs to a new session`);
      this.#sessionByPath.set(path, session);
    }
  }

  async #verifySameTrees(): Promise<void> {
    const [first, ...others] = this.#ensemble.members.filter((member) => member.process.isRunning);
    const formatName = ({ sid }: Member): string => `server ${sid}`;
    assert.ok(!this.#ensemble.members.some((member) => member.hasCrashed), "a server has crashed");
    for (const other of others) {
      const options = { ...sharedHistoryOptions, names: [formatName(first), formatName(other)] as const };
      assert.deepEqual(await compareEndState([first.port, other.port], "/", options), []);
    }
  }

  /** Includes a node that has crashed, so that the verification fails. */
  get #liveNodes(): SystemNode[] {
    return this.#system.nodes.filter((node) => node.process !== null);
  }

  #findCoordinator(): SystemNode {
    const session = this.#sessionByPath.get(this.#system.coordinatorPath);
    const node = this.#liveNodes.find((node) => this.#sessionByPath.get(node.registrationPath) === session);
    assert.ok(node, `no node owns ${this.#system.coordinatorPath}`);
    return node;
  }

  async #startNodes(nodes: readonly SystemNode[]): Promise<void> {
    await Promise.all(nodes.map(async (node) => (node.process = await this.#system.startNode(node))));
  }

  async #stopNode(node: SystemNode, signal: NodeJS.Signals): Promise<void> {
    await node.process?.stop(signal, 90_000);
    node.process = null;
    this.#sessionByPath.delete(node.registrationPath);
  }
}

const { values, positionals } = parseArgs({
  options: { wipe: { type: "boolean", default: false } },
  allowPositionals: true,
});
const unknownName = positionals.find((name) => !factoryByName.has(name));
if (unknownName !== undefined) {
  process.stderr.write(`unknown system "${unknownName}": use ${[...factoryByName.keys()].join(" or ")}\n`);
  process.exit(2);
}
const skipReason = findMissingTool();
if (skipReason !== null) {
  printSkipped(skipReason);
  process.exit(0);
}
// Exit normally on a signal, so that the harness kills the servers.
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => process.exit(1));

const rootDir = mkdtempSync(join(tmpdir(), "zabra-systems-"));
for (const [name, createSystem] of factoryByName) {
  if (positionals.length > 0 && !positionals.includes(name)) continue;
  const dir = join(rootDir, name);
  mkdirSync(dir);
  const ensemble = await Ensemble.create(["apache", "apache", "apache"], {
    dir: join(dir, "ensemble"),
    // The timing of ZooKeeper's sample configuration.
    settings: { tickTime: 2000, initLimit: 10, syncLimit: 5 },
    environment: { APACHE_JVM: "-Xmx128m -XX:TieredStopAtLevel=1 -XX:+UseSerialGC" },
  });
  let system: System | undefined;
  try {
    system = await createSystem({ dir, connectString: ensemble.getConnectString() });
    await ensemble.start();
    await new Scenario(name, system, ensemble).run(values.wipe);
  } catch (error) {
    fail(error, `${name}: `);
  } finally {
    for (const node of system?.nodes ?? []) await node.process?.stop("SIGKILL");
    await system?.close?.();
    await ensemble.kill();
  }
}
finishAndExit(rootDir);
