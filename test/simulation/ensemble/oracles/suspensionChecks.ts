import { JuteReader } from "../../../../protocol/jute/reader.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import type { ServerMetrics } from "../../../../src/core/metrics/serverMetrics.ts";
import type { ClientConnection } from "../../../../src/core/requests/clients/clientConnection.ts";
import type { AuditLog } from "../../../../src/core/requests/serverOptions.ts";
import { readTxn } from "../../../../src/core/requests/writes/txnOp.ts";
import type { PeerData } from "../../../../src/core/zab/peer/peerData.ts";

/**
 * Checks the effects of a suspension (docs/design/failover.md) that clients cannot see: digest checks, the
 * audit log and the metric of kept connections.
 */
export class SuspensionChecks {
  readonly #reportViolation: (message: string) => void;
  /** The output that each suspended connection had when its role ended. */
  readonly #bytesByConnection = new Map<ClientConnection, number>();
  #keptCount = 0;
  #unnoticedMismatchCount = 0;

  constructor(reportViolation: (message: string) => void) {
    this.#reportViolation = reportViolation;
  }

  /** Checks that the member notices a diverged tree while it applies transactions for suspended clients. */
  instrumentDigests(data: PeerData): void {
    const originalApply = data.apply.bind(data);
    data.apply = (proposal, isExact?: boolean) => {
      const shouldCompare =
        isExact !== false && data.suspendedClients !== null && proposal.zxid > data.lastZxid;
      originalApply(proposal, isExact);
      if (!shouldCompare) return;
      const { header, digest } = readTxn(new JuteReader(proposal.data));
      if (digest === null || header.type === OpCode.error) return;
      if (!data.loader.isDigestValid || data.tree.matchesDigest(digest)) this.#unnoticedMismatchCount = 0;
      // As in ZooKeeper, the first transaction after a snapshot's digest is not compared.
      else if (++this.#unnoticedMismatchCount > 1)
        this.#reportViolation("ignored a digest mismatch during a suspension");
    };
  }

  /** Returns an audit log that accepts entries only while the member serves. Others may be uncommitted. */
  createAuditLog(isServing: () => boolean, getBacklogBytes: () => number): AuditLog {
    return {
      serverUser: "zookeeper",
      get backlogBytes() {
        return getBacklogBytes();
      },
      write: (line) => {
        if (!isServing()) this.#reportViolation(`wrote an audit entry between two roles: ${line}`);
      },
    };
  }

  onRoleEnd({ suspendedClients }: PeerData): void {
    for (const connection of suspendedClients?.clients.connections ?? [])
      this.#bytesByConnection.set(connection, connection.out.length);
  }

  /** Output from the suspension is only rarely uncommitted, so clients would hardly ever see a wrong reply. */
  onClose(connection: ClientConnection): void {
    if (connection.out.length > (this.#bytesByConnection.get(connection) ?? Infinity))
      this.#reportViolation("sent output from a suspension to a connection that it did not keep");
  }

  /** Called when a role starts. It takes over the connections that are still suspended. */
  onServing({ suspendedClients }: PeerData): void {
    this.#bytesByConnection.clear();
    this.#keptCount += suspendedClients?.clients.connections.size ?? 0;
  }

  checkMetric({ sets }: ServerMetrics): void {
    if (this.#keptCount === 0) return;
    const count = sets.electionConnections.getOrCreate("kept")?.value;
    if (count !== this.#keptCount)
      this.#reportViolation(`counted ${count} kept connections instead of ${this.#keptCount}`);
  }
}
