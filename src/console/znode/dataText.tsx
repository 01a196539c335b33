import type { JSX } from "preact";
import type { DataForm } from "./dataForms.ts";
import { isJson, jsonTokens } from "./jsonText.ts";
import { LongText } from "./longText.tsx";
import { isLong } from "./textParts.ts";

interface DataTextProps {
  readonly text: string;
  readonly form: DataForm;
  /** Takes what somebody types. Without it, the text can only be read. */
  readonly onInput?: (text: string) => void;
  readonly label?: string;
}

/**
 * A field with the data. Below it lies the same text in colours, which also gives it its height: the field
 * itself shows only the cursor and the selection.
 */
export function DataText({ text, form, onInput, label = "Data" }: DataTextProps): JSX.Element {
  const isColoured = !isLong(text);
  const shape = form === "hex" ? "unwrapped" : "";
  if (!isColoured && onInput === undefined) return <LongText text={text} label={label} shape={shape} />;
  return (
    <div class={`data-text ${isColoured ? "coloured" : ""} ${shape}`}>
      {isColoured && (
        <pre aria-hidden="true">
          {form === "json" ? colours(text) : text}
          {"\n"}
        </pre>
      )}
      <textarea
        aria-label={label}
        value={text}
        // The text of the element, which a page keeps when it is saved.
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

/** The pieces of a JSON text, each in its colour. A text that is none yet has no colours. */
function colours(text: string): JSX.Element[] | string {
  if (!isJson(text)) return text;
  return jsonTokens(text).map((token, i) => (
    <span key={i} class={`json-${token.kind}`}>
      {token.text}
    </span>
  ));
}
