import { once } from "node:events";
import type { IncomingMessage, ServerResponse } from "node:http";
import { errorText } from "../../../core/thrown.ts";
import type { CommandRequest, Command } from "../adminCommand.ts";
import { delay } from "../../../node/realTime.ts";
import { refused } from "../commandRefusals.ts";
import { httpStatusOf } from "../../../core/zabraError.ts";

/** Maximum time to spend draining an unneeded request body before responding. */
const passOverMsMax = 3000;

/**
 * Replaces all data with the snapshot in the request body, which may be compressed. The snapshot is fully
 * validated before anything changes, and clients continue to be served during validation.
 *
 * With `?ensemble=true`, any member can restore the whole ensemble. Otherwise, only the leader performs the
 * restore, and a learner responds with 202: the request is valid, but nothing changed. DIFFERS: In ZooKeeper,
 * each member restores its own in-memory state. Scripts therefore send the snapshot to each member in turn
 * and abort on a status of 400 or higher.
 */
export const restore: Command = {
  names: ["restore", "rest"],
  method: "POST",
  needsLogin: true,
  async whenServing({ metrics }, { source, limits, query, request, response }) {
    const { counters } = metrics;
    const problem = parameterProblem(query);
    if (problem !== null) {
      await passOver(request);
      return refused(response, 400, problem);
    }
    if (source.config.admin?.restoreEnabled !== true) {
      await passOver(request);
      return refused(response, 503, "restoring is off (admin.restore.enabled=false)");
    }
    if (!limits.restore.take(source.clock.monotonicMs)) {
      counters.restoreRateLimitedCount.add(1);
      await passOver(request);
      return refused(response, 429, "the last restore is too recent (admin.rateLimiterIntervalInMS)");
    }
    response.setTimeout(0);
    try {
      const bytes = Number(request.headers["content-length"] ?? 0);
      const body = bodyOf(request, response, source.config.admin.idleTimeoutMs);
      if (query.get("ensemble")?.toLowerCase() !== "true" && (await isLearner(source))) {
        limits.restore.giveBack();
        // Drain the body first, because many clients treat an early response as an error.
        for await (const piece of body) void piece;
        return refused(response, 202, leftToLeader(source));
      }
      const { zxid, isRepeated = false } = await source.liveData.restore(body, bytes);
      return isRepeated
        ? [
            ["last_zxid", zxid],
            ["already_restored", true],
          ]
        : [["last_zxid", zxid]];
    } catch (error) {
      counters.restoreErrorCount.add(1);
      source.log.warn(`the command restore has failed: ${errorText(error)}`);
      // DIFFERS: Nothing changed, so the operator can retry immediately with the correct file.
      limits.restore.giveBack();
      await passOver(request);
      return refused(response, httpStatusOf(error), error);
    }
  },
};

/** Servers on which a restore request is already waiting for a role. */
const awaited = new WeakSet<CommandRequest["source"]>();

/**
 * Waits for a leader before a restore. When a script restores each member in turn, a request may arrive
 * during the election that follows the previous restore. Only one request waits at a time because its
 * credentials cannot be checked until the server has a role.
 */
export async function awaitRole({
  request,
  response,
  source,
}: Pick<CommandRequest, "request" | "response" | "source">): Promise<void> {
  if (awaited.has(source) || request.headers.authorization === undefined) return;
  awaited.add(source);
  response.setTimeout(0);
  try {
    await source.liveData.role();
  } finally {
    awaited.delete(source);
    response.setTimeout(source.config.admin?.idleTimeoutMs ?? 0);
  }
}

/**
 * Returns an error message if the query parameters are invalid. Ignoring an invalid parameter could restore
 * the wrong set of servers.
 */
function parameterProblem(query: URLSearchParams): string | null {
  for (const [name, value] of query) {
    if (name === "ensemble" && /^(true|false)$/i.test(value)) continue;
    const found = JSON.stringify(`${name}=${value}`.slice(0, 40));
    return `${found} is no parameter of this command; write restore?ensemble=true, or restore alone. Nothing has changed`;
  }
  return null;
}

/**
 * Returns true if this server follows a leader. Waits for a role first, because a restore on another member
 * may have just triggered an election.
 */
async function isLearner({ liveData, machines }: CommandRequest["source"]): Promise<boolean> {
  await liveData.role();
  return machines.core?.role.kind === "learner";
}

function leftToLeader({ config, machines }: CommandRequest["source"]): string {
  const leader = machines.peer?.currentVote.leader;
  return (
    `server ${config.ensemble?.sid} follows server ${leader}, and nothing has changed: the ensemble is restored by its ` +
    "leader. Send the snapshot there, or to any member with restore?ensemble=true"
  );
}

/**
 * Yields the chunks of the request body. The idle timeout applies only while the body is being read. Before
 * that, the server may be waiting for its leader, and afterward the client is waiting for the response. If
 * the consumer stops early, the connection stays open so that the client can receive the error.
 */
async function* bodyOf(
  request: IncomingMessage,
  response: ServerResponse,
  idleMs: number,
): AsyncGenerator<Uint8Array, undefined> {
  response.setTimeout(idleMs);
  yield* request.iterator({ destroyOnReturn: false }) as AsyncIterable<Uint8Array>;
  response.setTimeout(0);
}

/**
 * Drains the rest of an unneeded request body. Many clients send the entire body before reading the response,
 * and would see only a connection error if the server closed the connection early.
 */
async function passOver(request: IncomingMessage): Promise<void> {
  if (request.readableEnded || request.destroyed) return;
  const ended = once(request, "close").catch(() => undefined);
  request.resume();
  const over = new AbortController();
  await Promise.race([ended, delay(passOverMsMax, undefined, { signal: over.signal })]);
  over.abort();
}
