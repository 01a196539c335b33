import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { waitFor } from "../../test/harness/poll.ts";
import { getHostAddress, type SimulatedHosts } from "./networkNamespaces.ts";
import { allocatePorts, Server, type Mode, type Ports, type ServerOptions, type Settings } from "./server.ts";

export type Role = "participant" | "observer";

/** Options for all members. Each member's directory is `<dir>/<sid>`. */
export interface EnsembleOptions extends ServerOptions {
  readonly observerIds?: readonly number[];
  /** Runs each member on the host with its ID, and forwards its client port from the loopback interface. */
  readonly hosts?: SimulatedHosts | undefined;
  /** Returns the name by which peers address a member. Defaults to the member's IP address. */
  readonly getHostname?: (sid: number) => string;
  /** Whether the `server.N` lines include client addresses even without `reconfigEnabled`. */
  readonly shouldListClientAddresses?: boolean;
}

/** A server of an ensemble. Changes to its fields take effect in the server lines that are formatted later. */
export class Member extends Server {
  readonly sid: number;
  /** The member's IP address. */
  readonly host: string;
  /** The name by which peers address the member. */
  readonly hostname: string;
  quorumPort: number;
  electionPort: number;
  /** Addresses in other networks, for `multiAddress.enabled`. */
  readonly extraAddresses: Pick<Member, "hostname" | "quorumPort" | "electionPort">[] = [];
  role: Role;
  /** The TLS client port in the server line, which ZooKeeper supports from 3.10. */
  securePort: number | null = null;
  readonly #ensemble: Ensemble;

  constructor(
    ensemble: Ensemble,
    sid: number,
    kind: string,
    ports: Ports,
    dir = join(ensemble.dir, `${sid}`),
  ) {
    const { options } = ensemble;
    const host = options.hosts === undefined ? "127.0.0.1" : getHostAddress(sid);
    super(kind, ports, {
      ...options,
      dir,
      prefix: [...(options.hosts?.getCommandPrefix(sid) ?? []), ...(options.prefix ?? [])],
      settings: { tickTime: 500, initLimit: 20, syncLimit: 8, clientPortAddress: host, ...options.settings },
    });
    this.sid = sid;
    this.host = host;
    this.hostname = options.getHostname?.(sid) ?? host;
    this.quorumPort = ports.quorumPort;
    this.electionPort = ports.electionPort;
    this.role = options.observerIds?.includes(sid) ? "observer" : "participant";
    this.#ensemble = ensemble;
  }

  /** The part of the server line with the quorum and election addresses. */
  get peerAddress(): string {
    return [this, ...this.extraAddresses]
      .map(({ hostname, quorumPort, electionPort }) => `${hostname}:${quorumPort}:${electionPort}`)
      .join("|");
  }

  /** Returns the complete `server.N=…` line, as in a reconfiguration and in /zookeeper/config. */
  formatServerLine(role = this.role): string {
    const ports = this.securePort === null ? [this.port] : [this.port, this.securePort];
    const clientAddresses = ports.map((port) => `${this.settings["clientPortAddress"]}:${port}`);
    return `server.${this.sid}=${this.peerAddress}:${role};${clientAddresses.join(";")}`;
  }

  /** Writes myid, and a zoo.cfg that lists `peers`. */
  override configure(overrides: Settings = {}, peers: readonly Member[] = this.#ensemble.members): void {
    const isComplete =
      this.#ensemble.options.shouldListClientAddresses ?? String(this.settings["reconfigEnabled"]) === "true";
    const entries = peers.map((peer) =>
      isComplete
        ? peer.formatServerLine().split("=")
        : [`server.${peer.sid}`, `${peer.peerAddress}${peer.role === "observer" ? ":observer" : ""}`],
    );
    writeFileSync(join(this.dataDir, "myid"), String(this.sid));
    super.configure({ ...Object.fromEntries(entries), ...overrides });
  }

  /** Returns the epoch of the last leader that the member synchronized with. Each election advances it. */
  readEpoch(): number {
    return Number(readFileSync(join(String(this.settings["dataDir"]), "version-2/currentEpoch"), "utf8"));
  }

  /** A member that has fallen back to standalone mode is not serving its ensemble. */
  override async isServing(): Promise<boolean> {
    return ["leader", "follower", "observer"].includes(await this.getMode());
  }
}

/** Servers that list each other in zoo.cfg. A method that takes `targets` defaults to all members. */
export class Ensemble<M extends Member = Member> {
  readonly dir: string;
  readonly options: EnsembleOptions;
  readonly members: M[] = [];

  constructor(options: EnsembleOptions = {}) {
    this.dir = options.dir ?? mkdtempSync(join(tmpdir(), "zabra-ensemble-"));
    this.options = options;
  }

  /** Creates one member per kind, with IDs from 1, without launching any. */
  static async create(kinds: readonly string[], options?: EnsembleOptions): Promise<Ensemble> {
    const ensemble = new Ensemble(options);
    for (const [i, kind] of kinds.entries()) ensemble.members.push(await ensemble.createMember(i + 1, kind));
    return ensemble;
  }

  /** Creates a server with the ensemble's options. Add it to `members` when it joins. */
  async createMember(sid: number, kind: string, dir?: string): Promise<Member> {
    const member = new Member(this, sid, kind, await allocatePorts(), dir);
    await this.options.hosts?.forwardPort(member.port, sid);
    return member;
  }

  get voters(): M[] {
    return this.members.filter(({ role }) => role === "participant");
  }

  getConnectString(host = "127.0.0.1"): string {
    return this.members.map(({ port }) => `${host}:${port}`).join();
  }

  getMembersExcept(...excludedMembers: readonly M[]): M[] {
    return this.members.filter((member) => !excludedMembers.includes(member));
  }

  async launch(targets: readonly M[] = this.members): Promise<void> {
    await Promise.all(targets.map((member) => member.launch()));
  }

  async start(targets: readonly M[] = this.members): Promise<void> {
    await this.launch(targets);
    await this.waitUntilServing(targets);
  }

  async waitUntilServing(targets: readonly M[] = this.members): Promise<void> {
    await Promise.all(targets.map((member) => member.waitUntilServing()));
  }

  async areAllServing(targets: readonly M[] = this.members): Promise<boolean> {
    return (await Promise.all(targets.map((member) => member.isServing()))).every(Boolean);
  }

  /** Returns the current roles, without waiting for an election. */
  async getRoles(targets: readonly M[] = this.members): Promise<{ leader: M | undefined; followers: M[] }> {
    const modes = await Promise.all(targets.map((member) => member.getMode()));
    const select = (mode: Mode): M[] => targets.filter((_, i) => modes[i] === mode);
    return { leader: select("leader").at(0), followers: select("follower") };
  }

  /** Returns the current leader, and throws if there is none. */
  async getLeader(): Promise<M> {
    const { leader } = await this.getRoles();
    if (leader === undefined) throw new Error("the ensemble has no leader");
    return leader;
  }

  waitForLeader(targets: readonly M[] = this.members): Promise<M> {
    return this.#waitFor("a leader", targets, async () => (await this.getRoles(targets)).leader);
  }

  waitForFollower(): Promise<M> {
    return this.#waitFor("a follower", this.members, async () => (await this.getRoles()).followers.at(0));
  }

  /** Waits until one of the given voters leads and all others follow, and returns the leader. */
  waitUntilFormed(voters: readonly M[] = this.voters): Promise<M> {
    return this.#waitFor("a leader that all others follow", voters, async () => {
      const { leader, followers } = await this.getRoles(voters);
      return followers.length === voters.length - 1 ? leader : undefined;
    });
  }

  #waitFor(description: string, targets: readonly M[], find: () => Promise<M | undefined>): Promise<M> {
    const sids = targets.map(({ sid }) => sid).join(", ");
    return waitFor(`servers ${sids} include ${description}`, find, { timeoutMs: 90_000, intervalMs: 20 });
  }

  async stop(targets: readonly M[] = this.members): Promise<void> {
    await Promise.all(targets.map((member) => member.stop()));
  }

  async kill(targets: readonly M[] = this.members): Promise<void> {
    await Promise.all(targets.map((member) => member.kill()));
  }

  /** Kills all members and removes the directory. */
  async destroy(): Promise<void> {
    await this.kill();
    rmSync(this.dir, { recursive: true, force: true });
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.destroy();
  }
}
