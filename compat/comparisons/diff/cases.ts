import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import type { SavedCase } from "./steps.ts";

/** The directory that holds the saved regression cases. */
export const casesDir = fileURLToPath(new URL("./cases/", import.meta.url));

/** Returns all saved cases, sorted by name. */
export function readCases(dir = casesDir): SavedCase[] {
  const names = readdirSync(dir).filter((name) => name.endsWith(".json"));
  return names.sort().map((name) => JSON.parse(readFileSync(join(dir, name), "utf8")) as SavedCase);
}

/** Writes the case to `<name>.json` and returns the file's path. */
export function saveCase(testCase: SavedCase, dir = casesDir): string {
  mkdirSync(dir, { recursive: true });
  const path = join(dir, `${testCase.name}.json`);
  writeFileSync(path, `${JSON.stringify(testCase, null, 2)}\n`);
  return path;
}
