// Benchmarks zabra import, backup, export and restore on a large tree that includes ACLs, TTLs, containers
// and quotas. Requires GNU time.
//
//   npx tsx bench/backupAndImport.ts [--nodes 1000000]
import { execFileSync } from "node:child_process";
import { createWriteStream, mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Readable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { parseArgs } from "node:util";
import { zabraBin } from "../compat/harness/paths.ts";
import { startStandalone, superUser, superUserSettings } from "../compat/harness/server.ts";
import { reportConditionsOnExit } from "./conditions.ts";

const { values } = parseArgs({ options: { nodes: { type: "string", default: "1000000" } } });
const dir = mkdtempSync(join(tmpdir(), "zabra-bench-"));
const nodesPerParent = 1000;

function* generateLines(): Generator<string> {
  const parentCount = Math.ceil(Number(values.nodes) / nodesPerParent);
  const data = "d".repeat(100);
  for (let parentIndex = 0; parentIndex < parentCount; parentIndex++) {
    const parent = `/p${String(parentIndex).padStart(5, "0")}`;
    let text = `${JSON.stringify({ path: parent, data: "", next: nodesPerParent + 5 })}\n`;
    for (let i = 1; i < nodesPerParent; i++) {
      const aclFields =
        i % 10 === 0 ? { acl: [`digest:user${parentIndex}:aGFzaA==:cdrwa`, "world:anyone:r"] } : {};
      const modeFields = i % 50 === 1 ? { ttlMs: 86_400_000 } : i % 50 === 2 ? { container: true } : {};
      text += `${JSON.stringify({ path: `${parent}/n${i}`, data, ...aclFields, ...modeFields })}\n`;
    }
    yield text;
  }
  for (let parentIndex = 0; parentIndex < parentCount; parentIndex++) {
    const path = `/zookeeper/quota/p${String(parentIndex).padStart(5, "0")}/zookeeper_limits`;
    yield `${JSON.stringify({ path, data: "count=100000,bytes=-1" })}\n`;
  }
}

function measureCommand(...args: string[]): void {
  const reportFile = join(dir, "report");
  const timeArgs = ["-o", reportFile, "-f", "%e s elapsed, %U s user CPU, %M KB"];
  execFileSync("time", [...timeArgs, process.execPath, zabraBin, ...args], {
    stdio: ["ignore", "ignore", "ignore"],
  });
  const [command] = args;
  process.stdout.write(`${command.padEnd(8)} ${execFileSync("cat", [reportFile], { encoding: "utf8" })}`);
}

reportConditionsOnExit();
const importFile = join(dir, "znodes.jsonl");
const backupDir = join(dir, "backups");
await pipeline(Readable.from(generateLines()), createWriteStream(importFile));
const server = await startStandalone("zabra", {
  dir,
  command: [process.execPath, zabraBin],
  profile: "plain",
  hasAdminServer: true,
  settings: { tickTime: undefined, extendedTypesEnabled: true, ...superUserSettings },
});
const { adminUrl } = server;
const serverArgs = ["--server", server.connectString, "--auth", `digest:${superUser}`];
try {
  measureCommand("import", importFile, "--yes", ...serverArgs);
  measureCommand("backup", backupDir, "--from", adminUrl, ...serverArgs);
  measureCommand("export", adminUrl, "--output", join(dir, "out.jsonl"), ...serverArgs);
  measureCommand("export", "--output", join(dir, "out.jsonl"), ...serverArgs);
  await server.stop();
  server.wipe();
  await server.start();
  measureCommand("restore", backupDir, "--yes", ...serverArgs);
  measureCommand("restore", backupDir, "--yes", ...serverArgs);
} finally {
  await server.destroy();
}
