import { existsSync } from "node:fs";
import { join } from "node:path";
import { QuorumConfig } from "../../core/quorum/quorumConfig.ts";
import { parseQuorumServer, quorumServerText, type QuorumServer } from "../../core/quorum/quorumServer.ts";
import { errorText } from "../../core/thrown.ts";
import { ZabraError } from "../../core/zabraError.ts";
import { dynamicFileOf } from "../../server/config/dynamicFileNames.ts";
import { DynamicFiles, replaceFile } from "../../server/config/dynamicFiles.ts";
import type { Environment } from "../../server/config/jvmOptionPlaces.ts";
import { findKeptMembers } from "../../server/config/membersInDataDir.ts";
import { readMemberFile } from "../../server/config/optionalFile.ts";
import type { ServerConfig } from "../../server/config/serverConfig.ts";
import type { Log } from "../../server/log/log.ts";
import { getNamespaceDomain, hasSameAddresses } from "./memberAddresses.ts";
import { PodCommands } from "./podCommands.ts";
import { readScaling, type Scaling } from "./scalingSettings.ts";

/*
 * The member list is stored with the data, so a copy of the volumes still names the original servers. Such a
 * copy must not start until the operator adopts it. See docs/design/reconfiguration.md#copied-volumes.
 */

/** The deployment in which the volumes were last used. */
interface Location {
  /** This server according to ZABRA_MEMBER_ADDRESS. */
  readonly server: QuorumServer;
  /** The domain in which short host names were resolved. */
  readonly domain: string;
}

const locationFileName = "members.location";

/**
 * Checks whether the volumes were copied from another deployment. Returns a stored member of the original
 * deployment if they are a copy that the next startup will adopt, or null if they belong to this deployment.
 * Throws a ZabraError if they are a copy and ZABRA_ADOPT_VOLUMES is not enabled. Does not write to disk.
 */
export function checkVolumes(
  config: ServerConfig,
  env: Environment,
  domain = getNamespaceDomain(),
): QuorumServer | null {
  if (!env["ZABRA_MEMBER_ADDRESS"]) return null;
  const scaling = readScaling(config, env);
  const { dataDir } = config.disk;
  rejectOtherNamespace(scaling, domain);
  const mayAdopt = isAdoptionEnabled(env);
  const original = findOriginalMember(scaling, dataDir, domain, mayAdopt);
  if (mayAdopt || original === null) return original;
  throw new ZabraError(
    `${dataDir} comes from another deployment: its member list has ${formatServer(original)}, which is not ` +
      `${formatServer(scaling.serverOf(original.sid))}. This server has not contacted the original ensemble`,
    "if the addresses or the volumes are a mistake, correct them. To give these volumes an ensemble of their own " +
      `(a copy, a renamed release, another domain), ${describeAdoption(env).enable}`,
    { code: "MEMBERS" },
  );
}

/**
 * Adopts copied volumes, records the deployment that uses them, and resolves with the configuration to start
 * with. Rejects with the same errors as {@link checkVolumes}.
 *
 * @param reloadConfig Reloads the configuration after the stored member lists have been rewritten.
 */
export async function prepareVolumes(
  loaded: ServerConfig,
  reloadConfig: () => Promise<ServerConfig>,
  env: Environment,
  log: Log,
  domain = getNamespaceDomain(),
): Promise<ServerConfig> {
  const scaling = readScaling(loaded, env);
  const { dataDir } = loaded.disk;
  const adopted = checkVolumes(loaded, env, domain);
  if (adopted !== null) {
    rewriteMemberLists(scaling, dataDir, log);
    log.warn(
      `adopted the volumes: all members now have the addresses of ZABRA_MEMBER_ADDRESS (before: ${formatServer(adopted)}); ` +
        `when all servers are ready, ${describeAdoption(env).disable}`,
    );
  }
  saveLocation(dataDir, { server: scaling.serverOf(scaling.ensemble.sid), domain }, log);
  return adopted === null ? loaded : reloadConfig();
}

/**
 * A StatefulSet that was copied along with its volumes may still have the original namespace in its
 * environment variables.
 */
function rejectOtherNamespace({ ensemble, serverOf }: Scaling, domain: string): void {
  const { host } = serverOf(ensemble.sid).addresses[0];
  const [own] = domain.split(".");
  // A pod's DNS name is <pod>.<service>.<namespace>.svc.<cluster domain>.
  const [, , named, kind] = host.toLowerCase().split(".");
  if (own === "" || kind !== "svc" || own === named) return;
  throw new ZabraError(
    `this pod runs in the namespace ${own}, but ZABRA_MEMBER_ADDRESS names it ${host}. It has not contacted the servers in ${named}`,
    `replace the namespace in ZABRA_MEMBER_ADDRESS and ZOO_SERVERS, and then delete the pods: kubectl -n ${own} edit statefulset`,
    { code: "MEMBERS" },
  );
}

function isAdoptionEnabled({ ZABRA_ADOPT_VOLUMES: value = "" }: Environment): boolean {
  if (["true", "false", ""].includes(value)) return value === "true";
  throw new ZabraError(`ZABRA_ADOPT_VOLUMES=${value} is not a Boolean value`, "write true or false");
}

/**
 * Returns a stored member that belongs to another deployment, preferably this server's own entry, or null if
 * there is none. A member with a different address is legitimate if an operator added it manually.
 */
function findOriginalMember(
  { ensemble, configFile, serverOf }: Scaling,
  dataDir: string,
  domain: string,
  mayAdopt: boolean,
): QuorumServer | null {
  const { sid, config, lastSeenConfig, isStatic } = ensemble;
  const isLocal = (server: QuorumServer): boolean => hasSameAddresses(server, serverOf(server.sid), domain);
  const members = [...config.servers.values(), ...(lastSeenConfig?.servers.values() ?? [])];
  const foreign = isStatic ? [] : members.filter((server) => server.sid <= 0n || !isLocal(server));
  const original = foreign.find((server) => server.sid === sid) ?? foreign.at(0);
  if (original === undefined) return null;
  // During a rolling change of addresses, a leader that has not restarted yet may send the old ones again.
  if (mayAdopt && original.sid === sid) return original;
  const stored = readLocation(dataDir);
  if (stored !== null && (stored.domain !== domain || !isLocal(stored.server))) return original;
  // A matching location is not conclusive: earlier releases did not store a location, and the member list may
  // have been overwritten with a copy. The list belongs to this deployment if this server's address is
  // unchanged, or if the list was written under the current configuration.
  const isInPlace =
    (original.sid !== sid && members.some(isLocal)) ||
    findKeptMembers(configFile, dataDir)?.isInForce === true ||
    existsSync(dynamicFileOf(configFile, config.version));
  return isInPlace ? null : original;
}

function describeAdoption(env: Environment): { enable: string; disable: string } {
  const set = env["ZABRA_STATEFULSET"];
  return set
    ? new PodCommands(set, env).adoption
    : { enable: "start all servers with ZABRA_ADOPT_VOLUMES=true", disable: "unset ZABRA_ADOPT_VOLUMES" };
}

function rewriteMemberLists(scaling: Scaling, dataDir: string, log: Log): void {
  const { sid, config, lastSeenConfig, rewritten } = scaling.ensemble;
  const files = new DynamicFiles(scaling.configFile, sid, log, rewritten, dataDir);
  // Write the committed list last, so that an interrupted adoption is repeated on the next startup.
  if (lastSeenConfig !== null) files.saveProposed(relocate(lastSeenConfig, scaling));
  files.saveCommitted(relocate(config, scaling), false);
}

/**
 * Changes only the addresses. IDs, roles and the version affect quorums and elections, so they must be
 * preserved.
 */
function relocate({ servers, version }: QuorumConfig, { serverOf }: Scaling): QuorumConfig {
  return new QuorumConfig(
    [...servers.values()].map(({ sid, isParticipant }) => ({ ...serverOf(sid), isParticipant })),
    version,
  );
}

function formatServer(server: QuorumServer): string {
  return `server.${server.sid}=${quorumServerText(server)}`;
}

/** Returns null if the file is missing. A corrupt file is an error, because it could hide a copy. */
function readLocation(dataDir: string): Location | null {
  const file = join(dataDir, locationFileName);
  const text = readMemberFile(file)?.toString();
  if (text === undefined) return null;
  const [, sid = "0", value = "", domain = ""] = /^server\.(\d+)=(\S+)\s+domain=(\S*)/m.exec(text) ?? [];
  try {
    return { server: parseQuorumServer(BigInt(sid), value), domain };
  } catch (error) {
    if (!(error instanceof ZabraError)) throw error;
    throw new ZabraError(`${file} is corrupt`, "delete it, and the server writes it again", {
      code: "MEMBERS",
    });
  }
}

function saveLocation(dataDir: string, { server, domain }: Location, log: Log): void {
  const file = join(dataDir, locationFileName);
  const bytes = Buffer.from(`${formatServer(server)}\ndomain=${domain}\n`);
  try {
    if (readMemberFile(file)?.equals(bytes) !== true) replaceFile(file, bytes);
  } catch (error) {
    log.warn(`cannot write ${file}, which helps to recognize copies of this volume: ${errorText(error)}`);
  }
}
