// Collects the licenses of the packages whose code is included in the build output.
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";

/**
 * Returns the third-party license notice for the npm packages that the bundled files in `modules` belong to.
 */
export function collectLicenses(modules) {
  // A package can be nested in another, or be reached through a symbolic link to another directory.
  const packageDirs = modules.flatMap(
    (path) => /^(?:.*[\\/])?node_modules[\\/](?:@[^\\/]+[\\/])?[^\\/]+/.exec(path) ?? [],
  );
  const licenseTexts = Array.from(new Set(packageDirs), (packageDir) => {
    const { name, version, license } = JSON.parse(readFileSync(join(packageDir, "package.json"), "utf8"));
    const file = readdirSync(packageDir).find((entry) => /^licen[cs]e/i.test(entry));
    const text = file === undefined ? "" : `\n\n${readFileSync(join(packageDir, file), "utf8").trim()}`;
    return `${name} ${version} (${license})${text}\n`;
  });
  return (
    "The files in this directory contain code from the following " +
    `packages.\n\n${licenseTexts.toSorted().join("\n---\n\n")}`
  );
}
