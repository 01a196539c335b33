import { inJavaMapOrder } from "../java/javaMapOrder.ts";
import { ZabraError } from "../zabraError.ts";
import { HierarchicalQuorum, type Hierarchy } from "./hierarchicalQuorum.ts";
import { parseQuorumServer, quorumServerText, type QuorumServer } from "./quorumServer.ts";
import { MajorityQuorum, type QuorumVerifier } from "./quorumVerifier.ts";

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

  readonly #bins: number;

  /**
   * Throws a ZabraError if the hierarchy is inconsistent with the servers.
   * @param bins Number of buckets in the HashMap that ZooKeeper would store the servers in. Determines the
   *   order of the lines in `text`.
   */
  constructor(
    servers: Iterable<QuorumServer>,
    version: bigint,
    hierarchy: Hierarchy | null = null,
    bins = 16,
  ) {
    this.#bins = bins;
    this.servers = new Map([...servers].map((server) => [server.sid, server]));
    this.version = version;
    const voters = [...this.servers.values()].filter(({ isParticipant }) => isParticipant);
    const sids = voters.map(({ sid }) => sid);
    this.votingMembers = new Set(sids);
    this.hierarchy = hierarchy === null ? null : withDefaultWeights(hierarchy, sids);
    this.#verifier =
      this.hierarchy === null ? new MajorityQuorum(sids) : new HierarchicalQuorum(sids, this.hierarchy);
    this.text = [...this.#lines(), `version=${BigInt.asUintN(64, version).toString(16)}`].join("\n");
  }

  /** Parses a configuration serialized by ZooKeeper or Zabra. Throws a ZabraError if it is invalid. */
  static fromText(text: string): QuorumConfig {
    const lines = text.split("\n").map((line) => line.trim());
    return QuorumConfig.fromEntries(
      lines.filter((line) => line !== "").map((line) => [keyOf(line), line.slice(keyOf(line).length + 1)]),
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
      if (key.startsWith("server.")) servers.push(parseQuorumServer(numberOf(key), value));
      else if (key.startsWith("group.")) addGroup(groupBySid, numberOf(key), value);
      else if (key.startsWith("weight.")) weightBySid.set(numberOf(key), integerOf(key, value));
      else if (key === "version") version = versionOf(value);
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
  weightOf(sid: bigint): number {
    return this.hierarchy === null ? 1 : Number(this.hierarchy.weightBySid.get(sid) ?? 0n);
  }

  containsQuorum(sids: ReadonlySet<bigint>): boolean {
    return this.#verifier.containsQuorum(sids);
  }

  /**
   * Returns whether ZooKeeper would consider the two quorum verifiers equal: they have either the same
   * version, or the same members, roles and quorums.
   */
  hasMembersOf(other: QuorumConfig): boolean {
    return this.version === other.version || this.fileText === other.fileText;
  }

  /**
   * The contents of a dynamic config file. Lines are sorted, and the version is omitted because it is part of
   * the file name.
   */
  get fileText(): string {
    return this.#lines().sort().join("\n");
  }

  #lines(): string[] {
    const lines = this.#ordered(this.servers, this.#bins).map(
      ([sid, server]) => `server.${sid}=${quorumServerText(server)}`,
    );
    if (this.hierarchy === null) return lines;
    const { groupBySid, weightBySid } = this.hierarchy;
    const sidsByGroup = new Map<bigint, bigint[]>();
    for (const [sid, group] of this.#ordered(groupBySid))
      sidsByGroup.set(group, [...(sidsByGroup.get(group) ?? []), sid]);
    for (const [group, sids] of this.#ordered(sidsByGroup)) lines.push(`group.${group}=${sids.join(":")}`);
    for (const [sid, weight] of this.#ordered(weightBySid)) lines.push(`weight.${sid}=${weight}`);
    return lines;
  }

  #ordered<V>(map: ReadonlyMap<bigint, V>, bins = 16): [bigint, V][] {
    const entries: [bigint, V][] = [];
    for (const key of inJavaMapOrder(map.keys(), "HashMap", 0, bins)) {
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
export function checkWeights(config: QuorumConfig): QuorumConfig {
  for (const [sid, weight] of config.hierarchy?.weightBySid ?? [])
    if (weight < 0n)
      throw new ZabraError(`weight.${sid} is negative, which allows two leaders`, "set it to 0 or more", {
        code: "MEMBERS",
        key: `weight.${sid}`,
      });
  if (config.hierarchy !== null && !config.containsQuorum(config.votingMembers))
    throw new ZabraError(
      "the voters have no weight, so no leader can be elected",
      "set weight.N to 1 or more for a voter",
      { code: "MEMBERS", key: `weight.${[...config.votingMembers].at(0)}` },
    );
  return config;
}

function withDefaultWeights({ groupBySid, weightBySid }: Hierarchy, voters: readonly bigint[]): Hierarchy {
  return { groupBySid, weightBySid: new Map([...voters.map((sid) => [sid, 1n] as const), ...weightBySid]) };
}

function addGroup(groupBySid: Map<bigint, bigint>, group: bigint, value: string): void {
  for (const word of value.split(":")) {
    const sid = integerOf(`group.${group}`, word);
    const other = groupBySid.get(sid);
    if (other !== undefined)
      throw new ZabraError(`server ${sid} is in group.${other} and in group.${group}`, "keep it in one", {
        code: "MEMBERS",
        key: `group.${group}`,
      });
    groupBySid.set(sid, group);
  }
}

function keyOf(line: string): string {
  const end = line.indexOf("=");
  if (end < 0) throw new ZabraError(`'${line}' is no line key=value`, "", { code: "MEMBERS" });
  return line.slice(0, end);
}

/** Returns the number after the dot. */
function numberOf(key: string): bigint {
  return integerOf(key, key.slice(key.indexOf(".") + 1));
}

function integerOf(key: string, text: string): bigint {
  if (!/^[+-]?\d{1,19}$/.test(text))
    throw new ZabraError(`${key}: '${text}' is no whole number`, "", { code: "MEMBERS", key });
  return BigInt.asIntN(64, BigInt(text.replace("+", "")));
}

function versionOf(text: string): bigint {
  if (!/^[0-9a-f]{1,16}$/i.test(text))
    throw new ZabraError(`version: '${text}' is no hexadecimal number`, "", { code: "MEMBERS" });
  return BigInt.asIntN(64, BigInt(`0x${text}`));
}

/** The ensemble state that a reconfiguration is validated against. */
export interface Ensemble {
  readonly committed: QuorumConfig;
  /** The latest proposed configuration. Equal to `committed` if no reconfiguration is in flight. */
  readonly lastSeen: QuorumConfig;
  /** Minimum number of voters in a configuration: 2, or 1 with standaloneEnabled=false. */
  readonly votersMin: number;
  /** Returns whether enough voters in `config` are connected and synced to form a quorum immediately. */
  isSynced(config: QuorumConfig): boolean;
}

/** Returns the host names and addresses of all servers in a configuration. */
export function hostsOf({ servers }: QuorumConfig): string[] {
  return [...servers.values()].flatMap(({ addresses }) => addresses.map(({ host }) => host));
}
