import { AuthToLocal } from "../../core/auth/sasl/authToLocal.ts";
import {
  createClientAuthExchange,
  type GssapiServer,
  type GssResult,
  type GssStep,
} from "../../core/auth/sasl/gssapi.ts";
import { GssAuthenticator, type GssExchange } from "../../node/gss/authenticator.ts";
import { getErrorMessage } from "../../util/errorInspection.ts";
import { ZabraError } from "../../util/zabraError.ts";
import { loadClientKerberosOptions } from "../config/saslAndJaasConfig.ts";
import type { SaslConfig, ServerConfig } from "../config/serverConfig.ts";
import { buildKerberosEnv } from "./krb5ConfAndReplayCache.ts";

/** Authenticates clients with Kerberos, with one GSSAPI exchange per connection. */
export class KerberosAuthenticator {
  /** Creates the SASL state machine for one client's authentication exchange. */
  readonly beginExchange: () => GssapiServer;
  readonly #authenticator: GssAuthenticator;
  readonly #exchangeByClient = new WeakMap<object, GssExchange>();

  private constructor(authenticator: GssAuthenticator, nameMapper: AuthToLocal) {
    this.#authenticator = authenticator;
    this.beginExchange = () => createClientAuthExchange(nameMapper);
  }

  /**
   * Loads the keys used to verify client tickets. Resolves to null if Kerberos client authentication is not
   * configured. Rejects with ZabraError if the setup is incomplete.
   */
  static async open({
    sasl,
    disk,
  }: Pick<ServerConfig, "sasl" | "disk">): Promise<KerberosAuthenticator | null> {
    const loginOptions = loadClientKerberosOptions(sasl);
    if (loginOptions === null) return null;
    const { kerberos } = sasl;
    const environment = buildKerberosEnv(kerberos.krb5Config, disk);
    const authenticator = await GssAuthenticator.open("accept", loginOptions, environment);
    const { defaultRealm } = authenticator;
    try {
      if (kerberos.isRealmRequired && defaultRealm === "")
        throw new ZabraError(
          "requireKerberosConfig is enabled, but krb5.conf does not set default_realm",
          "add default_realm to krb5.conf",
        );
      return new KerberosAuthenticator(authenticator, createNameMapper(kerberos, defaultRealm));
    } catch (error) {
      authenticator.close();
      throw error;
    }
  }

  /**
   * Performs one GSSAPI call for a client's authentication. `onResult` is called asynchronously, and is never
   * called after `close()`.
   */
  step(client: object, step: GssStep, onResult: (result: GssResult) => void): void {
    let exchange = this.#exchangeByClient.get(client);
    if (exchange === undefined)
      this.#exchangeByClient.set(client, (exchange = this.#authenticator.beginExchange()));
    exchange.step(step, (result) => {
      // `unwrap` reads the client's security layer choice, the last token of the exchange, so the GSSAPI
      // context is no longer needed.
      if (step.call === "unwrap") this.release(client);
      onResult(result);
    });
  }

  /** Releases a client's state after it disconnects or authenticates. */
  release(client: object): void {
    this.#exchangeByClient.get(client)?.end();
    this.#exchangeByClient.delete(client);
  }

  close(): void {
    this.#authenticator.close();
  }
}

function createNameMapper(settings: SaslConfig["kerberos"], defaultRealm: string): AuthToLocal {
  try {
    return new AuthToLocal({ ...settings, defaultRealm });
  } catch (error) {
    throw new ZabraError(`security.auth_to_local: ${getErrorMessage(error)}`, "", { cause: error });
  }
}
