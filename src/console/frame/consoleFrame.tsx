import type { JSX } from "preact";
import { useEffect } from "preact/hooks";
import { EnsembleChoice, GatewayNote } from "../gateway/gatewayNote.tsx";
import { LeftOut } from "../gateway/serversView.tsx";
import { OutageNote } from "../outage/outageNote.tsx";
import { server } from "../pageFeed.ts";
import { place } from "../pagePlace.ts";
import { hrefOf, route } from "../pageRoute.ts";
import { Icon, RoleBadge } from "../parts.tsx";
import { gatewayViews, views } from "../viewTable.ts";
import { LoginButton } from "./loginButton.tsx";
import { ThemeButton } from "./themeButton.tsx";

/** The stripes of a zebra. */
const logo = "M3 3h14l-3.2 3.4H3zM11.6 8.3h-4L3.4 12.6h4.1zM6.2 14.5H17V17H3.8z";

/** The page: a header with the server and the navigation, and the view that the address names. */
export function ConsoleFrame(): JSX.Element {
  const { gateway } = place.value;
  const all = gateway === undefined ? views : gatewayViews;
  const view = all.find(({ name }) => name === route.value.view) ?? all[0];
  return (
    <>
      <header class="frame-header">
        <ServerName />
        <nav class="frame-navigation" aria-label="Views">
          {all
            .filter(({ Body }) => Body !== LeftOut)
            .map(({ name, title }) => (
              <a key={name} href={hrefOf(name)} aria-current={name === view.name ? "page" : undefined}>
                {title}
              </a>
            ))}
        </nav>

        <div class="frame-tools">
          <LoginButton />
          <ThemeButton />
        </div>
      </header>
      {gateway !== undefined && <EnsembleChoice gateway={gateway} />}
      {gateway === undefined ? <OutageNote /> : <GatewayNote />}
      <main class="frame-main" key={view.name} tabIndex={view.name === "tree" ? undefined : 0}>
        <view.Body />
      </main>
    </>
  );
}

function ServerName(): JSX.Element {
  const now = server.value;
  const port = now?.clientPort ?? null;
  const { gateway, isReadOnly } = place.value;
  const name = gateway?.name ?? (port === null ? location.host : `${location.hostname}:${port}`);
  useEffect(() => void (document.title = `${name} · Zabra`), [name]);
  return (
    <div class="frame-server">
      <Icon path={logo} />
      <b>Zabra</b>
      <h1>{name}</h1>
      {now !== null && <RoleBadge role={now.role} />}
      {isReadOnly && <span class="badge">read-only console</span>}
    </div>
  );
}
