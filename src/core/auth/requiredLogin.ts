import { OpCode } from "../../../protocol/opcodes.ts";
import { ZabraError } from "../zabraError.ts";
import type { AuthId } from "./authId.ts";
import type { AuthSettings } from "./authSettings.ts";

/**
 * Rejects requests from connections that have not authenticated with any of the required schemes (ZooKeeper's
 * AuthenticationHelper).
 */
export class RequiredLogin {
  /** True if a failed SASL exchange closes the connection regardless of allowSaslFailedClients. */
  readonly saslRequired: boolean;
  readonly #schemes: readonly string[] | null;

  /**
   * `hasScheme` reports whether a scheme has a provider (AccessControl.hasScheme). Throws an Error that names
   * the setting if enforcement is enabled with no schemes, or with a scheme that has no provider. ZooKeeper
   * also fails to start in these cases.
   */
  constructor(settings: AuthSettings, hasScheme: (scheme: string) => boolean) {
    this.#schemes = enforcedSchemes(settings, hasScheme);
    this.saslRequired = this.#schemes?.includes("sasl") === true;
  }

  /**
   * Returns true if the server must respond to a request with SESSIONCLOSEDREQUIRESASLAUTH and zxid 0, and
   * close the connection. Ping and closeSession are not exempt. If `ip` is listed, the connection's address
   * is sufficient. Does not allocate.
   */
  refuses(opcode: number, ids: readonly AuthId[]): boolean {
    if (this.#schemes === null || opcode === OpCode.auth || opcode === OpCode.sasl) return false;
    for (const id of ids) if (this.#schemes.includes(id.scheme)) return false;
    return true;
  }
}

/**
 * Returns the schemes of which a connection needs at least one, or null if authentication is not enforced.
 */
function enforcedSchemes(
  settings: AuthSettings,
  hasScheme: (scheme: string) => boolean,
): readonly string[] | null {
  const sasl = settings.sessionRequireClientSASLAuth;
  if (!sasl && !settings.enforceAuthEnabled) return null;
  const schemes = sasl ? ["sasl"] : settings.enforceAuthSchemes;
  if (schemes.length === 0) {
    throw new ZabraError(
      "enforce.auth.enabled is true, but enforce.auth.schemes is not set",
      "list schemes there, such as digest,sasl",
    );
  }
  const missing = schemes.find((scheme) => !hasScheme(scheme));
  if (missing === undefined) return schemes;
  const key = sasl ? "sessionRequireClientSASLAuth" : "enforce.auth.schemes";
  throw new ZabraError(
    `${key}: authentication scheme ${JSON.stringify(missing)} is not available`,
    "register its provider by a key authProvider.<name>, or take the scheme away",
  );
}
