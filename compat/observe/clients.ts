import { OpCode } from "../../protocol/opcodes.ts";
import { createBody, int, RawClient, text } from "../../test/support/rawClient.ts";
import { pause, type Place } from "../ensemble/members.ts";
import { afterwards, require, until } from "./scene.ts";

/* Client helpers for the observed ensemble. */

const nodeExists = -110;
let namesCount = 0;

/** Returns a top-level path that no other check has used. */
export function newPath(name: string): string {
  return `/${name}-${++namesCount}`;
}

/**
 * Opens a session that, by default, outlives any check without pinging. The connection is closed when the
 * check ends.
 */
export async function session(port: number, timeoutMs = 3_600_000): Promise<RawClient> {
  const client = await RawClient.open(port);
  afterwards(() => client.close());
  require(await client.connect(timeoutMs), `port ${port} gives no session`);
  return client;
}

/** Sends a request and returns the reply body. Throws if the reply has an error. */
export async function ask(client: RawClient, type: number, ...body: readonly Buffer[]): Promise<Buffer> {
  const reply = await client.ask(1, type, ...body);
  require(reply.err === 0, `request ${type} was refused with ${reply.err}`);
  return reply.body;
}

export function setBody(path: string, data: string): Buffer {
  return Buffer.concat([text(path), text(data), int(-1)]);
}

export function multiBody(operations: readonly (readonly [type: number, body: Buffer])[]): Buffer {
  const head = (type: number, isDone: number): Buffer[] => [int(type), Buffer.of(isDone), int(-1)];
  return Buffer.concat([...operations.flatMap(([type, body]) => [...head(type, 0), body]), ...head(-1, 1)]);
}

/** Creates a znode using a new session. */
export async function put(port: number, path: string, data = ""): Promise<void> {
  const client = await session(port);
  await ask(client, OpCode.create, createBody(path, Buffer.from(data)));
  await ask(client, OpCode.closeSession);
}

/** Creates a znode and updates it `count` times. */
export async function writeOften(port: number, path: string, count: number): Promise<void> {
  const client = await session(port);
  await ask(client, OpCode.create, createBody(path));
  for (let i = 0; i < count; i++) client.send(1, OpCode.setData, setBody(path, `value ${i}`));
  for (let i = 0; i < count; i++) require((await client.next())?.err === 0, `a set of ${path} has failed`);
  await ask(client, OpCode.closeSession);
}

/** Returns the znode's data, or null if the znode does not exist. */
export async function dataAt(client: RawClient, path: string): Promise<string | null> {
  const { err, body } = await client.ask(1, OpCode.getData, text(path), Buffer.of(0));
  return err === 0 ? body.subarray(4, 4 + body.readInt32BE(0)).toString() : null;
}

/** Creates `count` znodes of 1 KB each. */
export async function fill(port: number, count: number): Promise<void> {
  const client = await session(port);
  const data = Buffer.alloc(1000, "x");
  await ask(client, OpCode.create, createBody("/fill"));
  for (let first = 0; first < count; first += 250) {
    const paths = Array.from({ length: 250 }, (_, i) => `/fill/${first + i}`);
    await ask(client, OpCode.multi, multiBody(paths.map((path) => [OpCode.create, createBody(path, data)])));
  }
  await ask(client, OpCode.closeSession);
}

/**
 * Keeps 200 setData requests in flight from one client, so that the leader is never idle. Returns a function
 * that stops the load.
 */
export async function flood(port: number): Promise<() => void> {
  const client = await session(port);
  const path = newPath("flood");
  await ask(client, OpCode.create, createBody(path));
  const send = (): void => client.send(1, OpCode.setData, setBody(path, "more"));
  const goOn = async (): Promise<void> => {
    while ((await client.next()) !== null) send();
  };
  for (let i = 0; i < 200; i++) send();
  void goOn();
  return () => client.close();
}

/**
 * Four clients that each update their own znode at a constant rate, connecting to any member that is serving.
 */
export class Load {
  ackedCount = 0;
  /** Number of writes that were rejected or lost their connection. */
  failedCount = 0;
  slowestMs = 0;
  readonly #places: readonly Place[];
  readonly #data: string;
  readonly #gapMs: number;
  readonly #clients = new Set<RawClient>();
  #writers: Promise<void>[] = [];
  #isOver = false;

  private constructor(places: readonly Place[], perSecond: number, bytes: number) {
    this.#places = places;
    this.#data = "w".repeat(bytes);
    this.#gapMs = 4000 / perSecond;
  }

  static async start(places: readonly Place[], perSecond = 100, bytes = 100): Promise<Load> {
    const load = new Load(places, perSecond, bytes);
    load.#writers = [0, 1, 2, 3].map((number) => load.#keepWriting(number));
    afterwards(() => load.stop());
    await load.goesOn();
    return load;
  }

  async goesOn(writes = 50): Promise<void> {
    const enough = this.ackedCount + writes;
    await until("the ensemble takes writes", () => this.ackedCount >= enough);
  }

  async stop(): Promise<void> {
    this.#isOver = true;
    for (const client of this.#clients) client.close();
    await Promise.all(this.#writers);
  }

  async #keepWriting(number: number): Promise<void> {
    for (let attempt = number; !this.#isOver; attempt++) {
      try {
        await this.#writeAt(this.#places[attempt % this.#places.length].port, `/load-${number}`);
      } catch {
        if (!this.#isOver) this.failedCount++;
        await pause(100);
      }
    }
  }

  async #writeAt(port: number, path: string): Promise<void> {
    const client = await RawClient.open(port);
    this.#clients.add(client);
    try {
      require(!this.#isOver && (await client.connect(3_600_000)), "no session");
      const { err } = await client.ask(1, OpCode.create, createBody(path));
      require(err === 0 || err === nodeExists, `${path} was refused with ${err}`);
      while (!this.#isOver) {
        const sentMs = performance.now();
        await ask(client, OpCode.setData, setBody(path, this.#data));
        const tookMs = performance.now() - sentMs;
        this.ackedCount++;
        this.slowestMs = Math.max(this.slowestMs, tookMs);
        await pause(this.#gapMs - tookMs);
      }
    } finally {
      client.close();
      this.#clients.delete(client);
    }
  }
}
