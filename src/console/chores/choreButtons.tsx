import type { JSX } from "preact";
import type { AclEntry } from "../../client/browser/browserClient.ts";
import { isOwn } from "../../core/changes/ownPaths.ts";
import { place } from "../pagePlace.ts";
import { focusChosen } from "../pageRoute.ts";
import { numberText } from "../timeWords.ts";
import { aclChore } from "./aclChore.tsx";
import { openChore, type Chore } from "./choreDialog.tsx";
import { copyChore } from "./copyChore.tsx";
import { deleteChore } from "./deleteChore.tsx";
import { isFixed, mark, markedRoots, marks } from "./marks.ts";
import { searchChore } from "./searchChore.tsx";
import { exportChore, importChore } from "./transferChores.tsx";

function button(label: string, chore: () => Chore, style = "quiet"): JSX.Element {
  return (
    <button type="button" class={style} onClick={() => openChore(chore())}>
      {label}…
    </button>
  );
}

export function AclButton({ path, acl }: { path: string; acl: readonly AclEntry[] }): JSX.Element | null {
  return place.value.isReadOnly || isOwn(path) ? null : button("Access", () => aclChore(path, acl), "");
}

/** The toolbar of the current znode. */
export function ChoreButtons({ path }: { readonly path: string }): JSX.Element | null {
  if (isOwn(path)) return null;
  const canWrite = !place.value.isReadOnly;
  const canMove = canWrite && !isFixed(path);
  const isMarked = marks.value.has(path);
  return (
    <div class="chores-bar" role="group" aria-label="Actions">
      {button("Search", () => searchChore(path))}
      {canMove && button("Copy", () => copyChore("Copy", [path], false))}
      {canMove && button("Move", () => copyChore("Move", [path], false))}
      {button("Export", () => exportChore([path]))}
      {canWrite && button("Import", importChore)}
      {!isFixed(path) && (
        <button
          type="button"
          class="quiet"
          aria-pressed={isMarked}
          title="In the tree: Shift+Space, Shift+arrow or Shift+click"
          onClick={() => mark([path], !isMarked)}
        >
          Select
        </button>
      )}
      {canMove && button("Delete", () => deleteChore([path]), "destructive")}
    </div>
  );
}

/** The toolbar of the selected znodes, if there are any. */
export function MarkedBar(): JSX.Element | null {
  if (marks.value.size === 0) return null;
  const canWrite = !place.value.isReadOnly;
  const clear = (): void => {
    marks.value = new Set();
    focusChosen();
  };
  return (
    <div class="chores-bar chores-marked" role="group" aria-label="Selected znodes">
      <strong role="status">{numberText(marks.value.size)} selected</strong>
      {canWrite && button("Copy selected", () => copyChore("Copy", markedRoots(), true))}
      {canWrite && button("Move selected", () => copyChore("Move", markedRoots(), true))}
      {button("Export selected", () => exportChore(markedRoots()))}
      <button type="button" class="quiet" onClick={clear}>
        Clear selection
      </button>
      {canWrite && button("Delete selected", () => deleteChore(markedRoots()), "destructive")}
    </div>
  );
}
