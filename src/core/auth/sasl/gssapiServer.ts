import { decodeUtf8 } from "../charsets.ts";
import type { AuthToLocal } from "./authToLocal.ts";
import { mechanismOf, otherMechanism } from "./mechanism.ts";
import { layerBytes, noLayer, type GssMove, type GssResult } from "./gssStep.ts";

/**
 * Returns the ID for a client that authenticated as `principal` and requested the authorization ID
 * `requested`, or a failure if the client is rejected.
 */
export type Authorize = (
  principal: string,
  requested: string,
) => { readonly user: string } | (GssMove & { readonly kind: "failure" });

/** Starts authenticating a client, using `names` to map its principal to an ID. */
export function beginClientLogin(names: AuthToLocal): GssapiServer {
  return new GssapiServer((principal) => {
    const user = names.authorize(principal);
    return user === null
      ? { kind: "failure", reason: `malformed name ${JSON.stringify(principal)}`, unchecked: true }
      : { user };
  });
}

/**
 * The server side of SASL GSSAPI authentication (RFC 4752), modeled on the JDK's GssKrb5Server:
 *
 *     first    the first token shows whether the client uses Kerberos at all
 *     context  more Kerberos tokens are exchanged until the client is authenticated
 *     offer    the client acknowledges the last one with an empty token; the reply offers no security layer
 *     choice   the client accepts the offer and may request an authorization ID
 */
export class GssapiServer {
  readonly #authorize: Authorize;
  #stage: "first" | "context" | "offer" | "choice" | "over" = "first";
  #principal = "";

  constructor(authorize: Authorize) {
    this.#authorize = authorize;
  }

  /** Handles a token from the client. */
  take(token: Uint8Array): GssMove {
    switch (this.#stage) {
      case "first": {
        const mechanism = mechanismOf(token);
        if (mechanism === "DIGEST-MD5" || mechanism === "PLAIN")
          return this.#fail(otherMechanism(mechanism, "Kerberos"));
        this.#stage = "context";
        return { kind: "call", step: { call: "accept", bytes: token } };
      }
      case "context":
        return { kind: "call", step: { call: "accept", bytes: token } };
      case "offer":
        if (token.length > 0) return this.#fail("a token came where none belongs");
        return { kind: "call", step: { call: "wrap", bytes: layerBytes() } };
      case "choice":
        return { kind: "call", step: { call: "unwrap", bytes: token } };
      case "over":
        return this.#fail("token after the end of the exchange");
    }
  }

  /** Handles the result of the GSSAPI call that the previous action requested. */
  done(result: GssResult): GssMove {
    if (!result.ok) return this.#fail(result.reason);
    const { bytes, peer } = result;
    switch (this.#stage) {
      case "first":
        return this.#fail("result before the first token");
      case "context":
        if (peer === null) return { kind: "answer", token: bytes, user: null };
        this.#principal = peer;
        this.#stage = "offer";
        // If there is no final token for the client, it has nothing to acknowledge, so go straight to the
        // offer.
        return bytes.length === 0 ? this.take(bytes) : { kind: "answer", token: bytes, user: null };
      case "offer":
        this.#stage = "choice";
        return { kind: "answer", token: bytes, user: null };
      case "choice":
        return this.#choose(bytes);
      case "over":
        return this.#fail("result after the end of the exchange");
    }
  }

  #choose(choice: Uint8Array): GssMove {
    if (choice.length < 4 || (choice[0] & noLayer) === 0)
      return this.#fail("the client wants a security layer, which ZooKeeper does not have");
    const requested = choice.length > 4 ? decodeUtf8(choice.subarray(4)) : this.#principal;
    const result = this.#authorize(this.#principal, requested);
    this.#stage = "over";
    return "user" in result ? { kind: "answer", token: null, user: result.user } : result;
  }

  #fail(reason: string): GssMove {
    this.#stage = "over";
    return { kind: "failure", reason };
  }
}
