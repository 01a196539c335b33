import { QuorumConfig } from "../quorum/quorumConfig.ts";
import { ZabraError } from "../zabraError.ts";

/**
 * Parses the configurations carried by election notifications. Caches the last result because most
 * notifications repeat the same configuration.
 */
export class HeardConfigs {
  #text = "";
  #config: QuorumConfig | null = null;

  /** Returns null if there is no configuration or it cannot be decoded. */
  read(text: string | null): QuorumConfig | null {
    if (text === null || text === "") return null;
    if (text === this.#text) return this.#config;
    this.#text = text;
    this.#config = parse(text);
    return this.#config;
  }
}

function parse(text: string): QuorumConfig | null {
  try {
    return QuorumConfig.fromText(text);
  } catch (error) {
    if (error instanceof ZabraError) return null;
    throw error;
  }
}
