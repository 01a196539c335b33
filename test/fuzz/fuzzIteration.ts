import { CreateMode } from "../../protocol/flags.ts";
import { OpCode } from "../../protocol/opcodes.ts";
import { openAcl, type CoreClient } from "../harness/coreClient.ts";
import { SeededRandom } from "../simulation/random.ts";
import type { Corpus } from "./corpus.ts";
import { FuzzHarness, type FuzzClient } from "./fuzzHarness.ts";
import { createRandomOptions, superCredentials } from "./fuzzOptions.ts";
import { Mutator } from "./mutator.ts";
import { findTreeInconsistencies } from "./treeCheck.ts";

/** Number of frames between full consistency checks. */
const framesPerCheck = 2000;
const maxClients = 8;
/** Znodes that every tree has: the root, /zookeeper and its two children. */
const builtInPaths = new Set(["/", "/zookeeper", "/zookeeper/quota", "/zookeeper/config"]);

/** A fuzzing failure, with the information needed to reproduce it. */
export class FuzzFailure extends Error {
  constructor(seed: number, frameNumber: number, hex: string, cause: unknown) {
    const details = cause instanceof Error ? (cause.stack ?? cause.message) : String(cause);
    super(`iteration seed ${seed}, frame ${frameNumber}: ${details}\nlast frame: ${hex}`, { cause });
    this.name = "FuzzFailure";
  }
}

/**
 * One fuzzing iteration: starts a server, sends it mutated frames, and then expires the fuzzed sessions and
 * deletes their znodes. Fails if any znodes, sessions, watches or queued requests have leaked.
 */
export class FuzzIteration {
  readonly #seed: number;
  readonly #random: SeededRandom;
  readonly #mutator: Mutator;
  readonly #harness: FuzzHarness;
  readonly #healthyClient: CoreClient;
  #clients: FuzzClient[] = [];
  #lastFrame: Uint8Array = new Uint8Array(0);
  /**
   * Probability of flushing the log after a frame. Varied between iterations to cover both many and few
   * in-flight writes.
   */
  readonly #flushProbability: number;
  #version = 0;
  frameCount = 0;

  constructor(seed: number, corpus: Corpus) {
    this.#seed = seed;
    this.#random = new SeededRandom(seed);
    this.#mutator = new Mutator(this.#random, corpus);
    this.#harness = new FuzzHarness(createRandomOptions(this.#random), seed);
    this.#flushProbability = [0.01, 0.1, 0.5][this.#random.nextInt(3)];
    this.#healthyClient = this.#harness.acceptHealthyClient();
    this.#connectHealthyClient();
  }

  /**
   * Sends `frameCount` frames, then cleans up and checks for leaks. Throws a FuzzFailure if a check fails.
   */
  run(frameCount: number): void {
    try {
      while (this.frameCount < frameCount) {
        this.#step();
        if (this.#harness.violation !== null) throw new Error(this.#harness.violation);
        if (this.frameCount % framesPerCheck === 0) this.#checkInvariants();
      }
      this.#checkInvariants();
      this.#cleanUpAndCheckLeaks();
    } catch (error) {
      throw new FuzzFailure(this.#seed, this.frameCount, Buffer.from(this.#lastFrame).toString("hex"), error);
    }
  }

  #connectHealthyClient(): void {
    const healthyClient = this.#healthyClient;
    healthyClient.connect({ timeOut: 40_000 });
    this.#harness.settle();
    healthyClient.getConnectResponse();
    healthyClient.send(
      OpCode.auth,
      { type: 0, scheme: "digest", auth: new TextEncoder().encode(superCredentials) },
      -4,
    );
    this.#harness.settle();
    healthyClient.takeReply(-4);
    for (const path of ["/healthy", "/fuzz", "/fuzz/a"]) healthyClient.create(path);
  }

  #step(): void {
    const random = this.#random;
    this.frameCount++;
    if (this.#clients.length < maxClients && random.chance(this.#clients.length === 0 ? 1 : 0.1)) {
      this.#clients.push(this.#connect());
    }
    const index = random.nextInt(this.#clients.length);
    const client = this.#clients[index];
    const frame =
      client.connection.phase === "new" ? this.#mutator.nextConnectFrame() : this.#mutator.nextRequestFrame();
    this.#send(client, frame);
    if (random.chance(0.002)) {
      this.#harness.server.onDisconnect(client.connection);
      client.end();
    }
    if (client.isClosed) {
      this.#clients = this.#clients.filter((candidate) => !candidate.isClosed);
    }
    if (random.chance(this.#flushProbability)) this.#harness.settle();
    if (random.chance(0.003)) this.#harness.advance(random.nextInt(3000));
  }

  /**
   * Opens a connection, usually with a valid handshake. If every handshake were fuzzed, the server would
   * close nearly all connections before processing a request.
   */
  #connect(): FuzzClient {
    const client = this.#harness.accept();
    if (this.#random.chance(0.1)) return client;
    const connectRequest = Buffer.alloc(45);
    connectRequest.writeInt32BE(10_000, 12);
    connectRequest.writeInt32BE(16, 24);
    this.#harness.push(client, addLengthPrefix(connectRequest));
    this.#harness.settle();
    return client;
  }

  #send(client: FuzzClient, frame: Uint8Array): void {
    const random = this.#random;
    this.#lastFrame = frame;
    const bytes = addLengthPrefix(frame);
    // Occasionally corrupt the length prefix, which desynchronizes framing for the rest of the stream.
    if (random.chance(0.002)) new DataView(bytes.buffer).setInt32(0, random.nextInt(0xffffffff) | 0);
    if (random.chance(0.9)) return this.#harness.push(client, bytes);
    const splitOffset = random.nextInt(bytes.length);
    this.#harness.push(client, bytes.slice(0, splitOffset));
    if (!client.isClosed) this.#harness.push(client, bytes.slice(splitOffset));
  }

  /**
   * Checks that the healthy (unfuzzed) session can still read, write and watch, and that the tree is
   * consistent.
   */
  #checkInvariants(): void {
    const healthyClient = this.#healthyClient;
    this.#harness.settle();
    if (this.#harness.violation !== null) throw new Error(this.#harness.violation);
    const data = new Uint8Array([this.#version & 0xff]);
    healthyClient.callOk(OpCode.getData, { path: "/healthy", watch: true });
    const { stat } = healthyClient.callOk(OpCode.setData, { path: "/healthy", data, version: this.#version });
    this.#version++;
    if (stat.version !== this.#version)
      throw new Error(`the version is ${stat.version} after ${this.#version} writes`);
    const events = healthyClient.takeReceived();
    if (events.length !== 1) throw new Error(`expected one watch event, got ${events.length}`);
    const readReply = healthyClient.callOk(OpCode.getData, { path: "/healthy", watch: false });
    if (readReply.data?.[0] !== data[0])
      throw new Error("the healthy session did not read back its own write");
    healthyClient.callOk(OpCode.create, {
      path: "/healthy/e",
      data,
      acl: openAcl,
      flags: CreateMode.EPHEMERAL,
    });
    healthyClient.callOk(OpCode.delete, { path: "/healthy/e", version: -1 });
    healthyClient.call(OpCode.ping, {});
    const { server } = this.#harness;
    if (!server.options.prep.digestEnabled) return;
    this.#assertNoProblems("inconsistent tree", findTreeInconsistencies(server.tree));
  }

  #cleanUpAndCheckLeaks(): void {
    for (const client of this.#clients) {
      this.#harness.server.onDisconnect(client.connection);
      client.end();
    }
    this.#clients = [];
    this.#harness.settle();
    for (let elapsedMs = 0; elapsedMs < 60_000; elapsedMs += 2000) {
      this.#harness.advance(2000);
      this.#healthyClient.call(OpCode.ping, {});
    }
    this.#deleteAllZnodes();
    this.#healthyClient.takeReceived();
    const { server } = this.#harness;
    const { tree, watches, outstanding } = server;
    const leakCounts = {
      connections: server.connections.size - 1,
      sessions: server.sessions.count - 1,
      timeouts: server.timeouts.size - 1,
      watches: watches.watchCount,
      "watched paths": watches.data.pathCount + watches.child.pathCount,
      // The tables retain the healthy connection after its watches have fired.
      watchers: watches.data.retainedWatcherCount + watches.child.retainedWatcherCount - 1,
      "requests in process": outstanding.inProcess,
      "queued requests": outstanding.queuedCount,
      "bytes of large requests": server.largeRequests.bytes,
      "ephemeral nodes": tree.ephemeralsCount,
      proposals: server.outstandingProposals,
      nodes: tree.nodeCount - 1 - builtInPaths.size,
      "connections counted toward the limit": server.connections.limits.count - 1,
    };
    this.#assertNoProblems(
      "leaked after cleanup",
      Object.entries(leakCounts)
        .filter(([, count]) => count !== 0)
        .map(([resource, count]) => `${count} ${resource}`),
    );
  }

  #assertNoProblems(context: string, problems: readonly string[]): void {
    if (problems.length > 0) throw new Error(`${context}: ${problems.join("; ")}`);
  }

  #deleteAllZnodes(): void {
    const healthyClient = this.#healthyClient;
    const paths: string[] = [];
    const stack = ["/"];
    for (let path = stack.pop(); path !== undefined; path = stack.pop()) {
      const children = healthyClient.callOk(OpCode.getChildren, { path, watch: false }).children ?? [];
      for (const name of children) stack.push(`${path === "/" ? "" : path}/${name}`);
      if (!builtInPaths.has(path)) paths.push(path);
    }
    for (const path of paths.reverse()) healthyClient.callOk(OpCode.delete, { path, version: -1 });
  }
}

function addLengthPrefix(frame: Uint8Array): Uint8Array {
  const bytes = new Uint8Array(4 + frame.length);
  new DataView(bytes.buffer).setInt32(0, frame.length);
  bytes.set(frame, 4);
  return bytes;
}
