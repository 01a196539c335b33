import { parseQuorumServer, type QuorumServer } from "../../core/quorum/quorumServer.ts";
import { ZabraError } from "../../core/zabraError.ts";
import type { Environment } from "../../server/config/jvmOptionPlaces.ts";
import type { EnsembleConfig, ServerConfig } from "../../server/config/serverConfig.ts";
import { ReplicasFile } from "./replicasFile.ts";
import type { SizeSource } from "./sizeSource.ts";
import { StatefulSet } from "./statefulSet.ts";

/** Settings that map the desired ensemble size to a member list. */
export interface Scaling {
  readonly ensemble: EnsembleConfig;
  readonly configFile: string;
  readonly source: SizeSource;
  /** Returns the `server.N` entry for the container with the given server ID. */
  readonly serverOf: (sid: bigint) => QuorumServer;
}

/**
 * Reads the scaling settings from the environment. Throws a ZabraError if they are invalid or unsafe to
 * combine with the settings in zoo.cfg.
 */
export function readScaling({ ensemble, disk, auth }: ServerConfig, env: Environment): Scaling {
  const pattern = env["ZABRA_MEMBER_ADDRESS"] ?? "";
  if (!/\{(id|ordinal)\}/.test(pattern))
    throw new ZabraError(
      `ZABRA_MEMBER_ADDRESS=${pattern} is the same for all servers`,
      "write {id} for the number of a server, or {ordinal} for that of its pod: zoo{id}:2888:3888;2181",
    );
  const serverOf = (sid: bigint): QuorumServer =>
    parseQuorumServer(sid, pattern.replaceAll("{id}", `${sid}`).replaceAll("{ordinal}", `${sid - 1n}`));
  if (!serverOf(1n).isParticipant)
    throw new ZabraError(`ZABRA_MEMBER_ADDRESS=${pattern} gives no server a vote`, "remove :observer");
  const configFile = ensemble?.configFile ?? null;
  if (
    configFile === null ||
    ensemble?.reconfigEnabled !== true ||
    ensemble.votersMin > 1 ||
    disk.dbAutocreate
  )
    throw new ZabraError(
      "ZABRA_MEMBER_ADDRESS is set, and the configuration is not that of an ensemble that grows and shrinks",
      "write lines server.N, reconfigEnabled=true, standaloneEnabled=false and db.autocreate=false into zoo.cfg",
    );
  if (ensemble.config.hierarchy !== null)
    throw new ZabraError("ZABRA_MEMBER_ADDRESS cannot be combined with group.N and weight.N", "remove it");
  if (auth.skipAcl)
    throw new ZabraError(
      "ZABRA_MEMBER_ADDRESS is set, and with skipACL=yes every client could change the members",
      "remove one of them",
    );
  return { ensemble, configFile, source: sourceOf(env), serverOf };
}

function sourceOf(env: Environment): SizeSource {
  const { ZABRA_STATEFULSET: set = "", ZABRA_REPLICAS_FILE: file = "", ZOO_SERVERS: first = "" } = env;
  if ((set === "") === (file === ""))
    throw new ZabraError(
      "ZABRA_MEMBER_ADDRESS needs one place that tells the number of servers",
      "set either ZABRA_STATEFULSET or ZABRA_REPLICAS_FILE",
    );
  const firstCount = first.match(/\bserver\./g)?.length ?? 1;
  if (set === "") return new ReplicasFile(file, firstCount);
  if (!/^[a-z0-9][a-z0-9.-]*$/.test(set))
    throw new ZabraError(
      `ZABRA_STATEFULSET=${set} is no name in Kubernetes`,
      "write that of the StatefulSet",
    );
  return new StatefulSet(set, env, firstCount);
}
