import { loadConfig } from "../../server/config/loadConfig.ts";
import type { ServerConfig } from "../../server/config/serverConfig.ts";
import { Notice, ZabraError } from "../../util/zabraError.ts";
import type { ClusterOptions } from "./types.ts";

/** Maximum number of servers in a test cluster. ZooKeeper is rarely run with more voters. */
export const maxServers = 9;

/**
 * Ports for connections between members. They exist only in the in-memory network: see `memberNetwork.ts`.
 */
const peerPorts = { quorum: 1, election: 2 };

/**
 * Default settings for a short-lived test server. Any session timeout of 100 ms or more is granted, TTL
 * znodes are enabled, and a failed member is detected within one or two seconds. An election disconnects all
 * clients, because the application under test must also work with ZooKeeper.
 */
const defaultSettings: Readonly<Record<string, string | number | boolean>> = {
  tickTime: 100,
  initLimit: 100,
  syncLimit: 20,
  "zabra.leaderTimeoutMs": 0,
  "zabra.keepConnections": false,
  minSessionTimeout: 100,
  maxSessionTimeout: 2 ** 31 - 1,
  extendedTypesEnabled: true,
  preAllocSize: 64,
};

/** Settings that the test server manages itself. Each is paired with the hint shown to a user who sets it. */
const reservedSettings: readonly (readonly [RegExp, string])[] = [
  [/^(?:server|group|weight)\./, "use the servers option to set the ensemble size"],
  [/^clientPort$/, "use the port option instead"],
  [/^clientPortAddress$/, "use the host option instead"],
  [/^data(?:Log)?Dir$/, "remove the setting, because a test server stores its data in memory"],
];

/** Returns the configuration of server `id`, given the client ports of all servers. */
export function createMemberConfig(
  options: ClusterOptions,
  id: number,
  ports: readonly number[],
): { readonly config: ServerConfig; readonly notices: readonly Notice[] } {
  const { config: userSettings = {}, host } = options;
  rejectReservedSettings(userSettings);
  const consoleSettings = options.console === true ? { "zabra.console": true, "admin.serverPort": 0 } : {};
  const settings: Record<string, string | number | boolean> = {
    ...defaultSettings,
    ...consoleSettings,
    ...userSettings,
  };
  if (ports.length > 1)
    for (const [index, port] of ports.entries())
      settings[`server.${index + 1}`] =
        `127.77.0.${index + 1}:${peerPorts.quorum}:${peerPorts.election};${addIpv6Brackets(host ?? "localhost")}:${port}`;
  const { config, notices } = loadConfig({
    keys: Object.fromEntries(Object.entries(settings).map(([key, value]) => [key, String(value)])),
    overrides: { port: String(ports[id - 1]), host, memory: true },
    memberId: BigInt(id),
  });
  const dataDir = `/server-${id}`;
  return {
    config: { ...config, disk: { ...config.disk, memoryOnly: false, dataDir, dataLogDir: dataDir } },
    // Keep only the notices about the user's settings. The rest concern settings that the test server chose.
    notices: notices.filter(({ text }) => Object.keys(userSettings).some((key) => text.includes(key))),
  };
}

function addIpv6Brackets(host: string): string {
  return host.includes(":") && !host.startsWith("[") ? `[${host}]` : host;
}

/** Rejects settings that would conflict with the options or point to directories on disk. */
function rejectReservedSettings(userSettings: Readonly<Record<string, unknown>>): void {
  for (const key of Object.keys(userSettings)) {
    const hint = reservedSettings.find(([pattern]) => pattern.test(key))?.[1];
    if (hint !== undefined) throw new ZabraError(`${key} is not allowed in the config option`, hint);
  }
}
