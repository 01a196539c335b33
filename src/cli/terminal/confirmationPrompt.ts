import { once } from "node:events";
import { createInterface } from "node:readline/promises";
import { setImmediate } from "../../node/realTime.ts";

/**
 * Prompts for confirmation on the terminal. Resolves with false if there is no terminal.
 *
 * @param declinedMessage The message to print if the user declines.
 */
export async function promptForConfirmation(
  signal: AbortSignal,
  declinedMessage = "no changes were made",
): Promise<boolean> {
  if (!process.stdin.isTTY || !process.stderr.isTTY) {
    process.stderr.write(
      `cannot ask for confirmation without a terminal (use --yes to skip the prompt); ${declinedMessage}\n`,
    );
    return false;
  }
  await discardPendingInput();
  const readline = createInterface({ input: process.stdin, output: process.stderr });
  // Ctrl-C and Ctrl-D close the input without an answer.
  const closePromise = once(readline, "close").then(() => "");
  const answerPromise = readline.question("Continue? [y/N] ", { signal }).catch(() => "");
  const isConfirmed = /^y(es)?$/i.test((await Promise.race([answerPromise, closePromise])).trim());
  readline.close();
  if (isConfirmed) return true;
  process.stderr.write(`${declinedMessage}\n`);
  return false;
}

/** Discards input typed before the prompt, so that it is not taken as the answer. */
async function discardPendingInput(): Promise<void> {
  process.stdin.resume();
  for (let iteration = 0; iteration < 3; iteration++) await new Promise((resolve) => setImmediate(resolve));
  process.stdin.pause();
}
