import { effect, signal } from "@preact/signals";
import type { JSX } from "preact";
import { Icon } from "../parts.tsx";

const themes = ["system", "light", "dark"] as const;
type Theme = (typeof themes)[number];

const icons: Readonly<Record<Theme, string>> = {
  system: "M10 3a7 7 0 1 0 0 14zM10 3a7 7 0 0 1 0 14",
  light:
    "M10 6.5a3.5 3.5 0 1 0 0 7 3.5 3.5 0 0 0 0-7M10 1.5v2M10 16.5v2M1.5 10h2M16.5 10h2M4 4l1.4 1.4M14.6 14.6 16 16M4 16l1.4-1.4M14.6 5.4 16 4",
  dark: "M16.5 12A7 7 0 0 1 8 3.5a7 7 0 1 0 8.5 8.5z",
};

const key = "theme";
const theme = signal<Theme>(themes.find((name) => name === localStorage.getItem(key)) ?? "system");

effect(() => {
  document.documentElement.style.colorScheme = theme.value === "system" ? "" : theme.value;
  localStorage.setItem(key, theme.value);
});

/** Goes from the colours of the system to light, to dark, and back. */
export function ThemeButton(): JSX.Element {
  const next = themes[(themes.indexOf(theme.value) + 1) % themes.length];
  const text = `Theme: ${theme.value}`;
  return (
    <button
      type="button"
      class="quiet icon"
      aria-label={text}
      title={text}
      onClick={() => (theme.value = next)}
    >
      <Icon path={icons[theme.value]} />
    </button>
  );
}
