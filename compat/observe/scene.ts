import { mkdirSync, mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pause } from "../ensemble/members.ts";

/* What all checks of this folder share: their form, their folders, waiting, and tidying up. */

/** One check. Words of the command line choose it by its name. */
export interface Check {
  readonly name: string;
  readonly isInSlice?: boolean;
  /** A program that it needs beyond those that all need. */
  readonly needs?: string;
  run(): Promise<void>;
}

let parent: string | null = null;
let foldersCount = 0;
const undoings: (() => unknown)[] = [];

/** The folder of everything that a run writes. */
export function runFolder(): string {
  return (parent ??= mkdtempSync(join(tmpdir(), "zabra-observe-")));
}

export function newFolder(name: string): string {
  const folder = join(runFolder(), `${++foldersCount}-${name}`);
  mkdirSync(folder);
  return folder;
}

/** Is done when the running check is over, however it ends; the last one first. */
export function afterwards(undo: () => unknown): void {
  undoings.push(undo);
}

export async function tidyUp(): Promise<void> {
  for (const undo of undoings.splice(0).reverse()) await undo();
}

export function require(holds: boolean, otherwise: string): asserts holds {
  if (!holds) throw new Error(otherwise);
}

export function requireEqual(found: unknown, expected: unknown, what: string): void {
  const [one, other] = [found, expected].map((value) =>
    JSON.stringify(value, (_, part: unknown) => (typeof part === "bigint" ? `0x${part.toString(16)}` : part)),
  );
  require(one === other, `${what}: ${one}, not ${other}`);
}

/** Asks until the answer is neither false nor undefined. The limit is for a machine that is very busy. */
export async function until<T>(
  what: string,
  ask: () => T | false | undefined | Promise<T | false | undefined>,
  seconds = 90,
): Promise<T> {
  const deadline = Date.now() + seconds * 1000;
  for (;;) {
    const answer = await ask();
    if (answer !== false && answer !== undefined) return answer;
    require(Date.now() < deadline, `not within ${seconds} s: ${what}`);
    await pause(50);
  }
}

/** A figure or a remark below the name of a check. */
export function tell(line: string): void {
  process.stdout.write(`   ${line}\n`);
}
