/** A scenario command and the expected output listed below it. */
export interface Step {
  /** The comments and blank lines above the command, verbatim. */
  readonly above: string;
  readonly command: string;
  readonly expected: string;
}

const divider = "----";

/** Parses a scenario. Throws if a command is not followed by a divider. */
export function parseScenario(text: string): Step[] {
  const steps: Step[] = [];
  const lines = text.split("\n");
  let above = "";
  for (let i = 0; i < lines.length; i++) {
    const line = lines[i];
    if (line === "" || line.startsWith("#")) {
      if (i < lines.length - 1) above += `${line}\n`;
      continue;
    }
    if (lines[i + 1] !== divider) throw new Error(`line ${i + 1}: "${line}" has no ${divider} below it`);
    const end = lines.indexOf("", i + 2);
    const last = end < 0 ? lines.length : end;
    steps.push({ above, command: line, expected: lines.slice(i + 2, last).join("\n") });
    above = "";
    i = last;
  }
  return steps;
}

/** Formats the steps as a scenario file, with `reactions` as the expected output. */
export function formatScenario(steps: readonly Step[], reactions: readonly string[]): string {
  return steps
    .map(({ above, command }, i) => {
      const reaction = reactions[i] === "" ? "" : `${reactions[i]}\n`;
      return `${above}${command}\n${divider}\n${reaction}`;
    })
    .join("\n");
}
