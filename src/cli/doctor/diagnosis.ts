import { formatHex } from "../../../protocol/longs.ts";
import { visibleText } from "../../core/visibleText.ts";
import type { RepairPlan } from "./planRepair.ts";
import type { RepairStep } from "./rehearseStart.ts";

/** The machine-readable category of a finding. */
export type FindingKind =
  | "certificate"
  | "clock"
  | "configuration"
  | "damaged-log"
  | "damaged-snapshot"
  | "digest"
  | "disk"
  | "epochs"
  | "folder"
  | "member"
  | "missing-log"
  | "missing-snapshot"
  | "owner"
  | "port"
  | "running"
  | "server"
  | "torn-log"
  | "volume";

/**
 * The severity of a finding:
 * - `refused`: the server cannot start or does not respond.
 * - `todo`: the server works, but an operator should take action.
 * - `note`: informational; no action is required.
 */
export type Weight = "refused" | "todo" | "note";

/** A single finding of `zabra doctor`. The text fields are human-readable and contain no line breaks. */
export interface Finding {
  readonly kind: FindingKind;
  readonly weight: Weight;
  /** The affected file, directory, setting or address, and what is wrong with it. */
  readonly cause: string;
  /** Which data is lost and which is intact. */
  readonly loss: string;
  /** The safest next step, usually a command. Null if no action is required. */
  readonly next: string | null;
}

/** The result of examining one server or ensemble. */
export interface Diagnosis {
  /** The directory, file or addresses that were examined. */
  readonly name: string;
  readonly findings: readonly Finding[];
  /** The state after startup, such as "12 znodes up to 0x45". Null if unknown. */
  readonly state: string | null;
  /** The process that is using the data directory. Null if there is none, or for a remote diagnosis. */
  readonly usedBy: string | null;
  /** Null if there is nothing to repair or no safe repair exists. */
  readonly repair: RepairPlan | null;
}

/** Returns the verdict in one sentence. */
export function verdictOf({ name, findings, state, usedBy }: Diagnosis): string {
  const runs = usedBy === null ? "" : ` A server uses it${usedBy}.`;
  const counted = (count: number): string => (count === 1 ? "one thing" : `${count} things`);
  const refused = findings.filter(({ weight }) => weight === "refused");
  const todo = findings.filter(({ weight }) => weight === "todo").length;
  const also = todo === 0 ? "" : `, and ${counted(todo)} beside it should be done`;
  if (refused.length > 0) {
    const effect = refused.every(({ kind }) => kind === "server")
      ? `${refused.length === 1 ? "one server lets" : `${refused.length} servers let`} no client in`
      : `${counted(refused.length)} ${usedBy === null ? "would keep" : refused.length === 1 ? "keeps" : "keep"} a server from serving clients`;
    return `${name} is not in order: ${effect}${also}.${runs}`;
  }
  const found = state === null ? "" : `, with ${state}`;
  if (state === null && todo > 0) return `${name} has nothing that a server could serve.${runs}`;
  if (todo > 0) return `${name} works${found}, but ${counted(todo)} should be done.${runs}`;
  return `${name} is healthy${found}.${runs}`;
}

/** Returns whether any finding requires action. */
export function needsCare({ findings }: Diagnosis): boolean {
  return findings.some(({ weight }) => weight !== "note");
}

const order = ["refused", "todo", "note"];

function sorted(findings: readonly Finding[]): Finding[] {
  return findings.toSorted((one, other) => order.indexOf(one.weight) - order.indexOf(other.weight));
}

/** Formats the verdict, followed by each finding with its cause, data loss and next step. */
export function diagnosisText(diagnosis: Diagnosis): string {
  const lines = [verdictOf(diagnosis)];
  for (const { weight, cause, loss, next } of sorted(diagnosis.findings)) {
    lines.push("", `${weight === "note" ? "note: " : ""}${cause}`, `  lost: ${loss}`);
    if (next !== null) lines.push(`  next: ${next}`);
  }
  return lines.map((line) => `${visibleText(line)}\n`).join("");
}

/** Formats the diagnosis as a single line of JSON. */
export function diagnosisJson(diagnosis: Diagnosis): string {
  const { name, findings, state, usedBy, repair } = diagnosis;
  return `${JSON.stringify({
    name,
    healthy: !needsCare(diagnosis),
    verdict: verdictOf(diagnosis),
    state,
    inUse: usedBy !== null,
    findings: sorted(findings),
    repair: repair && { steps: repair.steps, lastZxid: formatHex(repair.end.lastZxid) },
  })}\n`;
}

/** Describes what a repair step does to a file. */
export function stepText(step: RepairStep): string {
  switch (step.kind) {
    case "away":
      return `moves ${step.path} away`;
    case "cut":
      return `cuts ${step.path} at offset ${step.length}`;
    case "write":
      return `writes ${step.text} into ${step.path}`;
  }
}
