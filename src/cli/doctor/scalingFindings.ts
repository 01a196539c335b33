import { readTrouble } from "../scaling/troubleNote.ts";
import type { Finding } from "./diagnosis.ts";

/**
 * Adds the membership problem that the server has recorded, if any. If the server has no leader, that problem
 * is the cause, and it replaces the doctor's own guess at both the cause and the data loss.
 */
export function withScalingFinding(findings: readonly Finding[], dataDir: string): Finding[] {
  const trouble = readTrouble(dataDir);
  if (trouble === null) return [...findings];
  const { reason: cause, advice: next, loss, isNote = false } = trouble;
  if (!isNote && findings.some(({ kind }) => kind === "server"))
    return findings.map((finding) =>
      finding.kind === "server" ? { ...finding, cause, next, loss: loss ?? finding.loss } : finding,
    );
  const weight = isNote ? "note" : "todo";
  return [...findings, { kind: "member", weight, cause, loss: loss ?? "nothing by this", next }];
}
