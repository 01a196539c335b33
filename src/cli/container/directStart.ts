import { resolve } from "node:path";
import { collectOptionSources } from "../../server/config/jvmOptionsAndEnv.ts";
import { ConfigNotices, type Environment } from "../../server/config/settingsStore.ts";
import { parseValues, readOptionalFile } from "./configFile.ts";
import { hasWurstmeisterMount } from "./dataLocation.ts";
import type { ContainerFiles } from "./mounts.ts";
import { getSnapshotOptions, getWhitelistOption } from "./serverOptions.ts";

/*
 * A pod's `command:` replaces the entry point. If that command starts the server with zkServer.sh or
 * zookeeper-server-start, the script requests the image's defaults here. As in the original images, these
 * scripts translate no variables and write no files.
 */

/** Matches a path in an installation of ZooKeeper 3.4, which has no AdminServer. */
const pathOf34 = /\/zookeeper-3\.4\./;
/** Matches Zabra's settings that offer more through the AdminServer than any original image does. */
const extendedAccess = /admin\.openToAnyone|zabra\.console/;

/**
 * Returns the value of ZABRA_IMAGE_DEFAULTS as a list of options, which every other source overrides.
 *
 * @param env The environment, after the script has read java.env.
 * @param scriptPath The path under which the script was called.
 */
export function planDirectStart(
  env: Environment,
  files: ContainerFiles,
  scriptPath: string,
  configPath: string,
): { readonly options: readonly string[]; readonly warnings: readonly string[] } {
  const values = parseValues(readOptionalFile(configPath) ?? "");
  const dataDir = values.get("dataDir");
  const warnings: string[] = [];
  // The server reports a missing or invalid file.
  if (!dataDir) return { options: [], warnings };
  // These are the options that the server will see, including those in argument files and java.env.
  const flags = collectOptionSources(
    { file: configPath, env, isReadOnly: true, isMonitoring: false },
    new ConfigNotices(),
  )
    .sources.flatMap(({ args }) => args)
    .join(" ");
  const is34 =
    files.variantImage === "wurstmeister" ||
    hasWurstmeisterMount(files) ||
    [scriptPath, configPath, dataDir].some((path) => pathOf34.test(path));
  const hasExtendedAccess = [flags, ...values.keys()].some((text) => extendedAccess.test(text));
  const dataLogDir = values.get("dataLogDir") || dataDir;
  const options = [
    ...(is34 || hasExtendedAccess ? [] : ["-Dzookeeper.admin.serverAddress=0.0.0.0"]),
    // The whitelist must not reveal more than the AdminServer, but 3.4 has always offered these commands.
    getWhitelistOption(values, flags, "official", hasExtendedAccess),
    ...getSnapshotOptions(
      { image: "official", dataDir: resolve(dataDir), dataLogDir: resolve(dataLogDir) },
      warnings,
    ),
  ];
  return { options, warnings };
}
