import { useSignal } from "@preact/signals";
import type { JSX } from "preact";
import { useEffect } from "preact/hooks";
import { ChoreBar } from "../bulk/choreButtons.tsx";
import { place } from "../pagePlace.ts";
import { chosenPath, hrefOfZnode, partsOf } from "../pageRoute.ts";
import { nameText } from "../nameText.ts";
import { connection } from "../pageSession.ts";
import { CreateDialog } from "./createDialog.tsx";
import { DataBox } from "./dataBox.tsx";
import { DataEditor, drafts } from "./dataEditor.tsx";
import { followChosen, shownZnode } from "./shownZnode.ts";
import { ZnodeFacts } from "./znodeFacts.tsx";

/** The chosen znode: its path, its data, and what else is known of it. */
export function ZnodePane(): JSX.Element {
  useEffect(followChosen, []);
  const chosen = chosenPath.value;
  // While connected, keep the previous znode for the moment that the response takes.
  const isWaiting = shownZnode.value?.path !== chosen && connection.value.state !== "connected";
  const znode = isWaiting ? null : shownZnode.value;
  const exists = znode?.isMissing === false;
  const draft = typeof znode?.data === "string" && drafts.value.get(znode.path);
  return (
    <section class="znode-pane" aria-label="Znode">
      <ChoreBar />
      <header class="toolbar znode-row">
        {(isWaiting || znode !== null) && <PathLinks path={znode?.path ?? chosen} />}
        {exists && !place.value.isReadOnly && <CreateButton path={znode.path} />}
      </header>
      {isWaiting && <p class="note">This znode will load once the console is connected.</p>}
      {znode?.isMissing && <p class="note">{nameText(znode.path)} does not exist.</p>}
      {exists && <ChoreBar path={znode.path} />}
      {draft && <DataEditor key={znode.path} path={znode.path} draft={draft} />}
      {exists && (
        <div class="znode-body">
          {typeof znode.data !== "string" && znode.stat !== null ? (
            <DataBox
              key={znode.path}
              path={znode.path}
              data={znode.data}
              stat={znode.stat}
              gzip={znode.gzip}
            />
          ) : (
            <p class="note warning data-box">{znode.data}</p>
          )}
          {znode.stat !== null && <ZnodeFacts znode={znode} stat={znode.stat} />}
        </div>
      )}
    </section>
  );
}

/** The path, each part of which leads to its znode. */
function PathLinks({ path }: { path: string }): JSX.Element {
  const parts = partsOf(path);
  return (
    <h2 class="znode-path" aria-label={nameText(path)}>
      <a href={hrefOfZnode("/")} aria-label="Root">
        /
      </a>
      {parts.map((part, i) => {
        const href = hrefOfZnode(`/${parts.slice(0, i + 1).join("/")}`);
        return (
          <span key={href}>
            {i > 0 && "/"}
            <a href={href} aria-current={i === parts.length - 1 ? "location" : undefined}>
              {nameText(part)}
            </a>
          </span>
        );
      })}
    </h2>
  );
}

function CreateButton({ path }: { path: string }): JSX.Element {
  // Navigating to another znode closes the dialog.
  const parent = useSignal<string | null>(null);
  return (
    <>
      <button type="button" class="primary" onClick={() => (parent.value = path)}>
        New child
      </button>
      {parent.value === path && <CreateDialog parent={path} onClose={() => (parent.value = null)} />}
    </>
  );
}
