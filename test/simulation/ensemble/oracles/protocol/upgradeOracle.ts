import { CreateMode } from "../../../../../protocol/flags.ts";
import { JuteReader } from "../../../../../protocol/jute/reader.ts";
import { OpCode } from "../../../../../protocol/opcodes.ts";
import type { ClientConnection } from "../../../../../src/core/requests/clients/clientConnection.ts";
import type { WriteOp } from "../expectedErrors.ts";
import { toHex } from "../reporter.ts";
import { decodeOps, isMalformed, writeOpCodes } from "../writeOracle.ts";
import type { Member } from "./member.ts";

/**
 * Checks that exactly the requests that create an ephemeral znode upgrade a local session. A client cannot
 * tell a missed upgrade from the expiry of its local session. `deliver` passes the frame to the server.
 */
export function checkUpgrade(
  member: Member,
  connection: ClientConnection,
  frame: Uint8Array,
  deliver: () => void,
): void {
  const server = member.process.core;
  const { session, sessionId } = connection;
  const isLocal = session?.local === true && !session.closing && connection.phase === "open";
  const receivedBytes = server?.metrics.counters.bytesReceivedCount.value;
  deliver();
  if (!isLocal || server === null || server.stopped || connection.stale || frame.length < 8) return;
  // A frame that waits for the audit log is counted, and checked, when it is delivered again.
  if (server.metrics.counters.bytesReceivedCount.value === receivedBytes) return;
  const { role, options, throttleQueue } = server;
  // A throttled request runs in a later step, and a leader's eager ACL check precedes the upgrade.
  if (throttleQueue.isEnabled || (role.kind === "leader" && options.enableEagerAclCheck)) return;
  const type = new JuteReader(frame, 4).readInt();
  const request = { type, body: frame.subarray(8) };
  const ops = writeOpCodes.has(type) ? decodeOps(request) : [];
  if (ops === null || ops.some(isMalformed)) return;
  const shouldUpgrade =
    options.localSessionsUpgradingEnabled && role.kind !== "readOnly" && ops.some(isEphemeralCreate);
  if (shouldUpgrade) member.recordCase("upgrades of local sessions");
  const action = shouldUpgrade ? "did not upgrade" : "upgraded";
  if (session.local === shouldUpgrade)
    member.report(`${action} session ${toHex(sessionId)} for request type ${type}`);
}

function isEphemeralCreate({ type, record: { flags } }: WriteOp): boolean {
  if (type !== OpCode.create && type !== OpCode.create2) return false;
  return flags === CreateMode.EPHEMERAL || flags === CreateMode.EPHEMERAL_SEQUENTIAL;
}
