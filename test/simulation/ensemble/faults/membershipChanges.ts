import { OpCode } from "../../../../protocol/opcodes.ts";
import { ReconfigRequest } from "../../../../protocol/records/client.ts";
import { QuorumConfig } from "../../../../src/core/quorum/quorumConfig.ts";
import type { SeededRandom } from "../../random.ts";
import type { SimulatedProcess } from "../simulatedProcess.ts";
import type { StoredConfigs } from "../storedConfigs.ts";

type Role = "participant" | "observer";

/** The parts of a simulation run that membership changes depend on. */
export interface MembershipHost {
  readonly sids: readonly bigint[];
  process(sid: bigint): SimulatedProcess | null;
  /** Returns the ID of the leader, or of a random server if there is no leader. */
  leaderSid(): bigint;
  /** Returns the highest zxid proposed so far. */
  newestZxid(): bigint;
  /** Optionally sends the request through a superuser client. Returns whether it was sent. */
  sendAsOperator(request: ReconfigRequest): boolean;
  /** Returns the configurations stored on a server's disk. */
  storedConfigs(sid: bigint): StoredConfigs | null;
}

/** Exceeds the number of proposals that a leader can have outstanding beyond its last commit. */
const furtherProposals = 10_000n;

/**
 * Injects reconfigurations, either by proposing them to the leader or by leaving them on disk as if all
 * servers had crashed.
 */
export class MembershipChanges {
  readonly #host: MembershipHost;

  constructor(host: MembershipHost) {
    this.#host = host;
  }

  /**
   * Requests a reconfiguration from the leader. `change` returns null if it does not apply to the current
   * configuration.
   */
  ask(change: (config: QuorumConfig) => Partial<ReconfigRequest> | null): void {
    const leader = this.#host.process(this.#host.leaderSid());
    const config = leader?.peer?.config;
    if (leader?.core?.role.kind !== "leader" || config === undefined) return;
    const asked = change(config);
    if (asked === null) return;
    const request = {
      joiningServers: null,
      leavingServers: null,
      newMembers: null,
      curConfigId: -1n,
      ...asked,
    };
    if (this.#host.sendAsOperator(request)) return;
    const body = ReconfigRequest.encode(request);
    // The request has no connection and therefore no credentials, so treat it as a superuser's request.
    const { access } = leader.core.options;
    Reflect.set(access, "allows", () => true);
    leader.input(() => leader.core?.leaderWrites?.propose(OpCode.reconfig, 0n, body, null));
    Reflect.deleteProperty(access, "allows");
  }

  line(sid: bigint, role: Role): string {
    return `server.${sid}=10.0.0.${sid}:2888:3888:${role};2181`;
  }

  leaves(config: QuorumConfig, sid: bigint): Partial<ReconfigRequest> | null {
    const others = [...config.votingMembers].filter((voter) => voter !== sid);
    return others.length < 1 ? null : { leavingServers: String(sid) };
  }

  /** Returns server lines for a random set of servers with random roles, including at least two voters. */
  anyMembers(random: SeededRandom): string[] {
    const votersMin = Math.min(2, this.#host.sids.length);
    for (;;) {
      const roles = this.#host.sids.map((sid) => [sid, random.below(4)] as const);
      if (roles.filter(([, role]) => role >= 2).length < votersMin) continue;
      return roles
        .filter(([, role]) => role > 0)
        .map(([sid, role]) => this.line(sid, role === 1 ? "observer" : "participant"));
    }
  }

  /**
   * Returns the servers that are in neither the newest committed configuration nor any later proposal on any
   * disk.
   */
  strangers(): bigint[] {
    const stored = this.#stored();
    const { version: since } = newestOf(stored.map(({ committed }) => committed));
    const known = stored.flatMap(({ committed, lastSeen }) => [committed, lastSeen ?? committed]);
    const recent = known.filter(({ version }) => version >= since);
    return this.#host.sids.filter((sid) => recent.every(({ servers }) => !servers.has(sid)));
  }

  /**
   * Returns the initial configuration for a joining server: the current members plus itself. Returns null if
   * no configuration has a version yet.
   */
  configOfJoiner(sid: bigint): QuorumConfig | null {
    const { servers, version } = newestOf(this.#stored().map(({ committed }) => committed));
    if (version === 0n) return null;
    const own = QuorumConfig.fromText(this.line(sid, "participant"));
    return new QuorumConfig([...servers.values(), ...own.servers.values()], 0n);
  }

  /**
   * Writes a proposed configuration to the disks of some or all stopped servers, as if the proposer had
   * crashed before the proposal reached any log. Returns null if a proposal is already pending.
   */
  leavePending(random: SeededRandom, isEverywhere: boolean): QuorumConfig | null {
    const stored = this.#stored();
    const { version } = newestOf(stored.map(({ committed }) => committed));
    const isOpen = stored.some(({ lastSeen }) => lastSeen !== null && lastSeen.version > version);
    if (isOpen || version === 0n) return null;
    // Versions must be unique, even if nothing has been proposed since the last injected configuration.
    const newest = this.#host.newestZxid();
    const zxid = (newest > version ? newest : version) + furtherProposals;
    const lines = [...this.anyMembers(random), `version=${zxid.toString(16)}`];
    const proposed = QuorumConfig.fromText(lines.join("\n"));
    for (const configs of stored) if (isEverywhere || random.chance(0.5)) configs.saveProposed(proposed);
    return proposed;
  }

  #stored(): StoredConfigs[] {
    return this.#host.sids.flatMap((sid) => this.#host.storedConfigs(sid) ?? []);
  }
}

function newestOf(configs: readonly QuorumConfig[]): QuorumConfig {
  return configs.reduce((newest, config) => (config.version > newest.version ? config : newest));
}
