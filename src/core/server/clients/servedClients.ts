import { QuotaReports } from "../../tree/quota/quotaReports.ts";
import { Prep } from "../../writes/prep.ts";
import { ConnectAnswers } from "./connectAnswers.ts";
import { Connections } from "./connections.ts";
import { WatchEvents } from "./watchEvents.ts";
import { SuperPasswordGuesses } from "./superPasswordGuesses.ts";
import { MemoryRoom } from "./memoryRoom.ts";
import { DeadWatchers } from "../telemetry/deadWatchers.ts";
import { RefusalReports } from "../telemetry/refusalReports.ts";
import { RequestAccount } from "../telemetry/requestAccount.ts";
import { Replies } from "./replies.ts";
import { SessionLeases } from "./sessionLeases.ts";
import { ThrottledRequests } from "./throttledRequests.ts";
import { ServerState } from "../serverState.ts";

/**
 * Extends the server state with the components that manage client connections and their output. These
 * components are shared by all request paths.
 */
export class ServedClients extends ServerState {
  readonly prep: Prep;
  readonly account: RequestAccount;
  readonly refusals: RefusalReports;
  readonly memory: MemoryRoom;
  readonly deadWatchers: DeadWatchers;
  readonly connections: Connections;
  readonly guessers: SuperPasswordGuesses;
  readonly queue: ThrottledRequests;
  readonly leases: SessionLeases;
  readonly replies: Replies;
  readonly answers: ConnectAnswers;
  readonly events: WatchEvents;

  constructor(...parts: ConstructorParameters<typeof ServerState>) {
    super(...parts);
    const { options, tree, metrics, stats, clock, effects, watches, role, lastProcessedZxid } = this;
    const quotas = new QuotaReports(metrics, effects, clock);
    const ensemble = role.kind === "leader" ? role.ensemble : null;
    this.prep = new Prep(options.prep, tree, options.access, lastProcessedZxid, quotas, ensemble);
    this.account = new RequestAccount(this, this.prep.changes);
    this.refusals = new RefusalReports(effects, clock);
    this.memory = new MemoryRoom(this.refusals);
    this.deadWatchers = new DeadWatchers(watches, metrics, clock);
    this.connections = new Connections(this, this.memory, this.refusals, this.account, this.deadWatchers);
    this.guessers = new SuperPasswordGuesses(this.connections, clock);
    this.queue = new ThrottledRequests(this, this.connections);
    this.leases = new SessionLeases(this, this.connections);
    this.replies = new Replies(this, this.connections, this.queue, this.account, this.leases);
    this.answers = new ConnectAnswers(this, this.connections, this.replies);
    this.events = new WatchEvents(watches, options.access, metrics, stats, this.replies, this.taps);
    tree.listener = this.events;
  }
}
