import { ConnectionLimits } from "../limits/connectionLimits.ts";
import { PendingRequestCounter } from "../limits/outstandingAndLargeRequests.ts";
import type { ServerOptions } from "../serverOptions.ts";
import type { ServerHooks } from "../telemetry/hooks.ts";
import { WatchTables } from "../watches/watchManager.ts";
import type { ClientConnection } from "./clientConnection.ts";

/**
 * A server's client connections and their watches. They do not depend on the role, so a member can pass them
 * from one role to the next (`SuspendedClients`).
 */
export class MemberClients {
  readonly connections = new Set<ClientConnection>();
  readonly limits: ConnectionLimits;
  readonly watches: WatchTables<ClientConnection>;
  readonly pendingRequests: PendingRequestCounter;

  constructor({ maxClientCnxns, maxCnxns, globalOutstandingLimit }: ServerOptions, hooks: ServerHooks) {
    this.limits = new ConnectionLimits(maxClientCnxns, maxCnxns);
    this.watches = new WatchTables(hooks);
    this.pendingRequests = new PendingRequestCounter(globalOutstandingLimit);
  }
}
