import { useSignal } from "@preact/signals";
import type { JSX } from "preact";
import { useEffect, useLayoutEffect, useMemo, useRef } from "preact/hooks";
import type { Stat } from "../../../protocol/records/client.ts";
import { unpackedBytesMax } from "../bulk/gzip.ts";
import { saveFile } from "../bulk/transferChores.tsx";
import { nameOf } from "../nameText.ts";
import { place } from "../pagePlace.ts";
import { Submission } from "../submission.tsx";
import { sizeWords } from "../timeWords.ts";
import { DataEditor, drafts, setDraft } from "./dataEditor.tsx";
import {
  editableData,
  editRefusal,
  formsOf,
  hexBytesMax,
  shownData,
  type DataForm,
  type ShownData,
} from "./dataForms.ts";
import { DataText } from "./dataText.tsx";
import { ImageView } from "./imageView.tsx";
import type { Gzip } from "./shownZnode.ts";

interface DataBoxProps {
  readonly path: string;
  readonly data: Uint8Array;
  readonly stat: Stat;
  readonly gzip: Gzip;
}

const titles: Readonly<Record<DataForm, string>> = { text: "Text", json: "JSON", hex: "Hex", image: "Image" };

const gzipNotes: Readonly<Partial<Record<Gzip, string>>> = {
  damaged: "The data has a gzip header but cannot be decompressed.",
  "too large": `Shown compressed: the gzip content exceeds ${sizeWords(unpackedBytesMax)}.`,
};

/** Gzip may hold more than a browser lays out in a moment. */
const unpackedShownMax = 1.1e6;
const cutNote = `Truncated to ${sizeWords(unpackedShownMax)} and read-only. Download the data to see all of it.`;

/** Returns what is shown of much data. It ends between two characters of UTF-8. */
function beginningOf(data: Uint8Array): Uint8Array {
  let end = unpackedShownMax;
  while (end > unpackedShownMax - 3 && data[end] >> 6 === 2) end--;
  return data.subarray(0, end);
}

/** The data of a znode in a form that suits them, and the way to change them. */
export function DataBox({ path, data, stat, gzip }: DataBoxProps): JSX.Element {
  const wanted = useSignal<DataForm | null>(null);
  const edit = useRef<HTMLButtonElement>(null);
  const draft = drafts.value.get(path);
  const isEditing = draft !== undefined;
  const wasEditing = useRef(false);
  useLayoutEffect(() => {
    // The keyboard was in the editor, which has gone.
    if (wasEditing.current && document.activeElement === document.body) edit.current?.focus();
    wasEditing.current = isEditing;
  }, [isEditing]);
  const isCut = gzip === "unpacked" && data.length > unpackedShownMax;
  const part = useMemo(() => (isCut ? beginningOf(data) : data), [data]);
  const forms = useMemo(() => formsOf(part), [part]);
  const form = forms.find((each) => each === wanted.value) ?? forms[0];
  const shown = useShown(part, form);
  if (isEditing) return <DataEditor path={path} draft={draft} data={data} stat={stat} />;
  const { isReadOnly } = place.value;
  const refusal = isCut ? cutNote : isReadOnly ? null : editRefusal(data, form);
  const notes = [
    form === "hex" && part.length > hexBytesMax && `Showing the first ${sizeWords(hexBytesMax)}.`,
    shown?.hasEscapes && "Invisible characters are shown as escapes, such as \\u202e.",
    refusal,
    gzipNotes[gzip],
  ];
  const change = (): void => {
    const text = isCut ? null : editableData(data, form);
    if (text !== null)
      setDraft(path, {
        form,
        text,
        before: data,
        stat,
        isPacked: gzip === "unpacked",
        submission: new Submission(),
      });
  };
  return (
    <div class="panel data-box">
      <header>
        <h3>Data</h3>
        <span class="data-size faint">
          {sizeWords(data.length)}
          {gzip === "unpacked" && ` (${sizeWords(stat.dataLength)} as gzip)`}
        </span>
        {forms.length > 1 && (
          <div class="choice" role="radiogroup" aria-label="Format">
            {forms.map((each) => (
              <label key={each}>
                <input
                  type="radio"
                  name="form"
                  checked={each === form}
                  onChange={() => (wanted.value = each)}
                />
                {titles[each]}
              </label>
            ))}
          </div>
        )}
        {isCut && (
          <button type="button" onClick={() => saveFile(new Blob([data.slice()]), nameOf(path))}>
            Download
          </button>
        )}
        {!isReadOnly && (
          <button
            type="button"
            ref={edit}
            aria-disabled={refusal !== null}
            title={refusal ?? undefined}
            onClick={change}
          >
            Edit
          </button>
        )}
      </header>
      {form === "image" ? <ImageView data={part} /> : shown && <DataText text={shown.text} form={form} />}
      {notes.map((note) => note && <p class="footnote">{note}</p>)}
    </div>
  );
}

/** The text of more data is made in a task of its own, and drawn in another one. */
const atOnceBytesMax = 200_000;

/** Returns the text of data. Of large data it is the former text, or null, for a moment. */
function useShown(data: Uint8Array, form: DataForm): ShownData | null {
  const isLate = form !== "image" && data.length > atOnceBytesMax;
  const late = useSignal<ShownData | null>(null);
  const now = useMemo(() => (isLate || form === "image" ? null : shownData(data, form)), [data, form]);
  useEffect(() => {
    if (!isLate) return void (late.value = null);
    let timer = setTimeout(() => {
      const made = shownData(data, form);
      timer = setTimeout(() => (late.value = made));
    });
    return () => clearTimeout(timer);
  }, [data, form]);
  return isLate ? late.value : now;
}
