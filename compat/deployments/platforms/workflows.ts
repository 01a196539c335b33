// Checks the GitHub Actions workflows with actionlint: npx tsx compat/deployments/platforms/workflows.ts
import { spawnSync } from "node:child_process";
import { readdirSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { printTotals } from "../../../test/harness/results.ts";
import { installCondaPackages } from "../containers/kubernetesTools.ts";

const cwd = fileURLToPath(new URL("../../../.github/workflows", import.meta.url));

if (spawnSync("actionlint", ["-version"]).error !== undefined) installCondaPackages(["actionlint=1.7.12"]);
const files = readdirSync(cwd);
const failedFiles = files.filter(
  (file) => spawnSync("actionlint", [file], { cwd, stdio: "inherit" }).status !== 0,
);
process.exitCode = printTotals({ passed: files.length - failedFiles.length, failed: failedFiles.length });
