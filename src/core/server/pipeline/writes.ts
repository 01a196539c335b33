import type { JuteReader } from "../../../../protocol/jute/reader.ts";
import type { ClientConnection } from "../clients/clientConnection.ts";

/**
 * Handles writes. A leader or standalone server prepares them (`LeaderWrites`), a learner forwards them to
 * its leader (`LearnerWrites`), and a read-only server rejects them (`ReadOnlyWrites`).
 */
export interface Writes {
  /** Handles a client write. `reader` is positioned at the start of the body. */
  write(
    connection: ClientConnection,
    xid: number,
    type: number,
    reader: JuteReader,
    receivedMs: number,
    largeBytes: number,
  ): void;
  /** Submits an internal write. If a connection is given, its client receives the reply. */
  propose(type: number, sessionId: bigint, body: Uint8Array, connection: ClientConnection | null): void;
}
