import { signal, useSignal, type ReadonlySignal } from "@preact/signals";
import type { JSX } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import type { Stat } from "../../../protocol/records/client.ts";
import { errorText } from "../../core/thrown.ts";
import { bytesIn, packed } from "../chores/gzip.ts";
import { zk } from "../pageSession.ts";
import { dataOfText, shownData, type DataForm } from "./dataForms.ts";
import { DataText } from "./dataText.tsx";
import { changedText, fieldText, firstLineEnd } from "./lineEnds.ts";
import { contentOf, showSaved } from "./shownZnode.ts";

/** Data that somebody is changing. */
interface Draft {
  readonly form: DataForm;
  readonly text: string;
  /** The data that the change began with. */
  readonly before: Uint8Array;
  /** Their stat. A znode that has taken the path may have the same version, but another mzxid. */
  readonly stat: Stat;
  /** Whether the znode holds them as gzip. */
  readonly isPacked: boolean;
}

const draftsNow = signal<ReadonlyMap<string, Draft>>(new Map());

/** Changes that are not saved yet, by path. They wait while another znode is shown. */
export const drafts: ReadonlySignal<ReadonlyMap<string, Draft>> = draftsNow;

export function keepDraft(path: string, draft: Draft): void {
  draftsNow.value = new Map(draftsNow.value).set(path, draft);
}

function dropDraft(path: string): void {
  const others = new Map(draftsNow.value);
  others.delete(path);
  draftsNow.value = others;
}

/**
 * Saves a draft if the znode has still the version that it began with. Rejects with an error for the reader,
 * such as a `BadVersionError` after somebody else's change.
 */
async function saveDraft(path: string, { text, form, before, stat, isPacked }: Draft): Promise<void> {
  const session = zk.value;
  if (session === null) throw new Error("There is no connection to the server");
  const data = dataOfText(text, form, before);
  const stored = isPacked ? await bytesIn(await packed(new Blob([data.slice()]))) : data;
  const saved = await session.set(path, stored, { version: stat.version });
  showSaved(path, await contentOf(stored), saved);
  dropDraft(path);
}

interface DataEditorProps {
  readonly path: string;
  readonly draft: Draft;
  /** What the znode holds now, which somebody else may have changed. */
  readonly data: Uint8Array;
  readonly stat: Stat;
}

/**
 * Changes the data of a znode. A change of somebody else's is shown beside, and overwritten only on demand.
 */
export function DataEditor({ path, draft, data, stat }: DataEditorProps): JSX.Element {
  const refusal = useSignal("");
  const isBusy = useSignal(false);
  const box = useRef<HTMLFormElement>(null);
  // The watch may tell of the page's own change before the answer does.
  const isOld = stat.mzxid !== draft.stat.mzxid && !isBusy.value;
  // The button that has led here has gone. Elsewhere, somebody goes on with something else.
  useLayoutEffect(() => {
    if (document.activeElement === document.body) box.current?.querySelector("textarea")?.focus();
  }, [isOld]);
  const change = (field: string): void =>
    keepDraft(path, { ...draft, text: changedText(draft.text, field, firstLineEnd(draft.before)) });
  const save = async (): Promise<void> => {
    if (isBusy.value || isOld) return;
    isBusy.value = true;
    refusal.value = "";
    try {
      await saveDraft(path, draft);
    } catch (error) {
      refusal.value = errorText(error);
    }
    isBusy.value = false;
  };
  const onKeyDown = (event: KeyboardEvent): void => {
    if (event.key !== "Enter" || !(event.ctrlKey || event.metaKey)) return;
    event.preventDefault();
    void save();
  };
  return (
    <form
      class="data-box"
      aria-label="Change the data"
      ref={box}
      onKeyDown={onKeyDown}
      onSubmit={(event) => {
        event.preventDefault();
        void save();
      }}
    >
      <div class="data-bar">
        <strong>Changing the data</strong>
        <span class="data-size faint">{draft.isPacked && "saved as gzip"}</span>
        <button type="button" onClick={() => dropDraft(path)}>
          Cancel
        </button>
        <button type="submit" class="primary" aria-disabled={isBusy.value || isOld}>
          Save
        </button>
      </div>
      <div role="alert">
        {refusal.value !== "" && !isOld && <p class="note bad">{refusal.value}</p>}
        {isOld && (
          <div class="note warning data-conflict">
            <p>Somebody else has changed these data meanwhile. Below is what they hold now.</p>
            <button type="button" onClick={() => dropDraft(path)}>
              Take theirs
            </button>
            <button type="button" onClick={() => keepDraft(path, { ...draft, stat })}>
              Keep mine
            </button>
          </div>
        )}
      </div>
      <DataText text={fieldText(draft.text)} form={draft.form} onInput={change} />
      {isOld && (
        <>
          <p class="data-caption">On the server now</p>
          <DataText text={shownData(data, draft.form).text} form={draft.form} label="On the server now" />
        </>
      )}
    </form>
  );
}
