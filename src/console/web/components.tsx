import type { Signal } from "@preact/signals";
import type { ComponentChildren, JSX } from "preact";
import { feeds, isStandalone, localFeed, type MemberWithFeed } from "./feedClient.ts";
import { formatTime, parseTime } from "./format.ts";

interface StatusBarProps {
  readonly tone: "good" | "neutral" | "warning" | "bad";
  readonly title: string;
  readonly children?: ComponentChildren;
}

/**
 * The status banner. It is always rendered at a fixed height, so that an outage message does not shift the
 * layout.
 */
export function StatusBar({ tone, title, children }: StatusBarProps): JSX.Element {
  const hasFault = tone === "warning" || tone === "bad";
  return (
    <section class={`status ${tone}`} aria-label={hasFault ? "Outage" : "Status"} tabIndex={0}>
      <p role="status">
        {/* The title may contain a running timer, which screen readers must not announce. */}
        <b aria-live="off">{title}</b> {children}
      </p>
    </section>
  );
}

interface TableProps {
  readonly label: string;
  readonly headers: readonly string[];
  /** Index of the first right-aligned column. */
  readonly firstNumericColumn?: number;
  readonly children: ComponentChildren;
}

/** A table that scrolls horizontally if it is wider than its panel. */
export function Table({ label, headers, firstNumericColumn = Infinity, children }: TableProps): JSX.Element {
  return (
    <div class="scrolled" role="group" aria-label={label} tabIndex={0}>
      <table aria-label={label}>
        <thead>
          <tr>
            {headers.map((header, i) => (
              <th key={header} scope="col" class={i >= firstNumericColumn ? "number" : ""}>
                {header}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>{children}</tbody>
      </table>
    </div>
  );
}

/** Returns the display name of a role. `gone` is shown as "unreachable", since the member may still be up. */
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
      autocomplete="off"
      placeholder={`Filter by ${hint}`}
      value={text.value}
      onInput={({ currentTarget }) => (text.value = currentTarget.value)}
    />
  );
}

/** A decorative icon, defined by an SVG path in a 20x20 viewBox. */
export function Icon({ path }: { path: string }): JSX.Element {
  return (
    <svg viewBox="0 0 20 20" aria-hidden="true">
      <path d={path} />
    </svg>
  );
}

interface TimeInputProps {
  /** In ms since the epoch, or null for the current time. */
  readonly timestamp: number | null;
  /**
   * Called with the route segments for the selected time: a UTC timestamp, so that links work in any time
   * zone, or an empty list for the current time.
   */
  readonly onSelect: (segments: readonly string[]) => void;
}

/** A date and time input. An empty value selects the current time. */
export function TimeInput({ timestamp, onSelect }: TimeInputProps): JSX.Element {
  const commitInput = (input: HTMLInputElement): void => {
    const text = input.value.trim();
    const parsedTime = parseTime(text, Date.now());
    if (text === "" || parsedTime !== null)
      return onSelect(parsedTime === null ? [] : [new Date(parsedTime).toISOString()]);
    input.setCustomValidity("Enter a time such as 14:03, 14:03:59 or 2026-01-31 14:03.");
    input.reportValidity();
  };
  const displayValue = timestamp === null ? "" : formatTime(timestamp);
  return (
    <label>
      Time
      <input
        // Preserve the user's input across renders until the timestamp changes.
        ref={(input) => {
          if (input !== null && input.dataset["shown"] !== displayValue)
            input.value = input.dataset["shown"] = displayValue;
        }}
        size={12}
        placeholder="now or HH:MM"
        onInput={({ currentTarget }) => currentTarget.setCustomValidity("")}
        onKeyDown={({ key, currentTarget }) => key === "Enter" && commitInput(currentTarget)}
      />
    </label>
  );
}

/** A member and the error from its last query, if any. */
type QueriedMember = MemberWithFeed & { readonly error?: string | null };

/** Lists the remote members that cannot be queried. `StatusBar` reports problems with the local member. */
export function UnreachableNotice({
  members = feeds.value,
}: {
  members?: readonly QueriedMember[];
}): JSX.Element[] {
  const remoteMembers = members.filter(({ feed }) => feed !== localFeed);
  return [...Map.groupBy(remoteMembers, ({ feed, error }) => feed.unavailableReason.value ?? error)].flatMap(
    ([reason, groupMembers]) =>
      reason ? <p key={reason}>{`No data from ${formatMembers(groupMembers)}: ${reason}.`}</p> : [],
  );
}

/** Lists the members that restarted after `since` (ms since the epoch), to explain their missing history. */
export function RestartNotice(props: {
  since: number;
  members?: readonly MemberWithFeed[];
}): JSX.Element | null {
  const getStartTime = ({ feed }: MemberWithFeed): number => feed.server.value?.keptSince ?? 0;
  const restartedMembers = (props.members ?? feeds.value).filter(
    (member) => getStartTime(member) > props.since,
  );
  if (restartedMembers.length === 0) return null;
  const membersByStartTime = Map.groupBy(restartedMembers, (member) => formatTime(getStartTime(member)));
  const descriptions = Array.from(
    membersByStartTime,
    ([startTime, groupMembers]) => `${formatMembers(groupMembers)} started at ${startTime}`,
  );
  const subject = isStandalone.value ? "Metrics" : "Metrics, election history";
  return <p>{`${subject} and write traces are reset on restart: ${descriptions.join("; ")}.`}</p>;
}

export function formatMembers(members: readonly MemberWithFeed[]): string {
  if (feeds.value.length === 1) return "the server";
  return `member${members.length > 1 ? "s" : ""} ${members.map(({ id }) => id).join(", ")}`;
}
