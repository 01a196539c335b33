import { useSignal } from "@preact/signals";
import type { JSX } from "preact";
import { NodeExistsError, NoNodeError, type CreateModeName } from "../../client/browser/browserClient.ts";
import { unless } from "../../client/unless.ts";
import { chooseZnode, focusChosen } from "../pageRoute.ts";
import { DialogBox } from "../dialogBox.tsx";
import { nameText, childPath, parentOf } from "../nameText.ts";
import { login } from "../pageSession.ts";
import type { Submission } from "../submission.tsx";

/** Creates a child znode, and navigates to it. */
export function CreateDialog({ parent, onClose }: { parent: string; onClose: () => void }): JSX.Element {
  const typed = useSignal("");
  const create = async (form: FormData, submission: Submission): Promise<void> => {
    const field = (name: string): string => String(form.get(name) ?? "");
    const name = field("name").replace(/^\/+|\/+$/g, "");
    const type = field("mode") as CreateModeName;
    if (name === "" && type !== "persistent-sequential") throw new Error("Enter a name");
    const acl = field("access") === "creator" ? "creator" : "open";
    const session = await submission.connect();
    // Unlike `parents: true`, this never recreates `parent` with another ACL.
    const add = async (path: string, data = "", mode: CreateModeName = "persistent"): Promise<string> => {
      const send = () => session.create(path, data, { mode, acl, signal: submission.signal });
      return send().catch(async (error: unknown) => {
        if (!(error instanceof NoNodeError) || parentOf(path) === parent) throw error;
        await add(parentOf(path)).catch(unless(NodeExistsError, null));
        return send();
      });
    };
    chooseZnode(await submission.track(add(childPath(parent, name), field("data"), type)));
  };
  return (
    <DialogBox
      title={`New child of ${nameText(parent)}`}
      action="Create"
      onSubmit={create}
      onClose={onClose}
      onDone={focusChosen}
    >
      <label>
        Name
        <input
          name="name"
          autocomplete="off"
          spellcheck={false}
          onInput={(event) => (typed.value = event.currentTarget.value)}
        />
        {nameText(typed.value) !== typed.value && <small>Displayed as {nameText(typed.value)}</small>}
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
          <option value="ephemeral">Ephemeral (ends with this page's session)</option>
          <option value="container">Container (deleted after its last child)</option>
        </select>
      </label>
      <label>
        ACL
        <select name="access">
          <option value="open">Open (world:anyone:cdrwa)</option>
          <option value="creator" disabled={login.value === null}>
            Creator only ({login.value === null ? "log in first" : nameText(login.value.name)})
          </option>
        </select>
      </label>
    </DialogBox>
  );
}
