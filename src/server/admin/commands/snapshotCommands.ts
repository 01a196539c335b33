import { formatHex, toHexString } from "../../../../protocol/longs.ts";
import type { ServerResponse } from "node:http";
import { Readable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { errorText } from "../../../core/thrown.ts";
import type { LiveSnapshot } from "../../disk/liveData.ts";
import type { Answer, Command, CommandRequest } from "../adminCommand.ts";
import { refused } from "../commandRefusals.ts";
import { stat } from "node:fs/promises";
import { join } from "node:path";
import { snapshotName, type SnapshotCompression } from "../../../core/storage/fileNames.ts";

export const snapshotCommands: readonly Command[] = [
  /**
   * Takes a snapshot and streams the file, which also remains in the data directory. With `streaming=false`,
   * the response only reports the zxid and size in its headers.
   */
  {
    names: ["snapshot", "snap"],
    needsLogin: true,
    async whenServing(view, request) {
      const { source, limits, response, query } = request;
      const { counters } = view.metrics;
      if (source.config.admin?.snapshotEnabled !== true)
        return refused(response, 503, "snapshots are off (admin.snapshot.enabled=false)");
      if (!limits.snapshot.take(source.clock.monotonicMs)) {
        counters.snapshotRateLimitedCount.add(1);
        return refused(response, 429, "the last snapshot is too recent (admin.rateLimiterIntervalInMS)");
      }
      // The connection is idle while the snapshot is written, so suspend the timeout until there is data for
      // the client to read.
      response.setTimeout(0);
      try {
        const taken = await source.liveData.snapshot();
        response.setHeader("last_zxid", formatHex(taken.zxid));
        response.setHeader("snapshot_size", taken.bytes);
        response.setTimeout(source.config.admin.idleTimeoutMs);
        return await sent(taken, request, query.get("streaming")?.toLowerCase() ?? "true");
      } catch (error) {
        counters.snapshotErrorCount.add(1);
        source.log.warn(`the command snapshot has failed: ${errorText(error)}`);
        if (!response.headersSent) return refused(response, 500, error);
        response.destroy();
        return null;
      }
    },
  },
  /**
   * Reports the zxid and write time (in seconds since 1970) of the last snapshot that was fully loaded or
   * written. Both values are -1 if there is no snapshot.
   */
  {
    names: ["last_snapshot", "lsnp"],
    async whenServing(view) {
      const zxid = view.lastSnapshotZxid ?? -1n;
      const writtenMs = zxid === -1n ? null : await writtenAt(view.conf().dataDir, zxid);
      return [
        ["zxid", toHexString(zxid)],
        ["timestamp", writtenMs === null ? -1 : Math.floor(writtenMs / 1000)],
      ];
    },
  },
];

async function sent(taken: LiveSnapshot, request: CommandRequest, streaming: string): Promise<Answer> {
  if (streaming !== "true" || request.request.method === "HEAD") {
    await taken.close();
    return [];
  }
  await send(taken, request.response);
  return null;
}

/**
 * Streams the snapshot file. A client that disconnects early affects only its own response. If the file
 * cannot be read to the end, the response is aborted short of its Content-Length and the promise rejects.
 */
async function send({ pieces, bytes }: LiveSnapshot, response: ServerResponse): Promise<void> {
  const reader = pieces[Symbol.asyncIterator]();
  // Read the first chunk before sending the headers, so that an error can still change the status.
  const first = await reader.next();
  let fault: { readonly error: unknown } | null = null;
  async function* body(): AsyncGenerator<Uint8Array> {
    try {
      for (let next = first; next.done !== true; next = await reader.next()) yield next.value;
    } catch (error) {
      fault = { error };
      throw error;
    } finally {
      await reader.return?.();
    }
  }
  response.setHeader("Content-Type", "application/octet-stream");
  response.setHeader("Content-Length", bytes);
  response.setHeader("X-Content-Type-Options", "nosniff");
  const stream = Readable.from(body(), { objectMode: true, highWaterMark: 1 });
  await pipeline(stream, response).catch(() => {
    if (fault !== null) throw fault.error;
  });
}

const compressions: readonly SnapshotCompression[] = ["none", "gz", "snappy"];

/**
 * Returns the modification time of the newest snapshot file with this zxid, in ms since 1970, or null if all
 * such files were deleted.
 */
async function writtenAt(folder: string, zxid: bigint): Promise<number | null> {
  const paths = compressions.map((compression) => join(folder, snapshotName(zxid, compression)));
  const times = await Promise.all(
    paths.map((path) =>
      stat(path).then(
        ({ mtimeMs }) => mtimeMs,
        () => null,
      ),
    ),
  );
  return times.reduce((newest, time) => (time !== null && time > (newest ?? 0) ? time : newest), null);
}
