import type { JSX } from "preact";
import { useEffect } from "preact/hooks";
import { BulkToolbar } from "../bulk/toolbar.tsx";
import { environment } from "../environment.ts";
import { formatPath } from "../format.ts";
import { buildZnodeHref, currentPath, toSegments } from "../router.ts";
import { connectionStatus } from "../session.ts";
import { CreateZnodeButton, CreateZnodeDialog } from "./createDialog.tsx";
import { currentZnode, watchCurrentZnode } from "./currentZnode.ts";
import { DataEditor, DataPanel, drafts } from "./dataPanel.tsx";
import { ZnodeDetailPanels } from "./detailPanels.tsx";

/** Shows the current znode's path, data and metadata. */
export function ZnodePane(): JSX.Element {
  useEffect(watchCurrentZnode, []);
  const path = currentPath.value;
  // While connected, keep displaying the previous znode until the new znode has loaded.
  const isWaitingForConnection =
    currentZnode.value?.path !== path && connectionStatus.value.state !== "connected";
  const znode = isWaitingForConnection ? null : currentZnode.value;
  const exists = znode?.isMissing === false;
  const draft = typeof znode?.data === "string" && drafts.get(znode.path);
  return (
    <section class="znode-pane" aria-label="Znode">
      <BulkToolbar />
      <header class="toolbar znode-row">
        {(isWaitingForConnection || znode !== null) && <PathBreadcrumbs path={znode?.path ?? path} />}
        {exists && !environment.value.isReadOnly && <CreateZnodeButton parent={path} />}
      </header>
      <CreateZnodeDialog key={path} parent={path} />
      {isWaitingForConnection && <p class="note">This znode will load once the console is connected.</p>}
      {znode?.isMissing && <p class="note">{formatPath(znode.path)} does not exist.</p>}
      {exists && <BulkToolbar path={znode.path} />}
      {draft && <DataEditor key={znode.path} path={znode.path} draft={draft} />}
      {exists && (
        <div class="znode-body">
          {typeof znode.data !== "string" && znode.stat !== null ? (
            <DataPanel
              key={znode.path}
              path={znode.path}
              data={znode.data}
              stat={znode.stat}
              gzip={znode.gzip}
            />
          ) : (
            <p class="note warning data-box">{znode.data}</p>
          )}
          {znode.stat !== null && <ZnodeDetailPanels znode={znode} stat={znode.stat} />}
        </div>
      )}
    </section>
  );
}

/** Displays a path with a link for each segment. */
function PathBreadcrumbs({ path }: { path: string }): JSX.Element {
  const segments = toSegments(path);
  return (
    <h2 class="znode-path" aria-label={formatPath(path)}>
      <a href={buildZnodeHref("/")} aria-label="Root">
        /
      </a>
      {segments.map((segment, i) => {
        const href = buildZnodeHref(`/${segments.slice(0, i + 1).join("/")}`);
        return (
          <span key={href}>
            {i > 0 && "/"}
            <a href={href} aria-current={i === segments.length - 1 ? "location" : undefined}>
              {formatPath(segment)}
            </a>
          </span>
        );
      })}
    </h2>
  );
}
