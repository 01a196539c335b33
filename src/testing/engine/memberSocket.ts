import { Socket } from "node:net";
import { disableWritev } from "../../node/nodeInternals.ts";
import { setImmediate } from "../../node/realTime.ts";
import { HeldLine } from "./heldLine.ts";

/**
 * One end of a connection inside this process: a socket for the server, which touches no network. What one
 * end writes, the other one reads.
 */
export class MemberSocket extends Socket {
  readonly member: number;
  /** What this end has written and the other one has not read. */
  readonly line = new HeldLine();
  #other: MemberSocket | null = null;
  #taken: (() => void) | null = null;

  constructor(member: number) {
    super();
    this.member = member;
    // Otherwise Node writes what has waited to the network.
    disableWritev(this);
  }

  join(other: MemberSocket): void {
    this.#other = other;
  }

  override _read(): void {
    this.#other?.goOn();
  }

  /** The other end has room again. */
  goOn(): void {
    const taken = this.#taken;
    this.#taken = null;
    taken?.();
  }

  override _write(chunk: Buffer, _encoding: string, done: () => void): void {
    // The server uses its memory again.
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
    // As with a real connection, the other end learns of it later, and not while it stands still.
    if (other !== null) setImmediate(() => this.line.add(() => other.lose()));
    done(error);
    // Node leaves this event of a socket to whoever closes it.
    setImmediate(() => this.emit("close", error !== null));
  }

  /** The other end is gone. */
  lose(): void {
    this.#other = null;
    if (!this.destroyed) this.destroy();
  }
}

/** Returns both ends of a new connection, by the members that have them. */
export function joinedSockets(caller: number, called: number): [MemberSocket, MemberSocket] {
  const ends: [MemberSocket, MemberSocket] = [new MemberSocket(caller), new MemberSocket(called)];
  ends[0].join(ends[1]);
  ends[1].join(ends[0]);
  return ends;
}
