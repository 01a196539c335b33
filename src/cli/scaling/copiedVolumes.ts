import { existsSync } from "node:fs";
import { join } from "node:path";
import { QuorumConfig } from "../../core/zab/quorum/quorumConfig.ts";
import {
  formatQuorumServer,
  parseQuorumServer,
  type QuorumServer,
} from "../../core/zab/quorum/quorumServer.ts";
import {
  DynamicConfigFiles,
  findStoredMemberList,
  getDynamicFilePath,
  readOptionalFile,
  replaceFile,
} from "../../server/config/dynamicConfigFile.ts";
import type { Environment } from "../../server/config/settingsStore.ts";
import type { ServerConfig } from "../../server/config/serverConfig.ts";
import type { Log } from "../../server/log/logger.ts";
import { getErrorMessage } from "../../util/errorInspection.ts";
import { ZabraError } from "../../util/zabraError.ts";
import { getNamespaceDomain, hasSameAddresses } from "./addressComparison.ts";
import { PodCommands } from "./kubernetes/kubectlHints.ts";
import { readScalingSettings, type ScalingSettings } from "./settings.ts";

/*
 * The member list is stored with the data, so copied volumes still refer to the original servers. A server
 * must not start on copied volumes until the operator adopts them. See
 * docs/design/reconfiguration.md#copied-volumes.
 */

/** The deployment in which the volumes were last used. */
interface DeploymentLocation {
  /** This server's entry, as derived from ZABRA_MEMBER_ADDRESS. */
  readonly server: QuorumServer;
  /** The domain in which short host names were resolved. */
  readonly domain: string;
}

const locationFileName = "members.location";

/**
 * Checks whether the volumes were copied from another deployment, without writing to disk. Returns null if
 * they were not. For a copy, returns a member of the original deployment if ZABRA_ADOPT_VOLUMES is enabled,
 * and throws a ZabraError otherwise.
 */
export function checkVolumes(
  config: ServerConfig,
  env: Environment,
  domain = getNamespaceDomain(),
): QuorumServer | null {
  if (!env["ZABRA_MEMBER_ADDRESS"]) return null;
  const scalingSettings = readScalingSettings(config, env);
  const { dataDir } = config.disk;
  assertSameNamespace(scalingSettings, domain);
  const canAdopt = isAdoptionEnabled(env);
  const originalMember = findOriginalMember(scalingSettings, dataDir, domain, canAdopt);
  if (canAdopt || originalMember === null) return originalMember;
  throw new ZabraError(
    `${dataDir} comes from another deployment: its member list contains ${formatServerLine(originalMember)} ` +
      `instead of ${formatServerLine(scalingSettings.getServer(originalMember.sid))}. This server has not contacted the ` +
      "original ensemble",
    "if the addresses or volumes are misconfigured, correct them. To run a separate ensemble on these " +
      "volumes (for example, after copying them, renaming the release or changing the domain), " +
      `${getAdoptionHints(env).enable}`,
    { code: "MEMBERS", hasPodHint: Boolean(env["ZABRA_STATEFULSET"]) },
  );
}

/**
 * Adopts copied volumes, records the deployment that uses them, and resolves with the configuration to start
 * with. Rejects with the same errors as {@link checkVolumes}.
 *
 * @param reloadConfig Reloads the configuration after the stored member lists have been rewritten.
 */
export async function prepareVolumes(
  initialConfig: ServerConfig,
  reloadConfig: () => Promise<ServerConfig>,
  env: Environment,
  log: Log,
  domain = getNamespaceDomain(),
): Promise<ServerConfig> {
  const scalingSettings = readScalingSettings(initialConfig, env);
  const { dataDir } = initialConfig.disk;
  const adoptedMember = checkVolumes(initialConfig, env, domain);
  if (adoptedMember !== null) {
    rewriteMemberLists(scalingSettings, dataDir, log);
    log.warn(
      "adopted the volumes: all members now use the addresses from ZABRA_MEMBER_ADDRESS (previously " +
        `${formatServerLine(adoptedMember)}); when all servers are ready, ${getAdoptionHints(env).disable}`,
    );
  }
  saveLocation(dataDir, { server: scalingSettings.getServer(scalingSettings.ensemble.sid), domain }, log);
  return adoptedMember === null ? initialConfig : reloadConfig();
}

/**
 * Throws if this server's address is in another namespace. A StatefulSet that was copied along with its
 * volumes may still have the original namespace in its environment variables.
 */
function assertSameNamespace({ ensemble, getServer }: ScalingSettings, domain: string): void {
  const { host } = getServer(ensemble.sid).addresses[0];
  const [podNamespace] = domain.split(".");
  // A pod's DNS name is <pod>.<service>.<namespace>.svc.<cluster domain>.
  const [, , hostNamespace, typeLabel] = host.toLowerCase().split(".");
  if (podNamespace === "" || typeLabel !== "svc" || podNamespace === hostNamespace) return;
  throw new ZabraError(
    `this pod runs in the namespace ${podNamespace}, but its address in ZABRA_MEMBER_ADDRESS is ${host}. This ` +
      `server has not contacted the servers in ${hostNamespace}`,
    `replace the namespace in ZABRA_MEMBER_ADDRESS and ZOO_SERVERS, and then delete the pods: kubectl -n ${podNamespace} edit statefulset`,
    { code: "MEMBERS", hasPodHint: true },
  );
}

function isAdoptionEnabled({ ZABRA_ADOPT_VOLUMES: value = "" }: Environment): boolean {
  if (["true", "false", ""].includes(value)) return value === "true";
  throw new ZabraError(`ZABRA_ADOPT_VOLUMES=${value} is not a valid boolean`, "use true or false");
}

/**
 * Returns a member from the stored list that belongs to another deployment, preferring this server's own
 * entry, or null if there is none. A different address alone is not conclusive, because an operator may have
 * added the member manually.
 */
function findOriginalMember(
  { ensemble, configFile, getServer }: ScalingSettings,
  dataDir: string,
  domain: string,
  canAdopt: boolean,
): QuorumServer | null {
  const { sid, config, lastSeenConfig, isStatic } = ensemble;
  const isLocal = (server: QuorumServer): boolean => hasSameAddresses(server, getServer(server.sid), domain);
  const members = [...config.servers.values(), ...(lastSeenConfig?.servers.values() ?? [])];
  const foreignMembers = isStatic ? [] : members.filter((server) => server.sid <= 0n || !isLocal(server));
  const originalMember = foreignMembers.find((server) => server.sid === sid) ?? foreignMembers.at(0);
  if (originalMember === undefined) return null;
  // Adopt the volumes again if needed: during a rolling address change, a leader that has not restarted yet
  // may resend the old addresses.
  if (canAdopt && originalMember.sid === sid) return originalMember;
  const storedLocation = readLocation(dataDir);
  if (storedLocation !== null && (storedLocation.domain !== domain || !isLocal(storedLocation.server)))
    return originalMember;
  // A matching members.location file is not conclusive: earlier releases did not write it, and the member
  // list may have been overwritten with a copy. The list belongs to this deployment if this server's address
  // is unchanged, or if the list was written under the current configuration.
  const belongsToDeployment =
    (originalMember.sid !== sid && members.some(isLocal)) ||
    findStoredMemberList(configFile, dataDir)?.isActive === true ||
    existsSync(getDynamicFilePath(configFile, config.version));
  return belongsToDeployment ? null : originalMember;
}

function getAdoptionHints(env: Environment): { enable: string; disable: string } {
  const statefulSetName = env["ZABRA_STATEFULSET"];
  return statefulSetName
    ? new PodCommands(statefulSetName, env).adoptionHints
    : { enable: "start all servers with ZABRA_ADOPT_VOLUMES=true", disable: "unset ZABRA_ADOPT_VOLUMES" };
}

function rewriteMemberLists(scalingSettings: ScalingSettings, dataDir: string, log: Log): void {
  const { sid, config, lastSeenConfig, rewrittenValues } = scalingSettings.ensemble;
  const files = new DynamicConfigFiles(scalingSettings.configFile, sid, log, rewrittenValues, dataDir);
  // Write the committed list last, so that an interrupted adoption is repeated on the next startup.
  if (lastSeenConfig !== null) files.saveProposed(rewriteMemberAddresses(lastSeenConfig, scalingSettings));
  files.saveCommitted(rewriteMemberAddresses(config, scalingSettings), false);
}

/**
 * Returns the configuration with this deployment's addresses. IDs, roles and the version are preserved,
 * because they affect quorums and elections.
 */
function rewriteMemberAddresses(
  { servers, version }: QuorumConfig,
  { getServer }: ScalingSettings,
): QuorumConfig {
  return new QuorumConfig(
    [...servers.values()].map(({ sid, isParticipant }) => ({ ...getServer(sid), isParticipant })),
    version,
  );
}

function formatServerLine(server: QuorumServer): string {
  return `server.${server.sid}=${formatQuorumServer(server)}`;
}

/**
 * Reads members.location. Returns null if it is missing. Throws if it is corrupt, because copied volumes
 * could otherwise go undetected.
 */
function readLocation(dataDir: string): DeploymentLocation | null {
  const file = join(dataDir, locationFileName);
  const text = readOptionalFile(file)?.toString();
  if (text === undefined) return null;
  const [, sid = "0", value = "", domain = ""] = /^server\.(\d+)=(\S+)\s+domain=(\S*)/m.exec(text) ?? [];
  try {
    return { server: parseQuorumServer(BigInt(sid), value), domain };
  } catch (error) {
    if (!(error instanceof ZabraError)) throw error;
    throw new ZabraError(
      `${file} is corrupt`,
      "if this volume is a copy, copy the file from the original volume again. Otherwise, delete the " +
        "file so that the server recreates it",
      {
        code: "MEMBERS",
      },
    );
  }
}

function saveLocation(dataDir: string, { server, domain }: DeploymentLocation, log: Log): void {
  const file = join(dataDir, locationFileName);
  const bytes = Buffer.from(`${formatServerLine(server)}\ndomain=${domain}\n`);
  try {
    if (readOptionalFile(file)?.equals(bytes) !== true) replaceFile(file, bytes);
  } catch (error) {
    log.warn(
      `cannot write ${file}, which is used to detect copies of this volume: ${getErrorMessage(error)}`,
    );
  }
}
