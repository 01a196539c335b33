import { JuteReader } from "../../../protocol/jute/reader.ts";
import { OpCode } from "../../../protocol/opcodes.ts";
import {
  endCursor,
  formatSizeScanPath,
  SizeScanPage,
  unreadableLength,
  type SizeScanEntry,
} from "../../../protocol/records/sizeScan.ts";
import { toServerPath } from "../chroot.ts";
import { ConnectionLossError, NoAuthError, NoNodeError } from "../errors.ts";
import { ignoreError } from "../ignoreError.ts";
import type { RequestSender } from "./batchOps.ts";
import { SubtreeSizes, type SizeOptions, type SubtreeSize } from "./subtreeSizes.ts";
import { readZnode, visitSubtrees } from "./traversal.ts";

export interface MeasureOptions extends SizeOptions {
  /** The prefix that servers see before each path, or an empty string. */
  readonly chroot: string;
  /** Called with the number of znodes counted so far. May throw to stop the measurement. */
  readonly onProgress: (znodeCount: number) => void;
}

export interface Measurement {
  readonly sizes: readonly SubtreeSize[];
  /** Number of subtrees that are not counted, because the session may not read their roots. */
  readonly unreadableCount: number;
  /** The roots of some of those subtrees, those nearest to the top first. */
  readonly unreadablePaths: readonly string[];
}

const maxUnreadablePaths = 5;
const maxRequestsInFlight = 100;

/** Receives a znode with the path that the server uses. */
type EntryHandler = (entry: SizeScanEntry) => void;

/**
 * Finds the largest subtrees on a live server. The result is approximate if clients write meanwhile.
 *
 * @param send Sends a request without applying the chroot.
 */
export async function measureSubtrees(send: RequestSender, options: MeasureOptions): Promise<Measurement> {
  const { root, chroot, onProgress } = options;
  const serverRoot = toServerPath(root, chroot);
  // Fail as other reads do if the root is missing or unreadable.
  await send(OpCode.getData, root, { path: serverRoot, watch: false });
  const sizes = new SubtreeSizes(options);
  let unreadablePaths: string[] = [];
  let unreadableCount = 0;
  let znodeCount = 0;
  const addEntry: EntryHandler = ({ path: serverPath, dataLength, numChildren }) => {
    const path = serverPath?.slice(chroot.length) || "/";
    if (++znodeCount % maxRequestsInFlight === 0) onProgress(znodeCount);
    if (dataLength !== unreadableLength) return sizes.add(path, dataLength, numChildren > 0);
    unreadableCount++;
    unreadablePaths = [...unreadablePaths, path]
      .sort((a, b) => a.split("/").length - b.split("/").length)
      .slice(0, maxUnreadablePaths);
  };
  if (!(await scanOnServer(send, root, serverRoot, addEntry))) await walkSubtree(send, serverRoot, addEntry);
  return { sizes: sizes.finish(), unreadableCount, unreadablePaths };
}

/** Lists the subtree with a size scan. Resolves with false if the server does not support that. */
async function scanOnServer(
  send: RequestSender,
  root: string,
  serverRoot: string,
  addEntry: EntryHandler,
): Promise<boolean> {
  let connectionId: bigint | null = null;
  for (let cursor = 0; cursor !== endCursor;) {
    const path = formatSizeScanPath({ root: serverRoot, cursor });
    const reply = await send(OpCode.getData, root, { path, watch: false }).catch(
      ignoreError(NoNodeError, null),
    );
    const data = reply?.data ?? null;
    if (data === null && cursor === 0) return false;
    const page = data && SizeScanPage.read(new JuteReader(data, 0, data.length, data.length));
    // Report a deleted root as such. Otherwise, the session has moved to a server without the size scan.
    if (page === null) await send(OpCode.exists, root, { path: serverRoot, watch: false });
    if (page === null || page.connectionId !== (connectionId ??= page.connectionId))
      throw new ConnectionLossError(root, "the connection was lost during the measurement; run it again");
    page.entries?.forEach(addEntry);
    cursor = page.nextCursor;
  }
  return true;
}

/** Lists the subtree with ordinary reads, which every server supports. */
function walkSubtree(send: RequestSender, serverRoot: string, addEntry: EntryHandler): Promise<void> {
  const options = {
    limit: maxRequestsInFlight,
    refillAt: maxRequestsInFlight / 2,
    order: "depth-first",
    isSkipped: () => false,
    onProgress: () => undefined,
  } as const;
  return visitSubtrees([serverRoot], options, async (path) => {
    const znode = await readZnode(send, path, "stat", () => true).catch(ignoreError(NoAuthError, null));
    const { dataLength = unreadableLength, numChildren = 0 } = znode?.stat ?? {};
    addEntry({ path, dataLength, numChildren });
    return znode?.children ?? [];
  });
}
