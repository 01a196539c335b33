import { QuorumConfig } from "../../core/quorum/quorumConfig.ts";
import { noNode } from "../../core/tree/nodeRef.ts";
import type { Tree } from "../../core/tree/tree.ts";
import { ZabraError } from "../../core/zabraError.ts";
import { findKeptMembers, haveCommonAddress } from "../config/membersInDataDir.ts";
import type { EnsembleConfig } from "../config/serverConfig.ts";

/**
 * Returns a warning if the membership in zoo.cfg is older than the one in the data, otherwise null. This
 * happens when ZooKeeper data is used with a new zoo.cfg. The membership in the data cannot override zoo.cfg,
 * because the last reconfiguration in the log may never have been committed.
 */
export function olderListWarning(
  { config, configFile, reconfigEnabled }: EnsembleConfig,
  dataDir: string,
  tree: Tree,
): string | null {
  if (!reconfigEnabled || configFile === null || config.version !== 0n) return null;
  const agreed = membersIn(tree);
  if (agreed === null || agreed.version === 0n || agreed.fileText === config.fileText) return null;
  // Loading the configuration has already reported the newer membership stored in dataDir.
  if (findKeptMembers(configFile, dataDir) !== null) return null;
  if (!haveCommonAddress(config, agreed))
    return (
      `the data was written by an ensemble with other addresses (${agreed.fileText.replaceAll("\n", " ")}), and this server ` +
      `uses the members in ${configFile}. For a copy or a restored backup, that is correct: do not configure the original addresses`
    );
  return (
    `${configFile} has an older list of members than the data, and counts. If a reconfiguration was forgotten, two leaders ` +
    `are possible: stop all servers, and write these lines into it: ${agreed.fileText.replaceAll("\n", " ")}`
  );
}

function membersIn(tree: Tree): QuorumConfig | null {
  const ref = tree.find("/zookeeper/config");
  const data = ref === noNode ? null : tree.data(ref);
  if (data === null) return null;
  try {
    return QuorumConfig.fromText(new TextDecoder().decode(data));
  } catch (error) {
    if (error instanceof ZabraError) return null;
    throw error;
  }
}
