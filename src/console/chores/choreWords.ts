import { ErrorCode } from "../../../protocol/errors.ts";
import { ZooKeeperError } from "../../client/browser/browserClient.ts";
import { lineByKind } from "../../core/changes/treeChanges.ts";
import { errorText } from "../../core/thrown.ts";
import { visibleText } from "../../core/visibleText.ts";
import { nameText } from "../nameText.ts";
import { counted } from "../timeWords.ts";
import type { Named, Step } from "./writeSteps.ts";

/** Returns the number of some znodes, the first paths and the last one. */
export function pathWords(paths: readonly string[]): string {
  const shown = paths.length > 5 ? [...paths.slice(0, 3), "…", ...paths.slice(-1)] : paths;
  return `${counted(paths.length, "znode")}: ${shown.map((path) => (path === "…" ? path : nameText(path))).join(", ")}`;
}

/** Returns the path of a single znode, or the number of several ones. */
export function whichWords(paths: readonly string[]): string {
  return paths.length === 1 ? nameText(paths[0]) : counted(paths.length, "marked znode");
}

/** Returns a sentence for each kind of change, in the words of `zabra import`. */
export function changeLines(changes: readonly Named[], subject = "This"): string[] {
  return Object.entries(lineByKind).flatMap(([kind, words]) => {
    const paths = changes.filter((change) => change.kind === kind).map(({ path }) => path);
    return paths.length === 0 ? [] : `${subject} ${words} ${pathWords(paths)}`;
  });
}

/** Says what is written, what is not, and what nobody knows. */
export function stateLines(steps: readonly Step[]): string[] {
  if (steps.every(({ state }) => state === "todo")) return ["Nothing has changed."];
  const subjects = { done: "Done", open: "Sent without an answer, so done or not", todo: "Not done" };
  return Object.entries(subjects).flatMap(([state, subject]) =>
    changeLines(
      steps.flatMap((step) => (step.state === state ? step.changes : [])),
      `${subject}: the part that`,
    ),
  );
}

const byOthers: Readonly<Partial<Record<number, string>>> = {
  [ErrorCode.BADVERSION]: "changed",
  [ErrorCode.NODEEXISTS]: "created",
  [ErrorCode.NOTEMPTY]: "created a child of",
};

/** Says why a chore has ended. */
export function causeWords(error: unknown): string {
  const text = visibleText(errorText(error), "\n");
  if (!(error instanceof ZooKeeperError)) return `${text}.`;
  const { code, path } = error;
  const deed = byOthers[code];
  if (deed !== undefined) return `Somebody has ${deed} ${nameText(path)} meanwhile.`;
  if (code === ErrorCode.NOTREADONLY) return "The server takes no changes from this page now.";
  if (code === ErrorCode.CONNECTIONLOSS) return `The connection is lost (${text}).`;
  if (code === ErrorCode.INVALIDACL)
    return `The server refuses the ACL for ${nameText(path)}: it knows no such scheme or id, or auth has no login.`;
  return code === ErrorCode.NOAUTH ? `${text}. Log in as somebody who may.` : `${text}.`;
}

/** No server tells a client these kinds. */
export const kindsNote =
  "Containers and znodes with a TTL become plain ones: servers do not show which they are.";
