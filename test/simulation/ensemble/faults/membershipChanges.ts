import { OpCode } from "../../../../protocol/opcodes.ts";
import { ReconfigRequest } from "../../../../protocol/records/client.ts";
import { QuorumConfig } from "../../../../src/core/quorum/quorumConfig.ts";
import type { SeededRandom } from "../../random.ts";
import type { SimulatedProcess } from "../simulatedProcess.ts";
import type { StoredConfigs } from "../storedConfigs.ts";

type Role = "participant" | "observer";

/** The servers of a run, as changes of their roles need them. */
export interface MembershipHost {
  readonly sids: readonly bigint[];
  process(sid: bigint): SimulatedProcess | null;
  /** Who leads; anybody where nobody does. */
  leaderSid(): bigint;
  /** Of all that has been proposed. */
  newestZxid(): bigint;
  /** May send the request through a client, as the super user. Returns whether it has. */
  sendAsOperator(request: ReconfigRequest): boolean;
  /** What a server has on disk of configurations. */
  storedConfigs(sid: bigint): StoredConfigs | null;
}

/** More than a leader can have proposed behind what it has committed. */
const furtherProposals = 10_000n;

/** Reconfigurations of a run's ensemble: proposed to its leader, or left behind on disk by a fall of all. */
export class MembershipChanges {
  readonly #host: MembershipHost;

  constructor(host: MembershipHost) {
    this.#host = host;
  }

  /** Asks the leader for another configuration; `change` answers null where it does not fit the present one. */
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
    // The request has no connection, and so no login. It counts as a super user's.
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

  /** Lines of some servers in some roles, of which two vote at least. */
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

  /** Servers that neither the newest committed configuration names nor one that was proposed since, on whatever disk. */
  strangers(): bigint[] {
    const stored = this.#stored();
    const { version: since } = newestOf(stored.map(({ committed }) => committed));
    const known = stored.flatMap(({ committed, lastSeen }) => [committed, lastSeen ?? committed]);
    const recent = known.filter(({ version }) => version >= since);
    return this.#host.sids.filter((sid) => recent.every(({ servers }) => !servers.has(sid)));
  }

  /** What the file of a server names that is to join: the present members and itself. Null: there is no version yet. */
  configOfJoiner(sid: bigint): QuorumConfig | null {
    const { servers, version } = newestOf(this.#stored().map(({ committed }) => committed));
    if (version === 0n) return null;
    const own = QuorumConfig.fromText(this.line(sid, "participant"));
    return new QuorumConfig([...servers.values(), ...own.servers.values()], 0n);
  }

  /**
   * Leaves a proposed configuration on the disks of some servers that are down, or of all; null where one is there already.
   * Whoever proposed it fell before it was in any log.
   */
  leavePending(random: SeededRandom, isEverywhere: boolean): QuorumConfig | null {
    const stored = this.#stored();
    const { version } = newestOf(stored.map(({ committed }) => committed));
    const isOpen = stored.some(({ lastSeen }) => lastSeen !== null && lastSeen.version > version);
    if (isOpen || version === 0n) return null;
    // Two configurations never have one version, also where nothing was proposed after the last one left behind.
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
