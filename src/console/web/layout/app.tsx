import { effect, signal } from "@preact/signals";
import type { JSX } from "preact";
import { useEffect } from "preact/hooks";
import { Icon, RoleBadge } from "../components.tsx";
import { environment } from "../environment.ts";
import { server } from "../feedClient.ts";
import { UnavailableView } from "../gateway/serversView.tsx";
import { EnsembleSwitcher, GatewayStatusBar } from "../gateway/status.tsx";
import { LoginButton } from "../login.tsx";
import { buildHref, buildZnodeHref, currentPath, route } from "../router.ts";
import { logoutCount } from "../session.ts";
import { gatewayViews, views } from "../views.tsx";
import { ServerStatusBar } from "./statusBar.tsx";

const themes = ["system", "light", "dark"] as const;
type Theme = (typeof themes)[number];

const themeIcons: Readonly<Record<Theme, string>> = {
  system: "M10 3a7 7 0 1 0 0 14zM10 3a7 7 0 0 1 0 14",
  light:
    "M10 6.5a3.5 3.5 0 1 0 0 7 3.5 3.5 0 0 0 0-7M10 1.5v2M10 16.5v2M1.5 10h2M16.5 10h2M4 4l1.4 1.4M14.6 14.6 16 16M4 16l1.4-1.4M14.6 5.4 16 4",
  dark: "M16.5 12A7 7 0 0 1 8 3.5a7 7 0 1 0 8.5 8.5z",
};

const themeStorageKey = "theme";
const theme = signal<Theme>(
  themes.find((name) => name === localStorage.getItem(themeStorageKey)) ?? "system",
);

effect(() => {
  document.documentElement.style.colorScheme = theme.value === "system" ? "" : theme.value;
  localStorage.setItem(themeStorageKey, theme.value);
});

/** Cycles through the system, light and dark themes. */
function ThemeButton(): JSX.Element {
  const nextTheme = themes[(themes.indexOf(theme.value) + 1) % themes.length];
  const label = `Theme: ${theme.value}`;
  return (
    <button
      type="button"
      class="quiet icon"
      aria-label={label}
      title={label}
      onClick={() => (theme.value = nextTheme)}
    >
      <Icon path={themeIcons[theme.value]} />
    </button>
  );
}

/** SVG path of the zebra-stripe logo. */
const logoSvgPath = "M3 3h14l-3.2 3.4H3zM11.6 8.3h-4L3.4 12.6h4.1zM6.2 14.5H17V17H3.8z";

/** The root component: a header with the server name and navigation, and the view for the current route. */
export function App(): JSX.Element {
  const { gateway } = environment.value;
  const availableViews = gateway === undefined ? views : gatewayViews;
  const view = availableViews.find(({ name }) => name === route.value.view) ?? availableViews[0];
  return (
    <>
      <header class="frame-header">
        <ServerName />
        <nav class="frame-navigation" aria-label="Views">
          {availableViews
            .filter(({ Body }) => Body !== UnavailableView)
            .map(({ name, title }) => (
              <a
                key={name}
                href={name === "tree" ? buildZnodeHref(currentPath.value) : buildHref(name)}
                aria-current={name === view.name ? "page" : undefined}
              >
                {title}
              </a>
            ))}
        </nav>

        <div class="frame-tools">
          <LoginButton />
          <ThemeButton />
        </div>
      </header>
      {gateway !== undefined && <EnsembleSwitcher gateway={gateway} />}
      {gateway === undefined ? <ServerStatusBar /> : <GatewayStatusBar />}
      <main
        class="frame-main"
        key={`${view.name} ${logoutCount.value}`}
        tabIndex={view.name === "tree" ? undefined : 0}
      >
        <view.Body />
      </main>
    </>
  );
}

function ServerName(): JSX.Element {
  const report = server.value;
  const port = report?.clientPort ?? null;
  const { gateway, isReadOnly } = environment.value;
  const name = gateway?.name ?? (port === null ? location.host : `${location.hostname}:${port}`);
  useEffect(() => void (document.title = `${name} · Zabra`), [name]);
  return (
    <div class="frame-server">
      <Icon path={logoSvgPath} />
      <b>Zabra</b>
      <h1>{name}</h1>
      {report !== null && <RoleBadge role={report.role} />}
      {isReadOnly && <span class="badge">read-only console</span>}
    </div>
  );
}
