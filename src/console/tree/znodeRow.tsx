import type { JSX } from "preact";
import { mark, marks } from "../bulk/marks.ts";
import { chooseZnode } from "../pageRoute.ts";
import { nameText } from "../nameText.ts";
import { Icon } from "../parts.tsx";
import type { TreeRow } from "./levelTree.ts";
import { refusals } from "./openZnodes.ts";
import { factsOf } from "./rowFacts.ts";
import { markUpTo, toggle } from "./treeKeys.ts";

interface RowProps {
  readonly row: TreeRow;
  /** Its number in the tree, from 0 on. */
  readonly index: number;
  readonly isChosen: boolean;
  /** Whether the keyboard comes here. */
  readonly isActive: boolean;
}

/** A znode in the tree. Its name is what it says aloud, so all else in the row is hidden from screen readers. */
export function ZnodeRow({ row, index, isChosen, isActive }: RowProps): JSX.Element {
  const { path, name, depth, place, siblings, isOpen, isNew } = row;
  const facts = factsOf(path);
  const children = facts?.stat.numChildren ?? 0;
  const isEphemeral = facts !== null && facts.stat.ephemeralOwner !== 0n;
  const canOpen = children > 0 || (isOpen && facts === null);
  const refusal = isOpen ? refusals.get(path) : undefined;
  const isMarked = marks.value.has(path);
  const onClick = (event: MouseEvent): void => {
    if (event.shiftKey || event.ctrlKey || event.metaKey) {
      if (event.shiftKey) markUpTo(path);
      else mark([path], !isMarked);
      return chooseZnode(path, { replace: true });
    }
    const onArrow = event.target instanceof Element && event.target.closest(".tree-arrow") !== null;
    // The second half of a double click would undo the first.
    if (!onArrow && event.detail > 1) return;
    if (!onArrow) chooseZnode(path);
    // The first click shows a znode with what is in it, and with what others create there from then on. Further
    // ones close and open it.
    if (!isOpen || (canOpen && (onArrow || isChosen))) toggle(path);
  };
  return (
    <div
      class="tree-row"
      role="treeitem"
      aria-description={isEphemeral ? "ephemeral" : refusal}
      aria-level={depth}
      aria-posinset={place}
      aria-setsize={siblings}
      aria-expanded={canOpen ? isOpen : undefined}
      aria-current={isChosen}
      aria-selected={marks.value.size > 0 ? isMarked : isChosen}
      tabIndex={isActive ? 0 : -1}
      style={{ "--index": index, "--depth": depth - 1 }}
      onClick={onClick}
    >
      {(isNew || (facts?.changes ?? 0) > 0) && <i class="tree-flash" key={facts?.changes ?? 0} />}
      <span class="tree-arrow">{canOpen && <Icon path="m7.5 5 5 5-5 5" />}</span>
      <span class="tree-name" title={nameText(path)}>
        {nameText(name)}
      </span>
      <span class="tree-marks" aria-hidden="true">
        {isMarked && <span>✓</span>}
        {isEphemeral && <span class="badge">ephemeral</span>}
        {refusal !== undefined && <span class="badge warning">unreadable</span>}
        {children > 0 && children.toLocaleString("en")}
      </span>
    </div>
  );
}
