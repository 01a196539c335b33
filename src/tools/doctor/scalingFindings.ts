import { readTrouble } from "../../shell/scaling/troubleNote.ts";
import type { Finding } from "./diagnosis.ts";

/**
 * Adds what a server has noted about members that do not follow the number of servers. If it has no leader,
 * the note is the reason, and takes the place of the doctor's guess.
 */
export function withScalingFinding(findings: readonly Finding[], dataDir: string): Finding[] {
  const trouble = readTrouble(dataDir);
  if (trouble === null) return [...findings];
  const { reason: cause, advice: next } = trouble;
  if (findings.some(({ kind }) => kind === "server"))
    return findings.map((finding) => (finding.kind === "server" ? { ...finding, cause, next } : finding));
  return [...findings, { kind: "member", weight: "todo", cause, loss: "nothing by this", next }];
}
