import type { Outcome } from "./serverPair.ts";
import type { PlainRequest, Step } from "./steps.ts";

/**
 * Formats a sequence as a readable report: each step and its responses, with both servers' responses shown
 * where they differ.
 */
export function formatReport(outcome: Outcome): string {
  const { difference, endState, failure, lines, steps } = outcome;
  const lastStep = difference?.step ?? steps.length - 1;
  const reportLines = steps
    .slice(0, lastStep + 1)
    .flatMap((step, i) => [
      `${i + 1}. ${formatStep(step)}`,
      ...formatResponses(lines[0][i] ?? new Map(), lines[1][i] ?? new Map()),
    ]);
  if (endState.length > 0)
    reportLines.push("The final trees differ:", ...endState.map((line) => `    ${line}`));
  if (failure !== null) reportLines.push(failure);
  return reportLines.join("\n");
}

function formatResponses(
  apacheLines: ReadonlyMap<number, readonly string[]>,
  zabraLines: ReadonlyMap<number, readonly string[]>,
): string[] {
  const output: string[] = [];
  for (const conn of new Set([...apacheLines.keys(), ...zabraLines.keys()])) {
    const [a, b] = [apacheLines.get(conn) ?? [], zabraLines.get(conn) ?? []];
    for (let i = 0; i < Math.max(a.length, b.length); i++) {
      if (a[i] === b[i]) {
        if (a[i].startsWith("fence")) continue;
        output.push(`      conn ${conn}: ${a[i]}`);
      } else {
        output.push(`  !   conn ${conn}: apache: ${a[i] ?? "(nothing)"}`);
        output.push(`  !   conn ${conn}: zabra:  ${b[i] ?? "(nothing)"}`);
      }
    }
  }
  return output;
}

function formatStep(step: Step): string {
  switch (step.kind) {
    case "open": {
      const { conn, resume, kind: _, ...rest } = step;
      return `conn ${conn} connects ${resume === null ? "with a new session" : `to the session of conn ${resume}`} ${formatFields(rest)}`;
    }
    case "send":
      return `conn ${step.conn} sends ${step.requests.map(formatRequest).join("; ") || "nothing"}`;
    case "drop":
      return `conn ${step.conn} is dropped by its client`;
    case "expire":
      return (
        `the session of conn ${step.session} expires ` +
        `${step.silent ? "while conn " + step.conn + " is idle" : "without a connection"}`
      );
    case "restart":
      return `the servers are stopped with ${step.signal} and restarted`;
    case "pause":
      return `pause for ${step.ms} ms`;
  }
}

function formatRequest({ op, ...rest }: PlainRequest): string {
  if (!("ops" in rest)) return `${op} ${formatFields(rest)}`;
  const { ops, ...otherFields } = rest;
  return `${op} ${formatFields(otherFields)}[${ops.map(formatRequest).join("; ")}]`;
}

function formatFields(record: object): string {
  return Object.entries(record)
    .map(([name, value]) => `${name}=${JSON.stringify(value)}`)
    .join(" ");
}
