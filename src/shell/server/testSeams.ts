import type { Clock } from "../../core/clock.ts";
import type { Role } from "../../core/server/role.ts";
import type { ServerOptions } from "../../core/server/serverOptions.ts";
import type { ZooKeeperServer } from "../../core/server/zooKeeperServer.ts";
import type { DurableDisk } from "../disk/serverDisk.ts";
import type { AcceptedClient } from "../net/acceptedClient.ts";
import type { PeerTransport } from "../quorum/peerTransport.ts";
import type { ServerContext } from "../running/serverContext.ts";
import type { ServerClock } from "../time/serverClock.ts";

/** A server as the test server sees it from inside. */
export interface ServerInside {
  readonly context: ServerContext;
  /** Serves a client that came by no port, with the identities of its `origin`. */
  admit(accepted: AcceptedClient): void;
}

/**
 * What a test server (src/testing) or `zabra ensemble` (../breaking) puts between one server and the world.
 * No key or option of `startServer` can set any of it. A server without it checks for it once, at its start.
 */
export interface TestSeams {
  /** The clock of everything but the core. */
  readonly clock: ServerClock;
  /** The folders of log, snapshots and epochs. */
  readonly disk: DurableDisk;
  /** The way to the other members. Null for a server alone. */
  readonly transport: PeerTransport | null;
  /** Whether the HTTP ports open only when somebody asks for them. */
  readonly httpOnDemand: boolean;
  /** Called before the start. */
  opened(inside: ServerInside): void;
  /** Returns what the server gets in place of an accepted client. */
  client(accepted: AcceptedClient): AcceptedClient;
  /** Called at the beginning of each role. Returns the options and the clock of its core. */
  core(options: ServerOptions, clock: Clock, role: Role): { options: ServerOptions; clock: Clock };
  /** Called with the core of each role before its first input. */
  began(core: ZooKeeperServer): void;
}
