import type { JSX } from "preact";
import { clockTime, momentOf } from "./timeWords.ts";

interface MomentFieldForm {
  /** In ms since 1970. Null for the present. */
  readonly at: number | null;
  /** Gets the parts of an address: the moment in UTC, which means the same to every reader, or none. */
  readonly onChoose: (parts: readonly string[]) => void;
}

/** A field in which a reader names a moment. Empty means now. */
export function MomentField({ at, onChoose }: MomentFieldForm): JSX.Element {
  const choose = (field: HTMLInputElement): void => {
    const text = field.value.trim();
    const moment = momentOf(text, Date.now());
    if (text === "" || moment !== null)
      return onChoose(moment === null ? [] : [new Date(moment).toISOString()]);
    field.setCustomValidity("Enter a time such as 14:03, 14:03:59 or 2026-01-31 14:03.");
    field.reportValidity();
  };
  const shown = at === null ? "" : clockTime(at);
  return (
    <label>
      Time
      <input
        // What somebody types stays while the view is drawn again, until the moment is another one.
        ref={(field) => {
          if (field !== null && field.dataset["shown"] !== shown)
            field.value = field.dataset["shown"] = shown;
        }}
        size={12}
        placeholder="now, or 14:03"
        onInput={({ currentTarget }) => currentTarget.setCustomValidity("")}
        onKeyDown={({ key, currentTarget }) => key === "Enter" && choose(currentTarget)}
      />
    </label>
  );
}
