import { useSignal } from "@preact/signals";
import { useLayoutEffect } from "preact/hooks";

/** Rows beyond the edges, so that scrolling shows no gap. */
const rowsBeyond = 12;

/** The rows of a long list that belong in the document, and sizes in CSS pixels. Rows are equally high. */
type Sight = Readonly<Record<"first" | "end" | "height" | "rowPx", number>>;

/**
 * Follows what a reader sees of a list, of which only that part is in the document.
 *
 * @param box The element that scrolls. `row` selects the rows in it.
 * @param guessPx The height of a row until there is one. It grows with the text of the page.
 */
export function useSight(box: { readonly current: HTMLElement | null }, row: string, guessPx: number): Sight {
  const [top, height, rowPx] = [useSignal(0), useSignal(0), useSignal(guessPx)];
  useLayoutEffect(() => {
    const { current } = box;
    if (current === null) return undefined;
    const look = (): void => {
      rowPx.value = current.querySelector(row)?.getBoundingClientRect().height || guessPx;
      top.value = current.scrollTop;
      height.value = current.clientHeight;
    };
    look();
    const observer = new ResizeObserver(look);
    observer.observe(current);
    // With the size of the text, the height of all rows changes.
    if (current.firstElementChild !== null) observer.observe(current.firstElementChild);
    current.addEventListener("scroll", look, { passive: true });
    return () => observer.disconnect();
  }, []);
  return {
    first: Math.max(0, Math.floor(top.value / rowPx.value) - rowsBeyond),
    end: Math.ceil((top.value + height.value) / rowPx.value) + rowsBeyond,
    height: height.value,
    rowPx: rowPx.value,
  };
}
