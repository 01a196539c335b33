import { SimulatedHosts } from "../../../harness/networkNamespaces.ts";
import type { RowSpec } from "../rowTypes.ts";
import { waitUntil } from "../timeouts.ts";
import { Member } from "./member.ts";
import { PeerRelay, relayHost } from "./peerRelay.ts";

/** A short tickTime keeps matrix rows fast. A low snapCount causes frequent snapshots and log rotations. */
const defaultSettings = { tickTime: "200", initLimit: "25", syncLimit: "8", snapCount: "1500" };

/** Setup that a fault or an injected bug requires before the members start. */
export interface ClusterOptions {
  /** zoo.cfg settings. */
  readonly settings?: Readonly<Record<string, string>>;
  /** Whether traffic between members goes through the relay. */
  readonly isRelayed?: boolean;
  /** Whether the disks track synced data, which is required to simulate a power loss. */
  readonly canLosePower?: boolean;
}

/** The ensemble for one row. Each member runs on its own simulated host. */
export class Cluster {
  readonly members: readonly Member[];
  readonly hosts: SimulatedHosts;
  readonly relay = new PeerRelay();
  #isRelayed = false;

  constructor({ servers, size, seed }: RowSpec, dir: string, preloadLibrary: string) {
    const sids = Array.from({ length: size }, (_, i) => i + 1);
    // In a mixed ensemble, the seed determines which implementation has the majority.
    const getKind = (sid: number): string =>
      servers === "mixed" ? ["apache", "zabra"][(sid + seed) % 2] : servers;
    this.hosts = new SimulatedHosts(sids);
    this.members = sids.map((sid) => new Member(dir, sid, getKind(sid), this.hosts, preloadLibrary));
  }

  async start({ settings, isRelayed = false, canLosePower = false }: ClusterOptions): Promise<void> {
    this.#isRelayed = isRelayed;
    const serverSettings = Object.fromEntries(
      this.members.map((peer) => [`server.${peer.sid}`, this.formatServerSpec(peer)]),
    );
    for (const member of this.members) {
      const memberSettings = { clientPortAddress: member.host, quorumListenOnAllIPs: String(isRelayed) };
      await member.prepare({ ...defaultSettings, ...serverSettings, ...memberSettings, ...settings });
      await this.hosts.forwardPort(member.port, member.sid);
      if (isRelayed) for (const port of getPeerPorts(member)) await this.relay.open(port, member.host);
      member.disk.set("keepsSynced", Number(canLosePower));
    }
    for (const member of this.members) await member.launch();
    await waitUntil("all members start serving", () => this.areAllServing());
  }

  /** Returns the value of the member's `server.N` setting. */
  formatServerSpec(member: Member, role = "participant"): string {
    const fields = [this.#isRelayed ? relayHost : member.host, ...getPeerPorts(member), role];
    return `${fields.join(":")};${member.host}:${member.port}`;
  }

  async areAllServing(members = this.members): Promise<boolean> {
    return (await Promise.all(members.map((member) => member.isServing()))).every(Boolean);
  }

  getMembersExcept(...excludedMembers: readonly Member[]): Member[] {
    return this.members.filter((member) => !excludedMembers.includes(member));
  }

  /** Waits until one of the given members is the leader, and returns that member. */
  waitForLeader(candidates = this.members): Promise<Member> {
    return waitUntil(
      `one of servers ${candidates.map(({ sid }) => sid).join(", ")} becomes the leader`,
      async () => {
        const modes = await Promise.all(candidates.map((member) => member.getMode()));
        return candidates.find((_, i) => modes[i] === "leader");
      },
    );
  }
}

function getPeerPorts({ sid }: Member): number[] {
  return [2880 + sid, 3880 + sid];
}
