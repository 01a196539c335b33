import { readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { diagnoseData, type DataDiagnosis } from "../../../src/cli/doctor/dataChecks.ts";
import { getLocationFromPath } from "../../../src/cli/doctor/dataLocation.ts";
import {
  formatFindingForHost,
  type Finding,
  type FindingKind,
} from "../../../src/cli/doctor/reportFormat.ts";
import { withProgress } from "../../../src/cli/terminal/progress.ts";

/** Runs the `zabra doctor` checks on a data directory. */
export function diagnoseDataDir(dataDir: string, logDir?: string): Promise<DataDiagnosis> {
  return withProgress("", () => diagnoseData(dataDir, getLocationFromPath(dataDir, logDir)));
}

/** Returns the only finding of the given kind, worded for a host. Throws if there are none or several. */
export function getSingleFinding(findings: readonly Finding[], kind: FindingKind): Finding<string> {
  const matches = findings.filter((finding) => finding.kind === kind);
  if (matches.length !== 1)
    throw new Error(`expected one ${kind} finding, got ${matches.length} in ${JSON.stringify(findings)}`);
  return formatFindingForHost(matches[0]);
}

/** Returns the files under a directory with their contents and modification times. */
export function captureDirectoryState(dir: string): unknown {
  return readdirSync(dir, { recursive: true, encoding: "utf8" })
    .toSorted()
    .map((name) => {
      const path = join(dir, name);
      const stats = statSync(path);
      return [name, stats.mtimeMs, stats.isFile() ? readFileSync(path, "base64") : null];
    });
}
