import { OpCode } from "../../../protocol/opcodes.ts";
import { ZabraError } from "../../util/zabraError.ts";
import type { AuthId } from "./authId.ts";
import type { AuthSettings } from "./settings.ts";

/**
 * Rejects requests from connections that have not authenticated with any of the required schemes (ZooKeeper's
 * AuthenticationHelper).
 */
export class AuthEnforcement {
  /**
   * True if SASL is enforced. A failed SASL exchange then closes the connection regardless of
   * allowSaslFailedClients.
   */
  readonly isSaslRequired: boolean;
  readonly #schemes: readonly string[] | null;

  /**
   * `hasScheme` reports whether a scheme has a provider (AccessControl.hasScheme). Throws an Error that names
   * the setting if enforcement is enabled with no schemes, or with a scheme that has no provider. ZooKeeper
   * also fails to start in these cases.
   */
  constructor(settings: AuthSettings, hasScheme: (scheme: string) => boolean) {
    this.#schemes = getEnforcedSchemes(settings, hasScheme);
    this.isSaslRequired = this.#schemes?.includes("sasl") === true;
  }

  /**
   * Returns true if the connection has none of the enforced schemes. The server must then reply with
   * SESSIONCLOSEDREQUIRESASLAUTH and zxid 0, and close the connection. Ping and closeSession are not exempt.
   * If `ip` is an enforced scheme, every connection passes. Does not allocate.
   */
  shouldReject(opcode: number, ids: readonly AuthId[]): boolean {
    if (this.#schemes === null || opcode === OpCode.auth || opcode === OpCode.sasl) return false;
    for (const id of ids) if (this.#schemes.includes(id.scheme)) return false;
    return true;
  }
}

/** Returns the enforced schemes, or null if enforcement is disabled. A connection must match at least one. */
function getEnforcedSchemes(
  settings: AuthSettings,
  hasScheme: (scheme: string) => boolean,
): readonly string[] | null {
  const isSaslRequired = settings.sessionRequireClientSASLAuth;
  if (!isSaslRequired && !settings.enforceAuthEnabled) return null;
  const schemes = isSaslRequired ? ["sasl"] : settings.enforceAuthSchemes;
  if (schemes.length === 0) {
    throw new ZabraError(
      "enforce.auth.enabled is true, but enforce.auth.schemes is not set",
      "set enforce.auth.schemes to a list of schemes, such as digest,sasl",
    );
  }
  const missingScheme = schemes.find((scheme) => !hasScheme(scheme));
  if (missingScheme === undefined) return schemes;
  const settingName = isSaslRequired ? "sessionRequireClientSASLAuth" : "enforce.auth.schemes";
  throw new ZabraError(
    `${settingName}: authentication scheme ${JSON.stringify(missingScheme)} is not available`,
    "register its provider with authProvider.<name>, or remove the scheme",
  );
}
