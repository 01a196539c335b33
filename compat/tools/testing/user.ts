/* Runs commands as a user who has neither root privileges nor Node.js, outside the checkout. */
import { execFileSync } from "node:child_process";
import { chmodSync, chownSync, mkdirSync, mkdtempSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";

export interface Shell {
  readonly cwd: string;
  readonly env: NodeJS.ProcessEnv;
  /** The command that switches to the user. */
  readonly prefix?: readonly string[];
}

export const isRoot = process.getuid?.() === 0;
const nobody = 65534;
const nodeCommands = new Set(["node", "nodejs", "npm", "npx", "corepack", "zabra"]);

/** Returns the command that runs its arguments with another user ID. Only root can use it. */
export function switchUser(id: number): string[] {
  return ["setpriv", `--reuid=${id}`, `--regid=${id}`, "--clear-groups"];
}

/** Creates a directory that every user can enter. Root's own TMPDIR may be private. */
export function createPublicDirectory(): string {
  const directory = mkdtempSync(join(isRoot ? "/tmp" : tmpdir(), "zabra-testing-"));
  chmodSync(directory, 0o755);
  return directory;
}

/** Creates a directory that belongs to the user. */
export function createUserDirectory(path: string): string {
  mkdirSync(path);
  if (isRoot) chownSync(path, nobody, nobody);
  return path;
}

/** Returns a Go build cache with the caller's entries, which saves compiling the standard library again. */
export function shareGoCache(directory: string): string {
  const cache = execFileSync("go", ["env", "GOCACHE"], { encoding: "utf8" }).trim();
  if (!isRoot) return cache;
  const copy = join(directory, "go-cache");
  mkdirSync(cache, { recursive: true });
  execFileSync("cp", ["-R", cache, copy]);
  execFileSync("chown", ["-R", `${nobody}:${nobody}`, copy]);
  return copy;
}

/** Links each command that the user can run into `bin`, because Node.js may share /usr/bin with the rest. */
function linkCommands(bin: string, prefix: readonly string[]): void {
  const script = 'IFS=:; for d in $PATH; do for f in "$d"/*; do [ ! -x "$f" ] || echo "$f"; done; done';
  const [program, ...args] = [...prefix, "sh", "-c", script];
  const paths = execFileSync(program, args, { cwd: "/", encoding: "utf8" }).trim().split("\n");
  mkdirSync(bin);
  for (const [name, path] of new Map(paths.toReversed().map((file) => [basename(file), file])))
    if (!nodeCommands.has(name)) symlinkSync(path, join(bin, name));
}

/** Returns the user's shell. Under root, the user is `nobody`, with an empty home in `directory`. */
export function createUser(directory: string): Shell {
  const prefix = isRoot ? switchUser(nobody) : [];
  const bin = join(directory, "bin");
  linkCommands(bin, prefix);
  const tmp = createUserDirectory(join(directory, "tmp"));
  const home = createUserDirectory(join(directory, "home"));
  const inherited = Object.entries(process.env).filter(([name]) => !/^(?:ZABRA|XDG_|PYTHONPATH)/.test(name));
  const env = {
    ...Object.fromEntries(inherited),
    PATH: bin,
    HOME: home,
    TMPDIR: tmp,
    // Java ignores HOME and TMPDIR. Short runs are faster without the optimizing compiler.
    JAVA_TOOL_OPTIONS: `-Duser.home=${home} -Djava.io.tmpdir=${tmp} -XX:TieredStopAtLevel=1`,
    GOFLAGS: "-modcacherw",
    GOTOOLCHAIN: "local",
  };
  return { cwd: home, env, prefix };
}
