import { ZabraError } from "../../core/zabraError.ts";
import { parseHex } from "../../../protocol/longs.ts";
import type { ZooKeeperServer } from "../../core/server/zooKeeperServer.ts";
import type { Log, LogMethod } from "../../server/log/log.ts";
import type { EngineMember } from "./engineMember.ts";
import { until, untilLed } from "./until.ts";

/** Resolves with the leader, or rejects if there is none. */
export async function leaderOf(members: readonly EngineMember[]): Promise<EngineMember> {
  const leader = await untilLed(members);
  if (leader !== undefined) return leader;
  throw new ZabraError(
    "no server leads, so nothing can be written",
    "start, resume or rejoin enough of them",
  );
}

/**
 * Expires local sessions (localSessionsEnabled). Only this server knows about them, so no transaction is
 * needed.
 */
function endLocal(core: ZooKeeperServer, ids: readonly bigint[]): void {
  for (const id of ids) {
    const session = core.localSessions?.get(id);
    if (session === undefined || !session.local) continue;
    core.sessions.remove(session);
    if (session.connection !== null) core.close(session.connection, "session expired");
  }
}

/**
 * Expires sessions as if they had timed out. Resolves when all serving members have applied the expiration.
 */
export async function endSessions(members: readonly EngineMember[], ids: readonly bigint[]): Promise<void> {
  const areGone = (): boolean =>
    members.every(({ core }) => core === null || ids.every((id) => !core.timeouts.has(id)));
  for (const member of members) member.input((core) => endLocal(core, ids));
  do {
    const leader = await leaderOf(members);
    leader.input((core) => {
      for (const id of ids) {
        const session = core.sessions.get(id);
        if (session === undefined || session.closing) continue;
        session.closing = true;
        core.leaderWrites?.expire(session);
      }
    });
    // If the leader fails in the meantime, retry with the next leader.
    await until(() => areGone() || !leader.isLeader);
  } while (!areGone());
}

/** The messages that a server logs when a session times out. */
const expiryTexts: readonly string[] = ["session expired", "local session expired"];

/** Wraps a logger so that `expired` is called for each session that a server expires after a timeout. */
export function expiryLog(log: Log, expired: (sessionId: bigint) => void): Log {
  const info: LogMethod = (first: string | Readonly<Record<string, unknown>>, message?: string): void => {
    if (typeof first === "string") return log.info(first);
    log.info(first, message ?? "");
    const id = expiryTexts.includes(message ?? "") ? parseHex(String(first["session"])) : null;
    if (id !== null) expired(id);
  };
  // Inherit from the original logger, because its other methods may depend on state in `this`.
  return Object.create(log, { info: { value: info }, level: { value: log.level, writable: true } });
}
