import { Machines } from "../../ensemble/namespaces.ts";
import type { RowOrder } from "../rowForm.ts";
import { until } from "../waiting.ts";
import { Member } from "./member.ts";
import { PeerRelay, relayHost } from "./peerRelay.ts";

/** A short tickTime keeps rows fast. A low snapCount causes frequent snapshots and log rollovers. */
const usualKeys = { tickTime: "200", initLimit: "25", syncLimit: "8", snapCount: "1500" };

/** Setup that a fault or an injected bug requires before the members start. */
export interface Setup {
  /** zoo.cfg settings. */
  readonly keys?: Readonly<Record<string, string>>;
  /** Whether traffic between members goes through the relay. */
  readonly isRelayed?: boolean;
  /** Whether the disks track synced data, which is required to simulate a power loss. */
  readonly losesPower?: boolean;
}

/** The ensemble for one row. Each member runs on its own simulated host. */
export class Cluster {
  readonly members: readonly Member[];
  readonly machines: Machines;
  readonly relay = new PeerRelay();
  #isRelayed = false;

  constructor({ servers, size, seed }: RowOrder, folder: string, library: string) {
    const sids = Array.from({ length: size }, (_, i) => i + 1);
    // In a mixed ensemble, the seed determines which implementation has the majority.
    const kindOf = (sid: number): string =>
      servers === "mixed" ? ["apache", "zabra"][(sid + seed) % 2] : servers;
    this.machines = new Machines(sids);
    this.members = sids.map((sid) => new Member(folder, sid, kindOf(sid), this.machines, library));
  }

  async start({ keys, isRelayed = false, losesPower = false }: Setup): Promise<void> {
    this.#isRelayed = isRelayed;
    const lines = Object.fromEntries(this.members.map((each) => [`server.${each.sid}`, this.lineOf(each)]));
    for (const member of this.members) {
      const own = { clientPortAddress: member.host, quorumListenOnAllIPs: String(isRelayed) };
      await member.prepare({ ...usualKeys, ...lines, ...own, ...keys });
      await this.machines.forward(member.port, member.sid);
      if (isRelayed) for (const port of peerPortsOf(member)) await this.relay.open(port, member.host);
      member.disk.set("keepsSynced", Number(losesPower));
    }
    for (const member of this.members) await member.launch();
    await until("all members serve for the first time", () => this.allServe());
  }

  /** Returns the value of the member's `server.N` setting. */
  lineOf(member: Member, role = "participant"): string {
    const peers = [this.#isRelayed ? relayHost : member.host, ...peerPortsOf(member), role];
    return `${peers.join(":")};${member.host}:${member.port}`;
  }

  async allServe(members = this.members): Promise<boolean> {
    return (await Promise.all(members.map((member) => member.isServing()))).every(Boolean);
  }

  others(...some: readonly Member[]): Member[] {
    return this.members.filter((member) => !some.includes(member));
  }

  /** Waits until one of the given members is the leader, and returns that member. */
  leader(among = this.members): Promise<Member> {
    return until(`one of the servers ${among.map(({ sid }) => sid).join(", ")} leads`, async () => {
      const modes = await Promise.all(among.map((member) => member.mode()));
      return among.find((_, i) => modes[i] === "leader");
    });
  }
}

function peerPortsOf({ sid }: Member): number[] {
  return [2880 + sid, 3880 + sid];
}
