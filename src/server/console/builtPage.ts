import { existsSync, readdirSync, readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { gzipSync } from "node:zlib";

/** Relative paths to `dist/console` from the source tree and from the compiled modules. */
const places = ["../../../dist/console/", "../../../console/"];

/**
 * The console's static files, keyed by name, each gzipped and base64-encoded. The build replaces this module
 * with the inlined files (scripts/joinModules.mjs) so that the built program is self-contained. Empty if the
 * console has not been built.
 */
export const builtPage: Readonly<Record<string, string>> = readPage();

function readPage(): Record<string, string> {
  const folder = places.map((place) => fileURLToPath(new URL(place, import.meta.url))).find(existsSync);
  if (folder === undefined) return {};
  const compressed = (name: string): string => gzipSync(readFileSync(`${folder}${name}`)).toString("base64");
  return Object.fromEntries(readdirSync(folder).map((name) => [name, compressed(name)]));
}
