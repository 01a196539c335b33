import { OpCode } from "../../protocol/opcodes.ts";
import type { LeaderLink } from "../../src/core/requests/serverRole.ts";
import type { TxnOp } from "../../src/core/requests/writes/txnOp.ts";
import type { CoreClient } from "./coreClient.ts";
import { CoreHarness, type HarnessOptions } from "./coreHarness.ts";

/** A packet from the learner to its leader. */
export interface ForwardedPacket {
  readonly type: number | "revalidate";
  readonly sessionId: bigint;
  readonly cxid: number;
}

/** A learner whose leader is simulated by the test. */
export class LearnerHarness extends CoreHarness {
  readonly forwardedPackets: ForwardedPacket[];

  constructor(options: HarnessOptions = {}, keepsConnections = false) {
    const forwardedPackets: ForwardedPacket[] = [];
    const leader: LeaderLink = {
      keepsConnections,
      forwardRequest: (sessionId, cxid, type) => void forwardedPackets.push({ type, sessionId, cxid }),
      revalidate: ({ sessionId }) => void forwardedPackets.push({ type: "revalidate", sessionId, cxid: 0 }),
    };
    super({ ...options, role: { kind: "learner", leader } });
    this.forwardedPackets = forwardedPackets;
  }

  /** The cxid of the most recently forwarded request. */
  get lastCxid(): number {
    return this.forwardedPackets.at(-1)?.cxid ?? 0;
  }

  /** Returns the types of the packets that were forwarded since the last call. */
  takeForwarded(): ForwardedPacket["type"][] {
    return this.forwardedPackets.splice(0).map(({ type }) => type);
  }

  /**
   * Returns a client with a new session. For a global session, also commits the createSession transaction.
   */
  openSession(): CoreClient {
    const client = this.accept();
    client.connect();
    if (this.takeForwarded().length > 0)
      this.commit(client.connection.sessionId, 0, {
        type: OpCode.createSession,
        record: { timeOut: 10_000 },
      });
    client.getConnectResponse();
    return client;
  }

  commit(clientId: bigint, cxid: number, op: TxnOp): void {
    const header = { clientId, cxid, zxid: this.server.lastProcessedZxid + 1n, time: 5n, type: op.type };
    this.server.asLearner.writes.onCommit({ header, op, digest: null });
    this.pump();
  }

  respondToSync(): void {
    this.server.asLearner.writes.syncs.onResponse();
    this.pump();
  }

  respondToRevalidate(sessionId: bigint, isValid: boolean, barrierZxid = -1n): void {
    this.server.asLearner.revalidator.onResponse(sessionId, isValid, barrierZxid);
    this.pump();
  }
}
