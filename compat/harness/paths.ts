import { readFileSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

export const repoRoot = fileURLToPath(new URL("../..", import.meta.url));

/** The built `zabra` command. */
export const zabraBin = join(repoRoot, "dist/bin/zabra.js");

/** The directory of the test certificates and stores, with a trailing slash. */
export const tlsFixtureDir = join(repoRoot, "test/fixtures/tls/");

/** Returns the path of a script in compat/launch, such as `zabra` or `apache`. */
export function getLauncher(name: string): string {
  return join(repoRoot, "compat/launch", name);
}

/** The ZooKeeper version that the checks compare Zabra with, unless APACHE_VERSION selects another. */
export const controlVersion: string = readFileSync(getLauncher("apache.version"), "utf8").trim();

/** The server kind that runs `controlVersion` regardless of APACHE_VERSION. */
export const controlKind: string = `apache-${controlVersion}`;

/** The class path of `controlVersion`. compat/launch/apache downloads the jars on first use. */
export const controlClassPath: string = join(
  process.env["XDG_CACHE_HOME"] ?? join(homedir(), ".cache"),
  "zabra",
  controlKind,
  "*",
);
