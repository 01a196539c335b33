import { formatSeconds } from "../report.ts";
import { timeoutsSeconds } from "./realClients.ts";
import type { Measurement, RunResult } from "./runs.ts";
import { countDisconnects } from "./verdict.ts";

export interface TableRow {
  readonly fault: string;
  readonly attempt: number;
  readonly servers: string;
  readonly result: RunResult;
}

const columns: Readonly<Record<string, (measurement: Measurement) => number | string>> = {
  ...Object.fromEntries(
    timeoutsSeconds.map((seconds) => [
      `disconnected (${seconds} s)`,
      (measurement: Measurement) => countDisconnects(measurement, seconds),
    ]),
  ),
  "lost sessions": ({ lostSessions }) => lostSessions.length,
  elections: ({ electionCount }) => electionCount,
  "write outage": ({ outages }) => formatSeconds(outages.writeMs),
};

/** Formats all attempts as a Markdown table. A run that did not complete has no values. */
export function formatTable(rows: readonly TableRow[]): string {
  const header = ["fault", "attempt", "servers", ...Object.keys(columns)];
  const body = rows.map(({ fault, attempt, servers, result }) => [
    fault,
    attempt,
    servers,
    ...Object.values(columns).map((read) => ("error" in result ? "-" : read(result))),
  ]);
  return [header, header.map(() => "---"), ...body].map((cells) => `| ${cells.join(" | ")} |`).join("\n");
}
