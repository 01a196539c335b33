import { Ensemble } from "../../../harness/ensemble.ts";
import { getHostAddress, SimulatedHosts } from "../../../harness/networkNamespaces.ts";
import type { Settings } from "../../../harness/server.ts";
import type { RowSpec } from "../rowTypes.ts";
import { Machine } from "./machine.ts";
import { getMemberName, NameServer } from "./nameServer.ts";
import { PeerRelay, relayHost } from "./peerRelay.ts";

/** A short tickTime keeps matrix rows fast. A low snapCount causes frequent snapshots and log rotations. */
const defaultSettings = { tickTime: "200", initLimit: "25", syncLimit: "8", snapCount: "1500" };

/** Setup that a fault or an injected bug requires before the members start. */
export interface ClusterOptions {
  /** zoo.cfg settings. */
  readonly settings?: Settings;
  /** Whether traffic between members goes through the relay. */
  readonly isRelayed?: boolean;
  /** Whether the disks track synced data, which is required to simulate a power loss. */
  readonly canLosePower?: boolean;
  /** Whether the members address each other by names that `nameServer` resolves. */
  readonly hasDns?: boolean;
  /** Number of additional machines, which are neither started nor listed in zoo.cfg. */
  readonly spareCount?: number;
  /** Returns a member's own zoo.cfg settings, and creates the files that they name. */
  readonly prepareMember?: (member: Machine) => Settings;
}

/** The ensemble for one row. Each member runs on its own simulated host. */
export class Cluster extends Ensemble<Machine> {
  readonly hosts: SimulatedHosts;
  readonly relay = new PeerRelay();
  readonly nameServer = new NameServer();
  readonly spares: readonly Machine[];
  readonly #hasDns: boolean;

  constructor(
    { servers, size, seed }: RowSpec,
    dir: string,
    preloadLibrary: string,
    {
      settings,
      isRelayed = false,
      canLosePower = false,
      hasDns = false,
      spareCount = 0,
      prepareMember,
    }: ClusterOptions,
  ) {
    const sids = Array.from({ length: size + spareCount }, (_, i) => i + 1);
    const hosts = new SimulatedHosts(sids);
    const getDirectHostname = hasDns ? getMemberName : getHostAddress;
    super({
      dir,
      hosts,
      getHostname: isRelayed ? () => relayHost : getDirectHostname,
      shouldListClientAddresses: true,
      settings: { ...defaultSettings, quorumListenOnAllIPs: isRelayed, ...settings },
    });
    this.hosts = hosts;
    for (const sid of sids) {
      // In a mixed ensemble, the seed determines which implementation has the majority.
      const kind = servers === "mixed" ? ["apache", "zabra"][(sid + seed) % 2] : servers;
      this.members.push(new Machine(this, sid, kind, preloadLibrary));
    }
    for (const { disk } of this.members) disk.set("keepsSynced", Number(canLosePower));
    for (const member of this.members) Object.assign(member.settings, prepareMember?.(member));
    this.spares = this.members.splice(size);
    this.#hasDns = hasDns;
  }

  /** Connects the hosts to the clients and the relay, and starts the members. */
  async boot(): Promise<void> {
    for (const { sid, host, hostname, port, quorumPort, electionPort } of [...this.members, ...this.spares]) {
      await this.hosts.forwardPort(port, sid);
      if (hostname === relayHost)
        for (const peerPort of [quorumPort, electionPort]) await this.relay.open(peerPort, host);
    }
    if (this.#hasDns) await this.nameServer.start(this.members, this.dir);
    await this.start();
  }
}
