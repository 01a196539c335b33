import { decodeUtf8, encodeUtf8 } from "../utf8AndLatin1.ts";
import type { AuthToLocal } from "./authToLocal.ts";
import { describeMechanismMismatch, detectMechanism } from "./detectMechanism.ts";

/**
 * A GSSAPI call for Kerberos authentication, performed by the server's I/O layer. `accept` and `initiate`
 * consume the peer's token. `wrap` signs bytes, and `unwrap` verifies the signature.
 */
export interface GssStep {
  readonly call: "accept" | "initiate" | "wrap" | "unwrap";
  readonly bytes: Uint8Array;
}

/**
 * Result of a GSSAPI call. `bytes` is a token for the peer or, after `unwrap`, the verified payload. `peer`
 * is null until the security context is established. After that, it is the client's principal on the
 * accepting side, and the requested target principal on the initiating side.
 */
export type GssResult =
  | { readonly ok: true; readonly bytes: Uint8Array; readonly peer: string | null }
  | { readonly ok: false; readonly reason: string };

/**
 * The next action of an exchange: make a GSSAPI call, send a token, or fail. The exchange is complete once
 * `user` is not null. An `isUnchecked` failure corresponds to a runtime exception in ZooKeeper, which sends
 * no reply.
 */
export type GssAction =
  | { readonly kind: "call"; readonly step: GssStep }
  | { readonly kind: "answer"; readonly token: Uint8Array | null; readonly user: string | null }
  | { readonly kind: "failure"; readonly reason: string; readonly isUnchecked?: true };

/** Bit for "no security layer": messages are neither signed nor encrypted after authentication. */
const noSecurityLayer = 1;

/**
 * Returns the four-byte message that offers or selects "no security layer". The last three bytes hold the
 * maximum message size, which must be zero in this case (RFC 4752, 3.1 and 3.2).
 */
function encodeNoSecurityLayer(): Uint8Array {
  return new Uint8Array([noSecurityLayer, 0, 0, 0]);
}

/** The client side of SASL GSSAPI authentication, modeled on the JDK's GssKrb5Client. */
export class GssapiClient {
  readonly #principal: string;
  #state: "context" | "offer" | "choice" | "over" = "context";

  /**
   * @param principal The full name of the local principal, which is also requested as the authorization ID.
   */
  constructor(principal: string) {
    this.#principal = principal;
  }

  /** Handles a token from the server. The first token is empty. */
  handleToken(token: Uint8Array): GssAction {
    if (this.#state === "context") return { kind: "call", step: { call: "initiate", bytes: token } };
    if (this.#state !== "offer") return this.#fail("unexpected token after the exchange completed");
    // The server may send an empty token before its security layer offer. Respond with an empty token.
    if (token.length === 0) return { kind: "answer", token, user: null };
    return { kind: "call", step: { call: "unwrap", bytes: token } };
  }

  /** Handles the result of the GSSAPI call that the previous action requested. */
  handleResult(result: GssResult): GssAction {
    if (!result.ok) return this.#fail(result.reason);
    const { bytes, peer } = result;
    if (this.#state === "context") {
      if (peer !== null) this.#state = "offer";
      return { kind: "answer", token: bytes, user: null };
    }
    if (this.#state === "offer") {
      if (bytes.length < 4 || (bytes[0] & noSecurityLayer) === 0)
        return this.#fail("the server requires a SASL security layer, which ZooKeeper does not support");
      this.#state = "choice";
      const layerSelection = new Uint8Array([...encodeNoSecurityLayer(), ...encodeUtf8(this.#principal)]);
      return { kind: "call", step: { call: "wrap", bytes: layerSelection } };
    }
    this.#state = "over";
    return { kind: "answer", token: bytes, user: this.#principal };
  }

  #fail(reason: string): GssAction {
    this.#state = "over";
    return { kind: "failure", reason };
  }
}

/**
 * Returns the ID for a client that authenticated as `principal` and requested the authorization ID
 * `requestedId`, or a failure if the client is rejected.
 */
type Authorizer = (
  principal: string,
  requestedId: string,
) => { readonly user: string } | (GssAction & { readonly kind: "failure" });

/** Starts authenticating a client, using `authToLocal` to map its principal to an ID. */
export function createClientAuthExchange(authToLocal: AuthToLocal): GssapiServer {
  return new GssapiServer((principal) => {
    const user = authToLocal.authorize(principal);
    return user === null
      ? { kind: "failure", reason: `malformed principal ${JSON.stringify(principal)}`, isUnchecked: true }
      : { user };
  });
}

/**
 * The server side of SASL GSSAPI authentication (RFC 4752), modeled on the JDK's GssKrb5Server:
 *
 *     first    the client's first token identifies its SASL mechanism
 *     context  more Kerberos tokens are exchanged until the client is authenticated
 *     offer    the client acknowledges with an empty token; the server offers "no security layer"
 *     choice   the client accepts the offer and may request an authorization ID
 */
export class GssapiServer {
  readonly #authorize: Authorizer;
  #state: "first" | "context" | "offer" | "choice" | "over" = "first";
  #principal = "";

  constructor(authorize: Authorizer) {
    this.#authorize = authorize;
  }

  /** Handles a token from the client. */
  handleToken(token: Uint8Array): GssAction {
    switch (this.#state) {
      case "first": {
        const mechanism = detectMechanism(token);
        if (mechanism === "DIGEST-MD5" || mechanism === "PLAIN")
          return this.#fail(describeMechanismMismatch(mechanism, "Kerberos"));
        this.#state = "context";
        return { kind: "call", step: { call: "accept", bytes: token } };
      }
      case "context":
        return { kind: "call", step: { call: "accept", bytes: token } };
      case "offer":
        if (token.length > 0) return this.#fail("expected an empty token from the client");
        return { kind: "call", step: { call: "wrap", bytes: encodeNoSecurityLayer() } };
      case "choice":
        return { kind: "call", step: { call: "unwrap", bytes: token } };
      case "over":
        return this.#fail("unexpected token after the exchange completed");
    }
  }

  /** Handles the result of the GSSAPI call that the previous action requested. */
  handleResult(result: GssResult): GssAction {
    if (!result.ok) return this.#fail(result.reason);
    const { bytes, peer } = result;
    switch (this.#state) {
      case "first":
        return this.#fail("unexpected GSSAPI result before the first token");
      case "context":
        if (peer === null) return { kind: "answer", token: bytes, user: null };
        this.#principal = peer;
        this.#state = "offer";
        // If there is no final context token for the client to acknowledge, send the security layer offer
        // now.
        return bytes.length === 0 ? this.handleToken(bytes) : { kind: "answer", token: bytes, user: null };
      case "offer":
        this.#state = "choice";
        return { kind: "answer", token: bytes, user: null };
      case "choice":
        return this.#handleLayerSelection(bytes);
      case "over":
        return this.#fail("unexpected GSSAPI result after the exchange completed");
    }
  }

  #handleLayerSelection(layerSelection: Uint8Array): GssAction {
    if (layerSelection.length < 4 || (layerSelection[0] & noSecurityLayer) === 0)
      return this.#fail("the client requires a SASL security layer, which ZooKeeper does not support");
    const requestedId = layerSelection.length > 4 ? decodeUtf8(layerSelection.subarray(4)) : this.#principal;
    const result = this.#authorize(this.#principal, requestedId);
    this.#state = "over";
    return "user" in result ? { kind: "answer", token: null, user: result.user } : result;
  }

  #fail(reason: string): GssAction {
    this.#state = "over";
    return { kind: "failure", reason };
  }
}
