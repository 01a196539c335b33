import type { Signal } from "@preact/signals";
import type { ComponentChildren, JSX } from "preact";

interface StatusBarProps {
  readonly tone: "good" | "neutral" | "warning" | "bad";
  readonly title: string;
  readonly children?: ComponentChildren;
}

/** The only banner. It is always present and has a fixed height, so a fault never moves the page. */
export function StatusBar({ tone, title, children }: StatusBarProps): JSX.Element {
  const isFault = tone === "warning" || tone === "bad";
  return (
    <section class={`status ${tone}`} aria-label={isFault ? "Outage" : "Status"} tabIndex={0}>
      <p role="status">
        {/* The title may count seconds, which a screen reader must not announce. */}
        <b aria-live="off">{title}</b> {children}
      </p>
    </section>
  );
}

interface TableProps {
  readonly label: string;
  readonly heads: readonly string[];
  /** Index of the first right-aligned column. */
  readonly numbersFrom?: number;
  readonly children: ComponentChildren;
}

/** A table that scrolls horizontally if it is wider than its panel. */
export function Table({ label, heads, numbersFrom = Infinity, children }: TableProps): JSX.Element {
  return (
    <div class="scrolled" role="group" aria-label={label} tabIndex={0}>
      <table aria-label={label}>
        <thead>
          <tr>
            {heads.map((head, i) => (
              <th key={head} scope="col" class={i >= numbersFrom ? "number" : ""}>
                {head}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>{children}</tbody>
      </table>
    </div>
  );
}

/** Returns the displayed name of a role. `gone` only means that there is no contact. */
export function formatRole(role: string): string {
  return role === "gone" ? "unreachable" : role;
}

export function RoleBadge({ role }: { role: string }): JSX.Element {
  return <span class={`badge role-${role}`}>{formatRole(role)}</span>;
}

export function FilterField({ text, hint }: { text: Signal<string>; hint: string }): JSX.Element {
  return (
    <input
      type="search"
      aria-label="Filter"
      placeholder={`Filter by ${hint}`}
      value={text.value}
      onInput={({ currentTarget }) => (text.value = currentTarget.value)}
    />
  );
}

export function LoginFields({ placeholder }: { placeholder?: string }): JSX.Element {
  return (
    <>
      <label>
        Username
        <input name="name" required autocomplete="username" placeholder={placeholder} />
      </label>
      <label>
        Password
        <input name="password" type="password" autocomplete="current-password" />
      </label>
    </>
  );
}

/** A decorative icon, given as an SVG path in a 20 by 20 box. */
export function Icon({ path }: { path: string }): JSX.Element {
  return (
    <svg viewBox="0 0 20 20" aria-hidden="true">
      <path d={path} />
    </svg>
  );
}
