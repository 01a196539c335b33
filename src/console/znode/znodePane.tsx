import { useSignal } from "@preact/signals";
import type { JSX } from "preact";
import { useEffect } from "preact/hooks";
import { ChoreButtons, MarkedBar } from "../chores/choreButtons.tsx";
import { place } from "../pagePlace.ts";
import { chosenPath, hrefOfZnode, partsOf } from "../pageRoute.ts";
import { nameText } from "../nameText.ts";
import { connection } from "../pageSession.ts";
import { CreateDialog } from "./createDialog.tsx";
import { DataBox } from "./dataBox.tsx";
import { followChosen, shownZnode, type ShownZnode } from "./shownZnode.ts";
import { ZnodeFacts } from "./znodeFacts.tsx";

/** The chosen znode: its path, its data, and what else is known of it. */
export function ZnodePane(): JSX.Element {
  useEffect(followChosen, []);
  const znode = shownZnode.value;
  const chosen = chosenPath.value;
  // While it is connected, the server answers before anybody could read this.
  if (znode?.path !== chosen && connection.value.state !== "connected")
    return (
      <section class="znode-pane" aria-label="Znode">
        <header class="znode-header">
          <PathLinks path={chosen} />
        </header>
        <p class="note">This znode is shown as soon as the server lets this page read.</p>
      </section>
    );
  if (znode === null) return <section class="znode-pane" aria-label="Znode" />;
  const { path, isMissing, stat, data, gzip } = znode;
  return (
    <section class="znode-pane" aria-label="Znode">
      <MarkedBar />
      <header class="znode-header">
        <PathLinks path={path} />
        {!isMissing && <Actions znode={znode} />}
      </header>
      {isMissing ? (
        <p class="note">There is no znode {nameText(path)}.</p>
      ) : (
        <div class="znode-body">
          {typeof data !== "string" && stat !== null ? (
            <DataBox key={path} path={path} data={data} stat={stat} gzip={gzip} />
          ) : (
            <p class="note warning znode-refusal">{data}</p>
          )}
          {stat !== null && <ZnodeFacts znode={znode} stat={stat} />}
        </div>
      )}
    </section>
  );
}

/** The path, each part of which leads to its znode. */
function PathLinks({ path }: { readonly path: string }): JSX.Element {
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
            {i > 0 && <i>/</i>}
            <a href={href} aria-current={i === parts.length - 1 ? "location" : undefined}>
              {nameText(part)}
            </a>
          </span>
        );
      })}
    </h2>
  );
}

function Actions({ znode: { path, acl } }: { readonly znode: ShownZnode }): JSX.Element {
  // A question about another znode goes with it.
  const parent = useSignal<string | null>(null);
  return (
    <div class="znode-actions">
      {!place.value.isReadOnly && (
        <button type="button" onClick={() => (parent.value = path)}>
          New child
        </button>
      )}
      <ChoreButtons path={path} acl={acl} />
      {parent.value === path && <CreateDialog parent={path} onClose={() => (parent.value = null)} />}
    </div>
  );
}
