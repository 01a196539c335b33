import { encodeUtf8 } from "../charsets.ts";
import { layerBytes, noLayer, type GssMove, type GssResult } from "./gssStep.ts";

/** The client side of SASL GSSAPI authentication, modeled on the JDK's GssKrb5Client. */
export class GssapiClient {
  readonly #principal: string;
  #stage: "context" | "offer" | "choice" | "over" = "context";

  /**
   * @param principal The full name of the local principal, which is also requested as the authorization ID.
   */
  constructor(principal: string) {
    this.#principal = principal;
  }

  /** Handles a token from the server. The first token is empty. */
  take(token: Uint8Array): GssMove {
    if (this.#stage === "context") return { kind: "call", step: { call: "initiate", bytes: token } };
    if (this.#stage !== "offer") return this.#fail("token after the end of the exchange");
    // After its last Kerberos token, a server may first request an empty token.
    if (token.length === 0) return { kind: "answer", token, user: null };
    return { kind: "call", step: { call: "unwrap", bytes: token } };
  }

  /** Handles the result of the GSSAPI call that the previous action requested. */
  done(result: GssResult): GssMove {
    if (!result.ok) return this.#fail(result.reason);
    const { bytes, peer } = result;
    if (this.#stage === "context") {
      if (peer !== null) this.#stage = "offer";
      return { kind: "answer", token: bytes, user: null };
    }
    if (this.#stage === "offer") {
      if (bytes.length < 4 || (bytes[0] & noLayer) === 0)
        return this.#fail("the other server insists on a security layer, which ZooKeeper does not have");
      this.#stage = "choice";
      const choice = new Uint8Array([...layerBytes(), ...encodeUtf8(this.#principal)]);
      return { kind: "call", step: { call: "wrap", bytes: choice } };
    }
    this.#stage = "over";
    return { kind: "answer", token: bytes, user: this.#principal };
  }

  #fail(reason: string): GssMove {
    this.#stage = "over";
    return { kind: "failure", reason };
  }
}
