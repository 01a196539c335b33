import type { AuthConnection, AuthProvider, AuthResult } from "./authProvider.ts";
import { decodeUtf8 } from "../charsets.ts";

/**
 * Lets clients specify which ensemble they expect to reach. It establishes no identity and cannot be used in
 * an ACL.
 */
export class EnsembleProvider implements AuthProvider {
  readonly scheme = "ensemble";
  readonly authenticated = false;
  readonly nullIdThrows = false;
  readonly matchesEqual = false;
  readonly #names: ReadonlySet<string> | null;

  /** @param names The accepted names; null accepts every client. */
  constructor(names: readonly string[] | null) {
    this.#names = names === null ? null : new Set(names);
  }

  isValid(): boolean {
    return false;
  }

  matches(): boolean {
    return false;
  }

  userName(id: string): string {
    return id;
  }

  /** Rejects a wrong name without a response, so that the client tries the next server in its list. */
  authenticate(data: Uint8Array | null, _connection: AuthConnection): AuthResult {
    if (data === null || data.length === 0 || this.#names === null) {
      return { ok: true, add: [], metric: "ensembleAuthSkip" };
    }
    if (this.#names.has(decodeUtf8(data))) return { ok: true, add: [], metric: "ensembleAuthSuccess" };
    return { ok: false, silent: true, metric: "ensembleAuthFail" };
  }
}
