import { authRefused, type AuthProvider, type AuthResult } from "./authProvider.ts";
import { isKerberosName } from "../sasl/kerberosName.ts";

/** Identities authenticated by SASL. They are added by sasl requests, never by auth requests. */
export class SaslProvider implements AuthProvider {
  readonly scheme = "sasl";
  readonly authenticated = true;
  readonly nullIdThrows = true;
  readonly matchesEqual = false;
  readonly #letAnySaslUserDoX: string | null;

  constructor(letAnySaslUserDoX: string | null) {
    this.#letAnySaslUserDoX = letAnySaslUserDoX;
  }

  isValid(id: string): boolean {
    return isKerberosName(id);
  }

  /**
   * The SASL user named `super` matches every sasl entry. This does not make it a super user for other
   * schemes.
   */
  matches(id: string, expression: string): boolean {
    return id === "super" || id === expression || expression === this.#letAnySaslUserDoX;
  }

  userName(id: string): string {
    return id;
  }

  authenticate(): AuthResult {
    return authRefused;
  }
}
