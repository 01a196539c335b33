import { signal } from "@preact/signals";
import type { JSX } from "preact";
import { measureSubtrees } from "../../../client/subtree/measureSubtrees.ts";
import { defaultSizeOptions, type SubtreeSize } from "../../../client/subtree/subtreeSizes.ts";
import { formatBytes, formatCount, formatNumber, formatPath } from "../format.ts";
import { buildZnodeHref } from "../router.ts";
import { closeDialogOnClick, type BulkOperation } from "./dialog.tsx";
import { getChroot } from "./task.ts";

/** Lists the largest subtrees below a znode, like the shell command `du`. */
export function createSizesOperation(root: string): BulkOperation {
  const rows = signal<readonly SubtreeSize[]>([]);
  const SizeTable = (): JSX.Element => (
    <div class="bulk-results" hidden={rows.value.length === 0}>
      <table aria-label="Largest subtrees">
        <thead>
          <tr>
            <th scope="col">Subtree</th>
            <th scope="col" class="number">
              Znodes
            </th>
            <th scope="col" class="number">
              Size
            </th>
          </tr>
        </thead>
        <tbody>
          {rows.value.map(({ path, znodes, bytes }) => (
            <tr key={path}>
              <td>
                <a class="mono" href={buildZnodeHref(path)} onClick={closeDialogOnClick}>
                  {formatPath(path)}
                </a>
              </td>
              <td class="number">{formatNumber(znodes)}</td>
              <td class="number">{formatBytes(bytes)}</td>
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
  return {
    title: `Largest subtrees in ${formatPath(root)}`,
    fields: null,
    results: <SizeTable />,
    async plan(_formData, task) {
      rows.value = [];
      const { sizes, unreadableCount, unreadablePaths } = await measureSubtrees(
        task.requestWithoutChroot.bind(task),
        {
          ...defaultSizeOptions,
          root,
          chroot: getChroot(),
          onProgress: (count) => (task.progressText = `Scanned ${formatCount(count, "znode")}`),
        },
      );
      rows.value = sizes;
      const text = `A size is the length of all paths and data. The list goes ${defaultSizeOptions.depth} levels deep.`;
      const warning = {
        text: `Skipped ${formatCount(unreadableCount, "subtree")} (no read permission). Log in to count them.`,
        tone: "warning",
        items: unreadablePaths.map(formatPath),
      } as const;
      return { lines: unreadableCount === 0 ? [{ text }] : [{ text }, warning] };
    },
  };
}
