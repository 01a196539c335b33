import { readFileSync } from "node:fs";

/**
 * The last release. Every check that runs an earlier Zabra builds this commit: programs, rolling upgrades, the
 * mixed simulator, package and chart upgrades, and instruction counts. `record.ts` replaces it.
 */
export const baseline: { readonly version: string; readonly commit: string } = JSON.parse(
  readFileSync("compat/releases/baseline/release.json", "utf8"),
);
