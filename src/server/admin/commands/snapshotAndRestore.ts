import { once } from "node:events";
import { stat } from "node:fs/promises";
import type { IncomingMessage, ServerResponse } from "node:http";
import { join } from "node:path";
import { Readable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { formatHex, toHexString } from "../../../../protocol/zxidAndHex.ts";
import { formatSnapshotName, type SnapshotCompression } from "../../../core/storage/fileNames.ts";
import { delay } from "../../../node/realTime.ts";
import { getErrorMessage } from "../../../util/errorInspection.ts";
import { getHttpStatus, ZabraError } from "../../../util/zabraError.ts";
import type { LiveSnapshot } from "../../disk/snapshotAndRestore.ts";
import { DataAccess } from "../status/dataAccess.ts";
import { rejectCommand, type Command, type CommandRequest, type CommandResult } from "./commandDefinition.ts";

export const snapshotCommands: readonly Command[] = [
  {
    names: ["snapshot", "snap"],
    description:
      "Writes a snapshot to the data directory and downloads it. See [Back up](../backup.md#back-up).",
    parameters: { description: "`streaming=false` (query) writes the snapshot without downloading it." },
    response: {
      description:
        "The snapshot file as `application/octet-stream`, or JSON with `streaming=false`. Both have the " +
        "headers `last_zxid` and `snapshot_size`. The status is 429 if the rate limit is exceeded, and " +
        "503 if `admin.snapshot.enabled=false`. As in ZooKeeper, this command interprets " +
        "`admin.rateLimiterIntervalInMS` as microseconds.",
    },
    requiresAuth: true,
    dataOperation: "download",
    async runWhenServing(view, request) {
      const { context, rateLimiters, response, query } = request;
      const { counters } = view.metrics;
      if (context.config.admin?.snapshotEnabled !== true)
        return rejectCommand(
          response,
          503,
          "the snapshot command is disabled (admin.snapshot.enabled=false)",
        );
      if (!rateLimiters.snapshot.tryAcquire(context.clock.monotonicMs)) {
        counters.snapshotRateLimitedCount.add(1);
        return rejectCommand(response, 429, "snapshot rate limit exceeded (admin.rateLimiterIntervalInMS)");
      }
      // The connection is idle while the snapshot is written, so suspend the timeout until the snapshot is
      // ready.
      response.setTimeout(0);
      try {
        const snapshot = await context.snapshotRestore.takeSnapshot();
        response.setHeader("last_zxid", formatHex(snapshot.zxid));
        response.setHeader("snapshot_size", snapshot.sizeBytes);
        response.setTimeout(context.config.admin.idleTimeoutMs);
        return await respondWithSnapshot(snapshot, request, query.get("streaming")?.toLowerCase() ?? "true");
      } catch (error) {
        counters.snapshotErrorCount.add(1);
        context.log.warn(`snapshot command failed: ${getErrorMessage(error)}`);
        if (!response.headersSent) return rejectCommand(response, 500, error);
        response.destroy();
        return null;
      }
    },
  },
  {
    names: ["last_snapshot", "lsnp"],
    description: "Describes the last snapshot that the server loaded or wrote.",
    response: {
      description:
        "`zxid` in hexadecimal, and `timestamp` in Unix seconds, which is -1 if there is no snapshot.",
    },
    async runWhenServing(view) {
      const zxid = view.lastSnapshotZxid ?? -1n;
      const modifiedMs = zxid === -1n ? null : await getSnapshotModifiedMs(view.getConf().dataDir, zxid);
      return [
        ["zxid", toHexString(zxid)],
        ["timestamp", modifiedMs === null ? -1 : Math.floor(modifiedMs / 1000)],
      ];
    },
  },
];

async function respondWithSnapshot(
  snapshot: LiveSnapshot,
  request: CommandRequest,
  streamingParam: string,
): Promise<CommandResult> {
  if (streamingParam !== "true" || request.request.method === "HEAD") {
    await snapshot.close();
    return [];
  }
  await streamSnapshot(snapshot, request.response);
  return null;
}

/**
 * Streams the snapshot file. An early client disconnect is not an error. If reading the file fails, the
 * response is aborted before it reaches its Content-Length, and the promise rejects.
 */
async function streamSnapshot({ chunks, sizeBytes }: LiveSnapshot, response: ServerResponse): Promise<void> {
  const chunkIterator = chunks[Symbol.asyncIterator]();
  // Read the first chunk before sending the headers, so that an error can still change the status.
  const firstChunk = await chunkIterator.next();
  let readFailure: { readonly error: unknown } | null = null;
  async function* generateBody(): AsyncGenerator<Uint8Array> {
    try {
      for (let next = firstChunk; next.done !== true; next = await chunkIterator.next()) yield next.value;
    } catch (error) {
      readFailure = { error };
      throw error;
    } finally {
      await chunkIterator.return?.();
    }
  }
  response.setHeader("Content-Type", "application/octet-stream");
  response.setHeader("Content-Length", sizeBytes);
  response.setHeader("X-Content-Type-Options", "nosniff");
  const stream = Readable.from(generateBody(), { objectMode: true, highWaterMark: 1 });
  await pipeline(stream, response).catch(() => {
    if (readFailure !== null) throw readFailure.error;
  });
}

const compressionFormats: readonly SnapshotCompression[] = ["none", "gz", "snappy"];

/**
 * Returns the modification time of the newest snapshot file with this zxid, in ms since 1970, or null if all
 * such files were deleted.
 */
async function getSnapshotModifiedMs(directory: string, zxid: bigint): Promise<number | null> {
  const paths = compressionFormats.map((compression) =>
    join(directory, formatSnapshotName(zxid, compression)),
  );
  const modifiedTimesMs = await Promise.all(
    paths.map((path) =>
      stat(path).then(
        ({ mtimeMs }) => mtimeMs,
        () => null,
      ),
    ),
  );
  return modifiedTimesMs.reduce(
    (newest, time) => (time !== null && time > (newest ?? 0) ? time : newest),
    null,
  );
}

/** Maximum time to spend draining an unneeded request body before responding. */
const drainTimeoutMs = 3000;

/**
 * Replaces all data with the snapshot in the request body, which may be compressed. The snapshot is fully
 * validated before anything changes, and clients continue to be served during validation.
 *
 * With `?ensemble=true`, any member can restore the whole ensemble. Otherwise, only the leader performs the
 * restore, and a learner changes nothing and responds with 202. DIFFERS: In ZooKeeper, each member restores
 * its own in-memory state, so existing scripts send the snapshot to every member and would abort on an error
 * status.
 */
export const restoreCommand: Command = {
  names: ["restore", "rest"],
  method: "POST",
  description:
    "**Replaces all data** with a snapshot. Read [Restore](../backup.md#restore) before you use this " +
    "command.",
  parameters: {
    description:
      "The request body is the snapshot, which may be compressed. With `ensemble=true` (query), any " +
      "member restores the whole ensemble. Without it, only the leader or a standalone server restores.",
  },
  response: {
    description:
      "`last_zxid`, and `already_restored` if the request repeats a restore that has just completed. " +
      "The status is 202 if nothing changed because the server is not the leader, 400 for an invalid " +
      "parameter, 429 within `admin.rateLimiterIntervalInMS` of the previous restore, and 503 if " +
      "`admin.restore.enabled=false`.",
  },
  requiresAuth: true,
  dataOperation: "replace",
  async runWhenServing({ metrics }, { context, rateLimiters, query, request, response, principal }) {
    const { counters } = metrics;
    const validationError = validateRestoreQuery(query);
    if (validationError !== null) {
      await drainBody(request);
      return rejectCommand(response, 400, validationError);
    }
    if (context.config.admin?.restoreEnabled !== true) {
      await drainBody(request);
      return rejectCommand(response, 503, "the restore command is disabled (admin.restore.enabled=false)");
    }
    if (!rateLimiters.restore.tryAcquire(context.clock.monotonicMs)) {
      counters.restoreRateLimitedCount.add(1);
      await drainBody(request);
      return rejectCommand(response, 429, "restore rate limit exceeded (admin.rateLimiterIntervalInMS)");
    }
    response.setTimeout(0);
    try {
      const sizeBytes = Number(request.headers["content-length"] ?? 0);
      const body = readBodyChunks(request, response, context.config.admin.idleTimeoutMs);
      if (query.get("ensemble")?.toLowerCase() !== "true" && (await isLearner(context))) {
        rateLimiters.restore.refund();
        // Drain the body first, because many clients treat an early response as an error.
        for await (const chunk of body) void chunk;
        return rejectCommand(response, 202, formatNotLeaderMessage(context));
      }
      const { zxid, isRepeated = false } = await context.snapshotRestore.restore(
        checkAccessAtEnd(body, { context, principal }),
        sizeBytes,
      );
      return isRepeated
        ? [
            ["last_zxid", zxid],
            ["already_restored", true],
          ]
        : [["last_zxid", zxid]];
    } catch (error) {
      counters.restoreErrorCount.add(1);
      context.log.warn(`restore command failed: ${getErrorMessage(error)}`);
      // DIFFERS: A failed restore does not count toward the rate limit, so the operator can retry
      // immediately.
      rateLimiters.restore.refund();
      await drainBody(request);
      return rejectCommand(response, getHttpStatus(error), error);
    }
  },
};

/** Servers that already have a restore request waiting for an election to finish. */
const serversWithPendingRestore = new WeakSet<CommandRequest["context"]>();

/**
 * Delays a restore request until the election has finished. When a script restores each member in turn, a
 * request may arrive during the election that follows the previous restore. Only one request may wait at a
 * time because credentials cannot be checked during an election.
 */
export async function waitForRole({
  request,
  response,
  context,
}: Pick<CommandRequest, "request" | "response" | "context">): Promise<void> {
  if (serversWithPendingRestore.has(context) || request.headers.authorization === undefined) return;
  serversWithPendingRestore.add(context);
  response.setTimeout(0);
  try {
    await context.snapshotRestore.waitForRole();
  } finally {
    serversWithPendingRestore.delete(context);
    response.setTimeout(context.config.admin?.idleTimeoutMs ?? 0);
  }
}

/**
 * Returns an error message if a query parameter is invalid, or null otherwise. Ignoring a misspelled
 * parameter could restore the wrong set of servers.
 */
function validateRestoreQuery(query: URLSearchParams): string | null {
  for (const [name, value] of query) {
    if (name === "ensemble" && /^(true|false)$/i.test(value)) continue;
    const parameter = JSON.stringify(`${name}=${value}`.slice(0, 40));
    return `invalid parameter ${parameter}; use restore or restore?ensemble=true. Nothing was changed`;
  }
  return null;
}

/**
 * Returns true if this server is a follower or observer. First waits for any election to finish, because a
 * restore on another member may have just triggered an election.
 */
async function isLearner({ snapshotRestore, stateMachines }: CommandRequest["context"]): Promise<boolean> {
  await snapshotRestore.waitForRole();
  return stateMachines.core?.role.kind === "learner";
}

function formatNotLeaderMessage({ config, stateMachines }: CommandRequest["context"]): string {
  const leaderSid = stateMachines.peer?.currentVote.leader;
  return (
    "nothing was changed because only the leader restores the ensemble, and server " +
    `${config.ensemble?.sid} follows server ${leaderSid}. Send the snapshot to the leader, or to any ` +
    "member with restore?ensemble=true"
  );
}

/**
 * Yields the chunks of the request body. The idle timeout applies only while reading, because the client is
 * legitimately idle while the server waits for a leader or applies the restore. If the consumer stops early,
 * the connection stays open so that the client can receive the error.
 */
async function* readBodyChunks(
  request: IncomingMessage,
  response: ServerResponse,
  idleTimeoutMs: number,
): AsyncGenerator<Uint8Array, undefined> {
  response.setTimeout(idleTimeoutMs);
  yield* request.iterator({ destroyOnReturn: false }) as AsyncIterable<Uint8Array>;
  response.setTimeout(0);
}

/** Passes a body through, and throws at its end if an ACL has restricted the client during the upload. */
async function* checkAccessAtEnd(
  body: AsyncIterable<Uint8Array>,
  { context, principal }: Pick<CommandRequest, "context" | "principal">,
): AsyncGenerator<Uint8Array, undefined> {
  yield* body;
  const { core } = context.stateMachines;
  if (core !== null && !new DataAccess(core, context.config, principal?.ids ?? []).canPerform("replace"))
    throw new ZabraError(
      "a znode was restricted during the upload, so nothing was changed",
      "authenticate as the superuser",
      { code: "FORBIDDEN" },
    );
}

/**
 * Drains the rest of an unneeded request body. Many clients send the entire body before reading the response,
 * and would see only a connection error if the server closed the connection early.
 */
async function drainBody(request: IncomingMessage): Promise<void> {
  if (request.readableEnded || request.destroyed) return;
  const closePromise = once(request, "close").catch(() => undefined);
  request.resume();
  const abortController = new AbortController();
  await Promise.race([closePromise, delay(drainTimeoutMs, undefined, { signal: abortController.signal })]);
  abortController.abort();
}
