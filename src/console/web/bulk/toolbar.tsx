import type { JSX } from "preact";
import type { AclEntry } from "../../../client/browser/browserClient.ts";
import { isServerManaged } from "../../../client/subtree/systemPaths.ts";
import { environment } from "../environment.ts";
import { formatNumber } from "../format.ts";
import { focusCurrentRow } from "../router.ts";
import { createCopyOperation } from "./copy.tsx";
import { createDeleteOperation } from "./delete.tsx";
import { openOperationDialog, type BulkOperation } from "./dialog.tsx";
import { createAclOperation } from "./editAcl.tsx";
import { createExportOperation, createImportOperation } from "./importExport.tsx";
import { createSearchOperation } from "./search.tsx";
import { getSelectedRoots, isSystemPath, selectedPaths, setSelected } from "./selection.ts";
import { createSizesOperation } from "./sizes.tsx";

function renderButton(label: string, createOperation: () => BulkOperation, className = ""): JSX.Element {
  return (
    <button type="button" class={className} onClick={() => openOperationDialog(createOperation())}>
      {label}…
    </button>
  );
}

export function AclButton({ path, acl }: { path: string; acl: readonly AclEntry[] }): JSX.Element | null {
  return environment.value.isReadOnly || isServerManaged(path)
    ? null
    : renderButton("Access", () => createAclOperation(path, acl));
}

/** The toolbar for the current znode or, if no path is given, for the selection. */
export function BulkToolbar({ path }: { path?: string }): JSX.Element | null {
  const isSelection = path === undefined;
  if (isSelection ? selectedPaths.value.size === 0 : isServerManaged(path)) return null;
  const getPaths = (): string[] => (isSelection ? getSelectedRoots() : [path]);
  const labelSuffix = isSelection ? " selected" : "";
  const canWrite = !environment.value.isReadOnly;
  const canSelect = isSelection || !isSystemPath(path);
  const canMove = canWrite && canSelect;
  const isSelected = isSelection || selectedPaths.value.has(path);
  const toggleSelection = (): void => {
    setSelected(isSelection ? selectedPaths.value : [path], !isSelected);
    if (isSelection) focusCurrentRow();
  };
  return (
    <div
      class={isSelection ? "toolbar chores-marked" : "toolbar"}
      role="group"
      aria-label={isSelection ? "Selection" : "Actions"}
    >
      {isSelection && <strong role="status">{formatNumber(selectedPaths.value.size)} selected</strong>}
      {!isSelection && renderButton("Search", () => createSearchOperation(path))}
      {!isSelection && renderButton("Sizes", () => createSizesOperation(path))}
      {canMove &&
        renderButton(`Copy${labelSuffix}`, () => createCopyOperation("Copy", getPaths(), isSelection))}
      {canMove &&
        renderButton(`Move${labelSuffix}`, () => createCopyOperation("Move", getPaths(), isSelection))}
      {renderButton(`Export${labelSuffix}`, () => createExportOperation(getPaths()))}
      {canWrite && !isSelection && renderButton("Import", createImportOperation)}
      {canSelect && (
        <button
          type="button"
          title="Shortcut: Shift+Space or Shift+click in the tree"
          onClick={toggleSelection}
        >
          {isSelection ? "Clear selection" : isSelected ? "Deselect" : "Select"}
        </button>
      )}
      {canMove &&
        renderButton(`Delete${labelSuffix}`, () => createDeleteOperation(getPaths()), "destructive")}
    </div>
  );
}
