import { createHash } from "node:crypto";
import { SaslNegotiation } from "../../src/core/auth/sasl/negotiation.ts";
import type { ServerOptions } from "../../src/core/requests/serverOptions.ts";
import { createServerOptions } from "../harness/coreHarness.ts";
import { defaultRequestThrottleOptions } from "../harness/defaultOptions.ts";
import type { SeededRandom } from "../simulation/random.ts";
import { nodeHashFunctions } from "../unit/core/auth/testHashFunctions.ts";

/** Superuser credentials for the healthy (unfuzzed) session, so that no fuzzed ACL can block its requests. */
export const superCredentials = "super:fuzz";

/** Returns a random but valid server configuration. */
export function createRandomOptions(random: SeededRandom): ServerOptions {
  const digest = createHash("sha1").update(superCredentials).digest("base64");
  const options = createServerOptions({
    maxClientCnxns: 0,
    globalOutstandingLimit: random.chance(0.2) ? 3 : 1000,
    largeRequestThresholdBytes: random.chance(0.2) ? 100 : -1,
    containerMaxNeverUsedMs: random.chance(0.3) ? 1000 : 0,
    requestThrottle: {
      ...defaultRequestThrottleOptions,
      maxRequests: random.chance(0.2) ? 20 : 0,
      dropStale: random.chance(0.5),
      throttledOpWaitTimeMs: random.chance(0.3) ? 10 : 0,
    },
    prep: {
      skipAcl: random.chance(0.2),
      enforceQuota: random.chance(0.5),
      extendedTypesEnabled: random.chance(0.7),
      emulate353TTLNodes: random.chance(0.2),
      reconfigEnabled: random.chance(0.3),
      closeSessionTxnEnabled: random.chance(0.8),
      digestEnabled: random.chance(0.9),
    },
    auth: {
      superDigest: `super:${digest}`,
      enforceAuthEnabled: random.chance(0.1),
      enforceAuthSchemes: ["digest"],
      saslEnabled: true,
    },
  });
  let nonceCount = 0;
  const sasl = new SaslNegotiation({
    passwords: new Map([["bob", "secret"]]),
    superUsers: [],
    allowFailedClients: random.chance(0.5),
    isRequired: options.authEnforcement.isSaslRequired,
    hashFunctions: nodeHashFunctions,
    nextNonce: () => `nonce${nonceCount++}`,
  });
  return { ...options, sasl };
}
