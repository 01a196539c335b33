// Collects the licenses of the packages whose code is included in the build output.
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";

/**
 * Returns the name and license of each package in node_modules that contributes to `modules`, the list of
 * bundled file paths.
 */
export function licencesOf(modules) {
  const packages = modules.flatMap((path) => /^node_modules[\\/](?:@[^\\/]+[\\/])?[^\\/]+/.exec(path) ?? []);
  const texts = Array.from(new Set(packages), (folder) => {
    const { name, version, license } = JSON.parse(readFileSync(join(folder, "package.json"), "utf8"));
    const file = readdirSync(folder).find((entry) => /^licen[cs]e/i.test(entry));
    const text = file === undefined ? "" : `\n\n${readFileSync(join(folder, file), "utf8").trim()}`;
    return `${name} ${version} (${license})${text}\n`;
  });
  return `The files in this folder contain code of these packages.\n\n${texts.toSorted().join("\n---\n\n")}`;
}
