// Runs the same client operations against ZooKeeper and Zabra and compares the audit logs line by line. With
// --record, ZooKeeper's output is also saved as the golden file for `npm test`.
//   npx tsx compat/comparisons/audit/compare.ts
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { normalizeAuditLines, runAuditSteps } from "../../../test/harness/auditSteps.ts";
import { printTotals } from "../../../test/harness/results.ts";
import { startStandalone } from "../../harness/server.ts";

const resolvePath = (path: string): string => fileURLToPath(new URL(path, import.meta.url));
const goldenFile = resolvePath("../../../test/golden/audit/standalone.txt");

/**
 * Runs `runAuditSteps` against a new server and returns its audit log lines. logback.xml configures
 * ZooKeeper's audit log.
 */
async function collectAuditLines(implementation: string): Promise<string[]> {
  const dir = await mkdtemp(join(tmpdir(), "audit-"));
  const auditLogFile = join(dir, "zookeeper_audit.log");
  const jvmArgs = [
    "-Dzookeeper.audit.enable=true",
    "-Dzookeeper.extendedTypesEnabled=true",
    `-Dlogback.configurationFile=${resolvePath("logback.xml")}`,
    `-Daudit.path=${auditLogFile}`,
  ];
  try {
    const server = await startStandalone(implementation, { dir, profile: "plain", props: jvmArgs });
    try {
      await runAuditSteps(server.port);
    } finally {
      await server.stop();
    }
    return normalizeAuditLines((await readFile(auditLogFile, "utf8")).trimEnd().split("\n"));
  } finally {
    await rm(dir, { recursive: true, force: true });
  }
}

const apacheLines = await collectAuditLines("apache");
const zabraLines = await collectAuditLines("zabra");
let failedCount = 0;
for (let i = 0; i < Math.max(apacheLines.length, zabraLines.length); i++) {
  if (apacheLines[i] === zabraLines[i]) continue;
  failedCount++;
  process.stdout.write(
    `line ${i + 1}\n  ZooKeeper ${apacheLines[i] ?? "none"}\n  Zabra     ${zabraLines[i] ?? "none"}\n`,
  );
}
if (process.argv.includes("--record")) await writeFile(goldenFile, `${apacheLines.join("\n")}\n`);
process.exitCode = printTotals({ passed: apacheLines.length - failedCount, failed: failedCount });
