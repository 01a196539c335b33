// The core's options as a server builds them from the declared defaults. Fixtures start from these, so that
// adding a setting does not require a change to any fixture.
import type { AuthSettings } from "../../src/core/auth/settings.ts";
import { loadConfig } from "../../src/server/config/loadConfig.ts";
import { buildStorageOptions } from "../../src/server/config/storageConfig.ts";
import { buildAuthSettings, buildCoreOptions } from "../../src/server/coreOptions.ts";
import { assert } from "../../src/util/assert.ts";

const { config } = loadConfig({
  keys: {
    tickTime: "2000",
    initLimit: "10",
    syncLimit: "5",
    standaloneEnabled: "false",
    "server.1": "127.0.0.1:2888:3888",
  },
  memberId: 1n,
  overrides: { memory: true },
});
assert(config.ensemble !== null, "the configuration describes a member");
const standaloneConfig = { ...config, ensemble: null };

export const defaultEnsembleConfig = config.ensemble;
export const defaultCoreOptions = buildCoreOptions(standaloneConfig);
export const defaultRequestThrottleOptions = defaultCoreOptions.requestThrottle;
export const defaultConnectionThrottleOptions = defaultCoreOptions.connectionThrottle;
export const defaultStorageOptions = buildStorageOptions(standaloneConfig);
export const defaultAuthSettings: AuthSettings = {
  ...buildAuthSettings(config, false),
  legacyCharsets: () => [],
};
