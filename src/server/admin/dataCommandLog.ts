import { auditLine } from "../../core/server/telemetry/auditLine.ts";
import type { Caller } from "./callerAddress.ts";
import type { CommandRequest } from "./adminCommand.ts";
import type { Login } from "./login.ts";

const texts = {
  sent: "a client has taken all data by a snapshot",
  written: "a client had a snapshot written, and has not taken it",
  restored: "a client has replaced all data",
  failed: "a client wanted to take or replace all data, and could not",
} as const;

/**
 * Called when a command starts. If the command exports or replaces all data, the returned function logs which
 * client ran it once the command finishes. An entry is also written to the audit log, if enabled. DIFFERS:
 * ZooKeeper writes neither entry.
 *
 * @returns A completion callback. Its argument indicates whether the command sent the response (the snapshot
 *   data) itself.
 */
export function noteDataCommand(name: string, asked: CommandRequest): (isSent: boolean) => void {
  const { request, response, source, login } = asked;
  if ((name !== "snapshot" && name !== "restore") || login === null) return () => undefined;
  // Capture the audit log up front because a restore may leave the server without a role.
  const auditLog = source.machines.core?.options.auditLog;
  const { socket } = request;
  const writtenBefore = socket.bytesWritten;
  return (isSent) => {
    const { statusCode: status } = response;
    // Rate-limited requests receive no data, and logging them would flood the log.
    if (status === 429) return;
    const isRestore = name === "restore";
    const bytes = Number(isRestore ? request.headers["content-length"] : response.getHeader("snapshot_size"));
    // A client that has received all bytes may disconnect before the response is marked as ended.
    const hasLeft = isSent && !response.writableEnded && socket.bytesWritten - writtenBefore < bytes;
    const isDone = status === 200 && !hasLeft;
    const fields = {
      command: name,
      ...clientFields(asked.caller, login),
      ...(Number.isNaN(bytes) ? {} : { bytes }),
      status: hasLeft ? "the client has left" : status,
    };
    if (isDone) source.log.info(fields, texts[isRestore ? "restored" : isSent ? "sent" : "written"]);
    else source.log.warn(fields, texts.failed);
    const result = isDone ? "success" : "failure";
    const line = { user: login.user, ip: asked.caller.address, operation: name, result } as const;
    auditLog?.write(auditLine(line), !isDone);
  };
}

function clientFields({ address, forwardedFor }: Caller, { scheme, user }: Login): Record<string, string> {
  return {
    address,
    ...(forwardedFor === null ? {} : { forwardedFor }),
    scheme,
    ...(user === null ? {} : { user }),
  };
}
