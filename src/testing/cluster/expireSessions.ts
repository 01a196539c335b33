import { parseHex } from "../../../protocol/zxidAndHex.ts";
import { sessionExpiryMessages } from "../../core/logMessage.ts";
import type { ZooKeeperServer } from "../../core/requests/zooKeeperServer.ts";
import type { Log, LogMethod } from "../../server/log/logger.ts";
import type { ClusterMember } from "./clusterMember.ts";
import { pollUntil, requireLeader } from "./polling.ts";

/**
 * Expires local sessions (localSessionsEnabled). A local session exists on only one server, so no transaction
 * is needed.
 */
function expireLocalSessions(core: ZooKeeperServer, sessionIds: readonly bigint[]): void {
  for (const id of sessionIds) {
    const session = core.localSessions?.get(id);
    if (session === undefined || !session.local) continue;
    core.sessions.remove(session);
    if (session.connection !== null) core.close(session.connection, "session expired");
  }
}

/**
 * Expires sessions as if they had timed out. Resolves when all serving members have applied the expiration.
 */
export async function expireSessions(
  members: readonly ClusterMember[],
  sessionIds: readonly bigint[],
): Promise<void> {
  const areAllExpired = (): boolean =>
    members.every(({ core }) => core === null || sessionIds.every((id) => !core.timeouts.has(id)));
  for (const member of members) member.runInCore((core) => expireLocalSessions(core, sessionIds));
  do {
    const leader = await requireLeader(members);
    leader.runInCore((core) => {
      for (const id of sessionIds) {
        const session = core.sessions.get(id);
        if (session === undefined || session.closing) continue;
        session.closing = true;
        core.leaderWrites?.expireSession(session);
      }
    });
    // If the leader fails in the meantime, retry with the next leader.
    await pollUntil(() => areAllExpired() || !leader.isLeader);
  } while (!areAllExpired());
}

const expiryMessages = Object.values(sessionExpiryMessages);

/** Wraps a logger so that `onExpired` is called for each session that a server expires after a timeout. */
export function createExpiryTrackingLog(log: Log, onExpired: (sessionId: bigint) => void): Log {
  const info: LogMethod = (
    fieldsOrMessage: string | Readonly<Record<string, unknown>>,
    message?: string,
  ): void => {
    if (typeof fieldsOrMessage === "string") return log.info(fieldsOrMessage);
    log.info(fieldsOrMessage, message ?? "");
    const id = expiryMessages.includes(message ?? "") ? parseHex(String(fieldsOrMessage["session"])) : null;
    if (id !== null) onExpired(id);
  };
  // Inherit from the original logger, because its other methods may depend on state in `this`.
  return Object.create(log, { info: { value: info }, level: { value: log.level, writable: true } });
}
