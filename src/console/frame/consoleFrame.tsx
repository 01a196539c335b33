import type { JSX } from "preact";
import { useEffect } from "preact/hooks";
import { WithoutStage } from "../breaking/breakButtons.tsx";
import { EnsembleChoice, GatewayNote } from "../gateway/gatewayNote.tsx";
import { isLeaderless, server, silentSince } from "../pageFeed.ts";
import { place } from "../pagePlace.ts";
import { hrefOf, route } from "../pageRoute.ts";
import { gatewayViews, views, type View } from "../viewTable.ts";
import { connection } from "../pageSession.ts";
import { ConnectionNote } from "./connectionNote.tsx";
import { GuestNote } from "./guestNote.tsx";
import { LoginButton } from "./loginButton.tsx";
import { ThemeButton } from "./themeButton.tsx";

/** The page: a header with the server and the navigation, and the view that the address names. */
export function ConsoleFrame(): JSX.Element {
  const { gateway, breaking } = place.value;
  const all = gateway === undefined ? views : gatewayViews;
  const view = all.find(({ name }) => name === route.value.view) ?? all[0];
  return (
    <>
      <header class="frame-header">
        <ServerName />
        <Navigation shown={all.filter(({ isLeftOut }) => !isLeftOut)} chosen={view} />
        <div class="frame-tools">
          <LoginButton />
          <ThemeButton />
        </div>
      </header>
      {gateway !== undefined && <EnsembleChoice gateway={gateway} />}
      {gateway === undefined ? <ConnectionNote /> : <GatewayNote />}
      <GuestNote />
      <main class="frame-main" key={view.name} tabIndex={view.name === "tree" ? undefined : 0}>
        <view.Body />
        {breaking !== undefined && view.name === "ensemble" && server.value === null && (
          <WithoutStage url={breaking} />
        )}
      </main>
    </>
  );
}

function ServerName(): JSX.Element {
  const now = server.value;
  const port = now?.clientPort ?? null;
  const { gateway, isReadOnly } = place.value;
  const name = gateway?.name ?? (port === null ? location.host : `${location.hostname}:${port}`);
  const isLost = silentSince.value !== null || (connection.value.state === "lost" && !isLeaderless.value);
  useEffect(() => void (document.title = `${name} · Zabra`), [name]);
  return (
    <div class="frame-server">
      <Mark />
      <h1>{name}</h1>
      {isLost && <span class="badge bad">{gateway === undefined ? "no answer" : "no session"}</span>}
      {now !== null && !isLost && <span class={`badge role-${now.role}`}>{now.role}</span>}
      {isReadOnly && <span class="badge">changes nothing</span>}
    </div>
  );
}

/** The stripes of a zebra. */
function Mark(): JSX.Element {
  return (
    <svg class="frame-mark" viewBox="0 0 20 20" aria-hidden="true">
      <path d="M3 3h14l-3.2 3.4H3zM11.6 8.3h-4L3.4 12.6h4.1zM6.2 14.5H17V17H3.8z" />
    </svg>
  );
}

function Navigation({
  shown,
  chosen,
}: {
  readonly shown: readonly View[];
  readonly chosen: View;
}): JSX.Element {
  return (
    <nav class="frame-navigation" aria-label="Views">
      {shown.map(({ name, title }) => (
        <a key={name} href={hrefOf(name)} aria-current={name === chosen.name ? "page" : undefined}>
          {title}
        </a>
      ))}
    </nav>
  );
}
