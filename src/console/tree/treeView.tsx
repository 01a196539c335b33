import { signal } from "@preact/signals";
import type { JSX } from "preact";
import { ZnodePane } from "../znode/znodePane.tsx";
import { textScale, withText } from "../textScale.ts";
import { PathSearch } from "./pathSearch.tsx";
import { ZnodeTree } from "./znodeTree.tsx";

/** The znodes as a tree, and the chosen one beside it. */
export function TreeView(): JSX.Element {
  return (
    <div class="tree-view" style={{ "--tree-width": withText(width.value) }}>
      <section class="tree-side" aria-label="Tree">
        <PathSearch />
        <ZnodeTree />
      </section>
      <TreeEdge />
      <ZnodePane />
    </div>
  );
}

const key = "tree-width";
const widthMin = 200;
const widthMax = 800;
const widthDefault = 352;
const step = 16;

const within = (width: number): number => Math.min(widthMax, Math.max(widthMin, Math.round(width)));

/** Tree width as its reader has left it, in CSS pixels for text of the usual size. It grows with the text. */
const width = signal(within(Number(localStorage.getItem(key) ?? widthDefault) || widthDefault));

function setWidth(next: number): void {
  width.value = within(next);
  localStorage.setItem(key, String(width.value));
}

/** The edge between the tree and the chosen znode. It can be dragged, and moved by the arrows. */
function TreeEdge(): JSX.Element {
  const onKeyDown = (event: KeyboardEvent): void => {
    // With Alt, the arrows go back and forward in the browser.
    if (event.altKey || event.ctrlKey || event.metaKey) return;
    if (event.key === "ArrowLeft") setWidth(width.value - step);
    else if (event.key === "ArrowRight") setWidth(width.value + step);
  };
  return (
    <div
      class="tree-edge"
      role="separator"
      aria-orientation="vertical"
      aria-label="Tree width"
      aria-valuemin={widthMin}
      aria-valuemax={widthMax}
      aria-valuenow={width.value}
      tabIndex={0}
      onPointerDown={(event) => event.currentTarget.setPointerCapture(event.pointerId)}
      onPointerMove={({ currentTarget, pointerId, clientX }) =>
        currentTarget.hasPointerCapture(pointerId) && setWidth(clientX / textScale())
      }
      onKeyDown={onKeyDown}
      onDblClick={() => setWidth(widthDefault)}
    />
  );
}
