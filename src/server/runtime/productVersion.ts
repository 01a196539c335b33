import { readFileSync } from "node:fs";
import { ZOOKEEPER_VERSION } from "../../core/metrics/apacheVersion.ts";

/**
 * The version that scripts/bundle.mjs inserts into the built program. Unless the program was built from a
 * release tag, it ends in build metadata, as in `1.2.3+dev.0a1b2c3d`.
 */
declare const PACKAGE_VERSION: string | undefined;

/** Returns a version string such as `zabra 0.3.0 (as Apache ZooKeeper 3.9.7, on Node 20…)`. */
export function formatVersion(): string {
  // Scripts parse the second word, so the build metadata goes at the end.
  const [version, build] = getPackageVersion().split("+");
  const buildSuffix = build === undefined ? "" : `, build ${build}`;
  return `zabra ${version} (as Apache ZooKeeper ${ZOOKEEPER_VERSION}, on Node ${process.versions.node}${buildSuffix})`;
}

/**
 * Reads the version from package.json, whose relative path differs between the source tree and the built
 * modules.
 */
export function getPackageVersion(): string {
  if (typeof PACKAGE_VERSION === "string") return PACKAGE_VERSION;
  for (const path of ["../../package.json", "../../../package.json", "../../../../package.json"]) {
    try {
      const manifest: unknown = JSON.parse(readFileSync(new URL(path, import.meta.url), "utf8"));
      const isZabraPackage =
        typeof manifest === "object" && manifest !== null && "name" in manifest && manifest.name === "zabra";
      if (isZabraPackage && "version" in manifest) return String(manifest.version);
    } catch {
      continue;
    }
  }
  return "(unknown version)";
}
