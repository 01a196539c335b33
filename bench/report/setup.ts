import { execFileSync, spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { arch, availableParallelism, cpus, hostname, release, tmpdir, totalmem } from "node:os";
import { join, relative } from "node:path";
import { controlVersion, repoRoot } from "../../compat/harness/paths.ts";

const sourceDirs = ["src", "protocol"];

/** The build and the machine that a run measures, as the page describes them. */
export interface Setup {
  readonly commit: string;
  readonly apacheVersion: string;
  readonly cpuModel: string;
  readonly coreCount: number;
  readonly memoryGib: number;
  readonly nodeVersion: string;
  readonly javaVersion: string;
  /** The value of APACHE_JVM, which replaces the benchmarks' own JVM flags. */
  readonly jvmFlags: string | undefined;
}

export function readSetup(): Setup {
  const git = (...args: string[]): string =>
    execFileSync("git", [...args, "--", ...sourceDirs], { cwd: repoRoot, encoding: "utf8" }).trim();
  const java = spawnSync("java", ["-version"], { encoding: "utf8" });
  const javaVersion = /version "([^"]+)"/.exec(java.stderr ?? "")?.[1];
  if (javaVersion === undefined) throw new Error("ZooKeeper needs Java; install a JDK and Maven");
  const apacheVersion = process.env["APACHE_VERSION"] ?? controlVersion;
  return {
    commit: `${git("log", "-1", "--format=%h")}${git("status", "--porcelain") === "" ? "" : "-dirty"}`,
    apacheVersion,
    cpuModel: cpus()[0].model,
    coreCount: availableParallelism(),
    memoryGib: Math.round(totalmem() / 2 ** 30),
    nodeVersion: process.versions.node,
    javaVersion,
    jvmFlags: process.env["APACHE_JVM"],
  };
}

/**
 * Returns a hash of the server's sources and of the machine. Only results with the same hash may share a
 * page. A commit that leaves the sources as they are does not change the hash.
 */
export function computeFingerprint(setup: Setup, root = repoRoot): string {
  const machineId = existsSync("/etc/machine-id") ? readFileSync("/etc/machine-id", "utf8") : "";
  const machine = [machineId, hostname(), arch(), release(), process.env["BENCH_TMP"] ?? tmpdir()];
  const hash = createHash("sha256").update(JSON.stringify([{ ...setup, commit: "" }, machine]));
  const files = sourceDirs
    .flatMap((dir) => readdirSync(join(root, dir), { recursive: true, withFileTypes: true }))
    .filter((entry) => entry.isFile() && !entry.name.endsWith(".md"))
    .map((entry) => join(entry.parentPath, entry.name));
  for (const file of files.sort()) hash.update(`${relative(root, file)}\0`).update(readFileSync(file));
  return hash.digest("hex").slice(0, 12);
}
