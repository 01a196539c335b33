import { readdirSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { formatHex } from "../../../protocol/longs.ts";
import { QuorumConfig } from "../../core/quorum/quorumConfig.ts";
import { noNode } from "../../core/tree/nodeRef.ts";
import type { Tree } from "../../core/tree/tree.ts";
import { versionOfFile } from "../../server/config/dynamicFileNames.ts";
import { haveCommonAddress } from "../../server/config/membersInDataDir.ts";
import type { ServerConfig } from "../../server/config/serverConfig.ts";
import { shellWord } from "../../node/shellWord.ts";
import type { Finding } from "./diagnosis.ts";

/** The znode that stores the ensemble's configuration. */
export const configPath = "/zookeeper/config";

const copyWarning =
  ". If this data is a copy, change nothing: the next step would join the original ensemble";

/** Parses an ensemble configuration. Returns null if the data does not contain one. */
export function parseMembers(data: Uint8Array | null): QuorumConfig | null {
  try {
    const config = QuorumConfig.fromText(new TextDecoder().decode(data ?? new Uint8Array(0)));
    return config.servers.size === 0 ? null : config;
  } catch {
    return null;
  }
}

/**
 * Compares the members in zoo.cfg with the committed membership, as recorded in the data tree and in the
 * dynamic configuration files next to zoo.cfg.
 */
export function memberFindings({ ensemble, source }: ServerConfig, tree: Tree): Finding[] {
  const ref = tree.find(configPath);
  const stored = ref === noNode ? null : parseMembers(tree.data(ref));
  const findings: Finding[] = [];
  const file = source.file ?? "the configuration";
  if (ensemble === null) {
    if (stored !== null && stored.votingMembers.size > 1)
      findings.push({
        kind: "member",
        weight: "todo",
        cause: `${file} describes a server alone, and the data belongs to an ensemble of ${stored.servers.size} servers${copyWarning}`,
        loss: "nothing yet: started like this, the server writes transactions that the others never get",
        next: `write its members into ${file}: printf '%s\\n' '' ${lineText(stored)} >> ${shellWord(file)}`,
      });
    return findings;
  }
  const { version } = ensemble.config;
  if (stored !== null && stored.version > version)
    findings.push({
      kind: "member",
      weight: "todo",
      cause: `${file} has the members of version ${formatHex(version)}, and the ensemble has agreed on version ${formatHex(stored.version)}${haveCommonAddress(stored, ensemble.config) ? "" : copyWarning}`,
      loss: "nothing; this member may look for the others at old addresses",
      next: `correct its lines server.N, one line for each: ${lineText(stored)}`,
    });
  const newer = source.file === null ? null : newestDynamicFile(source.file);
  if (newer !== null && newer.version > version)
    findings.push({
      kind: "member",
      weight: "todo",
      cause: `${file} does not name the newest list of members, ${newer.path}`,
      loss: "nothing; this member goes by an older list",
      next: `write dynamicConfigFile=${newer.path} into ${file}, in place of the older list`,
    });
  return findings;
}

function lineText(config: QuorumConfig): string {
  return config.text
    .split("\n")
    .filter((line) => line.startsWith("server."))
    .map(shellWord)
    .join(" ");
}

function newestDynamicFile(configFile: string): { path: string; version: bigint } | null {
  const start = `${basename(configFile)}.dynamic.`;
  let newest: { path: string; version: bigint } | null = null;
  for (const name of readdirSync(dirname(configFile))) {
    const version = name.startsWith(start) ? versionOfFile(name) : null;
    if (version !== null && (newest === null || version > newest.version))
      newest = { path: join(dirname(configFile), name), version };
  }
  return newest;
}
