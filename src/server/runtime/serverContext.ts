import type { QuorumPeer } from "../../core/peer/quorumPeer.ts";
import type { ZooKeeperServer } from "../../core/server/zooKeeperServer.ts";
import type { ServerMetrics } from "../../core/stats/serverMetrics.ts";
import type { ServerConfig } from "../config/serverConfig.ts";
import type { FileReserve } from "../limits/fileReserve.ts";
import type { Lifecycle } from "./lifecycle.ts";
import type { Log } from "../log/log.ts";
import type { TurnEnd } from "./turnEnd.ts";
import type { ServerClock } from "../time/serverClock.ts";

/** The core's running state machines. Only src/server/server.ts sets them. */
export interface Machines {
  /** Serves clients. Null while this server has no role. */
  readonly core: ZooKeeperServer | null;
  /** Metrics shared by all roles. Null until the data is loaded. */
  readonly metrics: ServerMetrics | null;
  /** Runs leader elections and the resulting roles. Null on a standalone server. */
  readonly peer: QuorumPeer | null;
}

/** Dependencies shared by the components of one server. Each component uses the ones it needs. */
export interface ServerContext {
  readonly config: ServerConfig;
  readonly log: Log;
  readonly clock: ServerClock;
  readonly life: Lifecycle;
  readonly turn: TurnEnd;
  readonly machines: Machines;
  readonly files: FileReserve;
}
