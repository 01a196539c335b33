import { readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { examineData, type DataDiagnosis } from "../../../src/cli/doctor/examineData.ts";
import type { Finding, FindingKind } from "../../../src/cli/doctor/diagnosis.ts";
import { placeOfFolder } from "../../../src/cli/doctor/dataPlace.ts";
import { withProgress } from "../../../src/cli/transfer/progressLine.ts";

/** Examines a data directory as `zabra doctor` does. */
export function examine(dataDir: string, logs?: string): Promise<DataDiagnosis> {
  return withProgress("", () => examineData(dataDir, placeOfFolder(dataDir, logs)));
}

/** Returns the single finding of the given kind. Throws unless there is exactly one. */
export function only(findings: readonly Finding[], kind: FindingKind): Finding {
  const found = findings.filter((finding) => finding.kind === kind);
  if (found.length !== 1)
    throw new Error(`${found.length} findings of ${kind} in ${JSON.stringify(findings)}`);
  return found[0];
}

/** Returns the files under a directory with their contents and modification times. */
export function contentOf(folder: string): unknown {
  return readdirSync(folder, { recursive: true, encoding: "utf8" })
    .toSorted()
    .map((name) => {
      const path = join(folder, name);
      const info = statSync(path);
      return [name, info.mtimeMs, info.isFile() ? readFileSync(path, "base64") : null];
    });
}
