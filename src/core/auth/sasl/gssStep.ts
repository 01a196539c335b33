/**
 * A GSSAPI call for Kerberos authentication, performed by the server's I/O layer. `accept` and `initiate`
 * consume the peer's token. `wrap` signs bytes, and `unwrap` verifies the signature.
 */
export interface GssStep {
  readonly call: "accept" | "initiate" | "wrap" | "unwrap";
  readonly bytes: Uint8Array;
}

/**
 * Result of a GSSAPI call. `bytes` is a token for the peer, or the payload that was signed. `peer` is null
 * until the security context is established. After that, it is the client's principal on the accepting side,
 * and the requested target principal on the initiating side.
 */
export type GssResult =
  | { readonly ok: true; readonly bytes: Uint8Array; readonly peer: string | null }
  | { readonly ok: false; readonly reason: string };

/**
 * The next action of an exchange: make a GSSAPI call, send a token, or fail. The exchange is complete once
 * `user` is not null. An `unchecked` failure corresponds to a runtime exception in ZooKeeper, which sends no
 * reply.
 */
export type GssMove =
  | { readonly kind: "call"; readonly step: GssStep }
  | { readonly kind: "answer"; readonly token: Uint8Array | null; readonly user: string | null }
  | { readonly kind: "failure"; readonly reason: string; readonly unchecked?: true };

/**
 * The security layer `none`, which leaves the connection unchanged after authentication. The other two layers
 * sign or encrypt messages.
 */
export const noLayer = 1;

/**
 * Returns the four bytes that offer or select no security layer. The last three hold the maximum message
 * size, which must be zero in this case (RFC 4752, 3.1 and 3.2).
 */
export function layerBytes(): Uint8Array {
  return new Uint8Array([noLayer, 0, 0, 0]);
}
