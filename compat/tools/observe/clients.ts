import { OpCode } from "../../../protocol/opcodes.ts";
import { encodeCreateBody, encodeInt, encodeString, RawClient } from "../../../test/harness/rawClient.ts";
import { sleep, type EnsembleMember } from "../../faults/ensemble/members.ts";
import { addCleanup, assertTrue, waitUntil } from "./harness.ts";

/* Client helpers for the observed ensemble. */

const nodeExistsErrorCode = -110;
let pathCount = 0;

/** Returns a top-level path that no other check has used. */
export function createUniquePath(name: string): string {
  return `/${name}-${++pathCount}`;
}

/**
 * Opens a session that is disconnected when the check ends. The default timeout is long enough that no pings
 * are needed.
 */
export async function openSession(port: number, timeoutMs = 3_600_000): Promise<RawClient> {
  const client = await RawClient.open(port);
  addCleanup(() => client.close());
  assertTrue(await client.connect(timeoutMs), `failed to establish a session on port ${port}`);
  return client;
}

/** Sends a request and returns the reply body. Throws if the reply has an error. */
export async function sendRequest(
  client: RawClient,
  type: number,
  ...body: readonly Buffer[]
): Promise<Buffer> {
  const reply = await client.request(1, type, ...body);
  assertTrue(reply.err === 0, `request with opcode ${type} failed with error ${reply.err}`);
  return reply.body;
}

export function encodeSetData(path: string, data: string): Buffer {
  return Buffer.concat([encodeString(path), encodeString(data), encodeInt(-1)]);
}

export function encodeMulti(operations: readonly (readonly [type: number, body: Buffer])[]): Buffer {
  const encodeHeader = (type: number, doneFlag: number): Buffer[] => [
    encodeInt(type),
    Buffer.of(doneFlag),
    encodeInt(-1),
  ];
  return Buffer.concat([
    ...operations.flatMap(([type, body]) => [...encodeHeader(type, 0), body]),
    ...encodeHeader(-1, 1),
  ]);
}

/** Creates a znode using a new session. */
export async function createZnode(port: number, path: string, data = ""): Promise<void> {
  const client = await openSession(port);
  await sendRequest(client, OpCode.create, encodeCreateBody(path, Buffer.from(data)));
  await sendRequest(client, OpCode.closeSession);
}

/** Creates a znode and updates it `count` times. */
export async function writeRepeatedly(port: number, path: string, count: number): Promise<void> {
  const client = await openSession(port);
  await sendRequest(client, OpCode.create, encodeCreateBody(path));
  for (let i = 0; i < count; i++) client.send(1, OpCode.setData, encodeSetData(path, `value ${i}`));
  for (let i = 0; i < count; i++) assertTrue((await client.next())?.err === 0, `setData on ${path} failed`);
  await sendRequest(client, OpCode.closeSession);
}

/** Returns the znode's data, or null if the znode does not exist. */
export async function readData(client: RawClient, path: string): Promise<string | null> {
  const { err, body } = await client.request(1, OpCode.getData, encodeString(path), Buffer.of(0));
  return err === 0 ? body.subarray(4, 4 + body.readInt32BE(0)).toString() : null;
}

/** Creates `count` znodes of 1 KB each. */
export async function populateTree(port: number, count: number): Promise<void> {
  const client = await openSession(port);
  const data = Buffer.alloc(1000, "x");
  await sendRequest(client, OpCode.create, encodeCreateBody("/fill"));
  for (let batchStart = 0; batchStart < count; batchStart += 250) {
    const paths = Array.from({ length: 250 }, (_, i) => `/fill/${batchStart + i}`);
    await sendRequest(
      client,
      OpCode.multi,
      encodeMulti(paths.map((path) => [OpCode.create, encodeCreateBody(path, data)])),
    );
  }
  await sendRequest(client, OpCode.closeSession);
}

/**
 * Keeps 200 setData requests in flight from one client, so that the leader is never idle. Returns a function
 * that stops the load.
 */
export async function startWriteFlood(port: number): Promise<() => void> {
  const client = await openSession(port);
  const path = createUniquePath("flood");
  await sendRequest(client, OpCode.create, encodeCreateBody(path));
  const send = (): void => client.send(1, OpCode.setData, encodeSetData(path, "more"));
  const refillPipeline = async (): Promise<void> => {
    while ((await client.next()) !== null) send();
  };
  for (let i = 0; i < 200; i++) send();
  void refillPipeline();
  return () => client.close();
}

/**
 * Four clients that each update their own znode at a constant rate, connecting to any member that is serving.
 */
export class WriteLoad {
  ackedCount = 0;
  /** Number of writes that were rejected or lost their connection. */
  failedCount = 0;
  maxLatencyMs = 0;
  readonly #members: readonly EnsembleMember[];
  readonly #data: string;
  readonly #intervalMs: number;
  readonly #clients = new Set<RawClient>();
  #writers: Promise<void>[] = [];
  #isStopped = false;

  private constructor(members: readonly EnsembleMember[], writesPerSecond: number, payloadBytes: number) {
    this.#members = members;
    this.#data = "w".repeat(payloadBytes);
    this.#intervalMs = 4000 / writesPerSecond;
  }

  static async start(
    members: readonly EnsembleMember[],
    writesPerSecond = 100,
    payloadBytes = 100,
  ): Promise<WriteLoad> {
    const load = new WriteLoad(members, writesPerSecond, payloadBytes);
    load.#writers = [0, 1, 2, 3].map((writerId) => load.#runWriter(writerId));
    addCleanup(() => load.stop());
    await load.waitForWrites();
    return load;
  }

  async waitForWrites(writeCount = 50): Promise<void> {
    const targetCount = this.ackedCount + writeCount;
    await waitUntil("the ensemble accepts writes", () => this.ackedCount >= targetCount);
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    for (const client of this.#clients) client.close();
    await Promise.all(this.#writers);
  }

  async #runWriter(writerId: number): Promise<void> {
    for (let attempt = writerId; !this.#isStopped; attempt++) {
      try {
        await this.#writeToServer(this.#members[attempt % this.#members.length].port, `/load-${writerId}`);
      } catch {
        if (!this.#isStopped) this.failedCount++;
        await sleep(100);
      }
    }
  }

  async #writeToServer(port: number, path: string): Promise<void> {
    const client = await RawClient.open(port);
    this.#clients.add(client);
    try {
      assertTrue(!this.#isStopped && (await client.connect(3_600_000)), "failed to establish a session");
      const { err } = await client.request(1, OpCode.create, encodeCreateBody(path));
      assertTrue(err === 0 || err === nodeExistsErrorCode, `creating ${path} failed with error ${err}`);
      while (!this.#isStopped) {
        const sentMs = performance.now();
        await sendRequest(client, OpCode.setData, encodeSetData(path, this.#data));
        const latencyMs = performance.now() - sentMs;
        this.ackedCount++;
        this.maxLatencyMs = Math.max(this.maxLatencyMs, latencyMs);
        await sleep(this.#intervalMs - latencyMs);
      }
    } finally {
      client.close();
      this.#clients.delete(client);
    }
  }
}
