import { OpCode } from "../../../protocol/opcodes.ts";
import type { ClientWorld, Link, LinkEvents, ServerAddress } from "../../../src/client/clientWorld.ts";
import { connectWith } from "../../../src/client/connectWith.ts";
import type { ZooKeeper } from "../../../src/client/zooKeeper.ts";
import { nodeHashFunctions } from "../../../src/node/nodeHashFunctions.ts";
import { ClientWire } from "../../simulation/ensemble/clients/clientWire.ts";
import type { SeededRandom } from "../../simulation/random.ts";
import type { VirtualEnsemble } from "./virtualEnsemble.ts";

export const sessionTimeoutMs = 1500;

const writes: readonly number[] = [
  OpCode.create2,
  OpCode.createContainer,
  OpCode.delete,
  OpCode.setData,
  OpCode.multi,
];

/** A simulated client host. Its timers can be paused, and its connections can stall or break. */
export class ClientMachine implements ClientWorld {
  readonly digests = nodeHashFunctions;
  /** Probability that the connection breaks on a write. The probability for reads is one tenth of this. */
  lossRate = 0;
  /** No client code runs until this time. */
  pausedUntilMs = 0;
  /** No packets are delivered until this time, but connections stay open. */
  silentUntilMs = 0;
  lostAnswers = 0;
  /** The most recently opened session. */
  session: ZooKeeper | null = null;
  #refusedUntilMs = 0;
  #cutLinks: (() => void)[] = [];
  readonly #ensemble: VirtualEnsemble;
  readonly #random: SeededRandom;

  constructor(ensemble: VirtualEnsemble, random: SeededRandom) {
    this.#ensemble = ensemble;
    this.#random = random;
  }

  async connect(signal?: AbortSignal): Promise<ZooKeeper> {
    const zk = await connectWith(this, "a:1,b:2,c:3", { sessionTimeoutMs, ...(signal && { signal }) });
    // Without a listener, each long outage prints warnings.
    zk.on("state", () => {});
    return (this.session = zk);
  }

  nowMs(): number {
    return this.#ensemble.time.nowMs;
  }

  randomBytes(count: number): Uint8Array {
    return Uint8Array.from({ length: count }, () => this.#random.below(256));
  }

  readonly isSimulated = true;

  after(ms: number, run: () => void): () => void {
    const { time } = this.#ensemble;
    const due = (): void => {
      if (this.pausedUntilMs <= time.nowMs) run();
      else timer = time.after(this.pausedUntilMs - time.nowMs + this.#random.next(), due);
    };
    let timer = time.after(ms, due);
    return () => timer.cancel();
  }

  /** Sleeps for a random time of up to `msMax`. */
  rest(msMax: number): Promise<void> {
    return new Promise((resolve) => this.after(this.#random.next() * msMax, resolve));
  }

  /** Breaks all connections and rejects new ones for `ms` milliseconds. */
  cutOff(ms: number): void {
    this.#refusedUntilMs = this.nowMs() + ms;
    for (const cut of this.#cutLinks.splice(0)) cut();
  }

  open({ port }: ServerAddress, events: LinkEvents): Link {
    const up = this.#lane(() => this.silentUntilMs);
    const down = this.#lane(() => Math.max(this.silentUntilMs, this.pausedUntilMs));
    let wire: ClientWire | null = null;
    let isOpen = true;
    const close = (): void => {
      if (isOpen) events.onClosed(new Error("the connection has broken"));
      isOpen = false;
    };
    let isCut = false;
    const receive = (bytes: Uint8Array): void => {
      if (!isCut) down(() => isOpen && events.onBytes(bytes));
    };
    up(() => {
      wire =
        isOpen && !isCut && this.#refusedUntilMs <= this.nowMs()
          ? this.#accept(port, receive, () => down(close))
          : null;
      if (wire === null) down(close);
    });
    this.#cutLinks.push(() => {
      isCut = true;
      down(close);
      up(() => wire?.end());
    });
    let isFirst = true;
    const pass = (frame: Buffer): void => {
      const isWrite = !isFirst && writes.includes(frame.readInt32BE(4));
      isFirst = false;
      if (isCut) return;
      if (!this.#random.chance(this.lossRate / (isWrite ? 1 : 10))) return wire?.send(frame);
      isCut = true;
      if (isWrite) this.lostAnswers++;
      down(close);
      this.#breakAt(frame, wire, isWrite);
    };
    return {
      send: (bytes) => up(() => framesOf(bytes).forEach(pass)),
      drop: () => {
        isOpen = false;
        up(() => isCut || wire?.end());
      },
    };
  }

  /**
   * Breaks the connection during a request. The request is lost, delivered immediately, or delivered after
   * the client has reconnected.
   */
  #breakAt(frame: Buffer, wire: ClientWire | null, isWrite: boolean): void {
    const { time } = this.#ensemble;
    const fate = this.#random.next();
    time.after(isWrite && fate > 0.75 ? this.#random.below(40) : 0, () => {
      if (fate > 0.2) wire?.send(frame);
      time.after(20, () => wire?.end());
    });
    if (isWrite && this.#random.chance(0.05)) this.silentUntilMs = time.nowMs + 2 * sessionTimeoutMs;
  }

  #accept(port: number, receive: (bytes: Uint8Array) => void, closed: () => void): ClientWire | null {
    const process = this.#ensemble.process(BigInt(port));
    const core = process?.core ?? null;
    let wire: ClientWire | null = null;
    process?.input(() => {
      const connection = core?.accept({
        remoteAddress: "10.0.1.1",
        remotePort: 1,
        secure: false,
        authIds: [],
      });
      if (core === null || connection === null || connection === undefined) return;
      this.#ensemble.clientEnds.set(connection, { receive, closed });
      wire = new ClientWire(process, core, connection, this.#ensemble.time, this.#random);
    });
    return wire;
  }

  /**
   * Returns a scheduler for one direction of a connection. Callbacks run in order, and no earlier than
   * `fromMs`.
   */
  #lane(fromMs: () => number): (run: () => unknown) => void {
    const { time } = this.#ensemble;
    const waiting: (() => unknown)[] = [];
    const next = (): void => {
      if (fromMs() > time.nowMs) return void time.after(fromMs() - time.nowMs + this.#random.next(), next);
      if (waiting.length > 1) time.after(0.01, next);
      waiting.shift()?.();
    };
    return (run) => {
      if (waiting.push(run) === 1) time.after(this.#random.next(), next);
    };
  }
}

function framesOf(bytes: Uint8Array): Buffer[] {
  const all = Buffer.from(bytes);
  const frames: Buffer[] = [];
  for (let at = 0; at < all.length; at += 4 + all.readInt32BE(at))
    frames.push(all.subarray(at + 4, at + 4 + all.readInt32BE(at)));
  return frames;
}
