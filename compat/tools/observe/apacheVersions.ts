import { execFileSync } from "node:child_process";
import { getLauncher } from "../../harness/paths.ts";

/**
 * Downloads the default ZooKeeper version and every version that appears in a check name, unless they are
 * cached. Call this before `enterNamespace`, whose network cannot reach a Maven repository.
 */
export function fetchVersions(checkNames: readonly string[]): void {
  const versions = checkNames.flatMap((name) => name.match(/\b3\.\d+\.\d+(-beta)?/g) ?? []);
  for (const version of new Set([process.env["APACHE_VERSION"] ?? "", ...versions])) {
    const env = { ...process.env, APACHE_VERSION: version };
    execFileSync(getLauncher("apache"), ["--fetch"], { env, stdio: "inherit" });
  }
}
