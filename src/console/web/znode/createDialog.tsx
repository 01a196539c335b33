import type { JSX } from "preact";
import { NoAuthError, type CreateModeName } from "../../../client/browser/browserClient.ts";
import { ignoreError } from "../../../client/ignoreError.ts";
import { getAncestorPaths, getChildPath } from "../../../util/znodePaths.ts";
import { DraftStore } from "../drafts.ts";
import { formatPath } from "../format.ts";
import { Dialog, type Submission } from "../forms.tsx";
import { currentPath, focusCurrentRow, navigateToZnode, route } from "../router.ts";
import { identityNames } from "../session.ts";
import { checkPathCharacters } from "../writeErrors.ts";

/** The fields of the dialog. */
type ChildDraft = Readonly<Record<"name" | "data" | "mode" | "access", string>>;

const hasText = ({ name, data }: ChildDraft): boolean => name !== "" || data !== "";

/** The dialog's input by parent path. The dialog is open while the current znode has a draft. */
const drafts = new DraftStore<ChildDraft>({
  name: "child-drafts",
  isModified: hasText,
  serialize: (draft) => draft,
  deserialize: (draft) => draft,
});

/** Creates the znode and then navigates to it. */
async function createZnode(parent: string, draft: ChildDraft, submission: Submission): Promise<void> {
  const name = draft.name.replace(/^\/+|\/+$/g, "");
  const mode = draft.mode as CreateModeName;
  if (name === "" && mode !== "persistent-sequential") throw new Error("Enter a name");
  checkPathCharacters(name);
  const acl = draft.access === "creator" ? "creator" : "open";
  const session = await submission.connect();
  const { signal } = submission;
  const isMissing = async (path: string): Promise<boolean> =>
    (await session.exists(path, { signal }).catch(ignoreError(NoAuthError, true))) === null;
  if (await isMissing(parent)) throw new Error(`Cannot create the znode: ${formatPath(parent)} was deleted`);
  const [path, data] = [getChildPath(parent, name), new TextEncoder().encode(draft.data)];
  // Create missing ancestors in a multi. Unlike `parents: true`, a multi is atomic and never recreates
  // `parent` with a different ACL.
  const parentOps = [];
  for (const ancestor of getAncestorPaths(path).filter(({ length }) => length > parent.length))
    if (await isMissing(ancestor)) parentOps.push({ create: ancestor, acl } as const);
  const writePromise =
    parentOps.length === 0
      ? session.create(path, data, { mode, acl, signal })
      : session
          .multi([...parentOps, { create: path, data, mode, acl }], { signal })
          .then((results) => results.at(-1)?.path ?? path);
  navigateToZnode(await submission.trackWrite(writePromise, data.length));
  drafts.delete(parent);
}

/** The dialog that creates a child znode. It stays open if another client deletes the parent. */
export function CreateZnodeDialog({ parent }: { parent: string }): JSX.Element | null {
  const draft = drafts.get(parent);
  if (draft === undefined) return null;
  const bindField = (name: keyof ChildDraft) => ({
    name,
    value: draft[name],
    onInput: ({ currentTarget }: { currentTarget: { value: string } }) =>
      drafts.set(parent, { ...draft, [name]: currentTarget.value }),
  });
  const creator = [...new Set(identityNames.value)].map(formatPath).join(", ");
  // Navigation also closes the dialog, which then opens again when the user returns.
  const handleClose = (): void => {
    const hasNavigated = currentPath.peek() !== parent || !["tree", ""].includes(route.peek().view);
    if (!hasNavigated || !hasText(drafts.get(parent) ?? draft)) drafts.delete(parent);
  };
  return (
    <Dialog
      title={`New child of ${formatPath(parent)}`}
      submitLabel="Create"
      onSubmit={(_, submission) => createZnode(parent, draft, submission)}
      onClose={handleClose}
      onDone={focusCurrentRow}
      hasUnsavedText={hasText(draft)}
    >
      <label>
        Name
        <input {...bindField("name")} autocomplete="off" spellcheck={false} />
        {formatPath(draft.name) !== draft.name && <small>Displayed as {formatPath(draft.name)}</small>}
      </label>
      <label>
        Data
        <textarea {...bindField("data")} rows={4} autocomplete="off" spellcheck={false} class="mono" />
      </label>
      <label>
        Type
        <select {...bindField("mode")}>
          <option value="persistent">Persistent</option>
          <option value="persistent-sequential">Persistent sequential</option>
          <option value="ephemeral">Ephemeral (deleted when the console's session ends)</option>
          <option value="container">Container (deleted once its last child is removed)</option>
        </select>
      </label>
      <label>
        ACL
        <select {...bindField("access")}>
          <option value="open">Open (world:anyone:cdrwa)</option>
          <option value="creator" disabled={creator === ""}>
            Creator only ({creator || "log in first"})
          </option>
        </select>
      </label>
    </Dialog>
  );
}

export function CreateZnodeButton({ parent }: { parent: string }): JSX.Element {
  const openDialog = (): void =>
    drafts.set(parent, { name: "", data: "", mode: "persistent", access: "open" });
  return (
    <button type="button" class="primary" onClick={openDialog}>
      New child
    </button>
  );
}
