import { parseHex } from "../../protocol/longs.ts";
import type { ReconfigRequest } from "../../protocol/records/client.ts";
import { decodeUtf8 } from "../core/auth/charsets.ts";
import { checkOptions, type OptionKind, type OptionKinds } from "../core/optionKinds.ts";

/** Path of the ensemble configuration znode. The chroot does not apply to it. */
export const configPath = "/zookeeper/config";

/** The members of an ensemble. */
export interface EnsembleConfig {
  /** One line for each member, as in zoo.cfg: `server.1=10.0.0.1:2888:3888:participant;0.0.0.0:2181`. */
  readonly servers: readonly string[];
  /** Increases with each change. */
  readonly version: bigint;
}

/** A membership change: either the joining and leaving servers, or the complete new membership. */
export interface ReconfigureForm {
  /** Servers to add, in the format of `EnsembleConfig.servers`. */
  readonly join?: readonly string[];
  /** IDs of the servers to remove. */
  readonly leave?: readonly number[];
  /** The complete new membership, one line per server. */
  readonly members?: readonly string[];
  /** Expected configuration version. The change fails with a `BadVersionError` on a mismatch. */
  readonly version?: bigint;
}

const lines: OptionKind = {
  takes: (value) => Array.isArray(value) && value.every((line) => typeof line === "string"),
  write: 'a list of lines, such as ["server.4=10.0.0.4:2888:3888;2181"]',
};

const kinds: OptionKinds<ReconfigureForm> = {
  join: lines,
  leave: {
    takes: (value) => Array.isArray(value) && value.every((id) => /^\d+$/.test(String(id))),
    write: "a list of ids, such as [3]",
  },
  members: lines,
  version: {
    takes: (value) => typeof value === "bigint" && BigInt.asIntN(64, value) === value,
    write: "the version that getConfig answers, a bigint",
  },
};

/** Builds the reconfig request. On invalid input, throws a TypeError that describes the expected value. */
export function reconfigRequest(change: ReconfigureForm): ReconfigRequest {
  checkOptions("reconfigure", change, kinds, []);
  const { join, leave, members, version = -1n } = change;
  const isPartial = join !== undefined || leave !== undefined;
  // If both were given, the servers would ignore `members`.
  if (isPartial === (members !== undefined))
    throw new TypeError(
      `reconfigure takes either join and leave, or members${isPartial ? ", not both" : ""}`,
    );
  return {
    joiningServers: join?.join(",") ?? null,
    leavingServers: leave?.join(",") ?? null,
    newMembers: members?.join(",") ?? null,
    curConfigId: version,
  };
}

/** Parses the data of the configuration znode, which is empty on a standalone server. */
export function readConfig(data: Uint8Array | null): EnsembleConfig {
  const lines = decodeUtf8(data ?? new Uint8Array(0)).split("\n");
  const version = lines.find((line) => line.startsWith("version="));
  return {
    servers: lines.filter((line) => line.startsWith("server.")),
    version: parseHex(version?.slice("version=".length) ?? "") ?? 0n,
  };
}
