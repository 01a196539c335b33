/* Assigns loopback ports to the servers of a program. */
import { once } from "node:events";
import { createServer, type Server } from "node:net";
import { findFreePortRange } from "../../../../test/harness/freePorts.ts";
import { waitUntil } from "./checks.ts";

export interface ServerPorts {
  clientPort: number;
  adminPort: number;
  metricsPort: number;
}

/** The ports of a standalone server and an ensemble, at the offsets that the stored data uses. */
export class PortLayout implements ServerPorts {
  readonly adminPort: number;
  readonly metricsPort: number;
  readonly clientPort: number;
  readonly #base: number;

  /** @param base A multiple of 10, so that a member's ports end in its ID. */
  constructor(base: number) {
    this.#base = base;
    this.adminPort = base + 11;
    this.metricsPort = base + 12;
    this.clientPort = base + 13;
  }

  getMember(id: number): ServerPorts {
    const port = this.#base + id;
    return { clientPort: port + 40, adminPort: port + 50, metricsPort: port + 60 };
  }

  /** Returns `host:quorumPort:electionPort`. `id` is a digit or a placeholder such as `{ordinal}`. */
  getPeerAddress(id: number | string): string {
    return `127.0.0.1:${this.#base / 10 + 2}${id}:${this.#base / 10 + 3}${id}`;
  }

  /** Returns the value of a `server.N` setting, including the client address. */
  getMemberAddress(id: number | string): string {
    return `${this.getPeerAddress(id)};127.0.0.1:${this.#base / 10 + 4}${id}`;
  }
}

export async function findFreePortLayout(): Promise<PortLayout> {
  return new PortLayout(Math.ceil((await findFreePortRange(80, [0])) / 10) * 10);
}

/** Member addresses are part of snapshots, transaction logs and digests, so stored data pins its ports. */
const storedBasePorts = {
  release1: 27590,
  release2: 28400,
  release4: 27630,
  release5: 27700,
  /** Release 6 and all later ones. */
  recorded: 27800,
};

/**
 * Waits for exclusive use of the ports in a release's data. The lock is a listener on the base port, so it
 * also covers concurrent runs and is released when the program exits.
 */
export async function reserveStoredPorts(release: keyof typeof storedBasePorts): Promise<PortLayout> {
  const base = storedBasePorts[release];
  await waitUntil(`port ${base} to be free`, () => occupyPort(base), 500_000);
  return new PortLayout(base);
}

export async function occupyPort(port: number): Promise<Server> {
  const listener = createServer().listen(port, "127.0.0.1");
  await once(listener, "listening");
  return listener;
}

/** Returns the port of the last server in a connect string. */
export function parsePort(connectString: string): number {
  return Number(connectString.split(":").at(-1));
}
