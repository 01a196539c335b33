import { resolve } from "node:path";
import type { Environment } from "../../server/config/settingsStore.ts";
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
const optionVariable = /JVMFLAGS$|OPTS$|JAVA_(TOOL_)?OPTIONS$/;
const argumentFile = /(^|\s)@|-XX:VMOptionsFile/;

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
  const flags = Object.entries(env)
    .flatMap(([name, value]) => (optionVariable.test(name) ? (value ?? []) : []))
    .join(" ");
  const is34 =
    files.variantImage === "wurstmeister" ||
    hasWurstmeisterMount(files) ||
    [scriptPath, configPath, dataDir].some((path) => pathOf34.test(path));
  const isLocal = is34 || [flags, ...values.keys()].some((text) => extendedAccess.test(text));
  const dataLogDir = values.get("dataLogDir") || dataDir;
  const options = [
    ...(isLocal ? [] : ["-Dzookeeper.admin.serverAddress=0.0.0.0"]),
    // An argument file can restrict the AdminServer, and the whitelist must not reveal more than it does.
    ...(argumentFile.test(flags) ? [] : [getWhitelistOption(values, flags, "official")]),
    ...getSnapshotOptions(
      { image: "official", dataDir: resolve(dataDir), dataLogDir: resolve(dataLogDir) },
      warnings,
    ),
  ];
  return { options, warnings };
}
