import type { QuorumPacket } from "../../../protocol/records/quorum.ts";
import { LineLimit } from "../../core/logLineLimit.ts";
import type { MemberHost } from "./memberHost.ts";

/** Warns about packets that exceed this server's own jute.maxbuffer. */
export class PacketSizes {
  readonly #juteLengthMax: number;
  readonly #host: MemberHost;
  readonly #lines = new LineLimit();

  constructor(juteLengthMax: number, host: MemberHost) {
    this.#juteLengthMax = juteLengthMax;
    this.#host = host;
  }

  /** @param sid The sender, or null for the leader. */
  check({ data }: QuorumPacket, sid: bigint | null): void {
    if (data === null || data.length <= this.#juteLengthMax) return;
    const sender = sid === null ? "the leader" : `server ${sid}`;
    if (this.#lines.take(sender, this.#host.clock.monotonicMs) === null) return;
    this.#host.log.warn(
      `${sender} has sent ${data.length} bytes at once, and jute.maxbuffer with its extrasize allows ${this.#juteLengthMax} ` +
        "here. They are accepted, but clients of this server cannot write as much; set the same jute.maxbuffer on all servers",
    );
  }
}
