import { formatAuditLine } from "../../core/requests/telemetry/auditTrail.ts";
import type { CommandRequest, Principal } from "./commands/commandDefinition.ts";
import type { Caller } from "./forwardedHeaders.ts";

const dataCommandMessages = {
  sent: "a client has taken all data by a snapshot",
  written: "a client triggered a snapshot without downloading it",
  restored: "a client has replaced all data",
  failed: "a client wanted to take or replace all data, and could not",
} as const;

/**
 * Returns a callback to run when the command finishes. For `snapshot` and `restore`, the callback logs which
 * client ran the command and writes to the audit log, if enabled. DIFFERS: ZooKeeper writes neither log
 * entry.
 */
export function createCompletionLogger(
  name: string,
  commandRequest: CommandRequest,
): (isSnapshotSent: boolean) => void {
  const { request, response, context, principal } = commandRequest;
  if ((name !== "snapshot" && name !== "restore") || principal === null) return () => undefined;
  // Capture the audit log now, because `core` is null during the election that a restore may trigger.
  const auditLog = context.stateMachines.core?.options.auditLog;
  const { socket } = request;
  const initialBytesWritten = socket.bytesWritten;
  return (isSnapshotSent) => {
    const { statusCode: status } = response;
    // Rate-limited requests receive no data, and logging them would flood the log.
    if (status === 429) return;
    const isRestore = name === "restore";
    const sizeBytes = Number(
      isRestore ? request.headers["content-length"] : response.getHeader("snapshot_size"),
    );
    // A client that has received all bytes may disconnect before the response is marked as ended.
    const hasDisconnected =
      isSnapshotSent && !response.writableEnded && socket.bytesWritten - initialBytesWritten < sizeBytes;
    const hasSucceeded = status === 200 && !hasDisconnected;
    const fields = {
      command: name,
      ...getClientLogFields(commandRequest.caller, principal),
      ...(Number.isNaN(sizeBytes) ? {} : { bytes: sizeBytes }),
      status: hasDisconnected ? "client disconnected" : status,
    };
    if (hasSucceeded)
      context.log.info(
        fields,
        dataCommandMessages[isRestore ? "restored" : isSnapshotSent ? "sent" : "written"],
      );
    else context.log.warn(fields, dataCommandMessages.failed);
    const result = hasSucceeded ? "success" : "failure";
    const auditEntry = {
      user: principal.user,
      ip: commandRequest.caller.clientAddress,
      operation: name,
      result,
    } as const;
    auditLog?.write(formatAuditLine(auditEntry), !hasSucceeded);
  };
}

function getClientLogFields(
  { address, forwardedFor }: Caller,
  { scheme, user }: Principal,
): Record<string, string> {
  return {
    address,
    ...(forwardedFor === null ? {} : { forwardedFor }),
    scheme,
    ...(user === null ? {} : { user }),
  };
}
