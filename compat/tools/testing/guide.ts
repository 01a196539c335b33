/**
 * Follows the instructions in docs/testing.md and its subpages as a reader would.
 *
 *   npx tsx compat/tools/testing/guide.ts [section…]
 *
 * Each section of the main page gets its own directory, which the subpages continue to use. Commands are run
 * exactly as written, and each program is saved under the file name given in the preceding sentence.
 */
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { copyFileSync, mkdirSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { check, finishAndExit } from "../../../test/harness/results.ts";
import { runScript } from "../../deployments/manual/shell.ts";
import { repoRoot } from "../../harness/paths.ts";
import { readSections, runSection } from "./examples.ts";

const dir = mkdtempSync(join(tmpdir(), "zabra-testing-"));
const tarball = "zabra-0.1.0.tgz";
const pythonEnv = spawnSync(join(repoRoot, "compat/clients/python/environment"), {
  encoding: "utf8",
}).stdout.trim();
const env = {
  ...process.env,
  CI: "true",
  npm_config_prefix: join(dir, "global"),
  GOFLAGS: "-modcacherw",
  GOTOOLCHAIN: "local",
  PATH: `${join(dir, "global", "bin")}:${pythonEnv}/bin:${process.env["PATH"]}`,
};

/** Files that the documentation assumes each project already contains. */
const projectFiles: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  TypeScript: { "package.json": '{ "private": true }' },
  Java: { "pom.xml": readFileSync(join(repoRoot, "compat/tools/testing/page.pom.xml"), "utf8") },
  Go: { "go.mod": "module example\n\ngo 1.21\n" },
};

function createProjectDir(section: string): string {
  const path = join(dir, section);
  mkdirSync(path);
  copyFileSync(join(dir, tarball), join(path, tarball));
  for (const [name, text] of Object.entries(projectFiles[section] ?? {}))
    writeFileSync(join(path, name), text);
  return path;
}

const parallelSections = readSections("docs/testing/parallel.md");
/** Subpage sections, keyed by the main page section whose project directory they reuse. */
const subpageSections: Readonly<Record<string, readonly (string | undefined)[]>> = {
  Python: [readSections("docs/testing/client-bugs.md").get("Run a test"), parallelSections.get("pytest")],
  Java: [parallelSections.get("JUnit 5")],
  Go: [parallelSections.get("Go")],
};
/**
 * Environment in which pip installs into a separate directory, so that a pytest plugin does not leak into the
 * Python environment shared with other checks.
 */
const isolatedPipEnv = { ...env, PIP_TARGET: join(dir, "pip"), PYTHONPATH: join(dir, "pip") };

const selectedSections = process.argv.slice(2);
const packArgs = ["pack", "--ignore-scripts", "--silent", "--pack-destination", dir];
if (spawnSync("npm", packArgs, { cwd: repoRoot }).status !== 0) throw new Error("npm pack failed");
const sections = readSections("docs/testing.md");
const assignments: string[] = [];
await check("the package installs as documented", async () => {
  const commands = await runSection(sections.get("Install"), { cwd: createProjectDir("start"), env });
  // Carry variable assignments over to later code blocks, because each block runs in a new shell here,
  // whereas a user would run all of them in one shell.
  assignments.push(
    ...commands
      .join("")
      .split("\n")
      .filter((line) => /^\w+=/.test(line)),
  );
});
for (const [title, text] of sections) {
  if (
    title === "Install" ||
    !text.includes("```") ||
    (selectedSections.length > 0 && !selectedSections.includes(title))
  )
    continue;
  const cwd = createProjectDir(title);
  await check(title, async () => void (await runSection(text, { cwd, env }, assignments)));
  for (const subpageSection of subpageSections[title] ?? [])
    await check(`${title}: the examples on the subpages work`, async () => {
      await runSection(subpageSection, { cwd, env: isolatedPipEnv }, assignments);
    });
}
await check("curl", async () => {
  const server = spawn(join(dir, "global", "bin", "zabra"), ["dev"], {
    env,
    stdio: ["pipe", "pipe", "inherit"],
  });
  const [line] = (await once(server.stdout, "data")) as [Buffer];
  const { control: controlUrl } = JSON.parse(String(line)) as { control: string };
  const [, command] =
    /^```sh\n([^]*?)^```$/m.exec(readFileSync(join(repoRoot, "docs/reference/test-api.md"), "utf8")) ?? [];
  const output = await runScript(`control=${controlUrl}\n${command}`, { cwd: dir, env });
  server.stdin.end();
  await once(server, "exit");
  if (output !== '{"id":"1"}\n') throw new Error(output);
});
finishAndExit(dir);
