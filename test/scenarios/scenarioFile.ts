import { readFileSync, writeFileSync } from "node:fs";
import { expect } from "chai";

/** A scenario command and the expected output listed below it. */
interface Step {
  /** The comments and blank lines above the command, verbatim. */
  readonly preamble: string;
  readonly command: string;
  readonly expected: string;
}

const divider = "----";

/** Parses a scenario file into steps. Throws if a command is not followed by a `----` line. */
function parseScenario(text: string): Step[] {
  const steps: Step[] = [];
  const lines = text.split("\n");
  let preamble = "";
  for (let i = 0; i < lines.length; i++) {
    const line = lines[i];
    if (line === "" || line.startsWith("#")) {
      if (i < lines.length - 1) preamble += `${line}\n`;
      continue;
    }
    if (lines[i + 1] !== divider) throw new Error(`line ${i + 1}: expected ${divider} after "${line}"`);
    const blankLineIndex = lines.indexOf("", i + 2);
    const endIndex = blankLineIndex < 0 ? lines.length : blankLineIndex;
    steps.push({ preamble, command: line, expected: lines.slice(i + 2, endIndex).join("\n") });
    preamble = "";
    i = endIndex;
  }
  return steps;
}

/** Formats the steps as a scenario file, with `outputs` as the expected output. */
function formatScenario(steps: readonly Step[], outputs: readonly string[]): string {
  return steps
    .map(({ preamble, command }, i) => {
      const output = outputs[i] === "" ? "" : `${outputs[i]}\n`;
      return `${preamble}${command}\n${divider}\n${output}`;
    })
    .join("\n");
}

/**
 * Runs the commands of a scenario file, and compares their output with the file. With REWRITE=1, replaces
 * the expected output instead.
 */
export async function checkScenario(
  url: URL,
  runCommand: (command: string) => string | Promise<string>,
): Promise<void> {
  const shouldRewrite = process.env["REWRITE"] === "1";
  const steps = parseScenario(readFileSync(url, "utf8"));
  const outputs: string[] = [];
  for (const [i, { command, expected }] of steps.entries()) {
    outputs.push(await runCommand(command));
    if (!shouldRewrite) expect(outputs[i], `step ${i + 1} of ${steps.length}: ${command}`).to.equal(expected);
  }
  if (shouldRewrite) writeFileSync(url, formatScenario(steps, outputs));
}
