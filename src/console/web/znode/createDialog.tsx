import { useSignal } from "@preact/signals";
import type { JSX } from "preact";
import { NoAuthError, type CreateModeName } from "../../../client/browser/browserClient.ts";
import { ignoreError } from "../../../client/ignoreError.ts";
import { getAncestorPaths, getChildPath } from "../../../util/znodePaths.ts";
import { formatPath } from "../format.ts";
import { Dialog, type Submission } from "../forms.tsx";
import { focusCurrentRow, navigateToZnode } from "../router.ts";
import { currentCredentials } from "../session.ts";

/** A dialog that creates a child znode and then navigates to the new znode. */
function CreateZnodeDialog({ parent, onClose }: { parent: string; onClose: () => void }): JSX.Element {
  const nameInput = useSignal("");
  const createZnode = async (formData: FormData, submission: Submission): Promise<void> => {
    const getField = (name: string): string => String(formData.get(name) ?? "");
    const name = getField("name").replace(/^\/+|\/+$/g, "");
    const mode = getField("mode") as CreateModeName;
    if (name === "" && mode !== "persistent-sequential") throw new Error("Enter a name");
    const acl = getField("access") === "creator" ? "creator" : "open";
    const session = await submission.connect();
    const { signal } = submission;
    const [path, data] = [getChildPath(parent, name), new TextEncoder().encode(getField("data"))];
    // Create missing ancestors in a multi. Unlike `parents: true`, a multi is atomic and never recreates
    // `parent` with a different ACL.
    const parentOps = [];
    for (const ancestor of getAncestorPaths(path).filter(({ length }) => length > parent.length))
      if ((await session.exists(ancestor, { signal }).catch(ignoreError(NoAuthError, true))) === null)
        parentOps.push({ create: ancestor, acl } as const);
    const writePromise =
      parentOps.length === 0
        ? session.create(path, data, { mode, acl, signal })
        : session
            .multi([...parentOps, { create: path, data, mode, acl }], { signal })
            .then((results) => results.at(-1)?.path ?? path);
    navigateToZnode(await submission.trackWrite(writePromise, data.length));
  };
  return (
    <Dialog
      title={`New child of ${formatPath(parent)}`}
      submitLabel="Create"
      onSubmit={createZnode}
      onClose={onClose}
      onDone={focusCurrentRow}
    >
      <label>
        Name
        <input
          name="name"
          autocomplete="off"
          spellcheck={false}
          onInput={(event) => (nameInput.value = event.currentTarget.value)}
        />
        {formatPath(nameInput.value) !== nameInput.value && (
          <small>Displayed as {formatPath(nameInput.value)}</small>
        )}
      </label>
      <label>
        Data
        <textarea name="data" rows={4} spellcheck={false} class="mono" />
      </label>
      <label>
        Type
        <select name="mode">
          <option value="persistent">Persistent</option>
          <option value="persistent-sequential">Persistent sequential</option>
          <option value="ephemeral">Ephemeral (deleted when the console's session ends)</option>
          <option value="container">Container (deleted once its last child is removed)</option>
        </select>
      </label>
      <label>
        ACL
        <select name="access">
          <option value="open">Open (world:anyone:cdrwa)</option>
          <option value="creator" disabled={currentCredentials.value === null}>
            Creator only (
            {currentCredentials.value === null ? "log in first" : formatPath(currentCredentials.value.name)})
          </option>
        </select>
      </label>
    </Dialog>
  );
}

export function CreateZnodeButton({ path }: { path: string }): JSX.Element {
  // Store the path rather than a flag, so that navigating to another znode closes the dialog.
  const dialogParentPath = useSignal<string | null>(null);
  return (
    <>
      <button type="button" class="primary" onClick={() => (dialogParentPath.value = path)}>
        New child
      </button>
      {dialogParentPath.value === path && (
        <CreateZnodeDialog parent={path} onClose={() => (dialogParentPath.value = null)} />
      )}
    </>
  );
}
