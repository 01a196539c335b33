import type { ReconfigRequest } from "../../protocol/records/client.ts";
import { parseHex } from "../../protocol/zxidAndHex.ts";
import { decodeUtf8 } from "../core/auth/utf8AndLatin1.ts";
import { checkOptions, type OptionRule, type OptionRules } from "../util/optionValidation.ts";

/** Path of the ensemble configuration znode. The chroot does not apply to it. */
export const configPath = "/zookeeper/config";

/** The members of an ensemble. */
export interface EnsembleConfig {
  /** One line for each member, as in zoo.cfg: `server.1=10.0.0.1:2888:3888:participant;0.0.0.0:2181`. */
  readonly servers: readonly string[];
  /** The configuration version, which increases with each reconfiguration. */
  readonly version: bigint;
}

/** A membership change: either the joining and leaving servers, or the complete new membership. */
export interface ReconfigureOptions {
  /** Servers to add, in the format of `EnsembleConfig.servers`. */
  readonly join?: readonly string[];
  /** IDs of the servers to remove. */
  readonly leave?: readonly number[];
  /** The complete new membership, one line per server. */
  readonly members?: readonly string[];
  /** Expected configuration version. The change fails with a `BadVersionError` on a mismatch. */
  readonly version?: bigint;
}

const serverLinesRule: OptionRule = {
  isValid: (value) => Array.isArray(value) && value.every((line) => typeof line === "string"),
  write: 'an array such as ["server.4=10.0.0.4:2888:3888;2181"]',
};

const reconfigureRules: OptionRules<ReconfigureOptions> = {
  join: serverLinesRule,
  leave: {
    isValid: (value) => Array.isArray(value) && value.every((id) => /^\d+$/.test(String(id))),
    write: "an array of IDs, such as [3]",
  },
  members: serverLinesRule,
  version: {
    isValid: (value) => typeof value === "bigint" && BigInt.asIntN(64, value) === value,
    write: "the bigint version returned by getConfig",
  },
};

/** Builds the reconfig request. On invalid input, throws a TypeError that describes the expected value. */
export function encodeReconfigRequest(change: ReconfigureOptions): ReconfigRequest {
  checkOptions("reconfigure", change, reconfigureRules, []);
  const { join, leave, members, version = -1n } = change;
  const isIncremental = join !== undefined || leave !== undefined;
  // Reject `members` combined with `join` or `leave`, because the servers would silently ignore `members`.
  if (isIncremental === (members !== undefined))
    throw new TypeError(
      `reconfigure requires either join/leave or members${isIncremental ? ", not both" : ""}`,
    );
  return {
    joiningServers: join?.join(",") ?? null,
    leavingServers: leave?.join(",") ?? null,
    newMembers: members?.join(",") ?? null,
    curConfigId: version,
  };
}

/** Parses the data of the configuration znode, which is empty on a standalone server. */
export function parseEnsembleConfig(data: Uint8Array | null): EnsembleConfig {
  const lines = decodeUtf8(data ?? new Uint8Array(0)).split("\n");
  const versionLine = lines.find((line) => line.startsWith("version="));
  return {
    servers: lines.filter((line) => line.startsWith("server.")),
    version: parseHex(versionLine?.slice("version=".length) ?? "") ?? 0n,
  };
}
