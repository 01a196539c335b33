import { dirname } from "node:path";
import { PeerState, type Notification } from "../../../protocol/records/election.ts";
import type { PeerData } from "../../core/peer/peerData.ts";
import { PeerDisk } from "../../core/peer/peerDisk.ts";
import type { PeerOptions } from "../../core/peer/peerOptions.ts";
import type { ElectionNetwork, RoleDoor } from "../../core/peer/peerPorts.ts";
import { QuorumPeer } from "../../core/peer/quorumPeer.ts";
import type { ConfigFiles } from "../../core/peer/storedConfigs.ts";
import type { QuorumConfig } from "../../core/quorum/quorumConfig.ts";
import type { ServerAddress } from "../../core/quorum/quorumServer.ts";
import type { ZooKeeperServer } from "../../core/server/zooKeeperServer.ts";
import type { FileSystem } from "../../core/storage/fileSystem.ts";
import type { Storage } from "../../core/storage/storage.ts";
import { DynamicFiles } from "../config/dynamicFiles.ts";
import type { Restored } from "../disk/liveData.ts";
import { electionRefusal } from "../net/listenRefusal.ts";
import { setImmediate, steadyMs } from "../../node/realTime.ts";
import { UnidentifiedCallers } from "./unidentifiedCallers.ts";
import { ElectionConnections, type ElectionConnectionsHost } from "./electionConnections.ts";
import { LeaderConnection } from "./leaderConnection.ts";
import { LearnersPort } from "./learnersPort.ts";
import type { MemberHost, MemberInputs, MemberOptions } from "./memberHost.ts";
import { askOracleFile } from "./oracleFile.ts";
import type { DialTarget } from "./peerTransport.ts";
import { RestoreViaLeader } from "./restoreViaLeader.ts";

/** Access to a member's files. */
export interface MemberDisk {
  readonly storage: Storage;
  readonly fileSystem: FileSystem;
}

/** An ensemble member running in this process. Connects `QuorumPeer` to the network and the disk. */
export class Member implements MemberInputs, ElectionNetwork, ElectionConnectionsHost, RoleDoor {
  readonly peer: QuorumPeer;
  addresses: readonly ServerAddress[];
  readonly #options: MemberOptions;
  readonly #host: MemberHost;
  readonly #disk: PeerDisk;
  readonly #election: ElectionConnections;
  readonly #leader: LeaderConnection;
  readonly #learners: LearnersPort;
  readonly #restores: RestoreViaLeader;
  #isStopped = false;

  constructor(options: MemberOptions, data: PeerData, disk: MemberDisk, host: MemberHost) {
    const { ensemble, transport, files, metrics } = options;
    this.#options = options;
    this.#host = host;
    this.#disk = new PeerDisk(options, data, disk.storage, disk.fileSystem, {
      input: (run) => this.input(run),
      failed: (error) => host.diskFailed(error),
      warn: (message) => host.log.warn(message),
      nextSlice: () => new Promise((go) => setImmediate(go)),
      timed: async (snapshot) => {
        const startMs = steadyMs();
        await snapshot;
        metrics.summaries.snapshottime.add(Math.trunc(steadyMs() - startMs));
      },
    });
    const callers = new UnidentifiedCallers((socket) => files.admitsPeer(socket));
    this.#restores = new RestoreViaLeader(transport, {
      enter: () => host.enter(),
      take: (run) => this.take(run),
      log: host.log,
      restore: host.restore,
    });
    this.#leader = new LeaderConnection(options, host, this);
    this.#learners = new LearnersPort(options, host, this, callers, this.#restores);
    this.addresses = ensemble.addresses;
    const ports = {
      disk: this.#disk,
      network: this,
      master: options.guest?.link(this.#leader) ?? this.#leader,
      learners: this.#learners,
      door: this,
      configFiles: filesOf(options, host),
      report: this.report.bind(this),
    };
    this.peer = new QuorumPeer(peerOptions(options), data, ports, host.clock, Math.random);
    const dialled = {
      addresses: electionAddresses(this.addresses),
      addressesOf: (sid: bigint) => {
        const addresses = this.peer.addressesOf(sid);
        return addresses === null ? null : electionAddresses(addresses);
      },
      proposedAddressesOf: (sid: bigint) => electionAddresses(this.peer.proposedAddressesOf(sid)),
      isLooking: () => this.peer.state === PeerState.LOOKING,
    };
    this.#election = new ElectionConnections({ ...ensemble, transport, files, callers, ...dialled }, this);
  }

  /**
   * Binds the election port, then starts leader election. Rejects if the port is still in use after all
   * retries.
   */
  async start(): Promise<void> {
    try {
      // An unlisted observer has the highest ID, so other servers never dial it.
      if (this.#options.guest === undefined) await this.#election.listen();
    } catch (error) {
      throw electionRefusal(this.#options.electionPort, error);
    }
    this.input(() => this.peer.begin());
  }

  /** Writes the output of this event-loop iteration to the other servers. */
  flush(): void {
    this.#learners.flush();
    this.#leader.flush();
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    this.peer.stop();
    this.#learners.unlisten();
    this.#leader.hangUp();
    this.#restores.close();
    await this.#election.close();
    this.#options.transport.close();
    await this.#disk.done;
  }

  input(run: () => void): void {
    this.#host.enter();
    this.take(run);
  }

  take(run: () => void): void {
    if (this.#isStopped) return;
    this.#host.guarded(run);
    this.#host.requestTurn();
  }

  /** Forwards a snapshot to the leader, which restores it for all members. See `RestoreViaLeader.pass`. */
  async passRestore(pieces: AsyncIterable<Uint8Array>, bytes: number): Promise<Restored | string> {
    const { ensemble, tickTimeMs } = this.#options;
    const { leader } = this.peer.currentVote;
    const addresses = this.peer.addressesOf(leader) ?? [];
    const targets = addresses.map(({ host, quorumPort }) => ({ host, port: quorumPort }));
    const patienceMs = tickTimeMs * ensemble.syncLimit;
    this.#host.log.info(`a snapshot to restore is passed on to the leader, server ${leader}`);
    return this.#restores.pass(ensemble.sid, { sid: leader, targets }, patienceMs, pieces, bytes);
  }

  // ---- elections ---------------------------------------------------------------------------------------

  notify(sid: bigint, notification: Notification): void {
    this.#host.memberLog.voted(this.#options.ensemble.sid, notification);
    this.#election.send(sid, notification);
  }

  heard(sid: bigint, notification: Notification): void {
    this.#host.memberLog.voted(sid, notification);
    this.#options.guest?.heard(sid, notification);
    this.input(() => this.peer.heard(sid, notification));
  }

  lost(sid: bigint): void {
    this.#host.memberLog.lost(sid);
  }

  report(level: "debug" | "info" | "warn" | "error", message: string): void {
    this.#host.log[level](message);
  }

  reconfigured(config: QuorumConfig): void {
    const own = config.servers.get(this.#options.ensemble.sid);
    if (own !== undefined) this.addresses = own.addresses;
    this.#election.restart(electionAddresses(this.addresses));
    if (own !== undefined) this.#host.clientAddressIs(own);
  }

  // ---- roles -------------------------------------------------------------------------------------------

  openDoor(...[role, mode]: Parameters<RoleDoor["openDoor"]>): ZooKeeperServer {
    const { currentEpoch, currentVote } = this.peer;
    this.#host.memberLog.began(mode, currentEpoch, mode === "read-only" ? null : currentVote.leader);
    return this.#host.openDoor(role, mode);
  }

  closeDoor(): void {
    this.#host.memberLog.began("looking", this.peer.currentEpoch, null);
    this.#host.closeDoor();
  }
}

/** Builds the core's options for this member. Most settings have the same names in the core. */
function peerOptions({ ensemble, ...options }: MemberOptions): PeerOptions {
  const { forceSnapshotSync, observerMasterPort, oraclePath } = ensemble;
  return {
    ...options,
    ...ensemble,
    election: ensemble,
    forceSnapshot: forceSnapshotSync,
    hasObserverMasters: observerMasterPort !== null,
    askOracle: oraclePath === null ? null : () => askOracleFile(oraclePath),
  };
}

function filesOf({ ensemble, folder }: MemberOptions, host: MemberHost): ConfigFiles {
  const { configFile, sid, rewritten } = ensemble;
  const files = new DynamicFiles(configFile, sid, host.log, rewritten, dirname(folder));
  const saveOrFail = (save: () => void): void => {
    try {
      save();
    } catch (error) {
      host.diskFailed(error);
      // Abort the current input, which would otherwise acknowledge the configuration.
      throw error;
    }
  };
  return {
    saveProposed: (config) => saveOrFail(() => files.saveProposed(config)),
    saveCommitted: (config, isLastSeen) => saveOrFail(() => files.saveCommitted(config, isLastSeen)),
  };
}

function electionAddresses(addresses: readonly ServerAddress[]): DialTarget[] {
  return addresses.map(({ host, electionPort }) => ({ host, port: electionPort }));
}
