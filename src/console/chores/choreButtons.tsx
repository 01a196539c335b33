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

function button(words: string, chore: () => Chore): JSX.Element {
  return (
    <button type="button" onClick={() => openChore(chore())}>
      {words}…
    </button>
  );
}

/** The chores that take one znode or several. */
function changing(paths: () => string[], isMarked: boolean): JSX.Element {
  const end = isMarked ? " marked" : "";
  return (
    <>
      {button(`Copy${end}`, () => copyChore("Copy", paths(), isMarked))}
      {button(`Move${end}`, () => copyChore("Move", paths(), isMarked))}
      {button(`Delete${end}`, () => deleteChore(paths()))}
    </>
  );
}

interface ChoreButtonsProps {
  readonly path: string;
  /** The ACL, or why it cannot be read. */
  readonly acl: readonly AclEntry[] | string;
}

/** The chores of the chosen znode. */
export function ChoreButtons({ path, acl }: ChoreButtonsProps): JSX.Element | null {
  if (isOwn(path)) return null;
  const writes = !place.value.isReadOnly;
  const isMarked = marks.value.has(path);
  return (
    <>
      {writes && typeof acl !== "string" && button("Access", () => aclChore(path, acl))}
      {writes && !isFixed(path) && changing(() => [path], false)}
      {button("Search", () => searchChore(path))}
      {button("Export", () => exportChore([path]))}
      {writes && button("Import", importChore)}
      {!isFixed(path) && (
        <button
          type="button"
          aria-pressed={isMarked}
          title="In the tree: Shift with Space, the arrows or a click"
          onClick={() => mark([path], !isMarked)}
        >
          Mark
        </button>
      )}
    </>
  );
}

/** The chores of the marked znodes, while there are any. */
export function MarkedBar(): JSX.Element | null {
  if (marks.value.size === 0) return null;
  const unmark = (): void => {
    marks.value = new Set();
    focusChosen();
  };
  return (
    <div class="chores-marked" role="group" aria-label="Marked znodes">
      <strong role="status">{numberText(marks.value.size)} marked</strong>
      {!place.value.isReadOnly && changing(markedRoots, true)}
      {button("Export marked", () => exportChore(markedRoots()))}
      <button type="button" onClick={unmark}>
        Unmark
      </button>
    </div>
  );
}
