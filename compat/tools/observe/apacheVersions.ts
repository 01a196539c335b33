import { spawnSync } from "node:child_process";
import { stripVTControlCharacters } from "node:util";
import { getLauncher } from "../../harness/paths.ts";

const launcher = getLauncher("apache");
/**
 * Environment variable that passes download failures to the re-executed process, whose network namespace
 * cannot reach a Maven repository.
 */
const downloadFailuresEnvVar = "ZABRA_UNFETCHED_VERSIONS";
const fetchTimeoutSeconds = 180;

function fetchVersion(version: string): string | null {
  const env = { ...process.env, APACHE_VERSION: version };
  const { status, stderr } = spawnSync("timeout", [String(fetchTimeoutSeconds), launcher, "--fetch"], {
    env,
    encoding: "utf8",
  });
  if (status === 0) return null;
  if (status === 124)
    return `cannot fetch ZooKeeper ${version}: Maven did not finish in ${fetchTimeoutSeconds} s`;
  const cause = /^\[ERROR\] (.+)/m.exec(stripVTControlCharacters(stderr))?.[1] ?? `exit code ${status}`;
  return `cannot fetch ZooKeeper ${version}: ${cause}`;
}

/**
 * Downloads the default ZooKeeper version and every version that appears in a check name. Returns skip
 * reasons, keyed by check name, for versions that cannot be downloaded. Call this before `enterNamespace`.
 */
export function fetchVersions(checkNames: readonly string[]): Readonly<Record<string, string>> {
  if (process.env[downloadFailuresEnvVar] === undefined) {
    const { status } = spawnSync(launcher, ["--fetch"], { stdio: "inherit" });
    if (status !== 0) throw new Error("cannot fetch the default version of ZooKeeper");
    const skipReasons: Record<string, string> = {};
    for (const version of new Set(checkNames.flatMap(extractVersions))) {
      const reason = fetchVersion(version);
      if (reason === null) continue;
      for (const name of checkNames) if (extractVersions(name).includes(version)) skipReasons[name] = reason;
    }
    process.env[downloadFailuresEnvVar] = JSON.stringify(skipReasons);
  }
  return JSON.parse(process.env[downloadFailuresEnvVar]) as Record<string, string>;
}

function extractVersions(name: string): string[] {
  return name.match(/\b3\.\d+\.\d+(-beta)?/g) ?? [];
}
