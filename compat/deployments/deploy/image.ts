import { execFileSync } from "node:child_process";
import { cpSync, existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { homedir } from "node:os";
import { dirname, join } from "node:path";
import { repoRoot } from "../../harness/paths.ts";

/*
 * Reproduces the image from deploy/Dockerfile as a directory, and runs containers from it with
 * bubblewrap.
 */

export const deployDir = join(repoRoot, "deploy");

/** Returns the environment variables that the Dockerfile sets. */
function readImageEnv(): Record<string, string> {
  const [block = ""] = /^ENV (?:.*\\\n)*.*/m.exec(readFileSync(join(deployDir, "Dockerfile"), "utf8")) ?? [];
  const searchPath = "/node:/usr/local/bin:/usr/bin:/bin";
  return Object.fromEntries(
    [...block.matchAll(/(\w+)=(\S+)/g)].map(([, name, value]) => [name, value.replace("$PATH", searchPath)]),
  );
}

/** Creates the image's directory tree, with the `root` and `zookeeper` users. */
export function createImage(dir: string): string {
  const imageDir = join(dir, "image");
  for (const name of ["etc", "conf", "data", "datalog", "logs", "zabra", "node", "usr", "proc", "dev", "tmp"])
    mkdirSync(join(imageDir, name), { recursive: true });
  for (const name of ["bin", "sbin", "lib", "lib64"]) symlinkSync(`usr/${name}`, join(imageDir, name));
  writeFileSync(join(imageDir, "etc", "passwd"), "root:x:0:0::/:/bin/sh\nzookeeper:x:1000:1000::/:/bin/sh\n");
  writeFileSync(join(imageDir, "etc", "group"), "root:x:0:\nzookeeper:x:1000:\n");
  writeFileSync(join(imageDir, "etc", "hosts"), "127.0.0.1 localhost\n::1 localhost\n");
  // On Debian, /usr/bin/nc is a symlink into this directory.
  const alternativesDir = "/etc/alternatives";
  if (existsSync(alternativesDir))
    cpSync(alternativesDir, join(imageDir, alternativesDir), { recursive: true, verbatimSymlinks: true });
  cpSync(join(repoRoot, "dist", "bin"), join(imageDir, "zabra", "bin"), { recursive: true });
  symlinkSync("zabra.js", join(imageDir, "zabra", "bin", "zabra"));
  cpSync(join(deployDir, "docker-entrypoint.sh"), join(imageDir, "docker-entrypoint.sh"));
  execFileSync("chmod", ["755", dir]);
  return imageDir;
}

/**
 * Returns the command line that runs `command` in a container. `options` are bwrap options, such as mounts.
 */
export function buildContainerCommand(
  options: readonly string[],
  env: Readonly<Record<string, string>>,
  command: readonly string[],
): string[] {
  const args = ["bwrap", "--unshare-pid", "--unshare-ipc", "--die-with-parent", "--clearenv", ...options];
  args.push("--ro-bind", "/usr", "/usr", "--proc", "/proc", "--dev", "/dev", "--tmpfs", "/tmp");
  args.push("--ro-bind", dirname(process.execPath), "/node");
  for (const [name, value] of Object.entries({ ...readImageEnv(), ...env }))
    args.push("--setenv", name, value);
  return [...args, ...command];
}

/**
 * Returns the bin directory of a Python virtual environment with kubernetes-validate and a YAML parser. The
 * environment is created on first use.
 */
export function ensureKubernetesTools(): string {
  const cacheDir = process.env["XDG_CACHE_HOME"] ?? join(homedir(), ".cache");
  const venvDir = join(cacheDir, "zabra", "kubernetes");
  const binDir = join(venvDir, "bin");
  if (!existsSync(join(binDir, "kubernetes-validate"))) {
    execFileSync("python3", ["-m", "venv", venvDir]);
    const args = ["install", "-q", "--disable-pip-version-check", "kubernetes-validate==1.37.0"];
    execFileSync(join(binDir, "pip"), args);
  }
  return binDir;
}
