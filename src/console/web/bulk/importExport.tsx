import { matchesStoredAcl } from "../../../client/subtree/storedAcl.ts";
import { asBytes } from "../../../../protocol/jute/strings.ts";
import { diffTrees, type DesiredState } from "../../../client/subtree/diff.ts";
import {
  exportLines,
  ImportTreeBuilder,
  InvalidLineError,
  type ByteCodec,
} from "../../../client/subtree/jsonLinesFormat.ts";
import { JsonValueSplitter } from "../../../client/subtree/jsonValues.ts";
import { builtinPaths, quotaRoot, withQuotaRoot } from "../../../client/subtree/systemPaths.ts";
import { emptyZnode } from "../../../client/subtree/znodeSource.ts";
import { getAncestorPaths } from "../../../util/znodePaths.ts";
import { formatCount, formatPath, getBasename } from "../format.ts";
import { addEarlyAclChanges } from "./aclSafety.ts";
import { ConflictGuard } from "./conflictGuard.ts";
import { Checkbox, type BulkOperation } from "./dialog.tsx";
import { compress, decompress, isGzip, readBlob } from "./gzip.ts";
import {
  describePaths,
  formatChanges,
  formatPathList,
  formatResult,
  znodeTypeNote,
  type ReportLine,
} from "./report.ts";
import {
  createLimitError,
  findChangedPaths,
  maxScanBytes,
  maxScanZnodes,
  readZnodes,
  ZnodeMap,
} from "./scanSubtrees.ts";
import { isSystemPath } from "./selection.ts";
import { hasChroot, type BulkTask } from "./task.ts";
import { planChanges } from "./writeSteps.ts";

/** Text and base64 conversions for export files, implemented with browser APIs. */
const browserCodec: ByteCodec = {
  encodeUtf8: (text) => new TextEncoder().encode(text),
  toBase64: (bytes) => btoa(asBytes(bytes).latin1Slice(0, bytes.length)),
  fromBase64(text) {
    try {
      const binary = atob(text);
      return new Uint8Array(binary.length).map((_, i) => binary.charCodeAt(i));
    } catch {
      return new Uint8Array(0);
    }
  },
};

/** How long to keep the object URL alive so that the browser can start the download. */
const revokeDelayMs = 60_000;

/** Starts a browser download of a blob. */
export function downloadFile(file: Blob, name: string): void {
  const link = document.createElement("a");
  link.download = name;
  link.href = URL.createObjectURL(file);
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), revokeDelayMs);
}

/** Number of characters to buffer before adding a chunk to the file. */
const chunkLength = 64 * 1024;

/** Downloads subtrees in the file format of `zabra export`. */
export function createExportOperation(paths: readonly string[]): BulkOperation {
  return {
    title: `Export ${describePaths(paths)}`,
    previewLabel: "Export",
    fields: (
      <>
        <p>
          Downloads the subtree {hasChroot() ? "without" : "and"} its quotas as JSON Lines. {znodeTypeNote}
        </p>
        <Checkbox name="gzip" label="Compress with gzip" />
      </>
    ),
    async plan(formData, task) {
      const roots = paths.flatMap(withQuotaRoot);
      const tree = await readZnodes(task, roots, { depth: "data" });
      for (const path of paths) if (!tree.has(path)) throw new Error(`${formatPath(path)} does not exist`);
      const changedPaths = await findChangedPaths(task, roots, tree);
      const skippedPaths: string[] = [];
      let znodeCount = 0;
      function* generateChunks(): Generator<Blob> {
        let text = "";
        for (const path of paths)
          for (const line of exportLines(
            tree,
            path,
            (skippedPath) => void skippedPaths.push(skippedPath),
            browserCodec,
          )) {
            znodeCount++;
            text += `${line}\n`;
            if (text.length < chunkLength) continue;
            yield new Blob([text]);
            text = "";
          }
        yield new Blob([text]);
      }
      const file = new Blob(await task.collect(generateChunks()));
      const baseName = paths.length === 1 && paths[0] !== "/" ? getBasename(paths[0]) : "znodes";
      const name = `${baseName}.jsonl${formData.has("gzip") ? ".gz" : ""}`;
      const content = formData.has("gzip") ? await compress(file) : file;
      task.throwIfStopped();
      downloadFile(content, name);
      const warnings = formatPathList(
        "The export is not a consistent snapshot because # changed while it was running.",
        changedPaths,
        "warning",
      );
      const lines = formatResult(
        `Exported ${formatCount(znodeCount, "znode")} to ${formatPath(name)}.`,
        warnings,
      );
      return { lines: [...lines, ...formatPathList("Skipped # (ephemeral)", skippedPaths)] };
    },
  };
}

/** Imports znodes from an export file, like `zabra import`. */
export function createImportOperation(): BulkOperation {
  return {
    title: "Import",
    previewLabel: "Preview",
    fields: (
      <label>
        Export file (JSON Lines, plain or gzip)
        <input type="file" name="file" required />
        <small class="faint">Only the paths in the file and their missing parents are written.</small>
      </label>
    ),
    async plan(formData, task) {
      const desiredState = await parseImportFile(task, formData.get("file"));
      const getChildNames = (path: string): string[] => desiredState.tree.listChildren(path);
      if (hasChroot() && desiredState.tree.listChildren(quotaRoot).length > 0)
        throw new Error("The file contains quotas, which cannot be imported under a chroot");
      const existingZnodes = await readZnodes(task, ["/"], { depth: "data", getChildNames });
      const changes = addEarlyAclChanges(
        await task.collect(diffTrees(desiredState, existingZnodes)),
        existingZnodes,
        await task.getIdentities(),
      );
      const { lines, steps } = await planChanges(task, changes, new ConflictGuard(existingZnodes.byPath));
      const ephemeralPaths = [...existingZnodes.byPath]
        .filter(([, { kind }]) => kind === "normal")
        .map(([path]) => path);
      const implicitParents = changes
        .filter(
          ({ kind, path }) => kind === "create" && desiredState.isAncestorOnly(path) && !isSystemPath(path),
        )
        .map(({ path }) => path);
      lines.push(
        ...formatPathList(
          "# will remain ephemeral and will be deleted when the owning session ends",
          ephemeralPaths,
          "warning",
        ),
        ...formatPathList("Missing parents (#) will be created with an open ACL", implicitParents, "warning"),
      );
      if (steps.length === 0) lines.push({ text: "No changes are needed." });
      const finish = async (finishTask: BulkTask): Promise<ReportLine[]> => {
        const unreadable: string[] = [];
        const currentZnodes = await readZnodes(finishTask, ["/"], {
          depth: "data",
          getChildNames,
          unreadable,
        });
        const identities = await finishTask.getIdentities();
        const unreadablePaths = new Set(unreadable);
        const remainingChanges = (await finishTask.collect(diffTrees(desiredState, currentZnodes))).filter(
          (change) =>
            ![...getAncestorPaths(change.path), change.path].some((path) => unreadablePaths.has(path)) &&
            // The server expands `auth` entries, so compare them with the session's identities.
            (change.kind === "acl"
              ? !matchesStoredAcl(currentZnodes.get(change.path)?.acl ?? [], change.acl, identities)
              : ["create", "set"].includes(change.kind)),
        );
        return formatResult(
          "Imported the file.",
          formatChanges(
            remainingChanges,
            "Some znodes changed after the preview. Import again to",
            "warning",
          ),
        ).concat(formatPathList("Could not verify # (no read permission)", unreadable));
      };
      return { lines, steps, actionLabel: "Import", finish };
    },
  };
}

/** Maximum number of invalid lines to report. */
const maxErrors = 10;

/** Parses an export file. Rejects with an error that lists the first invalid lines. */
async function parseImportFile(task: BulkTask, file: unknown): Promise<DesiredState> {
  if (!(file instanceof File)) throw new Error("Choose a file");
  if (file.size > maxScanBytes) throw createLimitError();
  const rawData = await readBlob(file);
  const content = isGzip(rawData) ? await decompress(rawData, maxScanBytes) : rawData;
  if (content === "too large") throw createLimitError();
  if (content === "damaged") throw new Error(`${file.name} is a corrupt or truncated gzip file`);
  const tree = new ZnodeMap();
  for (const path of builtinPaths) tree.put(path, emptyZnode);
  const treeBuilder = new ImportTreeBuilder(tree, browserCodec);
  const errors: string[] = [];
  const splitter = new JsonValueSplitter(new TextDecoder("utf-8", { fatal: true }));
  const recordError = (error: unknown): void => {
    if (!(error instanceof InvalidLineError)) throw error;
    errors.push(`Line ${splitter.lineNumber}: ${error.message}`);
  };
  function* parseValues(bytes: Uint8Array): Generator<undefined> {
    for (const values of [splitter.push(bytes), splitter.end()])
      for (const value of values) {
        try {
          treeBuilder.add(value);
        } catch (error) {
          recordError(error);
        }
        if (errors.length === maxErrors) return;
        if (tree.byPath.size > maxScanZnodes) throw createLimitError();
        task.progressText = `Read ${formatCount(splitter.lineNumber, "line")}`;
        yield;
      }
  }
  await task.collect(parseValues(content)).catch(recordError);
  if (errors.length > 0) throw new Error(errors.join("\n"));
  return treeBuilder.toDesiredState(tree);
}
