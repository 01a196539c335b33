import { formatHex } from "../../../protocol/zxidAndHex.ts";
import { escapeInvisible } from "../../util/escapeInvisible.ts";
import { colorize, type Color } from "../terminal/colors.ts";
import { formatTable } from "../terminal/table.ts";
import type { RepairStep } from "./dryRunStartup.ts";
import { formatRemedy, type Remedy } from "./remedy.ts";
import type { RepairPlan } from "./repair.ts";

/** The machine-readable category of a finding. */
export type FindingKind =
  | "certificate"
  | "client"
  | "clock"
  | "configuration"
  | "damaged-log"
  | "damaged-snapshot"
  | "digest"
  | "disk"
  | "epochs"
  | "folder"
  | "member"
  | "memory"
  | "missing-log"
  | "missing-snapshot"
  | "owner"
  | "port"
  | "running"
  | "sequence"
  | "server"
  | "torn-log"
  | "volume";

/**
 * The severity of a finding:
 * - `refused`: the server cannot start or does not respond.
 * - `todo`: the server works, but an operator should take action.
 * - `note`: informational; no action is required.
 */
export type Severity = "refused" | "todo" | "note";

/** A single finding of `zabra doctor`. The text fields are human-readable and contain no line breaks. */
export interface Finding<Next = Remedy> {
  readonly kind: FindingKind;
  readonly weight: Severity;
  /** The affected file, directory, setting or address, and what is wrong with it. */
  readonly cause: string;
  /** Which data is lost and which is intact. */
  readonly loss: string;
  /** The safest next step, usually a command. Null if no action is required. */
  readonly next: Next | null;
}

/** A row of the member table. A field is null if the server did not report it. */
export interface MemberRow {
  readonly address: string;
  readonly id: number | null;
  readonly role: string | null;
  readonly product: string | null;
  readonly version: string | null;
}

/** The result of examining one server or ensemble. */
export interface Diagnosis<Next = Remedy> {
  /** The directory, file or addresses that were examined. */
  readonly name: string;
  readonly findings: readonly Finding<Next>[];
  /** The state after startup, such as "12 znodes up to 0x45". Null if unknown. */
  readonly state: string | null;
  /**
   * A description of the process that has locked the data directory. Null if there is none, or if the servers
   * were examined remotely.
   */
  readonly lockOwner: string | null;
  /** The repair plan, or null if there is nothing to repair or no safe repair exists. */
  readonly repair: RepairPlan | null;
  /** Present if the servers were examined remotely. */
  readonly members?: readonly MemberRow[];
  /** Whether the running servers have several leaders or histories. */
  readonly isSplit?: boolean;
  /** What this kind of examination never covers, and how to check it. */
  readonly notChecked?: string;
}

/** Words a finding's remedy for a server that runs directly on a host. */
export function formatFindingForHost(finding: Finding): Finding<string> {
  return { ...finding, next: formatRemedy(finding.next) };
}

/** Summarizes the diagnosis in one sentence. */
export function formatVerdict({ name, findings, state, lockOwner, isSplit }: Diagnosis): string {
  if (isSplit === true) return `${name} is unhealthy: the servers do not form one ensemble.`;
  const inUseSuffix = lockOwner === null ? "" : ` The data is in use by a server${lockOwner}.`;
  const formatProblemCount = (count: number): string => (count === 1 ? "one problem" : `${count} problems`);
  const blockingFindings = findings.filter(({ weight }) => weight === "refused");
  const nonBlockingCount = findings.filter(({ weight }) => weight === "todo").length;
  const nonBlockingSuffix =
    nonBlockingCount === 0 ? "" : `, and ${formatProblemCount(nonBlockingCount)} should also be fixed`;
  if (blockingFindings.length > 0) {
    const impact = blockingFindings.every(({ kind }) => kind === "server")
      ? `${blockingFindings.length === 1 ? "one server does" : `${blockingFindings.length} servers do`} not accept clients`
      : `${formatProblemCount(blockingFindings.length)} ` +
        `${lockOwner === null ? "would prevent" : blockingFindings.length === 1 ? "prevents" : "prevent"} the server ` +
        "from serving clients";
    return `${name} is unhealthy: ${impact}${nonBlockingSuffix}.${inUseSuffix}`;
  }
  const stateSuffix = state === null ? "" : `, with ${state}`;
  if (state === null && nonBlockingCount > 0)
    return lockOwner === null
      ? `${name} contains no usable data.`
      : `${name} could not be verified.${inUseSuffix}`;
  if (nonBlockingCount > 0)
    return `${name} is usable${stateSuffix}, but ${formatProblemCount(nonBlockingCount)} should be fixed.${inUseSuffix}`;
  const clientSuffix = findings.some(({ kind }) => kind === "client")
    ? ", but a client keeps reconnecting"
    : "";
  return `${name} is healthy${stateSuffix}${clientSuffix}.${inUseSuffix}`;
}

/** Returns whether any finding requires action. */
export function needsAction({ findings }: Diagnosis): boolean {
  return findings.some(({ weight }) => weight !== "note");
}

const severityOrder = ["refused", "todo", "note"];
const severityColors: Readonly<Partial<Record<Severity, Color>>> = { refused: "red", todo: "yellow" };

function sortBySeverity(findings: readonly Finding<string>[]): Finding<string>[] {
  return findings.toSorted((a, b) => severityOrder.indexOf(a.weight) - severityOrder.indexOf(b.weight));
}

/** Formats the verdict, followed by each finding with its cause, data loss and next step. */
export function formatDiagnosis(diagnosis: Diagnosis<string>, hasColor = false): string {
  const lines: string[] = [];
  const addLine = (text: string, color?: Color): void =>
    void lines.push(hasColor && color !== undefined ? colorize(color, text) : escapeInvisible(text));
  const findings = sortBySeverity(diagnosis.findings);
  addLine(formatVerdict(diagnosis), severityColors[findings.at(0)?.weight ?? "note"] ?? "green");
  if (diagnosis.members !== undefined)
    for (const line of ["", ...formatMemberTable(diagnosis.members)]) addLine(line);
  for (const { weight, cause, loss, next } of findings) {
    addLine("");
    addLine(`${weight === "note" ? "note: " : ""}${cause}`, severityColors[weight]);
    addLine(`  data loss: ${loss}`);
    if (next !== null) addLine(`  next step: ${next}`);
  }
  if (diagnosis.notChecked !== undefined) {
    addLine("");
    addLine(`not checked: ${diagnosis.notChecked}`, "dim");
  }
  return `${lines.join("\n")}\n`;
}

function formatMemberTable(members: readonly MemberRow[]): string[] {
  return formatTable([
    ["SERVER", "ID", "ROLE", "PRODUCT", "VERSION"],
    ...members.map(({ address, id, role, product, version }) => [address, id, role, product, version]),
  ]);
}

/** Formats the diagnosis as a single line of JSON. */
export function formatDiagnosisJson(diagnosis: Diagnosis<string>): string {
  const { name, findings, state, lockOwner, repair, members, notChecked } = diagnosis;
  return `${JSON.stringify({
    name,
    healthy: !needsAction(diagnosis),
    verdict: formatVerdict(diagnosis),
    state,
    inUse: lockOwner !== null,
    findings: sortBySeverity(findings),
    repair: repair && { steps: repair.steps, lastZxid: formatHex(repair.result.lastZxid) },
    members,
    notChecked,
  })}\n`;
}

/** Describes what a repair step does to a file. */
export function describeStep(step: RepairStep): string {
  switch (step.kind) {
    case "away":
      return `move ${step.path} to the backup directory`;
    case "cut":
      return `truncate ${step.path} at offset ${step.length}`;
    case "write":
      return `write ${step.text} to ${step.path}`;
  }
}
