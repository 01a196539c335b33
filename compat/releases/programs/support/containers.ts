/* Simulates containers: runs the image's entry point with directories instead of volumes. */
import { mkdtempSync } from "node:fs";
import { dirname } from "node:path";
import {
  checkoutDir,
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
