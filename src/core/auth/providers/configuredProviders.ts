import type { AuthSettings, RegisteredProvider } from "../authSettings.ts";
import { ZabraError } from "../../zabraError.ts";
import type { HashFunctions } from "../hashFunctions.ts";
import { DigestProvider } from "./digestProvider.ts";
import { EnsembleProvider } from "./ensembleProvider.ts";
import { ipProvider } from "./ipProvider.ts";
import type { AuthProvider } from "./authProvider.ts";
import { SaslProvider } from "./saslProvider.ts";
import { X509Provider } from "./x509Provider.ts";

const packageName = "org.apache.zookeeper.server.auth.";

/**
 * Returns the providers by scheme (ProviderRegistry): always ip, digest unless it is disabled, and any
 * registered through authProvider.*. Throws an Error that names the setting if a class is unknown. ZooKeeper
 * instead logs a warning and continues without the scheme, which silently locks out its users.
 */
export function createProviders(
  settings: AuthSettings,
  digests: HashFunctions,
): ReadonlyMap<string, AuthProvider> {
  const digest = (): AuthProvider => new DigestProvider(digests, settings);
  const providers = new Map<string, AuthProvider>([["ip", ipProvider]]);
  if (settings.digestEnabled) providers.set("digest", digest());
  for (const registered of settings.registeredProviders) {
    const provider = createProvider(registered, settings, digest);
    providers.set(provider.scheme, provider);
  }
  return providers;
}

function createProvider(
  registered: RegisteredProvider,
  settings: AuthSettings,
  digest: () => AuthProvider,
): AuthProvider {
  const { key, className } = registered;
  switch (className) {
    case `${packageName}IPAuthenticationProvider`:
      return ipProvider;
    case `${packageName}DigestAuthenticationProvider`:
      return digest();
    case `${packageName}SASLAuthenticationProvider`:
      return new SaslProvider(settings.letAnySaslUserDoX);
    case `${packageName}X509AuthenticationProvider`:
      return new X509Provider(settings.x509SuperUser);
    case `${packageName}EnsembleAuthenticationProvider`:
      return new EnsembleProvider(settings.ensembleAuthNames);
    case `${packageName}KeyAuthenticationProvider`:
      throw new ZabraError(
        `${key}: ${className} is an example that reads its key from the znode /key, and is not provided`,
        "remove the key",
      );
    default:
      throw new ZabraError(
        `${key}: unknown class ${JSON.stringify(className)}; Java classes cannot be loaded, so name one of ` +
          `${packageName}{SASL,X509,Digest,IP,Ensemble}AuthenticationProvider or remove the key`,
      );
  }
}
