import { anonymousObserverSid, type InitialMessage } from "../../../protocol/records/election.ts";

/** How to handle an incoming connection, based on the server ID in its initial message. */
export type Admission =
  /** Keep the connection, replacing any older connection to that server. */
  | { readonly kind: "keep"; readonly sid: bigint }
  /**
   * Close the connection and any older connection to that server, then dial its configured address, because
   * the server with the larger ID must initiate the connection.
   */
  | { readonly kind: "dialBack"; readonly sid: bigint }
  /** Close the connection without responding. */
  | { readonly kind: "refuse"; readonly reason: string }
  /** The remote server has this server's own ID. Leave the connection open but idle, as ZooKeeper does. */
  | { readonly kind: "silent" };

/**
 * Returns true if this server keeps a connection that it dialed. Each pair of servers keeps the connection
 * dialed by the server with the larger ID.
 */
export function keepsDialled(ownSid: bigint, dialledSid: bigint): boolean {
  return ownSid > dialledSid;
}

/**
 * Decides how to handle an incoming connection (spec/peer.md#election-connections). `isKnown` reports whether
 * a server is in the committed or last seen configuration.
 * - A larger ID is accepted even if it is unknown. This is how a server that is about to join learns the
 *   configuration.
 * - A smaller unknown ID is rejected. ZooKeeper dials the address given in the message, but this server does
 *   not.
 * - A legacy observer without an ID cannot be dialed back. ZooKeeper does not connect to it either.
 */
export function admit(ownSid: bigint, { sid }: InitialMessage, isKnown: (sid: bigint) => boolean): Admission {
  if (sid === anonymousObserverSid) return { kind: "refuse", reason: "an observer without a server id" };
  if (sid === ownSid) return { kind: "silent" };
  if (sid > ownSid) return { kind: "keep", sid };
  if (isKnown(sid)) return { kind: "dialBack", sid };
  return { kind: "refuse", reason: `server ${sid} is not in the configuration and cannot be called back` };
}
