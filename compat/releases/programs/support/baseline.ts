/* Reads the names that the last release documented, from the files in baseline/. */
import { readFileSync } from "node:fs";
import type { Json } from "./checks.ts";

/** Space-separated names by group, such as metric names by type. */
export type NameGroups = Record<string, string>;

export interface Reference {
  settings: NameGroups;
  aliases: Record<string, string>;
  options: NameGroups;
  commands: NameGroups;
  metrics: NameGroups;
  exports: Record<string, { values: string; types: string; members: NameGroups }>;
  chart: NameGroups;
  alerts: NameGroups;
  /** The setting behind each variable of another image, by image. */
  imageVariables: Record<string, Record<string, string>>;
}

export function readBaseline(name: "reference" | "response-fields" | "removed"): Json {
  return JSON.parse(readFileSync(`baseline/${name}.json`, "utf8"));
}

/** Returns the names of a list that must still exist in `group`, which is an entry point or a command. */
export function listRetainedNames(group: string, list: string): string[] {
  const removedNames = splitNames(readBaseline("removed")[group] ?? "");
  return splitNames(list).filter((name) => !removedNames.includes(name));
}

export function splitNames(list: string): string[] {
  return list.split(" ").filter(Boolean);
}

export function flattenGroups(groups: NameGroups): [name: string, group: string][] {
  return Object.entries(groups).flatMap(([group, list]) =>
    splitNames(list).map((name): [string, string] => [name, group]),
  );
}
