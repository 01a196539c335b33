import { useSignal } from "@preact/signals";
import type { JSX } from "preact";
import { useEffect, useLayoutEffect, useMemo, useRef } from "preact/hooks";
import type { Stat } from "../../../../protocol/records/client.ts";
import { toBase64 } from "../../../core/auth/hashFunctions.ts";
import { compress, maxDecompressedBytes, readBlob } from "../bulk/gzip.ts";
import { downloadFile } from "../bulk/importExport.tsx";
import { DraftStore } from "../drafts.ts";
import { environment } from "../environment.ts";
import { formatBytes, getBasename } from "../format.ts";
import { Submission, SubmissionStatus, useSubmission } from "../forms.tsx";
import { applySavedData, decodeContent, type GzipStatus } from "./currentZnode.ts";
import {
  detectFormats,
  formatData,
  formatDataInSteps,
  getReadOnlyReason,
  maxEditorLines,
  maxHexBytes,
  parseEditedText,
  toEditableText,
  type DataFormat,
  type FormattedData,
} from "./dataFormats.ts";
import { isJson, tokenizeJson } from "../../../util/json.ts";
import { detectRasterImage } from "./rasterImage.ts";
import {
  applyEdit,
  chunkByLength,
  chunkByLines,
  detectLineEnding,
  exceedsLineCount,
  isLongText,
  normalizeLineEndings,
} from "./textLines.ts";

/** An unsaved edit of a znode's data. */
interface Draft {
  readonly format: DataFormat;
  readonly text: string;
  /** The text at the start of the edit, or null if the draft was restored after a reload. */
  readonly originalText: string | null;
  /** The data at the start of the edit. */
  readonly originalData: Uint8Array;
  /**
   * The stat at the start of the edit. A recreated znode may have the same version, but has a different
   * mzxid.
   */
  readonly stat: Pick<Stat, "mzxid" | "version">;
  /** Whether the znode stores its data gzip-compressed. */
  readonly isCompressed: boolean;
  /**
   * The state of the save request. Stored in the draft, because an in-flight write can outlive the editor
   * component.
   */
  readonly submission: Submission;
}

/** Unsaved edits by path. */
export const drafts = new DraftStore({
  name: "data-drafts",
  isModified: ({ text, originalText }: Draft) => text !== originalText,
  serialize: ({ format, text, originalData, stat, isCompressed }: Draft) => ({
    format,
    text,
    isCompressed,
    base64: toBase64(originalData),
    mzxid: String(stat.mzxid),
    version: stat.version,
  }),
  deserialize: ({ base64, mzxid, version, ...fields }): Draft => ({
    ...fields,
    originalText: null,
    originalData: Uint8Array.from(atob(base64), (char) => char.charCodeAt(0)),
    stat: { mzxid: BigInt(mzxid), version },
    submission: new Submission(),
  }),
});

/** Saves a draft unless the znode changed since the edit began. */
async function saveDraft(path: string, draft: Draft): Promise<void> {
  const { text, format, originalData, stat, isCompressed, submission } = draft;
  const data = parseEditedText(text, format, originalData);
  const payload = isCompressed ? await readBlob(await compress(new Blob([data.slice()]))) : data;
  const { signal } = submission;
  const session = await submission.connect();
  const currentStat = await session.exists(path, { signal });
  if (currentStat === null)
    throw new Error(
      "Cannot save: the znode was deleted. Create it again, and then return here to save your text",
    );
  // Compare the mzxid, because the znode may have been recreated with the same version during an outage.
  if (currentStat.mzxid !== stat.mzxid)
    throw new Error("Cannot save: the znode was modified after you started editing");
  const savedStat = await submission.trackWrite(
    session.set(path, payload, { version: stat.version, signal }),
    payload.length,
  );
  applySavedData(path, await decodeContent(payload), savedStat);
  drafts.delete(path);
}

interface DataEditorProps {
  readonly path: string;
  readonly draft: Draft;
  /** The current value, unless the znode is deleted or unreadable. */
  readonly data?: Uint8Array;
  readonly stat?: Stat;
}

/**
 * An editor for a znode's data. If the data changes concurrently, the new value is displayed and is
 * overwritten only if the user confirms.
 */
export function DataEditor({ path, draft, data, stat }: DataEditorProps): JSX.Element {
  const submission = useSubmission(draft.submission);
  const { isBusy } = submission;
  const formRef = useRef<HTMLFormElement>(null);
  // Ignore changes while saving, because the watch event for this write can arrive before the response.
  const hasConflict = stat !== undefined && stat.mzxid !== draft.stat.mzxid && !isBusy.value;
  // The button that had focus was removed, so focus the editor unless the user has moved to another element.
  useLayoutEffect(() => {
    if (document.activeElement === document.body) formRef.current?.querySelector("textarea")?.focus();
  }, [hasConflict]);
  const handleInput = (inputText: string): void => {
    // Cancel any pending save, because it would write outdated text.
    submission.cancel();
    drafts.set(path, {
      ...draft,
      text: applyEdit(draft.text, inputText, detectLineEnding(draft.originalData)),
    });
  };
  const handleSave = (event: Event): void => {
    event.preventDefault();
    if (!hasConflict) void submission.run(() => saveDraft(path, draft));
  };
  const onKeyDown = (event: KeyboardEvent): void => {
    if (event.key === "Enter" && (event.ctrlKey || event.metaKey)) handleSave(event);
  };
  return (
    <form
      class="panel data-box"
      aria-label="Editor"
      ref={formRef}
      onKeyDown={onKeyDown}
      onSubmit={handleSave}
    >
      <header>
        <h3>Edit data</h3>
        <span class="data-size faint">{draft.isCompressed && "gzip-compressed on save"}</span>
        <button type="button" onClick={() => submission.cancel() && drafts.delete(path)}>
          Cancel
        </button>
        <button type="submit" class="primary" aria-disabled={isBusy.value || hasConflict}>
          Save
        </button>
      </header>
      <SubmissionStatus submission={submission} />
      {hasConflict && (
        <div role="alert" class="note warning toolbar znode-row">
          <p>The data changed on the server after you started editing.</p>
          <button type="button" onClick={() => drafts.delete(path)}>
            Discard my changes
          </button>
          <button type="button" onClick={() => drafts.set(path, { ...draft, stat })}>
            Keep my changes
          </button>
        </div>
      )}
      <DataText text={normalizeLineEndings(draft.text)} format={draft.format} onInput={handleInput} />
      {hasConflict && data && (
        <>
          <p class="footnote">Current value</p>
          <DataText text={formatData(data, draft.format).text} format={draft.format} label="Current value" />
        </>
      )}
    </form>
  );
}

interface DataPanelProps {
  readonly path: string;
  readonly data: Uint8Array;
  readonly stat: Stat;
  readonly gzip: GzipStatus;
}

const formatLabels: Readonly<Record<DataFormat, string>> = {
  text: "Text",
  json: "JSON",
  hex: "Hex",
  image: "Image",
};

const gzipNotes: Readonly<Partial<Record<GzipStatus, string>>> = {
  damaged: "The data has a gzip header but cannot be decompressed.",
  "too large":
    "Showing the compressed data, because the decompressed size exceeds " +
    `${formatBytes(maxDecompressedBytes)}.`,
};

/** Maximum size of the displayed data. Decompressed data can be too large to lay out quickly. */
const maxDisplayedBytes = 1.1e6;
const truncatedNote =
  `The data is truncated to ${formatBytes(maxDisplayedBytes)} and is read-only. Download it to see the ` +
  "full content.";

/** Truncates large data for display, at a UTF-8 character boundary. */
function truncateData(data: Uint8Array): Uint8Array {
  let end = maxDisplayedBytes;
  while (end > maxDisplayedBytes - 3 && data[end] >> 6 === 2) end--;
  return data.subarray(0, end);
}

/** Displays a znode's data in a suitable format, and lets the user edit it. */
export function DataPanel({ path, data, stat, gzip }: DataPanelProps): JSX.Element {
  const selectedFormat = useSignal<DataFormat | null>(null);
  const editButtonRef = useRef<HTMLButtonElement>(null);
  const draft = drafts.get(path);
  const isEditing = draft !== undefined;
  const wasEditingRef = useRef(false);
  useLayoutEffect(() => {
    // The editor had focus and was removed, so return focus to the Edit button.
    if (wasEditingRef.current && document.activeElement === document.body) editButtonRef.current?.focus();
    wasEditingRef.current = isEditing;
  }, [isEditing]);
  const isTruncated = gzip === "unpacked" && data.length > maxDisplayedBytes;
  const visibleData = useMemo(() => (isTruncated ? truncateData(data) : data), [data]);
  const formats = useMemo(() => detectFormats(visibleData), [visibleData]);
  const format = formats.find((candidate) => candidate === selectedFormat.value) ?? formats[0];
  const [formattedData, isFormatting] = useFormattedData(visibleData, format);
  if (isEditing) return <DataEditor path={path} draft={draft} data={data} stat={stat} />;
  const { isReadOnly } = environment.value;
  const readOnlyReason = isTruncated ? truncatedNote : isReadOnly ? null : getReadOnlyReason(data, format);
  const notes = [
    format === "hex" && visibleData.length > maxHexBytes && `Showing the first ${formatBytes(maxHexBytes)}.`,
    formattedData?.hasEscapes && "Invisible characters are shown as escapes, such as \\u202e.",
    readOnlyReason,
    gzipNotes[gzip],
  ];
  const startEditing = (): void => {
    const text = isTruncated ? null : toEditableText(data, format);
    if (text !== null)
      drafts.set(path, {
        format,
        text,
        originalText: text,
        originalData: data,
        stat,
        isCompressed: gzip === "unpacked",
        submission: new Submission(),
      });
  };
  return (
    <div class="panel data-box">
      <header>
        <h3>Data</h3>
        <span class="data-size faint">
          {formatBytes(data.length)}
          {gzip === "unpacked" && ` (${formatBytes(stat.dataLength)} as gzip)`}
        </span>
        {isFormatting && <span class="badge data-progress">Updating…</span>}
        {formats.length > 1 && (
          <div class="choice" role="radiogroup" aria-label="Format">
            {formats.map((candidate) => (
              <label key={candidate}>
                <input
                  type="radio"
                  name="form"
                  checked={candidate === format}
                  onChange={() => (selectedFormat.value = candidate)}
                />
                {formatLabels[candidate]}
              </label>
            ))}
          </div>
        )}
        {isTruncated && (
          <button type="button" onClick={() => downloadFile(new Blob([data.slice()]), getBasename(path))}>
            Download
          </button>
        )}
        {!isReadOnly && (
          <button
            type="button"
            ref={editButtonRef}
            aria-disabled={readOnlyReason !== null}
            title={readOnlyReason ?? undefined}
            onClick={startEditing}
          >
            Edit
          </button>
        )}
      </header>
      {format === "image" ? (
        <ImageView data={visibleData} />
      ) : (
        formattedData && <DataText text={formattedData.text} format={format} />
      )}
      {notes.map((note) => note && <p class="footnote">{note}</p>)}
    </div>
  );
}

/** Data above this size is formatted and rendered in separate tasks, to keep the page responsive. */
const maxSyncFormatBytes = 200_000;
/** How long formatting runs before it yields to the browser. */
const formatSliceMs = 30;

/** Formatted data and the input that produced it. */
interface DeferredResult extends FormattedData {
  readonly data: Uint8Array;
  readonly format: DataFormat;
}

/**
 * Returns the formatted data. Large data is formatted asynchronously, so this briefly returns the previous
 * result or null.
 */
function useFormattedData(
  data: Uint8Array,
  format: DataFormat,
): [result: FormattedData | null, isFormatting: boolean] {
  const isDeferred = format !== "image" && data.length > maxSyncFormatBytes;
  const deferredResult = useSignal<DeferredResult | null>(null);
  const immediateResult = useMemo(
    () => (isDeferred || format === "image" ? null : formatData(data, format)),
    [data, format],
  );
  const lastResult = deferredResult.value;
  const isCurrent = lastResult?.data === data && lastResult.format === format;
  // New data waits for the formatting in progress. Otherwise, a frequently changing znode would never appear.
  useEffect(() => {
    if (!isDeferred) return void (deferredResult.value = null);
    if (isCurrent) return;
    const steps = formatDataInSteps(data, format);
    const runSlice = (): void => {
      // Browsers delay the timers of a hidden page, which also has no need to stay responsive.
      const endMs = document.hidden ? Infinity : performance.now() + formatSliceMs;
      let step = steps.next();
      while (!step.done && performance.now() < endMs) step = steps.next();
      const result = step.value;
      timer = setTimeout(result ? () => (deferredResult.value = { ...result, data, format }) : runSlice);
    };
    let timer = setTimeout(runSlice);
    return () => clearTimeout(timer);
  }, [isDeferred, format, isCurrent, lastResult]);
  return isDeferred ? [lastResult, !isCurrent] : [immediateResult, false];
}

/**
 * Long text is laid out in chunks of at least this many lines. The chunk count is capped to keep layout fast.
 */
const minChunkLines = 100;
const maxChunkCount = 500;

/** Approximate number of characters per displayed line. */
const estimatedLineLength = 100;

/** Estimates how many displayed lines a chunk occupies. */
function estimateLineCount(lineChunk: string): number {
  return Math.max(lineChunk.split("\n").length, Math.ceil(lineChunk.length / estimatedLineLength));
}

/** Copies the selection as plain text. The default handler would insert line breaks between chunks. */
function handleCopy(event: ClipboardEvent): void {
  const selection = getSelection();
  if (selection?.rangeCount !== 1) return;
  event.clipboardData?.setData("text/plain", selection.getRangeAt(0).toString());
  event.preventDefault();
}

/**
 * Displays long read-only text. The browser lays out only the visible chunks, but find and copy still cover
 * the whole text. The textarea duplicates the text for tools that expect a form field. `className` is a CSS
 * class such as `unwrapped`.
 */
function LongText({ text, label, className }: Record<"text" | "label" | "className", string>): JSX.Element {
  const chunks = useMemo(() => {
    const smallChunks = chunkByLines(text, minChunkLines);
    const lineCount = minChunkLines * Math.ceil(smallChunks.length / maxChunkCount);
    const lineChunks = lineCount === minChunkLines ? smallChunks : chunkByLines(text, lineCount);
    return lineChunks.flatMap((lineChunk, i) =>
      chunkByLength(lineChunk).map((chunk) => ({
        chunk,
        lineCount: chunk === lineChunk && i < lineChunks.length - 1 ? lineCount : estimateLineCount(chunk),
      })),
    );
  }, [text]);
  // Even a hidden textarea takes time for each line, which would block the page.
  const fitsInTextarea = useMemo(() => !exceedsLineCount(text, maxEditorLines), [text]);
  const onKeyDown = (event: KeyboardEvent): void => {
    if (event.key !== "a" || !(event.ctrlKey || event.metaKey)) return;
    event.preventDefault();
    if (event.currentTarget instanceof Element) getSelection()?.selectAllChildren(event.currentTarget);
  };
  return (
    <div class={`data-text long ${className}`}>
      <div
        class="data-parts"
        role="group"
        aria-label={`${label}, line by line`}
        tabIndex={0}
        onKeyDown={onKeyDown}
        onCopy={handleCopy}
      >
        {chunks.map(({ chunk, lineCount }, i) => (
          <pre key={i} style={{ "--lines": lineCount }}>
            {chunk}
          </pre>
        ))}
      </div>
      {fitsInTextarea && <textarea aria-label={label} value={text} readOnly tabIndex={-1} />}
    </div>
  );
}

interface DataTextProps {
  readonly text: string;
  readonly format: DataFormat;
  /** Receives the edited text. If omitted, the text is read-only. */
  readonly onInput?: (text: string) => void;
  readonly label?: string;
}

/**
 * A textarea layered over a syntax-highlighted copy of the same text, which also determines the height. The
 * textarea itself only shows the caret and the selection.
 */
export function DataText({ text, format, onInput, label = "Data" }: DataTextProps): JSX.Element {
  const isHighlighted = !isLongText(text);
  const className = format === "hex" ? "unwrapped" : "";
  if (!isHighlighted && onInput === undefined)
    return <LongText text={text} label={label} className={className} />;
  return (
    <div class={`data-text ${isHighlighted ? "coloured" : ""} ${className}`}>
      {isHighlighted && (
        <pre aria-hidden="true">
          {format === "json" ? highlightJson(text) : text}
          {"\n"}
        </pre>
      )}
      <textarea
        aria-label={label}
        value={text}
        // Also set the element's text content, which is what the browser keeps when the page is saved.
        defaultValue={text}
        readOnly={onInput === undefined}
        placeholder={onInput === undefined ? "No data" : ""}
        spellcheck={false}
        autocapitalize="off"
        autocomplete="off"
        onInput={(event) => onInput?.(event.currentTarget.value)}
      />
    </div>
  );
}

/** Highlights the tokens of JSON text. Text that is not valid JSON is returned unchanged. */
function highlightJson(text: string): JSX.Element[] | string {
  if (!isJson(text)) return text;
  return tokenizeJson(text).map((token, i) => (
    <span key={i} class={`json-${token.kind}`}>
      {token.text}
    </span>
  ));
}

/** Draws an image on a canvas, so that only pixels are rendered and any other embedded content is ignored. */
export function ImageView({ data }: { data: Uint8Array }): JSX.Element {
  const canvasRef = useRef<HTMLCanvasElement>(null);
  const isCorrupt = useSignal(false);
  const image = detectRasterImage(data);
  useEffect(() => {
    if (image === null) return;
    let isCurrent = true;
    createImageBitmap(new Blob([data.slice()], { type: image.type })).then(
      (bitmap) => {
        if (isCurrent) canvasRef.current?.getContext("2d")?.drawImage(bitmap, 0, 0);
        bitmap.close();
      },
      () => isCurrent && (isCorrupt.value = true),
    );
    return () => {
      isCurrent = false;
      isCorrupt.value = false;
    };
  }, [data]);
  if (isCorrupt.value || image === null) return <p class="note warning">The image is corrupt.</p>;
  const dimensionsText = `${image.width} × ${image.height}`;
  return (
    <figure class="data-image">
      <canvas
        ref={canvasRef}
        width={image.width}
        height={image.height}
        role="img"
        aria-label={`Image, ${dimensionsText}`}
      />
      <figcaption class="faint">
        {image.type.slice("image/".length).toUpperCase()}, {dimensionsText}
      </figcaption>
    </figure>
  );
}
