import type { Socket } from "node:net";
import type { Notification } from "../../../protocol/records/election.ts";
import type { AuthSettings } from "../../core/auth/authSettings.ts";
import type { GuestWitness, PeerData } from "../../core/peer/peerData.ts";
import type { MasterLink } from "../../core/peer/peerPorts.ts";
import type { QuorumPeer } from "../../core/peer/quorumPeer.ts";
import type { ServerOptions } from "../../core/server/serverOptions.ts";
import type { GuestProof } from "../../core/stats/feedForm.ts";
import type { ServerContext } from "../running/serverContext.ts";
import type { PacketStream } from "./packetSocket.ts";

/** The server of a guest, once its data is loaded. */
export interface GuestServer {
  readonly context: ServerContext;
  readonly data: PeerData;
  /** See `MemberInputs`. */
  readonly member: { readonly peer: QuorumPeer; input(run: () => void): void };
}

/**
 * What `zabra observe` (src/tools/observe) puts between a server and its ensemble. Such a server opens no
 * port for other servers, and refuses the writes of its clients. No key of zoo.cfg makes one.
 */
export interface Guest extends GuestWitness {
  readonly proof: GuestProof;
  /** Why the observer itself delays its synchronization. Null if it does not. */
  readonly waitingReason: string | null;
  /** Why the observer's tree cannot be trusted, for the console. Null if nothing speaks against it. */
  readonly proofConcern: string | null;
  /** The error for an AdminServer request without the super user's credentials. */
  readonly loginError: string;
  /** Whether an AdminServer command runs without credentials. */
  isPublicCommand(name: string): boolean;
  /** Returns the access checks for clients, which are stricter than a member's. */
  createAuth(settings: AuthSettings): Pick<ServerOptions, "access" | "enforcement">;
  /** Turns the server's metrics into those of `/metrics`. */
  exportMetrics(texts: Iterable<string>): Iterable<string>;
  /** Called before the first connection to the ensemble. An error that it throws ends the start. */
  opened(server: GuestServer): void;
  /** Returns what the learner gets in place of its link to the leader. */
  link(link: MasterLink): MasterLink;
  /** Returns what the packets are read from in place of the leader's socket. */
  stream(socket: Socket): PacketStream;
  /** A voter has answered. Called before the election hears it. */
  heard(sid: bigint, notification: Notification): void;
}
