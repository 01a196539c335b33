import type { Happening } from "../happenings.ts";

/** What a reader can choose to see. */
export const happeningKinds = {
  all: "All events",
  writes: "Writes",
  sessions: "Session events",
  refused: "Failed writes",
  votes: "Elections",
} as const;

export type HappeningKind = keyof typeof happeningKinds;

/** Tells whether a happening is of a kind, and has a text in its path, session or zxid. */
export function matches(event: Happening, kind: HappeningKind, text: string): boolean {
  // What is looked for may be in it.
  if (event.kind === "gap") return true;
  if (kind !== "all" && kindOf(event) !== kind) return false;
  if (text === "") return true;
  if (event.kind === "vote") return event.zxid.includes(text);
  if (event.kind !== "txn") return false;
  const paths = [event.path, event.below, ...(event.parts ?? []).map(({ path }) => path)];
  return (
    event.zxid === text || event.session.includes(text) || paths.some((path) => path?.includes(text) === true)
  );
}

function kindOf(event: Happening): HappeningKind {
  if (event.kind === "vote" || event.kind === "role") return "votes";
  if (event.kind !== "txn") return "all";
  if (event.type === "createSession" || event.type === "closeSession") return "sessions";
  return event.type === "error" ? "refused" : "writes";
}
