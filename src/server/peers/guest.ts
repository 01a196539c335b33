import type { Socket } from "node:net";
import type { Notification } from "../../../protocol/records/election.ts";
import type { AuthSettings } from "../../core/auth/authSettings.ts";
import type { GuestWitness, PeerData } from "../../core/peer/peerData.ts";
import type { MasterLink } from "../../core/peer/peerPorts.ts";
import type { QuorumPeer } from "../../core/peer/quorumPeer.ts";
import type { ServerOptions } from "../../core/server/serverOptions.ts";
import type { GuestProof } from "../../core/stats/feedForm.ts";
import type { ServerContext } from "../runtime/serverContext.ts";
import type { PacketStream } from "./packetSocket.ts";

/** The server of an unlisted observer, once its data is loaded. */
export interface GuestServer {
  readonly context: ServerContext;
  readonly data: PeerData;
  /** See `MemberInputs`. */
  readonly member: { readonly peer: QuorumPeer; input(run: () => void): void };
}

/**
 * The hooks that `zabra observe` (src/cli/observe) installs between a server and its ensemble. The
 * resulting unlisted observer opens no server-to-server ports and rejects client writes. It cannot be enabled
 * in zoo.cfg.
 */
export interface Guest extends GuestWitness {
  readonly proof: GuestProof;
  /** The reason the observer is deliberately delaying synchronization, or null if it is not. */
  readonly waitingReason: string | null;
  /**
   * The reason the observer's tree cannot be trusted, for display in the console. Null if there is no known
   * problem.
   */
  readonly proofConcern: string | null;
  /** The error message for an AdminServer request without superuser credentials. */
  readonly loginError: string;
  /** Returns whether an AdminServer command can run without credentials. */
  isPublicCommand(name: string): boolean;
  /** Returns the access checks for clients, which are stricter than a member's. */
  createAuth(settings: AuthSettings): Pick<ServerOptions, "access" | "enforcement">;
  /** Transforms the server's metrics into the `/metrics` output. */
  exportMetrics(texts: Iterable<string>): Iterable<string>;
  /** Called before the first connection to the ensemble. Throwing an error aborts startup. */
  opened(server: GuestServer): void;
  /** Wraps the learner's link to the leader. */
  link(link: MasterLink): MasterLink;
  /** Wraps the leader's socket, returning the stream from which packets are read. */
  stream(socket: Socket): PacketStream;
  /** Called with each voter's notification, before leader election processes it. */
  heard(sid: bigint, notification: Notification): void;
}
