import { encodeUtf8 } from "../charsets.ts";
import { layerBytes, noLayer, type GssMove, type GssResult } from "./gssStep.ts";

/** The side that logs in at a server by SASL GSSAPI, as the JDK's GssKrb5Client does it. */
export class GssapiClient {
  readonly #principal: string;
  #stage: "context" | "offer" | "choice" | "over" = "context";

  /** @param principal The full name of this side, which it also asks to be called. */
  constructor(principal: string) {
    this.#principal = principal;
  }

  /** Takes a token of the other server; the first one is empty. */
  take(token: Uint8Array): GssMove {
    if (this.#stage === "context") return { kind: "call", step: { call: "initiate", bytes: token } };
    if (this.#stage !== "offer") return this.#fail("token after the end of the exchange");
    // A server that has sent its last token of Kerberos may first ask for an empty one.
    if (token.length === 0) return { kind: "answer", token, user: null };
    return { kind: "call", step: { call: "unwrap", bytes: token } };
  }

  /** Takes the result of the call that the last move has asked for. */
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
