import { signal } from "@preact/signals";
import type { JSX } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import type { Stat } from "../../../protocol/records/client.ts";
import { bytesIn, packed } from "../bulk/gzip.ts";
import { SubmissionStatus, useSubmission, type Submission } from "../submission.tsx";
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
  /** Outlives the editor, because a sent write does. */
  readonly submission: Submission;
}

/** Unsaved edits by path. They survive navigation. */
export const drafts = signal<ReadonlyMap<string, Draft | undefined>>(new Map());

/** Without a draft, discards the one of the path. */
export function setDraft(path: string, draft?: Draft): void {
  drafts.value = new Map(drafts.value).set(path, draft);
}

/** Saves a draft unless the znode changed since the edit began. */
async function saveDraft(path: string, draft: Draft): Promise<void> {
  const { text, form, before, stat, isPacked, submission } = draft;
  const data = dataOfText(text, form, before);
  const stored = isPacked ? await bytesIn(await packed(new Blob([data.slice()]))) : data;
  const { signal } = submission;
  const session = await submission.connect();
  // The znode may have been recreated with the same version during an outage.
  if ((await session.exists(path, { signal }))?.mzxid !== stat.mzxid)
    throw new Error("Not saved: the znode changed");
  const saved = await submission.track(
    session.set(path, stored, { version: stat.version, signal }),
    stored.length,
  );
  showSaved(path, await contentOf(stored), saved);
  setDraft(path);
}

interface DataEditorProps {
  readonly path: string;
  readonly draft: Draft;
  /** The current value, unless the znode is deleted or unreadable. */
  readonly data?: Uint8Array;
  readonly stat?: Stat;
}

/** Edits the data of a znode. A concurrent change is shown, and overwritten only on request. */
export function DataEditor({ path, draft, data, stat }: DataEditorProps): JSX.Element {
  const submission = useSubmission(draft.submission);
  const { isBusy } = submission;
  const box = useRef<HTMLFormElement>(null);
  // The watch may tell of the page's own change before the answer does.
  const isOld = stat?.mzxid !== draft.stat.mzxid && !isBusy.value;
  // The button that has led here has gone. Elsewhere, somebody goes on with something else.
  useLayoutEffect(() => {
    if (document.activeElement === document.body) box.current?.querySelector("textarea")?.focus();
  }, [isOld]);
  const change = (field: string): void => {
    // A pending save has the previous text.
    submission.cancel();
    setDraft(path, { ...draft, text: changedText(draft.text, field, firstLineEnd(draft.before)) });
  };
  const save = (event: Event): void => {
    event.preventDefault();
    if (!isOld) void submission.run(() => saveDraft(path, draft));
  };
  const onKeyDown = (event: KeyboardEvent): void => {
    if (event.key === "Enter" && (event.ctrlKey || event.metaKey)) save(event);
  };
  return (
    <form class="panel data-box" aria-label="Editor" ref={box} onKeyDown={onKeyDown} onSubmit={save}>
      <header>
        <h3>Edit data</h3>
        <span class="data-size faint">{draft.isPacked && "saved as gzip"}</span>
        <button type="button" onClick={() => submission.cancel() && setDraft(path)}>
          Cancel
        </button>
        <button type="submit" class="primary" aria-disabled={isBusy.value || isOld}>
          Save
        </button>
      </header>
      <SubmissionStatus of={submission} />
      {isOld && stat && (
        <div role="alert" class="note warning toolbar znode-row">
          <p>The data changed on the server after you started editing.</p>
          <button type="button" onClick={() => setDraft(path)}>
            Discard my changes
          </button>
          <button type="button" onClick={() => setDraft(path, { ...draft, stat })}>
            Keep my changes
          </button>
        </div>
      )}
      <DataText text={fieldText(draft.text)} form={draft.form} onInput={change} />
      {isOld && data && (
        <>
          <p class="footnote">Current value</p>
          <DataText text={shownData(data, draft.form).text} form={draft.form} label="Current value" />
        </>
      )}
    </form>
  );
}
