import { once } from "node:events";
import { createServer, type Server, type Socket } from "node:net";
import { errorText } from "../core/thrown.ts";
import { ZabraError } from "../core/zabraError.ts";
import { listenHost } from "../server/config/listenAddress.ts";
import { plainAddress } from "../server/net/javaAddressText.ts";
import type { EngineMember } from "./cluster/engineMember.ts";
import type { EngineSpace } from "./cluster/faultList.ts";

/**
 * Maximum number of ports from removed spaces that are excluded from reuse. A client that was never closed
 * keeps reconnecting to its old port, and would be treated as a client of the new space.
 */
const retiredMax = 1000;
const retired = new Set<number>();

/**
 * The ports of a space, one per server. Clients do not send their chroot to the server, and pings have no
 * path, so the port is what identifies a client's space.
 */
export class SpacePorts {
  readonly #space: EngineSpace;
  readonly #listeners: Server[] = [];

  constructor(space: EngineSpace) {
    this.#space = space;
  }

  /**
   * Opens the ports and resolves with the host:port of each server. If this rejects, call `close` to release
   * the ports that were opened.
   */
  async open(members: readonly EngineMember[]): Promise<string> {
    const places: string[] = [];
    for (const member of members) {
      const port = await this.#listen(member).catch((error: unknown) => {
        const reason = `a space cannot open its port: ${errorText(error)}`;
        throw new ZabraError(reason, "remove spaces that no test needs", { code: "FAILED", cause: error });
      });
      places.push(member.connectString.replace(/\d+$/, String(port)));
    }
    return places.join(",");
  }

  async #listen(member: EngineMember): Promise<number> {
    const unwanted: Server[] = [];
    try {
      for (;;) {
        const listener = createServer({ noDelay: true }, (socket) => this.#admit(member, socket));
        // Only the server's own port should determine whether the process stays alive.
        listener.listen({ port: 0, host: listenHost(member.host) ?? undefined }).unref();
        await once(listener, "listening");
        // Ignore accept errors, which affect only a single connection.
        listener.on("error", () => undefined);
        const port = portOf(listener);
        (retired.has(port) ? unwanted : this.#listeners).push(listener);
        if (!retired.has(port)) return port;
      }
    } finally {
      for (const listener of unwanted) listener.close();
    }
  }

  #admit(member: EngineMember, socket: Socket): void {
    const remoteAddress = plainAddress(socket.remoteAddress);
    if (remoteAddress === null) return void socket.destroy();
    const origin = { remoteAddress, remotePort: socket.remotePort ?? 0, secure: false, authIds: [] };
    member.admit({ socket, secure: false, origin }, this.#space);
  }

  /** Stops accepting clients. Existing connections stay open. */
  close(): void {
    for (const listener of this.#listeners.splice(0)) {
      retired.add(portOf(listener));
      listener.close();
    }
    for (const oldest of retired) {
      if (retired.size <= retiredMax) break;
      retired.delete(oldest);
    }
  }
}

function portOf(listener: Server): number {
  const address = listener.address();
  return typeof address === "object" ? (address?.port ?? 0) : 0;
}
