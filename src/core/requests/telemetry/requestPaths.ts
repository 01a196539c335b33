import { JuteError } from "../../../../protocol/jute/juteError.ts";
import type { JuteReader } from "../../../../protocol/jute/reader.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import { OpCodeTable } from "../../opCodeTable.ts";
import { readMultiOps } from "../writes/prepareMulti.ts";

/** Maximum number of paths returned for a multi, which is enough to show the client's access pattern. */
const maxPaths = 100;

/** Maximum length of a logged path. Longer paths are truncated. */
export const maxLoggedPathLength = 1000;

/** Whether a request's body begins with a path. */
const hasLeadingPathByOpCode = new OpCodeTable(
  ({ kind, request }) => kind !== "unknown" && /path$/i.test(request?.fields.at(0)?.[0] ?? ""),
  false,
);

/**
 * Returns the paths in a request, for statistics and logging. A multi yields at most 100 paths. A request
 * that has no path or cannot be decoded yields none. `reader` must be positioned at the start of the body and
 * is not advanced.
 *
 * @param firstOpIndex The number of operations of a multi to skip.
 */
export function peekRequestPaths(type: number, reader: JuteReader, firstOpIndex = 0): readonly string[] {
  const start = reader.position;
  try {
    // ZooKeeper does not read the body of a deleteContainer, which only servers may send.
    if (type === OpCode.deleteContainer) return [];
    if (hasLeadingPathByOpCode.get(type)) {
      const path = reader.readString();
      return path === null ? [] : [path];
    }
    if (type !== OpCode.multi && type !== OpCode.multiRead) return [];
    const ops = readMultiOps(reader, firstOpIndex + maxPaths) ?? [];
    return ops.slice(firstOpIndex).flatMap(({ record }) => record.path ?? []);
  } catch (error) {
    if (!(error instanceof JuteError)) throw error;
    return [];
  } finally {
    reader.position = start;
  }
}
