import { parseQuorumServer, type QuorumServer } from "../../core/zab/quorum/quorumServer.ts";
import type { Environment } from "../../server/config/settingsStore.ts";
import type { EnsembleConfig, ServerConfig } from "../../server/config/serverConfig.ts";
import { ZabraError } from "../../util/zabraError.ts";
import { StatefulSet } from "./kubernetes/statefulSet.ts";
import { ReplicasFile, type SizeSource } from "./replicasFile.ts";

/** Settings that map the desired ensemble size to a member list. */
export interface ScalingSettings {
  readonly ensemble: EnsembleConfig;
  readonly configFile: string;
  readonly source: SizeSource;
  /** Returns the `server.N` entry for the container with the given server ID. */
  readonly getServer: (sid: bigint) => QuorumServer;
}

/**
 * Reads the scaling settings from the environment. Throws a ZabraError if they are invalid or unsafe to
 * combine with the settings in zoo.cfg.
 */
export function readScalingSettings(
  { ensemble, disk, auth }: ServerConfig,
  env: Environment,
): ScalingSettings {
  const addressTemplate = env["ZABRA_MEMBER_ADDRESS"] ?? "";
  if (!/\{(id|ordinal)\}/.test(addressTemplate))
    throw new ZabraError(
      `ZABRA_MEMBER_ADDRESS=${addressTemplate} has no placeholder, so all servers would have the same address`,
      "use {id} for the server ID, or {ordinal} for the pod ordinal, as in zoo{id}:2888:3888;2181",
    );
  const getServer = (sid: bigint): QuorumServer =>
    parseQuorumServer(
      sid,
      addressTemplate.replaceAll("{id}", `${sid}`).replaceAll("{ordinal}", `${sid - 1n}`),
    );
  if (!getServer(1n).isParticipant)
    throw new ZabraError(
      `ZABRA_MEMBER_ADDRESS=${addressTemplate} makes every server an observer`,
      "remove :observer",
    );
  const configFile = ensemble?.configFile ?? null;
  if (
    configFile === null ||
    ensemble?.reconfigEnabled !== true ||
    ensemble.minVoters > 1 ||
    disk.dbAutocreate
  )
    throw new ZabraError(
      "ZABRA_MEMBER_ADDRESS is set, but the configuration does not allow automatic scaling",
      "add server.N lines, reconfigEnabled=true, standaloneEnabled=false and db.autocreate=false to zoo.cfg",
    );
  if (ensemble.config.hierarchy !== null)
    throw new ZabraError(
      "ZABRA_MEMBER_ADDRESS cannot be combined with group.N and weight.N",
      "unset ZABRA_MEMBER_ADDRESS",
    );
  if (auth.skipAcl)
    throw new ZabraError(
      "ZABRA_MEMBER_ADDRESS cannot be combined with skipACL=yes, which would let any client change the " +
        "membership",
      "remove one of the two settings",
    );
  return { ensemble, configFile, source: createSizeSource(env), getServer };
}

function createSizeSource(env: Environment): SizeSource {
  const {
    ZABRA_STATEFULSET: statefulSetName = "",
    ZABRA_REPLICAS_FILE: replicasFile = "",
    ZOO_SERVERS: initialServers = "",
  } = env;
  if ((statefulSetName === "") === (replicasFile === ""))
    throw new ZabraError(
      "ZABRA_MEMBER_ADDRESS requires exactly one source for the number of servers",
      "set either ZABRA_STATEFULSET or ZABRA_REPLICAS_FILE",
    );
  const initialServerCount = initialServers.match(/\bserver\./g)?.length ?? 1;
  if (statefulSetName === "") return new ReplicasFile(replicasFile, initialServerCount);
  if (!/^[a-z0-9][a-z0-9.-]*$/.test(statefulSetName))
    throw new ZabraError(
      `ZABRA_STATEFULSET=${statefulSetName} is not a valid Kubernetes name`,
      "set it to the name of the StatefulSet",
    );
  return new StatefulSet(statefulSetName, env, initialServerCount);
}
