/* Creates a temporary user's project that contains the programs and depends on a built Zabra checkout. */
import { execFile, execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { homedir, tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { repoRoot } from "../harness/paths.ts";

/** The path of the programs, relative to both the repository and the project. */
export const programsPath = "compat/releases/programs";

/** A user's tools do not change when Zabra updates its own, so they are pinned separately. */
const manifest = JSON.stringify({
  private: true,
  type: "module",
  dependencies: {
    "@types/node": "20.19.43",
    "node-zookeeper-client": "1.1.3",
    "typescript-5": "npm:typescript@5.9.3",
    "typescript-7": "npm:typescript@7.0.2",
    yaml: "2.9.1",
  },
});

export const compilers = ["typescript-5", "typescript-7"] as const;

/** The only other files that the programs can import. None of them imports Zabra's source code. */
const harnessFiles = ["freePorts.ts", "loadFactor.ts", "poll.ts", "results.ts", "node-zookeeper-client.d.ts"];

/** Installs the dependencies into the cache on first use, and returns their node_modules directory. */
function installDependencies(): string {
  const hash = createHash("sha256").update(manifest).digest("hex").slice(0, 12);
  const dir = join(process.env["XDG_CACHE_HOME"] ?? join(homedir(), ".cache"), "zabra", "releases", hash);
  if (!existsSync(dir)) {
    mkdirSync(dirname(dir), { recursive: true });
    const stagingDir = mkdtempSync(`${dir}-`);
    try {
      writeFileSync(join(stagingDir, "package.json"), manifest);
      execFileSync("npm", ["install", "--no-package-lock", "--no-audit", "--no-fund"], { cwd: stagingDir });
      // A concurrent run may have finished first.
      if (!existsSync(dir)) renameSync(stagingDir, dir);
    } finally {
      rmSync(stagingDir, { recursive: true, force: true });
    }
  }
  return join(dir, "node_modules");
}

/** Creates the project and returns its directory, which is removed when the process exits. */
export function createProject(checkoutDir: string): string {
  if (!existsSync(join(checkoutDir, "dist/bin/zabra.js")))
    throw new Error(`${checkoutDir} is not built: run "npm run build" there first`);
  const dir = mkdtempSync(join(tmpdir(), "zabra-releases-"));
  process.on("exit", () => rmSync(dir, { recursive: true, force: true }));
  writeFileSync(join(dir, "package.json"), manifest);
  for (const path of [programsPath, ...harnessFiles.map((name) => `test/harness/${name}`)])
    cpSync(join(repoRoot, path), join(dir, path), { recursive: true });
  for (const name of ["data", "baseline"])
    cpSync(join(repoRoot, "compat/releases", name), join(dir, name), { recursive: true });

  const modulesDir = installDependencies();
  mkdirSync(join(dir, "node_modules"));
  for (const name of readdirSync(modulesDir))
    symlinkSync(join(modulesDir, name), join(dir, "node_modules", name));
  // `npm install <checkout>` creates the same link.
  symlinkSync(resolve(checkoutDir), join(dir, "node_modules/zabra"));
  return dir;
}

/** Runs a compiler in the programs directory. Rejects with its diagnostics. */
export function compile(
  projectDir: string,
  compiler: (typeof compilers)[number],
  args: readonly string[],
): Promise<void> {
  const tsc = join(projectDir, "node_modules", compiler, "bin/tsc");
  return new Promise((resolve, reject) => {
    execFile(process.execPath, [tsc, ...args], { cwd: join(projectDir, programsPath) }, (error, stdout) => {
      if (error === null) resolve();
      else reject(new Error(stdout.trim() || error.message));
    });
  });
}

/** Writes a JavaScript file next to each program, even if there are type errors. */
export function buildPrograms(projectDir: string): Promise<void> {
  return compile(projectDir, "typescript-7", ["--noEmit", "false"]);
}

/**
 * Returns the arguments for Node.js that run a built program in the project.
 * @param program A name such as `cli/shell`, optionally followed by a space and an argument.
 */
export function getProgramArguments(program: string): string[] {
  return ["--enable-source-maps", `${programsPath}/support/main.js`, ...program.split(" ")];
}
