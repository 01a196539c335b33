/* Two Solr nodes in SolrCloud mode. */
import assert from "node:assert/strict";
import { cpSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import type { SpawnedServer } from "../../../test/harness/spawnedServer.ts";
import { repoRoot } from "../../harness/paths.ts";
import { allocatePort } from "../../harness/server.ts";
import { buildProgram, startJvm } from "../java.ts";
import {
  assertContainsAll,
  retryUntilPassing,
  type System,
  type SystemNode,
  type SystemOptions,
} from "../system.ts";

interface SolrNode extends SystemNode {
  /** The node's name in the cluster state. */
  readonly name: string;
  readonly port: number;
}

interface Replica {
  readonly core: string;
  readonly node_name: string;
  readonly state: string;
  readonly leader?: "true";
}

interface ClusterStatus {
  readonly live_nodes: string[];
  readonly aliases?: Record<string, string>;
  readonly collections: Record<
    string,
    { configName: string; shards: Record<string, { replicas: Record<string, Replica> }> } | undefined
  >;
}

interface QueryResponse {
  readonly response: { docs: { id: string }[] };
}

const sourceDir = join(repoRoot, "compat/systems/solr");
const dataCollection = "documents";
const requestTimeoutMs = 120_000;

export async function createSolr(options: SystemOptions): Promise<System> {
  const classPath = buildProgram("solr/SolrNode.java", join(options.dir, "classes"));
  const nodes = [await allocatePort(), await allocatePort()].map((port) => {
    const name = `127.0.0.1:${port}_solr`;
    return { name, port, registrationPath: `/live_nodes/${name}`, process: null };
  });
  return new Solr(options, classPath, nodes);
}

/** Sends a GET request, or a POST request if there is a body. */
async function request<T>(node: SolrNode, path: string, body?: string): Promise<T> {
  const response = await fetch(`http://127.0.0.1:${node.port}/solr/${path}`, {
    signal: AbortSignal.timeout(requestTimeoutMs),
    ...(body !== undefined && { method: "POST", body, headers: { "content-type": "application/json" } }),
  });
  const text = await response.text();
  if (!response.ok) throw new Error(`${path} failed with status ${response.status}: ${text.slice(0, 600)}`);
  const result = JSON.parse(text) as T & { failure?: unknown };
  // The Collections API can report a failure with status 200.
  assert.equal(result.failure, undefined, `${path} failed: ${text.slice(0, 600)}`);
  return result;
}

async function getClusterStatus(node: SolrNode): Promise<ClusterStatus> {
  return (await request<{ cluster: ClusterStatus }>(node, "admin/collections?action=CLUSTERSTATUS")).cluster;
}

/** Returns the replicas of each shard. */
function getShards(status: ClusterStatus, collection: string): Replica[][] {
  const shards = status.collections[collection]?.shards;
  assert.ok(shards, `the collection ${collection} is missing`);
  return Object.values(shards).map(({ replicas }) => Object.values(replicas));
}

/** Returns the names of a node's cores of the data collection, one per shard. */
async function getDataCores(node: SolrNode): Promise<string[]> {
  const replicas = getShards(await getClusterStatus(node), dataCollection).flat();
  const cores = replicas.filter((replica) => replica.node_name === node.name).map(({ core }) => core);
  assert.equal(cores.length, 2, `${node.name} has the cores [${cores.join()}]`);
  return cores;
}

class Solr implements System {
  readonly coordinatorTitle = "overseer";
  readonly coordinatorPath = "/overseer_elect/leader";
  readonly nodes: readonly SolrNode[];
  readonly #options: SystemOptions;
  readonly #classPath: string;
  #metadataVersion = 0;

  constructor(options: SystemOptions, classPath: string, nodes: readonly SolrNode[]) {
    this.nodes = nodes;
    this.#options = options;
    this.#classPath = classPath;
  }

  get #runningNodes(): SolrNode[] {
    return this.nodes.filter((node) => node.process?.isRunning);
  }

  get #entryNode(): SolrNode {
    return this.#runningNodes.at(0) ?? this.nodes[0];
  }

  startNode({ port }: SolrNode): Promise<SpawnedServer> {
    const homeDir = join(this.#options.dir, `node-${port}`);
    cpSync(join(sourceDir, "solr.xml"), join(homeDir, "solr.xml"));
    const props = [`-DzkHost=${this.#options.connectString}`, `-DhostPort=${port}`, "-Dlog4j2.level=INFO"];
    return startJvm(this.#classPath, [...props, "SolrNode", homeDir, String(port)], `${homeDir}.log`, port);
  }

  async initialize(): Promise<void> {
    await retryUntilPassing(() => this.#verifyLiveNodes(this.nodes));
    await this.#createCollection(dataCollection, 2);
  }

  async write(id: string): Promise<void> {
    await request(this.#entryNode, `${dataCollection}/update`, JSON.stringify([{ id }]));
  }

  /** Creates a config set, a collection and an alias, and adds a field to the schema of the data collection. */
  async changeMetadata(): Promise<void> {
    const version = ++this.#metadataVersion;
    const [node, name] = [this.#entryNode, `collection-${version}`];
    await this.#createCollection(name, 1);
    await request(node, `${name}/update?commit=true`, JSON.stringify([{ id: name }]));
    await request(node, `admin/collections?action=CREATEALIAS&name=alias-${version}&collections=${name}`);
    const change = { "add-field": { name: `field_${version}`, type: "string" } };
    await request(node, `${dataCollection}/schema`, JSON.stringify(change));
  }

  async verifyCluster(liveNodes: readonly SolrNode[]): Promise<void> {
    await this.#verifyLiveNodes(liveNodes);
    const names = liveNodes.map(({ name }) => name);
    // The overseer itself responds to this request, through its queue in ZooKeeper.
    const { leader } = await request<{ leader: string }>(
      liveNodes[0],
      "admin/collections?action=OVERSEERSTATUS",
    );
    assert.ok(names.includes(leader), `the overseer is ${leader}`);
    const status = await getClusterStatus(liveNodes[0]);
    for (const collection of new Set([dataCollection, ...Object.keys(status.collections)])) {
      for (const shard of getShards(status, collection)) {
        const replicas = shard.filter((replica) => names.includes(replica.node_name));
        const message = `a shard of ${collection} has the replicas ${JSON.stringify(shard)}`;
        assert.ok(
          replicas.every(({ state }) => state === "active"),
          message,
        );
        assert.equal(replicas.filter((replica) => replica.leader).length, 1, message);
      }
    }
  }

  async verifyMetadata(liveNodes: readonly SolrNode[]): Promise<void> {
    for (const node of liveNodes) {
      const { collections } = await getClusterStatus(node);
      const { configSets } = await request<{ configSets: string[] }>(node, "admin/configs?action=LIST");
      const cores = await getDataCores(node);
      for (let i = 1; i <= this.#metadataVersion; i++) {
        const name = `collection-${i}`;
        assert.ok(configSets.includes(name), `the config set ${name} is missing`);
        assert.equal(collections[name]?.configName, name, `${name} is missing or has another config set`);
        const { response } = await request<QueryResponse>(node, `alias-${i}/select?q=*:*&fl=id`);
        assert.deepEqual(response.docs, [{ id: name }]);
        // A query fails if the schema that the core has loaded lacks the field.
        for (const core of cores) await request(node, `${core}/select?q=field_${i}:x&distrib=false`);
      }
    }
  }

  async verifyData(ids: readonly string[], liveNodes: readonly SolrNode[]): Promise<void> {
    await request(liveNodes[0], `${dataCollection}/update?commit=true`, "[]");
    for (const node of liveNodes) {
      const storedIds: string[] = [];
      for (const core of await getDataCores(node)) {
        const path = `${core}/select?q=*:*&fl=id&rows=100000&distrib=false`;
        storedIds.push(...(await request<QueryResponse>(node, path)).response.docs.map(({ id }) => id));
      }
      assertContainsAll(storedIds, ids, node.name);
    }
  }

  async #verifyLiveNodes(liveNodes: readonly SolrNode[]): Promise<void> {
    for (const node of liveNodes) {
      const names = (await getClusterStatus(node)).live_nodes.toSorted();
      const expectedNames = liveNodes.map(({ name }) => name).toSorted();
      assert.deepEqual(names, expectedNames, `${node.name} lists the live nodes [${names.join()}]`);
    }
  }

  /** Uploads a config set of the same name, and places a replica of each shard on each running node. */
  async #createCollection(name: string, shardCount: number): Promise<void> {
    const node = this.#entryNode;
    for (const file of readdirSync(join(sourceDir, "configset"))) {
      const content = readFileSync(join(sourceDir, "configset", file), "utf8");
      await request(node, `admin/configs?action=UPLOAD&name=${name}&filePath=${file}`, content);
    }
    const layout = `numShards=${shardCount}&replicationFactor=${this.#runningNodes.length}`;
    await request(
      node,
      `admin/collections?action=CREATE&name=${name}&collection.configName=${name}&${layout}`,
    );
  }
}
