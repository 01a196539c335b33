/* Simulates containers: runs the image's entry point with directories instead of volumes. */
import { spawnSync } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync } from "node:fs";
import { dirname } from "node:path";
import { assertMatches, reportUnlessAvailable, requireValue } from "./checks.ts";
import {
  checkoutDir,
  run,
  serve,
  workDir,
  zabraPath,
  type CommandOptions,
  type Environment,
  type ServerProcess,
} from "./processes.ts";

/** Starts the server through a shell, as the Kubernetes manifest does, so the entry point keeps its user. */
export const containerArguments = ["sh", "-c", "exec zkServer.sh start-foreground"];

/** Returns the options for a new container with an empty /conf and the volumes in `<volumesDir>/<id>`. */
export function prepareContainer(volumesDir: string, id: number, variables: Environment): CommandOptions {
  const confDir = mkdtempSync(`${workDir}/conf-`);
  const env = {
    ZOO_CONF_DIR: confDir,
    ZOOCFGDIR: confDir,
    ZOO_LOG_DIR: confDir,
    ZOO_DATA_DIR: `${volumesDir}/${id}/data`,
    ZOO_DATA_LOG_DIR: `${volumesDir}/${id}/datalog`,
    ZOO_MY_ID: String(id),
    ZOO_INIT_LIMIT: "30",
    ZOO_SYNC_LIMIT: "15",
    ZOO_ADMINSERVER_ENABLED: "false",
    ZOO_CFG_EXTRA: "preAllocSize=16",
    PATH: `${process.env.PATH}:${dirname(zabraPath)}`,
    ...variables,
  };
  return { command: [`${checkoutDir}/deploy/docker-entrypoint.sh`], env };
}

/** Starts a container and waits only for its first line of output. */
export function startContainer(
  volumesDir: string,
  id: number,
  variables: Environment,
): Promise<ServerProcess> {
  return serve(containerArguments, { ...prepareContainer(volumesDir, id, variables), readyPattern: /^/ });
}

/** The directories of Confluent's image below /var/lib/zookeeper. */
export type ConfluentVolume = "data" | "log";

/**
 * Returns a command prefix that replaces /var/lib in a private mount namespace, and mounts subdirectories of
 * `directory` at Confluent's paths. The entry point would otherwise find the data of a ZooKeeper on the host.
 */
function formatMountCommand(directory: string, volumes: readonly ConfluentVolume[]): string[] {
  const mounts = volumes.map(
    (name) => `mkdir -p /var/lib/zookeeper/${name}; mount --bind "$0/${name}" /var/lib/zookeeper/${name}`,
  );
  const script = ["mount -t tmpfs tmpfs /var/lib", ...mounts, 'exec "$@"'].join("; ");
  return ["unshare", "--map-root-user", "--mount", "sh", "-ec", script, directory];
}

/**
 * Returns whether the entry point can run with Confluent's or Bitnami's variables without seeing data of the
 * host, and prints a `skipped:` line if it cannot.
 */
export function canIsolateImagePaths(): boolean {
  // The mount would also hide a checkout or a working directory below /var/lib.
  const probe = ["ls", "-d", process.execPath, zabraPath, workDir];
  const [command, ...args] = [...formatMountCommand(workDir, []), ...probe];
  return reportUnlessAvailable(
    !existsSync("/bitnami") && spawnSync(command, args).status === 0,
    "mount namespaces, and a host without /bitnami",
  );
}

/**
 * Returns the options for a container with Confluent's variables, whose files are in `<volumesDir>/<id>`.
 * Without `volumes`, the container stores its data in the official image's directories.
 */
export function prepareConfluentContainer(
  volumesDir: string,
  id: number,
  variables: Environment,
  volumes: readonly ConfluentVolume[] = [],
): CommandOptions {
  const directory = `${volumesDir}/${id}`;
  for (const name of volumes) mkdirSync(`${directory}/${name}`, { recursive: true });
  const { command = [], env = {} } = prepareContainer(
    volumes.length > 0 ? `${workDir}/unused` : volumesDir,
    id,
    {
      ZOO_MY_ID: undefined,
      ZOOKEEPER_CLIENT_PORT_ADDRESS: "127.0.0.1",
      ...variables,
    },
  );
  return { command: [...formatMountCommand(directory, volumes), ...command], env };
}

/** Runs the entry point, and returns the settings in the container's zoo.cfg. */
export async function readGeneratedConfig(container: CommandOptions): Promise<Record<string, string>> {
  const { code, lines, stderr } = await run(["cat", `${container.env?.ZOO_CONF_DIR}/zoo.cfg`], container);
  assertMatches(code, 0, stderr);
  return Object.fromEntries(
    lines
      .filter((line) => !line.startsWith("#"))
      .map((line) => requireValue(/^([^=]+)=(.*)$/.exec(line)).slice(1)),
  );
}
