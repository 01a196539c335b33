/*
 * Records a release from its built checkout: adds its stored data to data/, and replaces baseline/.
 *
 *   npx tsx compat/releases/record.ts [--checkout DIR]
 */
import { execFileSync } from "node:child_process";
import { cpSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { repoRoot } from "../harness/paths.ts";
import { baseline } from "./baseline.ts";
import { buildPrograms, createProject, getProgramArguments } from "./project.ts";

const { checkout = repoRoot } = parseArgs({ options: { checkout: { type: "string" } } }).values;
const runGit = (...args: string[]): string =>
  execFileSync("git", ["-C", checkout, ...args], { encoding: "utf8" }).trim();
const { version }: { version: string } = JSON.parse(readFileSync(join(checkout, "package.json"), "utf8"));
if (version === baseline.version || runGit("status", "--porcelain") !== "") {
  process.stderr.write(
    `${checkout} must be a clean checkout of a release after ${baseline.version}; select one with --checkout\n`,
  );
  process.exit(2);
}
const projectDir = createProject(checkout);
await buildPrograms(projectDir);

// Record inside the temporary project, so that a failure leaves the repository unchanged.
const outputDir = join(projectDir, "recorded");
const dataDir = join(outputDir, "data", `release${readdirSync(join(projectDir, "data")).length + 1}`);
const baselineDir = join(outputDir, "baseline");
for (const [name, dir] of [
  ["servers", dataDir],
  ["containers", dataDir],
  ["reference", baselineDir],
  ["responseFields", baselineDir],
]) {
  process.stdout.write(`recording ${name}\n`);
  mkdirSync(dir, { recursive: true });
  execFileSync(process.execPath, [...getProgramArguments(`recorders/${name}`), dir], {
    cwd: projectDir,
    stdio: "inherit",
  });
}
const release = { version, commit: runGit("rev-parse", "HEAD") };
writeFileSync(join(baselineDir, "release.json"), `${JSON.stringify(release, null, 1)}\n`);
writeFileSync(join(baselineDir, "removed.json"), "{}\n");
cpSync(outputDir, join(repoRoot, "compat/releases"), { recursive: true });
