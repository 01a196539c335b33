/* Two Kafka brokers in ZooKeeper mode. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { writeConfig, type SpawnedServer } from "../../../test/harness/spawnedServer.ts";
import { allocatePort } from "../../harness/server.ts";
import { buildProgram, startJvm } from "../java.ts";
import {
  assertContainsAll,
  retryUntilPassing,
  type System,
  type SystemNode,
  type SystemOptions,
} from "../system.ts";

interface Broker extends SystemNode {
  readonly id: number;
  readonly port: number;
}

const dataTopic = "records";
const maxMessageBytes = 1000;
const logFlags = [
  "-Dorg.slf4j.simpleLogger.showDateTime=true",
  "-Dorg.slf4j.simpleLogger.dateTimeFormat=HH:mm:ss.SSS",
];

export async function createKafka(options: SystemOptions): Promise<System> {
  const classPath = buildProgram("kafka/ClientGateway.java", join(options.dir, "classes"));
  const brokers: Broker[] = [];
  for (const id of [0, 1])
    brokers.push({ id, port: await allocatePort(), registrationPath: `/brokers/ids/${id}`, process: null });
  const port = await allocatePort();
  const bootstrapServers = brokers.map((broker) => `127.0.0.1:${broker.port}`).join();
  const args = [...logFlags, "ClientGateway", String(port), bootstrapServers];
  const gateway = await startJvm(classPath, args, join(options.dir, "client.log"), port);
  return new Kafka(options, classPath, brokers, { port, process: gateway });
}

interface Gateway {
  readonly port: number;
  readonly process: SpawnedServer;
}

class Kafka implements System {
  readonly coordinatorTitle = "controller";
  readonly coordinatorPath = "/controller";
  readonly nodes: readonly Broker[];
  readonly #options: SystemOptions;
  readonly #classPath: string;
  readonly #gateway: Gateway;
  /** The broker of each partition of the topics that `changeMetadata` has created. */
  readonly #brokersByVersion = new Map<number, readonly Broker[]>();
  #writeCount = 0;

  constructor(options: SystemOptions, classPath: string, brokers: readonly Broker[], gateway: Gateway) {
    this.nodes = brokers;
    this.#options = options;
    this.#classPath = classPath;
    this.#gateway = gateway;
  }

  startNode({ id, port }: Broker): Promise<SpawnedServer> {
    const basePath = join(this.#options.dir, `broker-${id}`);
    writeConfig(`${basePath}.properties`, {
      "broker.id": id,
      listeners: `PLAINTEXT://127.0.0.1:${port}`,
      "log.dirs": basePath,
      "zookeeper.connect": this.#options.connectString,
      "authorizer.class.name": "kafka.security.authorizer.AclAuthorizer",
      "allow.everyone.if.no.acl.found": true,
      // Automatic creation would hide a lost topic.
      "auto.create.topics.enable": false,
      "log.cleaner.enable": false,
      "num.io.threads": 2,
      "num.network.threads": 1,
    });
    const args = [...logFlags, "kafka.Kafka", `${basePath}.properties`];
    return startJvm(this.#classPath, args, `${basePath}.log`, port);
  }

  async initialize(): Promise<void> {
    await retryUntilPassing(() => this.#verifyBrokers(this.nodes));
    const ids = this.nodes.map(({ id }) => id);
    await this.#call("createTopic", { topic: dataTopic, replicas: [ids, ids.toReversed()] });
  }

  async write(id: string): Promise<void> {
    await this.#call("produce", { topic: dataTopic, partition: this.#writeCount++ % 2, value: id });
  }

  /**
   * Creates a topic with a size limit and a topic with an ACL. Each partition exists on one broker only, so
   * a write shows whether that broker has applied the change, which it learns of through a watch.
   */
  async changeMetadata(): Promise<void> {
    const version = this.#brokersByVersion.size + 1;
    const brokers = this.nodes.filter((broker) => broker.process !== null);
    this.#brokersByVersion.set(version, brokers);
    const replicas = brokers.map(({ id }) => [id]);
    const [limitedTopic, deniedTopic] = [`limited-${version}`, `denied-${version}`];
    for (const topic of [limitedTopic, deniedTopic]) await this.#call("createTopic", { topic, replicas });
    // The broker that receives this request may not know the topic yet.
    await retryUntilPassing(() =>
      this.#call("setConfig", { topic: limitedTopic, name: "max.message.bytes", value: maxMessageBytes }),
    );
    await this.#call("denyWrites", { topic: deniedTopic });
  }

  async verifyCluster(liveBrokers: readonly Broker[]): Promise<void> {
    await this.#verifyBrokers(liveBrokers);
    const ids = liveBrokers.map(({ id }) => id);
    const partitions = await this.#call<{ leader: number; isr: number[] }[]>("describeTopic", {
      topic: dataTopic,
    });
    assert.equal(partitions.length, 2);
    for (const { leader, isr } of partitions) {
      assert.ok(ids.includes(leader), `a partition has leader ${leader}`);
      assert.deepEqual(isr, ids, `a partition has the in-sync replicas [${isr.join()}]`);
    }
  }

  async verifyMetadata(liveBrokers: readonly Broker[]): Promise<void> {
    for (const [i, brokers] of this.#brokersByVersion) {
      for (const [partition, broker] of brokers.entries()) {
        if (!liveBrokers.includes(broker)) continue;
        const { id } = broker;
        const produce = (topic: string, size: number): Promise<unknown> =>
          this.#call("produce", { topic, partition, value: "x".repeat(size) });
        await produce(`limited-${i}`, 1);
        await assert.rejects(
          produce(`limited-${i}`, maxMessageBytes),
          /RecordTooLargeException/,
          `broker ${id} must enforce the size limit of limited-${i}`,
        );
        await assert.rejects(
          produce(`denied-${i}`, 1),
          /TopicAuthorizationException/,
          `broker ${id} must enforce the ACL of denied-${i}`,
        );
      }
    }
  }

  async verifyData(ids: readonly string[]): Promise<void> {
    assertContainsAll(await this.#call<string[]>("consume", { topic: dataTopic }), ids, "the topic");
  }

  async close(): Promise<void> {
    await this.#gateway.process.stop("SIGKILL");
  }

  async #verifyBrokers(liveBrokers: readonly Broker[]): Promise<void> {
    const { brokers, controller } = await this.#call<{ brokers: number[]; controller: number }>(
      "describeCluster",
    );
    const ids = liveBrokers.map(({ id }) => id);
    assert.deepEqual(brokers, ids, `the registered brokers are [${brokers.join()}]`);
    assert.ok(ids.includes(controller), `the controller is ${controller}`);
  }

  /** Runs an operation of ClientGateway.java. */
  async #call<T>(operation: string, request: object = {}): Promise<T> {
    const response = await fetch(`http://127.0.0.1:${this.#gateway.port}/${operation}`, {
      method: "POST",
      body: JSON.stringify(request),
    });
    if (!response.ok) throw new Error(`${operation} failed: ${await response.text()}`);
    return (await response.json()) as T;
  }
}
