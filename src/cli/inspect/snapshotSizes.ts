import { formatSubtreeSizes, SubtreeSizes, type SizeOptions } from "../../client/subtree/subtreeSizes.ts";
import type { SnapshotSink } from "../../core/storage/types.ts";
import type { LineWriter } from "./output.ts";

/**
 * Prints the largest subtrees of a snapshot. Reads the file twice, because a snapshot has no child counts,
 * and holding every leaf would take more memory than the server does.
 */
export async function printSubtreeSizes(
  read: (sink: SnapshotSink) => Promise<unknown>,
  options: SizeOptions,
  isJson: boolean,
  output: LineWriter,
): Promise<boolean> {
  const { root } = options;
  const prefix = root === "/" ? root : `${root}/`;
  const ignore = (): void => undefined;
  const forEachZnode = (callback: (path: string, dataLength: number) => void): Promise<unknown> =>
    read({
      addNode(node) {
        const path = node.path || "/";
        if (path === root || path.startsWith(prefix)) callback(path, Math.max(0, node.dataLength));
      },
      reset: ignore,
      addSession: ignore,
      addAcl: ignore,
      setDigest: ignore,
      setLastProcessedZxid: ignore,
      finishSnapshot: ignore,
    });
  const subtreeSizes = new SubtreeSizes(options);
  await forEachZnode((path) => subtreeSizes.addParentOf(path));
  await forEachZnode((path, dataLength) => subtreeSizes.add(path, dataLength, subtreeSizes.isParent(path)));
  const sizes = subtreeSizes.finish();
  const problem = `the snapshot does not contain ${root}`;
  if (sizes.length === 0) output.writeLine(isJson ? JSON.stringify({ kind: "problem", problem }) : problem);
  else if (isJson) for (const size of sizes) output.writeLine(JSON.stringify({ kind: "subtree", ...size }));
  else for (const line of formatSubtreeSizes(sizes)) output.writeLine(line);
  return sizes.length > 0;
}
