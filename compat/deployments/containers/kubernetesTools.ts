import { execFile, spawnSync } from "node:child_process";
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { getCacheDir, skipIfNeeded } from "./commands.ts";

/* Installs the Kubernetes and Helm binaries from conda-forge, and provides helpers for running them. */

export const helmPackages = ["kubernetes-helm=4.2.0"];
export const clusterPackages = ["kubernetes-server=1.34.3", "etcd=3.4.16", "cni-plugins=1.3.0"];

/**
 * Installs the conda packages on first use, adds their binaries to the PATH, and returns the installation
 * directory. Skips the check if micromamba is missing.
 */
export function installCondaPackages(packages: readonly string[]): string {
  const dir = join(getCacheDir(), packages.join("+").replaceAll("=", "-"));
  const markerFile = join(dir, "complete");
  if (!existsSync(markerFile)) {
    const args = ["create", "-y", "-q", "-p", dir, "-c", "conda-forge", ...packages];
    const { status, stderr, error } = spawnSync("micromamba", args, { encoding: "utf8" });
    if (error !== undefined) skipIfNeeded(`micromamba is required to install ${packages.join(", ")}`);
    if (status !== 0)
      throw new Error(
        `micromamba failed to install ${packages.join(", ")}: ${stderr.trim().split("\n").at(-1)}`,
      );
    writeFileSync(markerFile, "");
  }
  process.env["PATH"] = `${join(dir, "bin")}:${process.env["PATH"]}`;
  return dir;
}

/**
 * Runs a command and resolves with its stdout. On failure, the error includes all of the command's output.
 */
export function execCommand(command: string, args: readonly string[], input = ""): Promise<string> {
  return new Promise((resolve, reject) => {
    const child = execFile(
      command,
      args,
      { maxBuffer: 1 << 26, timeout: 600_000 },
      (error, stdout, stderr) => {
        if (error === null) resolve(stdout);
        else reject(new Error(`${command} ${args.join(" ")}: ${stderr}${stdout}`.trim()));
      },
    );
    child.stdin?.on("error", () => {}).end(input);
  });
}

export function kubectl(...args: readonly string[]): Promise<string> {
  return execCommand("kubectl", args);
}

export async function applyResources(...items: readonly object[]): Promise<void> {
  await execCommand(
    "kubectl",
    ["apply", "-f", "-"],
    JSON.stringify({ apiVersion: "v1", kind: "List", items }),
  );
}
