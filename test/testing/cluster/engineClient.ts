import { startEngine, type TestEngine } from "../../../src/testing/cluster/testEngine.ts";
import type { EngineOptions, WireEvent } from "../../../src/testing/cluster/engineTypes.ts";
import { createBody, int, RawClient, text, type RawReply } from "../../support/rawClient.ts";

export const Op = {
  create: 1,
  delete: 2,
  exists: 3,
  get: 4,
  set: 5,
  ping: 11,
  multi: 14,
  close: -11,
} as const;

/** A client that encodes its own requests, so that tests can see what is on the wire. */
export class EngineClient {
  readonly raw: RawClient;
  #xid = 0;

  private constructor(raw: RawClient) {
    this.raw = raw;
  }

  /** Connects without a session. */
  static async open(connectString: string): Promise<EngineClient> {
    return new EngineClient(await RawClient.open(Number(connectString.split(":").at(-1))));
  }

  static async connect(connectString: string, timeoutMs = 30_000): Promise<EngineClient> {
    const client = await EngineClient.open(connectString);
    if (!(await client.raw.connect(timeoutMs))) throw new Error("the server closed the connection");
    return client;
  }

  /** Opens a new connection and tries to resume the session of another client. */
  static async again(connectString: string, { raw }: EngineClient): Promise<EngineClient> {
    const client = await EngineClient.open(connectString);
    await client.raw.connect(raw.timeoutMs, raw.sessionId, raw.password);
    return client;
  }

  get session(): string {
    return `0x${BigInt.asUintN(64, this.raw.sessionId).toString(16)}`;
  }

  /** Sends a request and returns the reply, or null if the connection closes first. */
  async ask(type: number, ...body: readonly Buffer[]): Promise<RawReply | null> {
    this.send(type, ...body);
    return this.raw.next();
  }

  send(type: number, ...body: readonly Buffer[]): number {
    const xid = type === Op.ping ? -2 : ++this.#xid;
    this.raw.send(xid, type, ...body);
    return xid;
  }

  create(path: string, flags = 0): Promise<RawReply | null> {
    return this.ask(Op.create, createBody(path, Buffer.alloc(0), flags));
  }

  get(path: string, watch = false): Promise<RawReply | null> {
    return this.ask(Op.get, text(path), Buffer.from([watch ? 1 : 0]));
  }

  set(path: string, data: string): Promise<RawReply | null> {
    return this.ask(Op.set, text(path), text(data), int(-1));
  }

  async has(path: string): Promise<boolean> {
    const reply = await this.ask(Op.exists, text(path), Buffer.from([0]));
    if (reply === null) throw new Error("the server closed the connection");
    return reply.err === 0;
  }

  close(): void {
    this.raw.close();
  }
}

/** Wraps a test so that it runs with its own test cluster and receives the cluster's client events. */
export function withEngine(
  options: EngineOptions,
  run: (engine: TestEngine, events: WireEvent[]) => Promise<void>,
): () => Promise<void> {
  return async () => {
    const engine = await startEngine(options);
    const events: WireEvent[] = [];
    engine.listen((event) => events.push(event));
    try {
      await run(engine, events);
    } finally {
      await engine.stop();
    }
  };
}
