import { loadConfig } from "../../server/config/loadConfig.ts";
import { ZabraError } from "../../core/zabraError.ts";
import { Notice } from "../../core/zabraError.ts";
import type { ServerConfig } from "../../server/config/serverConfig.ts";
import type { EngineOptions } from "./engineTypes.ts";

/** Maximum number of servers in a test cluster. ZooKeeper is rarely run with more voters. */
export const serversMax = 9;

/** Ports for connections between members. They exist only in the in-memory network: see `memberNet.ts`. */
const peerPorts = { quorum: 1, election: 2 };

/**
 * Default settings for a short-lived test server. Any session timeout of 100 ms or more is granted, TTL
 * znodes are enabled, and a failed member is detected within one or two seconds.
 */
const testKeys: Readonly<Record<string, string | number | boolean>> = {
  tickTime: 100,
  initLimit: 100,
  syncLimit: 20,
  minSessionTimeout: 100,
  maxSessionTimeout: 2 ** 31 - 1,
  extendedTypesEnabled: true,
  preAllocSize: 64,
};

/** Settings that the test server manages itself, each with the advice to show if the user sets it. */
const ourKeys: readonly (readonly [RegExp, string])[] = [
  [/^(?:server|group|weight)\./, "write the number of servers into the option servers"],
  [/^clientPort$/, "write it into the option port"],
  [/^clientPortAddress$/, "write it into the option host"],
  [/^data(?:Log)?Dir$/, "remove it, since the data is in memory"],
];

/** Returns the configuration of server `id`, given the client ports of all servers. */
export function memberConfig(
  options: EngineOptions,
  id: number,
  ports: readonly number[],
): { readonly config: ServerConfig; readonly notices: readonly Notice[] } {
  const { config: written = {}, host } = options;
  refuseOurs(written);
  const consoleKeys = options.console === true ? { "zabra.console": true, "admin.serverPort": 0 } : {};
  const keys: Record<string, string | number | boolean> = { ...testKeys, ...consoleKeys, ...written };
  if (ports.length > 1)
    for (const [index, port] of ports.entries())
      keys[`server.${index + 1}`] =
        `127.77.0.${index + 1}:${peerPorts.quorum}:${peerPorts.election};${bracketed(host ?? "localhost")}:${port}`;
  const { config, notices } = loadConfig({
    keys: Object.fromEntries(Object.entries(keys).map(([key, value]) => [key, String(value)])),
    overrides: { port: String(ports[id - 1]), host, memory: true },
    member: BigInt(id),
  });
  const folder = `/server-${id}`;
  return {
    config: { ...config, disk: { ...config.disk, memoryOnly: false, dataDir: folder, dataLogDir: folder } },
    // Keep only the notices about the user's settings. The rest concern settings that the test server chose.
    notices: notices.filter(({ text }) => Object.keys(written).some((key) => text.includes(key))),
  };
}

function bracketed(host: string): string {
  return host.includes(":") && !host.startsWith("[") ? `[${host}]` : host;
}

/** Rejects settings that would conflict with the options or point to directories on disk. */
function refuseOurs(written: Readonly<Record<string, unknown>>): void {
  for (const key of Object.keys(written)) {
    const instead = ourKeys.find(([form]) => form.test(key))?.[1];
    if (instead !== undefined) throw new ZabraError(`config has ${key}`, instead);
  }
}
