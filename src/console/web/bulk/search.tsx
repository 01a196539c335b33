import { signal } from "@preact/signals";
import type { JSX } from "preact";
import { OpCode } from "../../../../protocol/opcodes.ts";
import { toSortedNames } from "../../../client/operationCodec.ts";
import { escapeInvisible } from "../../../util/escapeInvisible.ts";
import { formatCount, formatPath, getBasename } from "../format.ts";
import { buildZnodeHref } from "../router.ts";
import { Checkbox, closeDialogOnClick, type BulkOperation } from "./dialog.tsx";
import { decompress, isGzip, maxDecompressedBytes } from "./gzip.ts";
import { formatPathList } from "./report.ts";
import { scanSubtrees } from "./scanSubtrees.ts";

/** Maximum number of search results. */
const maxMatches = 200;
/** Number of context characters displayed on each side of a match. */
const contextLength = 30;

interface SearchMatch {
  readonly path: string;
  /** The match and its context in the data. Empty if the name matched. */
  readonly excerpt: string;
}

/** Searches a subtree for znodes whose name or data contains a string, ignoring case. */
export function createSearchOperation(rootPath: string): BulkOperation {
  const matches = signal<readonly SearchMatch[]>([]);
  const MatchList = (): JSX.Element => (
    <ul class="bulk-results" aria-label="Results" hidden={matches.value.length === 0}>
      {matches.value.map(({ path, excerpt }) => (
        <li key={path}>
          <a class="mono" href={buildZnodeHref(path)} onClick={closeDialogOnClick}>
            {formatPath(path)}
          </a>{" "}
          <code>{excerpt}</code>
        </li>
      ))}
    </ul>
  );
  return {
    title: `Search in ${formatPath(rootPath)}`,
    previewLabel: "Search",
    fields: (
      <>
        <label>
          Text
          <input name="text" required autocomplete="off" spellcheck={false} />
        </label>
        <Checkbox name="data" label="Search data as well as names" isChecked />
      </>
    ),
    results: <MatchList />,
    async plan(formData, task) {
      const pattern = new RegExp(String(formData.get("text")).replace(/[\\^$.*+?()[\]{}|]/g, "\\$&"), "iu");
      const unreadablePaths: string[] = [];
      const oversizedPaths: string[] = [];
      const hasReachedLimit = (): boolean => matches.value.length >= maxMatches;
      const addMatch = (path: string, excerpt: string): void => {
        task.throwIfStopped();
        if (!hasReachedLimit()) matches.value = [...matches.value, { path, excerpt }];
      };
      /** Searches a znode's data and resolves with the length of the searched text. */
      const searchData = async (path: string): Promise<number> => {
        const rawData = (await task.read(OpCode.getData, path)).data ?? new Uint8Array(0);
        const content = isGzip(rawData) ? await decompress(rawData, maxDecompressedBytes) : rawData;
        if (content === "too large") oversizedPaths.push(path);
        const text = new TextDecoder().decode(typeof content === "string" ? rawData : content);
        const match = pattern.exec(text);
        if (match !== null) {
          const start = Math.max(0, match.index - contextLength);
          addMatch(path, escapeInvisible(text.slice(start, match.index + match[0].length + contextLength)));
        }
        return text.length;
      };
      matches.value = [];
      const visitZnode = async (path: string): Promise<[string[], number]> => {
        const isNameMatch = pattern.test(getBasename(path));
        if (isNameMatch) addMatch(path, "");
        const { children, stat } = await task.read(OpCode.getChildren2, path);
        const searchedBytes =
          !isNameMatch && formData.has("data") && stat.dataLength > 0 ? await searchData(path) : 0;
        return [toSortedNames(children), searchedBytes];
      };
      await scanSubtrees(task, [rootPath], visitZnode, { unreadable: unreadablePaths }, hasReachedLimit);
      const limitNote = hasReachedLimit()
        ? " The search stopped at the result limit. Narrow the search to see other matches."
        : "";
      return {
        lines: [
          {
            text: `${task.progressText}, found ${formatCount(matches.value.length, "match", "matches")}.${limitNote}`,
          },
          ...formatPathList("Skipped # (no read permission)", unreadablePaths, "warning"),
          ...formatPathList("Skipped # (too large to decompress)", oversizedPaths, "warning"),
        ],
      };
    },
  };
}
