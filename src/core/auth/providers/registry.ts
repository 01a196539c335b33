import { ZabraError } from "../../../util/zabraError.ts";
import type { HashFunctions } from "../hashFunctions.ts";
import { isKerberosName } from "../sasl/userNameValidation.ts";
import type { AuthSettings, RegisteredProvider } from "../settings.ts";
import { decodeUtf8 } from "../utf8AndLatin1.ts";
import { DigestProvider } from "./digest.ts";
import { ipProvider } from "./ip.ts";
import { authRejectedResult, type AuthConnection, type AuthProvider, type AuthResult } from "./provider.ts";
import { X509Provider } from "./x509.ts";

/**
 * The `ensemble` scheme, which lets a client check that it has reached the intended ensemble. It adds no
 * identity and cannot be used in an ACL.
 */
class EnsembleProvider implements AuthProvider {
  readonly scheme = "ensemble";
  readonly isAuthenticated = false;
  readonly throwsOnNullId = false;
  readonly isExactMatch = false;
  readonly #names: ReadonlySet<string> | null;

  /** @param names The accepted ensemble names, or null to accept any name. */
  constructor(names: readonly string[] | null) {
    this.#names = names === null ? null : new Set(names);
  }

  isValid(): boolean {
    return false;
  }

  matches(): boolean {
    return false;
  }

  getUserName(id: string): string {
    return id;
  }

  /** Rejects a wrong ensemble name without responding, so that the client tries its next server. */
  authenticate(data: Uint8Array | null, _connection: AuthConnection): AuthResult {
    if (data === null || data.length === 0 || this.#names === null) {
      return { ok: true, addedIds: [], metric: "ensembleAuthSkip" };
    }
    if (this.#names.has(decodeUtf8(data))) return { ok: true, addedIds: [], metric: "ensembleAuthSuccess" };
    return { ok: false, isSilent: true, metric: "ensembleAuthFail" };
  }
}

/** The `sasl` scheme. Its identities are added by sasl requests, never by auth requests. */
class SaslProvider implements AuthProvider {
  readonly scheme = "sasl";
  readonly isAuthenticated = true;
  readonly throwsOnNullId = true;
  readonly isExactMatch = false;
  readonly #letAnySaslUserDoX: string | null;

  constructor(letAnySaslUserDoX: string | null) {
    this.#letAnySaslUserDoX = letAnySaslUserDoX;
  }

  isValid(id: string): boolean {
    return isKerberosName(id);
  }

  /** The SASL user named `super` matches every `sasl` ACL entry, but not entries of other schemes. */
  matches(id: string, expression: string): boolean {
    return id === "super" || id === expression || expression === this.#letAnySaslUserDoX;
  }

  getUserName(id: string): string {
    return id;
  }

  authenticate(): AuthResult {
    return authRejectedResult;
  }
}

const authPackagePrefix = "org.apache.zookeeper.server.auth.";

/**
 * Returns the providers by scheme (ProviderRegistry): ip, digest unless disabled, and those registered
 * through authProvider.*. Throws an Error that names the setting if a class is unknown. ZooKeeper only logs a
 * warning and continues, which locks out the users of that scheme.
 */
export function createProviders(
  settings: AuthSettings,
  hashFunctions: HashFunctions,
): ReadonlyMap<string, AuthProvider> {
  const createDigestProvider = (): AuthProvider => new DigestProvider(hashFunctions, settings);
  const providers = new Map<string, AuthProvider>([["ip", ipProvider]]);
  if (settings.digestEnabled) providers.set("digest", createDigestProvider());
  for (const registration of settings.registeredProviders) {
    const provider = createProvider(registration, settings, createDigestProvider);
    providers.set(provider.scheme, provider);
  }
  return providers;
}

function createProvider(
  registration: RegisteredProvider,
  settings: AuthSettings,
  createDigestProvider: () => AuthProvider,
): AuthProvider {
  const { key, className } = registration;
  switch (className) {
    case `${authPackagePrefix}IPAuthenticationProvider`:
      return ipProvider;
    case `${authPackagePrefix}DigestAuthenticationProvider`:
      return createDigestProvider();
    case `${authPackagePrefix}SASLAuthenticationProvider`:
      return new SaslProvider(settings.letAnySaslUserDoX);
    case `${authPackagePrefix}X509AuthenticationProvider`:
      return new X509Provider(settings.x509SuperUser);
    case `${authPackagePrefix}EnsembleAuthenticationProvider`:
      return new EnsembleProvider(settings.ensembleAuthNames);
    case `${authPackagePrefix}KeyAuthenticationProvider`:
      throw new ZabraError(
        `${key}: ${className} is not supported (it is an example provider that reads its key from the ` +
          "znode /key)",
        "remove the setting",
      );
    default:
      throw new ZabraError(
        `${key}: unknown class ${JSON.stringify(className)}; Zabra cannot load Java classes, so use ` +
          `one of ${authPackagePrefix}{SASL,X509,Digest,IP,Ensemble}AuthenticationProvider or remove the ` +
          "setting",
      );
  }
}
