import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import type { Case } from "./steps.ts";

/** The directory of this checkout's saved cases. */
export const casesFolder = fileURLToPath(new URL("./cases/", import.meta.url));

/** Returns all saved cases, sorted by name. */
export function readCases(folder = casesFolder): Case[] {
  const names = readdirSync(folder).filter((name) => name.endsWith(".json"));
  return names.sort().map((name) => JSON.parse(readFileSync(join(folder, name), "utf8")) as Case);
}

/** Writes the case to a file named after it and returns the path. */
export function saveCase(kept: Case, folder = casesFolder): string {
  mkdirSync(folder, { recursive: true });
  const path = join(folder, `${kept.name}.json`);
  writeFileSync(path, `${JSON.stringify(kept, null, 2)}\n`);
  return path;
}
