import { beginClientLogin, type GssapiServer } from "../../core/auth/sasl/gssapiServer.ts";
import { AuthToLocal } from "../../core/auth/sasl/authToLocal.ts";
import type { GssResult, GssStep } from "../../core/auth/sasl/gssStep.ts";
import { errorText } from "../../core/thrown.ts";
import { ZabraError } from "../../core/zabraError.ts";
import { clientKerberos } from "../config/jaasFile.ts";
import type { SaslConfig, ServerConfig } from "../config/serverConfig.ts";
import { kerberosEnvironment } from "./kerberosEnvironment.ts";
import { GssLogins, type GssLogin } from "../../node/gss/gssLogins.ts";

/** Authenticates clients with Kerberos. Clients are identified by their connection. */
export class KerberosLogins {
  /** Starts the core's side of an authentication exchange. */
  readonly begin: () => GssapiServer;
  readonly #logins: GssLogins;
  readonly #byClient = new WeakMap<object, GssLogin>();

  private constructor(logins: GssLogins, names: AuthToLocal) {
    this.#logins = logins;
    this.begin = () => beginClientLogin(names);
  }

  /**
   * Loads the keys used to verify client tickets. Resolves to null if Kerberos client authentication is not
   * configured. Rejects with ZabraError if the setup is incomplete.
   */
  static async open({ sasl, disk }: Pick<ServerConfig, "sasl" | "disk">): Promise<KerberosLogins | null> {
    const login = clientKerberos(sasl);
    if (login === null) return null;
    const { kerberos } = sasl;
    const environment = kerberosEnvironment(kerberos.krb5Config, disk);
    const logins = await GssLogins.open("accept", login, environment);
    const { defaultRealm } = logins;
    try {
      if (kerberos.needsRealm && defaultRealm === "")
        throw new ZabraError("requireKerberosConfig: krb5.conf names no default_realm", "add it");
      return new KerberosLogins(logins, namesOf(kerberos, defaultRealm));
    } catch (error) {
      logins.close();
      throw error;
    }
  }

  /**
   * Performs one GSSAPI call for a client's authentication. `done` is called asynchronously, or not at all
   * after `close`.
   */
  step(client: object, step: GssStep, done: (result: GssResult) => void): void {
    let login = this.#byClient.get(client);
    if (login === undefined) this.#byClient.set(client, (login = this.#logins.begin()));
    login.step(step, (result) => {
      // The client's security layer choice is the last token of the exchange, so the keys are not needed
      // afterward.
      if (step.call === "unwrap") this.forget(client);
      done(result);
    });
  }

  /** Releases a client's state after it disconnects or authenticates. */
  forget(client: object): void {
    this.#byClient.get(client)?.end();
    this.#byClient.delete(client);
  }

  close(): void {
    this.#logins.close();
  }
}

function namesOf(settings: SaslConfig["kerberos"], defaultRealm: string): AuthToLocal {
  try {
    return new AuthToLocal({ ...settings, defaultRealm });
  } catch (error) {
    throw new ZabraError(`security.auth_to_local: ${errorText(error)}`, "", { cause: error });
  }
}
