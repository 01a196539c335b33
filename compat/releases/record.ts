/*
 * Records the data of a release from a built checkout, into a new directory.
 *
 *   npx tsx compat/releases/record.ts OUTPUT_DIR [--checkout DIR]
 */
import { execFileSync } from "node:child_process";
import { copyFileSync, existsSync, mkdirSync } from "node:fs";
import { basename, join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { repoRoot } from "../harness/paths.ts";
import { buildPrograms, createProject, getProgramArguments } from "./project.ts";

const { values, positionals } = parseArgs({
  options: { checkout: { type: "string" } },
  allowPositionals: true,
});
if (positionals.length !== 1 || existsSync(positionals[0])) {
  process.stderr.write("usage: record.ts OUTPUT_DIR [--checkout DIR]\nOUTPUT_DIR must not exist yet.\n");
  process.exit(2);
}
const outputDir = resolve(positionals[0]);
const checkoutDir = values.checkout ?? repoRoot;
const projectDir = createProject(checkoutDir);
await buildPrograms(projectDir);

mkdirSync(join(outputDir, "helpers"), { recursive: true });
for (const path of ["python/zabra_server.py", "java/ZabraServer.java", "go/zabraserver.go"])
  copyFileSync(join(checkoutDir, "integrations", path), join(outputDir, "helpers", basename(path)));
for (const name of ["servers", "containers", "reference", "responseFields"]) {
  process.stdout.write(`recording ${name}\n`);
  execFileSync(process.execPath, [...getProgramArguments(`recorders/${name}`), outputDir], {
    cwd: projectDir,
    stdio: "inherit",
  });
}
