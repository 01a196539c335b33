import { Socket } from "node:net";
import { disableWritev } from "../../node/nodeInternals.ts";
import { setImmediate } from "../../node/realTime.ts";
import { HeldLine } from "./heldLine.ts";

/**
 * One end of an in-process connection. The server treats it as a socket, but it does not use the network:
 * data written to one end is read from the other.
 */
export class MemberSocket extends Socket {
  readonly member: number;
  /** Data that this end has written but that has not yet been delivered to the other end. */
  readonly line = new HeldLine();
  #other: MemberSocket | null = null;
  #taken: (() => void) | null = null;

  constructor(member: number) {
    super();
    this.member = member;
    // Otherwise Node would send buffered writes to the real network.
    disableWritev(this);
  }

  join(other: MemberSocket): void {
    this.#other = other;
  }

  override _read(): void {
    this.#other?.goOn();
  }

  /** Called when the other end can accept more data. */
  goOn(): void {
    const taken = this.#taken;
    this.#taken = null;
    taken?.();
  }

  override _write(chunk: Buffer, _encoding: string, done: () => void): void {
    // Copy the chunk, because the server reuses its buffer.
    const bytes = Buffer.from(chunk);
    this.line.add(() => {
      const other = this.#other;
      if (other === null || other.destroyed || other.push(bytes)) done();
      else this.#taken = done;
    });
  }

  override _final(done: () => void): void {
    this.line.add(() => {
      this.#other?.push(null);
      done();
    });
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.setTimeout(0);
    const other = this.#other;
    this.#other = null;
    this.goOn();
    // As with a real connection, the other end sees the close asynchronously, and not while it is paused.
    if (other !== null) setImmediate(() => this.line.add(() => other.lose()));
    done(error);
    // Node does not emit `close` automatically for sockets, so emit it here.
    setImmediate(() => this.emit("close", error !== null));
  }

  /** Called when the other end has closed. */
  lose(): void {
    this.#other = null;
    if (!this.destroyed) this.destroy();
  }
}

/** Returns both ends of a new connection between the two given members. */
export function joinedSockets(caller: number, called: number): [MemberSocket, MemberSocket] {
  const ends: [MemberSocket, MemberSocket] = [new MemberSocket(caller), new MemberSocket(called)];
  ends[0].join(ends[1]);
  ends[1].join(ends[0]);
  return ends;
}
