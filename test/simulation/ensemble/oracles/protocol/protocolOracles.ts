import { Notification, PeerState } from "../../../../../protocol/records/election.ts";
import { PacketType } from "../../../../../protocol/records/quorum.ts";
import type { ClientConnection } from "../../../../../src/core/requests/clients/clientConnection.ts";
import type { DiskStorage } from "../../../../../src/core/storage/diskStorage.ts";
import type { QuorumPeer } from "../../../../../src/core/zab/peer/quorumPeer.ts";
import type { Cluster } from "../../cluster.ts";
import type { SimulatedSocket } from "../../simulatedNetwork.ts";
import type { SimulatedProcess } from "../../simulatedProcess.ts";
import type { FaultModel } from "../faultModel.ts";
import type { History } from "../history.ts";
import { toHex } from "../reporter.ts";
import type { WriteRequest } from "../writeOracle.ts";
import { checkStoredConfigs } from "./configStoreOracle.ts";
import { ConnectionOracle } from "./connectionOracle.ts";
import { DeadlineOracle } from "./deadlineOracle.ts";
import { DurabilityOracle } from "./durabilityOracle.ts";
import { ElectionOracle } from "./electionOracle.ts";
import { LeaderOracle } from "./leaderOracle.ts";
import { LeaseOracle } from "./leaseOracle.ts";
import { Member } from "./member.ts";
import { MemberSessionOracles } from "./memberSessionOracles.ts";
import { tapPackets } from "./packetTap.ts";
import { ParticipationOracle } from "./participationOracle.ts";
import { PendingChangesOracle } from "./pendingChangesOracle.ts";
import { ReadBarrierOracle } from "./readBarrierOracle.ts";
import { SessionOracle } from "./sessionOracle.ts";
import { TreeOracle } from "./treeOracle.ts";

/** The oracles of one process. */
interface MemberOracles {
  readonly member: Member;
  readonly election: ElectionOracle;
  readonly participation: ParticipationOracle;
  readonly durability: DurabilityOracle;
  readonly tree: TreeOracle;
  readonly deadlines: DeadlineOracle;
  readonly leases: LeaseOracle;
  readonly sessions: MemberSessionOracles;
  /** Null unless the member won its last election. */
  leader: LeaderOracle | null;
  /** Null unless the member has served as a leader since its last election. */
  readBarrier: ReadBarrierOracle | null;
  /** The connection to the leader or observer master in the member's latest role. */
  connection: ConnectionOracle | null;
  /** Null unless the member last served as a leader. */
  pendingChanges: PendingChangesOracle | null;
}

/** Connects the oracles in this directory to every process and connection, in both releases. */
export class ProtocolOracles {
  readonly sessions: SessionOracle;
  readonly #cluster: Cluster;
  readonly #history: History;
  readonly #faultModel: FaultModel;
  readonly #oraclesBySid = new Map<bigint, MemberOracles>();
  readonly #connectionBySocket = new WeakMap<SimulatedSocket, ConnectionOracle>();
  readonly #oraclesByClient = new WeakMap<ClientConnection, MemberOracles>();

  constructor(cluster: Cluster, history: History, faultModel: FaultModel) {
    this.#cluster = cluster;
    this.#history = history;
    this.#faultModel = faultModel;
    this.sessions = new SessionOracle(cluster, history);
    cluster.onProcessCreated = (process) => this.#instrument(process);
    cluster.network.onStream = (learnerSocket, masterSocket) => this.#onStream(learnerSocket, masterSocket);
  }

  /** Call before the server reads its data. */
  instrumentStorage(sid: bigint, storage: DiskStorage): void {
    this.#oraclesBySid.get(sid)?.durability.instrumentStorage(storage);
  }

  #instrument(process: SimulatedProcess): void {
    const member = new Member(process, this.#cluster, this.#history, this.#faultModel);
    const oracles: MemberOracles = {
      member,
      election: new ElectionOracle(member),
      participation: new ParticipationOracle(member),
      durability: new DurabilityOracle(member, (epoch) => checkCurrentEpoch(oracles, epoch)),
      tree: new TreeOracle(member),
      deadlines: new DeadlineOracle(member),
      leases: new LeaseOracle(member),
      sessions: new MemberSessionOracles(member),
      leader: null,
      readBarrier: null,
      connection: null,
      pendingChanges: null,
    };
    this.#oraclesBySid.set(process.sid, oracles);
    let hasStarted = false;
    const handleInput = process.handleInput.bind(process);
    process.handleInput = (callback) => {
      if (!hasStarted && process.peer !== null) {
        hasStarted = true;
        this.#instrumentPeer(oracles, process.peer);
        oracles.tree.onRecovered();
        checkStoredConfigs(member, process.peer);
      }
      handleInput(callback);
      oracles.readBarrier?.onStep();
      oracles.tree.onStep();
      oracles.leases.onStep();
      oracles.sessions.onStep();
      if (process.core !== null) oracles.pendingChanges?.onStep();
    };
    const notify = process.notify.bind(process);
    process.notify = (sid, notification) => {
      oracles.election.onSent(sid, notification);
      oracles.participation.onSent(sid, notification);
      notify(sid, notification);
    };
    const receiveNotification = process.receiveNotification.bind(process);
    process.receiveNotification = (sid, bytes) => {
      if (!hasStarted) return receiveNotification(sid, bytes);
      const notification = Notification.decode(bytes);
      oracles.election.onReceived(sid, notification);
      oracles.participation.onReceived(sid, notification, () => receiveNotification(sid, bytes));
    };
    const handleFrame = process.handleFrame.bind(process);
    process.handleFrame = (connection, frame) => {
      if (connection.phase === "new") this.#oraclesByClient.set(connection, oracles);
      const deliver = (): void =>
        oracles.deadlines.onFrame(connection, frame, () => handleFrame(connection, frame));
      if (connection.phase === "new") this.sessions.onConnectRequest(member, connection, frame, deliver);
      else deliver();
    };
    const startServing = process.startServing.bind(process);
    process.startServing = (...args) => {
      const [role] = args;
      if (role.kind === "leader") oracles.readBarrier = new ReadBarrierOracle(member, role.readBarrier);
      const server = startServing(...args);
      oracles.deadlines.onServing();
      oracles.leases.bounds.onServing(server);
      oracles.pendingChanges =
        server.role.kind === "leader" ? new PendingChangesOracle(member, server) : null;
      oracles.sessions.onServing(server);
      this.sessions.onServing();
      return server;
    };
  }

  #instrumentPeer(oracles: MemberOracles, peer: QuorumPeer): void {
    const onElected = peer.onElected.bind(peer);
    peer.onElected = (state, vote) => {
      oracles.election.onElected(vote);
      oracles.participation.reset();
      oracles.connection = oracles.readBarrier = null;
      onElected(state, vote);
      oracles.leader = state === PeerState.LEADING ? new LeaderOracle(oracles.member) : null;
    };
    const onLogged = peer.onLogged.bind(peer);
    peer.onLogged = (zxid) => {
      oracles.durability.onLogged(zxid);
      onLogged(zxid);
    };
    const handleLearnerPacket = peer.handleLearnerPacket.bind(peer);
    peer.handleLearnerPacket = (handler, packet) => {
      const { socket } = handler.transport as { readonly socket: SimulatedSocket };
      const connection = this.#connectionBySocket.get(socket);
      if (connection !== undefined && socket.peer !== null)
        oracles.leader?.onReceived(socket.peer.owner.sid, packet, connection.promise);
      if (connection !== undefined)
        oracles.readBarrier?.onReceived(connection, handler.sid, packet.type, packet.zxid);
      const deliver = (): void =>
        this.sessions.onLearnerPacket(oracles.member, handler, packet, () =>
          handleLearnerPacket(handler, packet),
        );
      if (connection === undefined) deliver();
      else oracles.deadlines.onLearnerPacket(handler, packet, deliver);
      if (socket.peer !== null)
        oracles.leases.bounds.onReceivedFromLearner(socket.peer.owner.sid, packet.type);
    };
    const handleLeaderPacket = peer.handleLeaderPacket.bind(peer);
    peer.handleLeaderPacket = (learner, packet) => {
      oracles.leases.bounds.onReceivedFromMaster(packet.type);
      handleLeaderPacket(learner, packet);
    };
  }

  #onStream(learnerSocket: SimulatedSocket, masterSocket: SimulatedSocket): void {
    const learner = this.#oraclesBySid.get(learnerSocket.owner.sid);
    const master = this.#oraclesBySid.get(masterSocket.owner.sid);
    // An unknown server violates the protocol on purpose.
    if (learner === undefined || master === undefined) return;
    const connection = new ConnectionOracle({
      learner: learner.member,
      hasAbstained: learner.election.hasAbstained,
      master: master.member,
      leader: master.leader,
    });
    this.#connectionBySocket.set(masterSocket, connection);
    tapPackets(learnerSocket, (type, zxid, data) => {
      learner.connection = connection;
      connection.onLearnerPacket(type, zxid, data);
      master.readBarrier?.onSent(connection, type, zxid);
      if (type === PacketType.PING) learner.deadlines.onPingSent(data);
      learner.leases.bounds.onSentToMaster(type, data);
      master.sessions.onSentByLearner(type, data);
    });
    tapPackets(masterSocket, (type, zxid, data) => {
      connection.onMasterPacket(type, zxid, data);
      master.deadlines.onSentToLearner(type, data);
      master.sessions.onSentToLearner(masterSocket, type, data);
    });
  }

  /** Call before the history learns of the role. `epoch` is null for a learner. */
  onServing(sid: bigint, epoch: number | null, lastZxid: bigint): void {
    const oracles = this.#oraclesBySid.get(sid);
    if (oracles === undefined) return;
    oracles.election.hasServed = true;
    if (epoch !== null) oracles.leader?.onEstablished(epoch);
    else if (oracles.connection?.isUpToDate !== true) oracles.member.report("served clients before UPTODATE");
    else this.onCommit(sid, lastZxid);
  }

  /** Shuts a server down after a disk error, and checks the files that it leaves. */
  async closeAfterFailure(sid: bigint, error: unknown): Promise<void> {
    const oracles = this.#oraclesBySid.get(sid);
    if (oracles === undefined) return;
    await oracles.durability.checkFailure(error, () => oracles.member.process.closeAfterFailure());
  }

  /** Observes the bytes that a server sends to a client. */
  onOutput(connection: ClientConnection, bytes: Uint8Array): void {
    this.sessions.onOutput(connection, bytes);
    this.#oraclesByClient.get(connection)?.leases.onOutput(connection);
  }

  onProposed(sid: bigint, data: Uint8Array, request: WriteRequest): void {
    const oracles = this.#oraclesBySid.get(sid);
    if (oracles === undefined) return;
    this.sessions.onProposed(oracles.member, data, request);
    oracles.pendingChanges?.onProposed(data, request);
  }

  /** Call when a serving member applies a transaction, before the history learns of it. */
  onCommit(sid: bigint, zxid: bigint): void {
    const oracles = this.#oraclesBySid.get(sid);
    if (oracles === undefined) return;
    if (oracles.leader !== null) oracles.leader.onCommit(zxid);
    else if (!this.#history.isCommitted(zxid))
      oracles.member.reportDataLoss(`applied ${toHex(zxid)} before the leader had committed it`);
  }
}

/** A member votes with its currentEpoch, so the history of that epoch's leader must be durable first. */
function checkCurrentEpoch({ member, connection }: MemberOracles, epoch: number): void {
  if (connection?.epoch !== epoch) return;
  const zxid = member.durable.readLastZxid();
  if (!connection.isLeaderHistory(zxid))
    member.reportDataLoss(
      `stored currentEpoch ${epoch}, although its durable history ends at ${toHex(zxid)}`,
    );
}
