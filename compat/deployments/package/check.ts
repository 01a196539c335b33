// Packs the package, installs the tarball as a user would, and uses it from each supported test runner:
//   npm run compat:package
import { execFile, spawnSync } from "node:child_process";
import {
  copyFileSync,
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { createCertificate } from "../../../test/harness/certificates.ts";
import { check, fail, finishAndExit } from "../../../test/harness/results.ts";
import { readSections, runSection } from "../../tools/testing/examples.ts";

const root = fileURLToPath(new URL("../../..", import.meta.url));
const dir = mkdtempSync(join(tmpdir(), "zabra-package-"));
const projectDir = join(dir, "project");
const packageDir = join(projectDir, "node_modules", "zabra");
/** Number of test runners to run concurrently. More than two is no faster on two cores. */
const concurrency = 2;

const execFileAsync = promisify(execFile);

/** Runs a program in the test project. On failure, throws an error that includes the program's output. */
async function run(program: string, ...args: string[]): Promise<void> {
  const env = { ...process.env, CI: "true", NO_COLOR: "1" };
  const bin = join(projectDir, "node_modules", ".bin", program);
  const file = program === "node" || program === "npm" ? program : bin;
  try {
    await execFileAsync(file, args, { cwd: projectDir, env, timeout: 120_000, maxBuffer: 64 * 1024 * 1024 });
  } catch (error) {
    const { stdout = "", stderr = "" } = Object(error);
    throw new Error(`${program} ${args.join(" ")}\n${stdout}${stderr}`, { cause: error });
  }
}

/** Packs the existing build output (from `npm ci`) and installs the tarball into the test project. */
async function install(): Promise<void> {
  cpSync(join(root, "compat/deployments/package/project"), projectDir, { recursive: true });
  // TypeScript infers the module format from the extension, so type-check a copy with each extension.
  for (const name of ["module.mts", "commonjs.cts"])
    copyFileSync(join(projectDir, "types", "usage.ts"), join(projectDir, "types", name));
  writeFileSync(join(projectDir, "server.pem"), createCertificate({ hosts: ["localhost", "127.0.0.1"] }).pem);
  const args = ["pack", "--ignore-scripts", "--pack-destination", dir];
  const packResult = spawnSync("npm", args, { cwd: root, encoding: "utf8" });
  if (packResult.status !== 0) throw new Error(packResult.stderr);
  await run("npm", "ci", "--prefer-offline", "--no-audit", "--no-fund", "--ignore-scripts");
  const tarball = readdirSync(dir).find((name) => name.endsWith(".tgz")) ?? "";
  await run("npm", "install", "--no-save", "--no-audit", "--no-fund", "--ignore-scripts", join(dir, tarball));
}

/** Returns the paths of all files in the installed package. */
function listPackedFiles(): string[] {
  return readdirSync(packageDir, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name));
}

/** Starts a server configured for Kerberos with a missing keytab, and returns the startup error. */
async function getKerberosStartupError(): Promise<string> {
  const loginModule = "com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true";
  const file = join(projectDir, "jaas.conf");
  writeFileSync(file, `Server { ${loginModule} keyTab="/no/keytab" principal="zookeeper/localhost@R"; };`);
  const code = `const config = { "java.security.auth.login.config": ${JSON.stringify(file)} };
    require("zabra").startServer({ config }).catch((error) => console.log(error.message));`;
  return (await execFileAsync(process.execPath, ["-e", code], { cwd: projectDir })).stdout;
}

/**
 * Runs the example from docs/testing/parallel.md for the given test runner, in a subdirectory of the project.
 */
async function runDocumentedExample(runner: string): Promise<void> {
  const cwd = mkdtempSync(join(projectDir, "spaces-"));
  const env = { ...process.env, CI: "true", NO_COLOR: "1" };
  await runSection(readSections("docs/testing/parallel.md").get(runner), { cwd, env });
}

const typeChecks = [
  ["node16", "node16", ["module.mts", "commonjs.cts", "usage.ts"]],
  ["nodenext", "nodenext", ["module.mts", "commonjs.cts", "usage.ts"]],
  ["esnext", "bundler", ["usage.ts"]],
  ["commonjs", "node10", ["usage.ts"]],
] as const;

const testRuns: readonly (readonly [name: string, run: () => Promise<void>])[] = [
  ["Jest", () => run("jest", "jest/package.test.js")],
  ["ts-jest", () => run("jest", "--config", "ts-jest/jest.config.cjs")],
  ...["threads", "forks", "vmThreads", "vmForks"].map(
    (pool) =>
      [`works in Vitest with --pool ${pool}`, () => run("vitest", "run", "--pool", pool, "vitest/")] as const,
  ),
  ["works in Mocha with CommonJS", () => run("mocha", "mocha/package.cjs")],
  ["works in Mocha with ES modules", () => run("mocha", "mocha/package.mjs")],
  [
    "works in Mocha when fake timers are installed before the package is loaded",
    () => run("mocha", "mocha/loadedLate.cjs"),
  ],
  ["node:test", () => run("node", "--test", "node/package.test.mjs")],
  [
    "lets node:test exit even if a test never calls stop()",
    () => run("node", "--test", "node/forgotten.test.mjs"),
  ],
  ...["Vitest", "Jest"].map(
    (runner) =>
      [
        `runs the ${runner} example from docs/testing/parallel.md`,
        () => runDocumentedExample(runner),
      ] as const,
  ),
  ["type-checks in a browser project without Node types", () => run("tsc", "-p", "types/page")],
  ...typeChecks.map(([module, moduleResolution, files]) => {
    const options = ["--noEmit", "--strict", "--target", "es2022", "--types", "node"];
    const args = [...options, "--module", module, "--moduleResolution", moduleResolution];
    return [
      `type-checks with moduleResolution ${moduleResolution}`,
      () => run("tsc", ...args, ...files.map((file) => `types/${file}`)),
    ] as const;
  }),
];

mkdirSync(projectDir);
try {
  await install();
} catch (error) {
  fail(error);
  finishAndExit(dir);
}
await check("no packed file contains the build directory's path", async () => {
  const filesWithBuildPath = listPackedFiles().filter((file) => readFileSync(file).includes(root));
  if (filesWithBuildPath.length > 0) throw new Error(filesWithBuildPath.join(", "));
});
await check("Kerberos support loads the koffi dependency from the installed package", async () => {
  const errorMessage = await getKerberosStartupError();
  // The error for a missing libgssapi comes from koffi, so it also proves that koffi was loaded.
  if (!/file '\/no\/keytab' not found|libgssapi_krb5 library; install it/.test(errorMessage))
    throw new Error(errorMessage);
});
await check("per-test setup stays within its time and memory budgets", async () => {
  const { stdout } = await execFileAsync(process.execPath, ["--expose-gc", "cost.cjs"], { cwd: projectDir });
  process.stdout.write(stdout);
});
const queue = [...testRuns];
await Promise.all(
  Array.from({ length: concurrency }, async () => {
    for (let nextRun = queue.shift(); nextRun !== undefined; nextRun = queue.shift()) await check(...nextRun);
  }),
);
finishAndExit(dir);
