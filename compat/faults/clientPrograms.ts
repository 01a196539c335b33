import { execFileSync } from "node:child_process";
import { basename, join } from "node:path";
import { repoRoot } from "../harness/paths.ts";

/**
 * Installs a client library, compiles a program that uses it into `directory`, and returns the command that
 * runs the program. The first source file has the entry point. Downloads need the real network, so call this
 * before entering a network namespace.
 */
export function buildClientProgram(
  library: string,
  sources: readonly string[],
  directory: string,
): readonly string[] {
  const clientsDir = join(repoRoot, "compat/clients");
  const run = (program: string, args: readonly string[], cwd = clientsDir): string =>
    execFileSync(program, args, { cwd, encoding: "utf8" }).trim();
  switch (library) {
    case "kazoo":
      return [join(run("python/environment", []), "bin/python"), sources[0]];
    case "curator": {
      const jars = `${run("curator/suite", ["--jars"])}/*`;
      run("javac", ["-cp", jars, "-d", directory, ...sources]);
      const jvmFlags = ["-XX:TieredStopAtLevel=1", "-Dzookeeper.sasl.client=false"];
      return ["java", ...jvmFlags, "-cp", `${directory}:${jars}`, basename(sources[0], ".java")];
    }
    case "go": {
      const program = join(directory, basename(sources[0], ".go"));
      // Build in the Go test suite's module, which pins the library version.
      run("go", ["build", "-o", program, ...sources], join(clientsDir, "go"));
      return [program];
    }
    case "node":
      return [process.execPath, "--import", import.meta.resolve("tsx"), sources[0]];
    default:
      throw new Error(`unknown library ${library}`);
  }
}
