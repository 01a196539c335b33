import { readdirSync, readFileSync } from "node:fs";

/** Returns the contents of a file under test/golden. */
export function readGoldenText(path: string): string {
  return readFileSync(new URL(`../golden/${path}`, import.meta.url), "utf8");
}

/** Returns the four-letter commands that have a recorded response in a scenario. */
export function listRecordedFourLetterCommands(scenario: string): string[] {
  const files = readdirSync(new URL(`../golden/4lw/${scenario}`, import.meta.url));
  return files.flatMap((file) => /^(\w{4})\.txt$/.exec(file)?.[1] ?? []);
}
