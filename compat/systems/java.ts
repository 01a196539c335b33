/* Builds and runs the Java programs of a system. */
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { SpawnedServer } from "../../test/harness/spawnedServer.ts";
import { repoRoot } from "../harness/paths.ts";
import { isListening } from "../harness/server.ts";

/** Returns why Java programs cannot be built on this machine, or null if they can. */
export function findMissingTool(): string | null {
  const requirements = [
    ["Java", "java", "-version"],
    ["JDK 17 or later", "javac", "--release", "17", "-version"],
    ["Maven", "mvn", "--version"],
  ];
  for (const [name, command, ...args] of requirements) {
    try {
      execFileSync(command, args, { stdio: "ignore" });
    } catch {
      return `no ${name} on this machine`;
    }
  }
  return null;
}

/** Returns a directory with the dependencies of a POM, which is cached by the hash of the POM. */
function resolveJars(pomFile: string): string {
  const cacheDir = join(process.env["XDG_CACHE_HOME"] || join(homedir(), ".cache"), "zabra/systems");
  const hash = createHash("sha256").update(readFileSync(pomFile)).digest("hex").slice(0, 12);
  const jarDir = join(cacheDir, `lib-${hash}`);
  if (existsSync(jarDir)) return jarDir;
  mkdirSync(cacheDir, { recursive: true });
  const downloadDir = mkdtempSync(join(cacheDir, "download-"));
  try {
    const goal = ["dependency:copy-dependencies", `-DoutputDirectory=${downloadDir}`];
    execFileSync("mvn", ["-q", "-B", "-f", pomFile, ...goal], { stdio: ["ignore", 2, 2] });
    // A concurrent run may have finished the same download first.
    if (!existsSync(jarDir)) renameSync(downloadDir, jarDir);
  } finally {
    rmSync(downloadDir, { recursive: true, force: true });
  }
  return jarDir;
}

/**
 * Compiles a source file against the `pom.xml` beside it, and returns the class path.
 *
 * @param source A path relative to this directory.
 */
export function buildProgram(source: string, outputDir: string): string {
  const sourceFile = join(repoRoot, "compat/systems", source);
  const jars = join(resolveJars(join(sourceFile, "../pom.xml")), "*");
  const flags = ["--release", "17", "-proc:none", "-Xlint:all,-path,-classfile", "-Werror"];
  execFileSync("javac", [...flags, "-cp", jars, "-d", outputDir, sourceFile]);
  return `${outputDir}:${jars}`;
}

/** Starts a JVM with a small heap, and waits until it listens on `port`. */
export async function startJvm(
  classPath: string,
  args: readonly string[],
  logFile: string,
  port: number,
): Promise<SpawnedServer> {
  const flags = [
    "-Xmx256m",
    "-XX:TieredStopAtLevel=1",
    "-XX:+UseSerialGC",
    "-Djava.net.preferIPv4Stack=true",
  ];
  const jvm = new SpawnedServer(["java", ...flags, "-cp", classPath, ...args], {
    output: { logFile },
    shouldKillOnExit: true,
  });
  try {
    await jvm.waitUntilReady(() => isListening(port), { timeoutMs: 180_000, intervalMs: 250 });
  } catch (error) {
    await jvm.stop("SIGKILL");
    throw error;
  }
  return jvm;
}
