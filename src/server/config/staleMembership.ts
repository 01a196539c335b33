import { noNode } from "../../core/tree/nodeRef.ts";
import type { Tree } from "../../core/tree/tree.ts";
import { QuorumConfig } from "../../core/zab/quorum/quorumConfig.ts";
import { ZabraError } from "../../util/zabraError.ts";
import { findStoredMemberList, haveCommonAddress } from "./dynamicConfigFile.ts";
import type { EnsembleConfig } from "./serverConfig.ts";

/**
 * Returns a warning if the membership in zoo.cfg is older than the membership in /zookeeper/config, otherwise
 * null. This happens when ZooKeeper data is used with a new zoo.cfg. The znode cannot override zoo.cfg,
 * because the last reconfiguration in the log may never have been committed.
 */
export function checkStaleMembership(
  { config, configFile, reconfigEnabled }: EnsembleConfig,
  dataDir: string,
  tree: Tree,
): string | null {
  if (!reconfigEnabled || configFile === null || config.version !== 0n) return null;
  const storedConfig = readStoredConfig(tree);
  if (storedConfig === null || storedConfig.version === 0n || storedConfig.fileText === config.fileText)
    return null;
  // If dataDir holds a newer membership, the configuration loader has already reported it.
  if (findStoredMemberList(configFile, dataDir) !== null) return null;
  if (!haveCommonAddress(config, storedConfig))
    return (
      "the data was written by an ensemble with different addresses " +
      `(${storedConfig.fileText.replaceAll("\n", " ")}); using the members in ${configFile}. This is ` +
      "expected for a copy or a restored backup. In that case, do not configure the original addresses"
    );
  return (
    `${configFile} has an older list of members than the data, but the file takes precedence. If the ` +
    "file is missing a reconfiguration, two leaders could be elected, so stop all servers and write " +
    `these lines to the file: ${storedConfig.fileText.replaceAll("\n", " ")}`
  );
}

function readStoredConfig(tree: Tree): QuorumConfig | null {
  const ref = tree.find("/zookeeper/config");
  const data = ref === noNode ? null : tree.getData(ref);
  if (data === null) return null;
  try {
    return QuorumConfig.fromText(new TextDecoder().decode(data));
  } catch (error) {
    if (error instanceof ZabraError) return null;
    throw error;
  }
}
