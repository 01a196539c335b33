import { ZabraError } from "../../../util/zabraError.ts";
import { sortInJavaMapOrder } from "../../jvm/iterationOrder.ts";
import { formatQuorumServer, parseQuorumServer, type QuorumServer } from "./quorumServer.ts";

/**
 * An ensemble configuration: its members, voters and quorums. It is serialized as text in election
 * notifications, NEWLEADER packets, the data of /zookeeper/config and reconfig transactions
 * (spec/peer.md#config-text):
 *
 *     server.1=host:2888:3888:participant;0.0.0.0:2181
 *     version=100000000
 */
export class QuorumConfig implements QuorumVerifier {
  readonly servers: ReadonlyMap<bigint, QuorumServer>;
  readonly votingMembers: ReadonlySet<bigint>;
  /**
   * The zxid of the reconfiguration that created this configuration, or 0 if it came from the config file.
   */
  readonly version: bigint;
  /** Groups and weights; null with majority quorums. */
  readonly hierarchy: Hierarchy | null;
  /** The configuration as ZooKeeper serializes it, with lines in the iteration order of its Java maps. */
  readonly text: string;
  readonly #verifier: QuorumVerifier;

  readonly #binCount: number;

  /**
   * Throws a ZabraError if the hierarchy is inconsistent with the servers.
   * @param binCount Number of buckets in the HashMap that ZooKeeper would store the servers in. Determines
   * the
   *   order of the lines in `text`.
   */
  constructor(
    servers: Iterable<QuorumServer>,
    version: bigint,
    hierarchy: Hierarchy | null = null,
    binCount = 16,
  ) {
    this.#binCount = binCount;
    this.servers = new Map([...servers].map((server) => [server.sid, server]));
    this.version = version;
    const voters = [...this.servers.values()].filter(({ isParticipant }) => isParticipant);
    const voterSids = voters.map(({ sid }) => sid);
    this.votingMembers = new Set(voterSids);
    this.hierarchy = hierarchy === null ? null : applyDefaultWeights(hierarchy, voterSids);
    this.#verifier =
      this.hierarchy === null
        ? new MajorityQuorum(voterSids)
        : new HierarchicalQuorum(voterSids, this.hierarchy);
    this.text = [...this.#formatLines(), `version=${BigInt.asUintN(64, version).toString(16)}`].join("\n");
  }

  /** Parses a configuration serialized by ZooKeeper or Zabra. Throws a ZabraError if it is invalid. */
  static fromText(text: string): QuorumConfig {
    const lines = text.split("\n").map((line) => line.trim());
    return QuorumConfig.fromEntries(
      lines
        .filter((line) => line !== "")
        .map((line) => [parseKey(line), line.slice(parseKey(line).length + 1)]),
    );
  }

  /**
   * Builds a configuration from the server.N, group.N, weight.N and version entries of a config file or a
   * serialized configuration. Other entries are ignored.
   */
  static fromEntries(entries: Iterable<readonly [key: string, value: string]>): QuorumConfig {
    const servers: QuorumServer[] = [];
    const groupBySid = new Map<bigint, bigint>();
    const weightBySid = new Map<bigint, bigint>();
    let version = 0n;
    for (const [key, value] of entries) {
      if (key.startsWith("server.")) servers.push(parseQuorumServer(parseKeySuffix(key), value));
      else if (key.startsWith("group.")) addGroup(groupBySid, parseKeySuffix(key), value);
      else if (key.startsWith("weight.")) weightBySid.set(parseKeySuffix(key), parseInteger(key, value));
      else if (key === "version") version = parseVersion(value);
    }
    const isHierarchical = groupBySid.size > 0 || weightBySid.size > 0;
    return new QuorumConfig(servers, version, isHierarchical ? { groupBySid, weightBySid } : null);
  }

  /** Returns a configuration with the same members and the given version. */
  withVersion(version: bigint): QuorumConfig {
    return new QuorumConfig(this.servers.values(), version, this.hierarchy);
  }

  /**
   * Returns a server's weight, which is always 1 with majority quorums. A server with weight 0 never becomes
   * leader.
   */
  getWeight(sid: bigint): number {
    return this.hierarchy === null ? 1 : Number(this.hierarchy.weightBySid.get(sid) ?? 0n);
  }

  containsQuorum(sids: ReadonlySet<bigint>): boolean {
    return this.#verifier.containsQuorum(sids);
  }

  /**
   * Returns whether ZooKeeper would consider the two quorum verifiers equal: they have either the same
   * version, or the same members, roles and quorums.
   */
  hasSameMembers(other: QuorumConfig): boolean {
    return this.version === other.version || this.fileText === other.fileText;
  }

  /**
   * The contents of a dynamic config file. Lines are sorted, and the version is omitted because it is part of
   * the file name.
   */
  get fileText(): string {
    return this.#formatLines().sort().join("\n");
  }

  #formatLines(): string[] {
    const lines = this.#sortEntries(this.servers, this.#binCount).map(
      ([sid, server]) => `server.${sid}=${formatQuorumServer(server)}`,
    );
    if (this.hierarchy === null) return lines;
    const { groupBySid, weightBySid } = this.hierarchy;
    const sidsByGroup = new Map<bigint, bigint[]>();
    for (const [sid, group] of this.#sortEntries(groupBySid))
      sidsByGroup.set(group, [...(sidsByGroup.get(group) ?? []), sid]);
    for (const [group, sids] of this.#sortEntries(sidsByGroup))
      lines.push(`group.${group}=${sids.join(":")}`);
    for (const [sid, weight] of this.#sortEntries(weightBySid)) lines.push(`weight.${sid}=${weight}`);
    return lines;
  }

  #sortEntries<V>(map: ReadonlyMap<bigint, V>, binCount = 16): [bigint, V][] {
    const entries: [bigint, V][] = [];
    for (const key of sortInJavaMapOrder(map.keys(), "HashMap", 0, binCount)) {
      const value = map.get(key);
      if (value !== undefined) entries.push([key, value]);
    }
    return entries;
  }
}

/**
 * Validates and returns an operator-supplied configuration. Throws a ZabraError if its weights allow two
 * disjoint quorums or no quorum at all.
 * DIFFERS: Apache ZooKeeper accepts both cases.
 */
export function validateWeights(config: QuorumConfig): QuorumConfig {
  for (const [sid, weight] of config.hierarchy?.weightBySid ?? [])
    if (weight < 0n)
      throw new ZabraError(
        `weight.${sid} is negative, which could allow two leaders at the same time`,
        "set it to 0 or greater",
        {
          code: "MEMBERS",
          key: `weight.${sid}`,
        },
      );
  if (config.hierarchy !== null && !config.containsQuorum(config.votingMembers))
    throw new ZabraError(
      "all voters have weight 0, so no leader can be elected",
      "set weight.N to 1 or greater for at least one voter",
      { code: "MEMBERS", key: `weight.${[...config.votingMembers].at(0)}` },
    );
  return config;
}

function applyDefaultWeights(
  { groupBySid, weightBySid }: Hierarchy,
  voterSids: readonly bigint[],
): Hierarchy {
  return {
    groupBySid,
    weightBySid: new Map([...voterSids.map((sid) => [sid, 1n] as const), ...weightBySid]),
  };
}

function addGroup(groupBySid: Map<bigint, bigint>, group: bigint, value: string): void {
  for (const sidText of value.split(":")) {
    const sid = parseInteger(`group.${group}`, sidText);
    const existingGroup = groupBySid.get(sid);
    if (existingGroup !== undefined)
      throw new ZabraError(
        `server ${sid} is in both group.${existingGroup} and group.${group}`,
        "list it in only one group",
        {
          code: "MEMBERS",
          key: `group.${group}`,
        },
      );
    groupBySid.set(sid, group);
  }
}

function parseKey(line: string): string {
  const end = line.indexOf("=");
  if (end < 0) throw new ZabraError(`'${line}' is not a key=value line`, "", { code: "MEMBERS" });
  return line.slice(0, end);
}

/** Returns the number after the dot in a key such as `server.1`. */
function parseKeySuffix(key: string): bigint {
  return parseInteger(key, key.slice(key.indexOf(".") + 1));
}

function parseInteger(key: string, text: string): bigint {
  if (!/^[+-]?\d{1,19}$/.test(text))
    throw new ZabraError(`${key}: '${text}' is not an integer`, "", { code: "MEMBERS", key });
  return BigInt.asIntN(64, BigInt(text.replace("+", "")));
}

function parseVersion(text: string): bigint {
  if (!/^[0-9a-f]{1,16}$/i.test(text))
    throw new ZabraError(`version: '${text}' is not a hexadecimal number`, "", { code: "MEMBERS" });
  return BigInt.asIntN(64, BigInt(`0x${text}`));
}

/** The ensemble state that a reconfiguration is validated against. */
export interface EnsembleState {
  readonly committed: QuorumConfig;
  /** The latest proposed configuration. Equal to `committed` if no reconfiguration is in flight. */
  readonly lastSeen: QuorumConfig;
  /** Minimum number of voters in a configuration: 2, or 1 with standaloneEnabled=false. */
  readonly minVoters: number;
  /** Returns whether enough voters in `config` are connected and synced to form a quorum immediately. */
  hasSyncedQuorum(config: QuorumConfig): boolean;
}

/** Returns the host names and addresses of all servers in a configuration. */
export function getHosts({ servers }: QuorumConfig): string[] {
  return [...servers.values()].flatMap(({ addresses }) => addresses.map(({ host }) => host));
}

/** Decides whether a set of servers is a quorum. */
export interface QuorumVerifier {
  readonly votingMembers: ReadonlySet<bigint>;
  containsQuorum(sids: ReadonlySet<bigint>): boolean;
}

/** Majority quorums: more than half of the voters. A standalone server's own vote or ack forms a quorum. */
export class MajorityQuorum implements QuorumVerifier {
  readonly votingMembers: ReadonlySet<bigint>;
  readonly #half: number;

  constructor(votingMembers: Iterable<bigint>) {
    this.votingMembers = new Set(votingMembers);
    this.#half = this.votingMembers.size / 2;
  }

  containsQuorum(sids: ReadonlySet<bigint>): boolean {
    let count = 0;
    for (const sid of sids) if (this.votingMembers.has(sid)) count++;
    return count > this.#half;
  }
}

/**
 * Requires a quorum in both the old and the new configuration. Used while a reconfiguration is in progress.
 */
export class JointQuorum implements QuorumVerifier {
  readonly votingMembers: ReadonlySet<bigint>;
  readonly #oldQuorum: QuorumVerifier;
  readonly #newQuorum: QuorumVerifier;

  constructor(oldQuorum: QuorumVerifier, newQuorum: QuorumVerifier) {
    this.#oldQuorum = oldQuorum;
    this.#newQuorum = newQuorum;
    this.votingMembers = new Set([...oldQuorum.votingMembers, ...newQuorum.votingMembers]);
  }

  containsQuorum(sids: ReadonlySet<bigint>): boolean {
    return this.#oldQuorum.containsQuorum(sids) && this.#newQuorum.containsQuorum(sids);
  }
}

/** Groups of servers, and the weight of each server's vote. */
export interface Hierarchy {
  readonly groupBySid: ReadonlyMap<bigint, bigint>;
  /** Weights of all voters and of any other server that has a weight.N entry. */
  readonly weightBySid: ReadonlyMap<bigint, bigint>;
}

/**
 * Hierarchical quorums: a quorum needs a weighted majority in more than half of the groups, ignoring groups
 * with zero weight. As in ZooKeeper (QuorumHierarchical), the majority in a group with total weight 3 is 2.
 */
export class HierarchicalQuorum implements QuorumVerifier {
  readonly votingMembers: ReadonlySet<bigint>;
  readonly #hierarchy: Hierarchy;
  readonly #weightByGroup = new Map<bigint, bigint>();
  readonly #requiredGroupCount: number;

  constructor(votingMembers: Iterable<bigint>, hierarchy: Hierarchy) {
    this.votingMembers = new Set(votingMembers);
    this.#hierarchy = hierarchy;
    for (const sid of this.votingMembers)
      if (!hierarchy.groupBySid.has(sid))
        throw new ZabraError(
          `server.${sid} does not belong to any group`,
          "add it to exactly one group.N entry",
          {
            code: "MEMBERS",
            key: `server.${sid}`,
          },
        );
    for (const [sid, group] of hierarchy.groupBySid) {
      const weight = hierarchy.weightBySid.get(sid);
      if (weight === undefined)
        throw new ZabraError(
          `group.${group} includes server ${sid}, which is not a voter`,
          "remove it from the group",
          {
            code: "MEMBERS",
            key: `group.${group}`,
          },
        );
      this.#weightByGroup.set(group, (this.#weightByGroup.get(group) ?? 0n) + weight);
    }
    const weightedGroupCount = [...this.#weightByGroup.values()].filter((weight) => weight !== 0n).length;
    this.#requiredGroupCount = Math.floor(weightedGroupCount / 2) + 1;
  }

  containsQuorum(sids: ReadonlySet<bigint>): boolean {
    const presentWeightByGroup = new Map<bigint, bigint>();
    for (const sid of sids) {
      const group = this.#hierarchy.groupBySid.get(sid);
      if (group === undefined || !this.votingMembers.has(sid)) continue;
      const weight = this.#hierarchy.weightBySid.get(sid) ?? 0n;
      presentWeightByGroup.set(group, (presentWeightByGroup.get(group) ?? 0n) + weight);
    }
    let majorityGroupCount = 0;
    for (const [group, weight] of presentWeightByGroup)
      if (weight > (this.#weightByGroup.get(group) ?? 0n) / 2n) majorityGroupCount++;
    return majorityGroupCount >= this.#requiredGroupCount;
  }
}
