import { execFile, spawnSync } from "node:child_process";
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { cacheFolder, skipFor } from "./programs.ts";

/* Installs the Kubernetes and Helm binaries from conda-forge, and provides helpers for running them. */

export const helmPackages = ["kubernetes-helm=4.2.0"];
export const clusterPackages = ["kubernetes-server=1.34.3", "etcd=3.4.16", "cni-plugins=1.3.0"];

/**
 * Adds the packages' binaries to the PATH and returns their directory. Installs the packages on first use,
 * and skips the check if that fails.
 */
export function installed(packages: readonly string[]): string {
  const folder = join(cacheFolder(), packages.join("+").replaceAll("=", "-"));
  const mark = join(folder, "complete");
  if (!existsSync(mark)) {
    const words = ["create", "-y", "-q", "-p", folder, "-c", "conda-forge", ...packages];
    const { status, stderr, error } = spawnSync("micromamba", words, { encoding: "utf8" });
    if (error !== undefined) skipFor(`no micromamba on this machine, to fetch ${packages.join(", ")}`);
    if (status !== 0)
      skipFor(`micromamba cannot fetch ${packages.join(", ")}: ${stderr.trim().split("\n").at(-1)}`);
    writeFileSync(mark, "");
  }
  process.env["PATH"] = `${join(folder, "bin")}:${process.env["PATH"]}`;
  return folder;
}

/**
 * Runs a command and resolves with its stdout. On failure, the error includes all of the command's output.
 */
export function call(command: string, words: readonly string[], input = ""): Promise<string> {
  return new Promise((resolve, reject) => {
    const child = execFile(command, words, { maxBuffer: 1 << 26, timeout: 600_000 }, (error, out, said) => {
      if (error === null) resolve(out);
      else reject(new Error(`${command} ${words.join(" ")}: ${said}${out}`.trim()));
    });
    child.stdin?.on("error", () => {}).end(input);
  });
}

export function kubectl(...words: readonly string[]): Promise<string> {
  return call("kubectl", words);
}

export async function apply(...items: readonly object[]): Promise<void> {
  await call("kubectl", ["apply", "-f", "-"], JSON.stringify({ apiVersion: "v1", kind: "List", items }));
}
