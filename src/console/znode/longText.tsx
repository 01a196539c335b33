import type { JSX } from "preact";
import { useMemo } from "preact/hooks";
import { partsOf, shortParts } from "./textParts.ts";

/** Lines that are laid out together. With more parts than some hundreds, the parts themselves take long. */
const partLinesMin = 100;
const partCount = 500;

/** Characters that a line on the screen has, more or less. */
const lineLength = 100;

/** Guesses how many lines a part takes on the screen. */
function linesIn(part: string): number {
  return Math.max(part.split("\n").length, Math.ceil(part.length / lineLength));
}

/** The browser would copy an end of a line between two parts of a long one. */
function copyAsItIs(event: ClipboardEvent): void {
  const selection = getSelection();
  if (selection?.rangeCount !== 1) return;
  event.clipboardData?.setData("text/plain", selection.getRangeAt(0).toString());
  event.preventDefault();
}

/**
 * A long text to read. The browser lays out the parts on the screen alone, and still finds and copies all of
 * them. The field holds the same text, for those who look for it. `shape` is a class, such as `unwrapped`.
 */
export function LongText({ text, label, shape }: Record<"text" | "label" | "shape", string>): JSX.Element {
  const parts = useMemo(() => {
    const small = partsOf(text, partLinesMin);
    const lines = partLinesMin * Math.ceil(small.length / partCount);
    const whole = lines === partLinesMin ? small : partsOf(text, lines);
    return whole.flatMap((part, i) =>
      shortParts(part).map((piece) => ({
        piece,
        lines: piece === part && i < whole.length - 1 ? lines : linesIn(piece),
      })),
    );
  }, [text]);
  const onKeyDown = (event: KeyboardEvent): void => {
    if (event.key !== "a" || !(event.ctrlKey || event.metaKey)) return;
    event.preventDefault();
    if (event.currentTarget instanceof Element) getSelection()?.selectAllChildren(event.currentTarget);
  };
  return (
    <div class={`data-text long ${shape}`}>
      <div
        class="data-parts"
        role="group"
        aria-label={`${label}, line by line`}
        tabIndex={0}
        onKeyDown={onKeyDown}
        onCopy={copyAsItIs}
      >
        {parts.map(({ piece, lines }, i) => (
          <pre key={i} style={{ "--lines": lines }}>
            {piece}
          </pre>
        ))}
      </div>
      <textarea aria-label={label} value={text} readOnly tabIndex={-1} />
    </div>
  );
}
