import { ErrorCode } from "../../../../protocol/errors.ts";
import { AddWatchMode, WatcherType } from "../../../../protocol/flags.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import type { Reply } from "../../../support/coreFrames.ts";
import type { SeededRandom } from "../../random.ts";
import type { SentRequest } from "../oracles/replyOracle.ts";
import type { Watch, WatchKind, WatchOracle } from "../oracles/watchOracle.ts";
import type { Request } from "./clientFrames.ts";
import type { Library } from "./libraries.ts";

/** The watch kinds that removeWatches removes for each watcher type. */
const kindsByWatcherType: Readonly<Record<number, readonly WatchKind[]>> = {
  [WatcherType.CHILDREN]: ["childWatches"],
  [WatcherType.DATA]: ["dataWatches", "existWatches"],
  [WatcherType.PERSISTENT]: ["persistentWatches"],
  [WatcherType.PERSISTENT_RECURSIVE]: ["persistentRecursiveWatches"],
  [WatcherType.ANY]: [
    "childWatches",
    "dataWatches",
    "existWatches",
    "persistentWatches",
    "persistentRecursiveWatches",
  ],
};

/** Registers or removes the request's watch, as a client library does when the reply arrives. */
export function trackWatches(
  watches: WatchOracle,
  { type, record }: SentRequest,
  { err, zxid }: Reply,
): void {
  const fields = record as { path?: string | null; watch?: boolean; mode?: number; type?: number };
  const path = fields.path ?? "";
  if (type === OpCode.exists && fields.watch === true && err === ErrorCode.NONODE)
    watches.add("existWatches", path, zxid);
  if (err !== 0) return;
  if (fields.watch === true) {
    const isOfChildren = type === OpCode.getChildren || type === OpCode.getChildren2;
    watches.add(isOfChildren ? "childWatches" : "dataWatches", path, zxid);
  } else if (type === OpCode.addWatch)
    watches.add(
      fields.mode === AddWatchMode.PERSISTENT ? "persistentWatches" : "persistentRecursiveWatches",
      path,
      zxid,
    );
  else if (type === OpCode.removeWatches)
    watches.remove(
      (watch) => watch.path === path && kindsByWatcherType[fields.type ?? 0].includes(watch.kind),
    );
}

/** Returns the requests that a client library sends to restore its watches on a new connection. */
export function setWatchesRequests(
  { watches }: WatchOracle,
  library: Library,
  relativeZxid: bigint,
  random: SeededRandom,
): Request[] {
  // Real libraries split at 128 KB. The simulation uses a limit of a few watches instead.
  const countMax = library.splitsWatches && random.chance(0.3) ? 2 : Infinity;
  const requests: Request[] = [];
  for (let at = 0; at < watches.length; at += countMax)
    requests.push(setWatchesRequest(watches.slice(at, at + countMax), relativeZxid));
  return requests;
}

function setWatchesRequest(watches: readonly Watch[], relativeZxid: bigint): Request {
  const pathsOf = (kind: WatchKind): string[] =>
    watches.filter((watch) => watch.kind === kind).map(({ path }) => path);
  const body = {
    relativeZxid,
    dataWatches: pathsOf("dataWatches"),
    existWatches: pathsOf("existWatches"),
    childWatches: pathsOf("childWatches"),
    persistentWatches: pathsOf("persistentWatches"),
    persistentRecursiveWatches: pathsOf("persistentRecursiveWatches"),
  };
  const hasPersistent = body.persistentWatches.length + body.persistentRecursiveWatches.length > 0;
  return { type: hasPersistent ? OpCode.setWatches2 : OpCode.setWatches, body };
}
