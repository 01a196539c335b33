import { rmSync } from "node:fs";

/* A minimal runner for sequential checks in standalone scripts. */

let passed = 0;
let failed = 0;

/** Runs a check. A failure is reported but does not stop later checks. */
export async function check(name: string, run: () => Promise<void>): Promise<void> {
  try {
    await run();
    passed++;
  } catch (error) {
    fail(error, `${name}: `);
  }
}

/** Reports a failure. Also used for errors that occur outside of a check. */
export function fail(error: unknown, where = ""): void {
  failed++;
  process.stdout.write(`FAIL ${where}${error instanceof Error ? error.message : String(error)}\n`);
}

/** Prints the totals and exits the process. The directory is kept if anything failed. */
export function end(folder: string): never {
  if (failed > 0) process.stdout.write(`folder kept: ${folder}\n`);
  else rmSync(folder, { recursive: true, force: true });
  process.stdout.write(`${passed} passed, ${failed} failed\n`);
  process.exit(failed === 0 ? 0 : 1);
}
