import { readFileSync } from "node:fs";
import { resolve } from "node:path";
import process from "node:process";
import { parseArgs } from "node:util";
import { sendFourLetterCommand } from "../../../test/harness/fourLetterClient.ts";
import { CreateFlags, RawClient, requests } from "../../../test/harness/rawClient.ts";
import { printTotals } from "../../../test/harness/results.ts";
import { withTimeout } from "../../harness/load.ts";
import { startStandalone, type Server } from "../../harness/server.ts";
import { findFirstDifference, type LineDifference } from "./compareTexts.ts";

const USAGE = "usage: tsx compat/comparisons/fourletter/check.ts --launch <launcher> [--json]\n";
const SESSION_TIMEOUT_MS = 10_000;

/**
 * The four-letter commands, in the order used to record the golden files. Commands that change server state
 * come last.
 */
const commands =
  "conf cons dirs dump envi gtmk hash isro mntr ruok srvr stat wchc wchp wchs crst srst stmk".split(" ");

interface CommandResult {
  readonly role: string;
  readonly word: string;
  readonly difference: LineDifference | null;
}

/**
 * Recreates the server state in which the golden files were recorded: an ephemeral znode, a watch on an
 * existing znode and a watch on a missing znode.
 */
async function prepareRecordedState(port: number): Promise<RawClient> {
  const client = await RawClient.openSession(port, SESSION_TIMEOUT_MS);
  for (const path of ["/rec", "/rec/s0", "/rec/s0/a"]) await client.create(path, path);
  await client.create("/rec/s0/eph", "/rec/s0/eph", CreateFlags.ephemeral);
  await client.exists("/rec/s0/none", true);
  await client.execute(requests.getData("/rec/s0/a", true));
  return client;
}

async function checkAllCommands(port: number, role: string): Promise<CommandResult[]> {
  const results: CommandResult[] = [];
  for (const command of commands) {
    const goldenFile = new URL(`../../../test/golden/4lw/${role}/${command}.txt`, import.meta.url);
    const traceMask = command === "stmk" ? Buffer.of(0, 0, 0, 0, 0, 0, 0, 127) : undefined;
    const difference = findFirstDifference(
      command,
      readFileSync(goldenFile, "utf8"),
      await sendFourLetterCommand(port, command, { payload: traceMask }),
    );
    results.push({ role, word: command, difference });
  }
  return results;
}

function startServer(launcher: string, whitelist: string): Promise<Server> {
  return startStandalone("custom", {
    command: [resolve(launcher)],
    profile: "plain",
    settings: { "4lw.commands.whitelist": whitelist },
  });
}

async function checkStandalone(launcher: string): Promise<CommandResult[]> {
  const server = await startServer(launcher, "*");
  try {
    const client = await withTimeout(prepareRecordedState(server.port));
    const results = await checkAllCommands(server.port, "standalone");
    await withTimeout(client.closeSession());
    client.close();
    return results;
  } finally {
    await server.destroy();
  }
}

async function checkWhitelist(launcher: string): Promise<CommandResult[]> {
  const server = await startServer(launcher, "ruok");
  try {
    return await checkAllCommands(server.port, "whitelist-ruok");
  } finally {
    await server.destroy();
  }
}

function formatResult({ role, word: command, difference }: CommandResult): string {
  if (difference === null) return `ok   ${role}/${command}\n`;
  const { line, expected, actual } = difference;
  return `DIFF ${role}/${command} line ${line}\n  expected ${JSON.stringify(expected)}\n  actual   ${JSON.stringify(actual)}\n`;
}

async function main(): Promise<number> {
  const { values } = parseArgs({
    options: { launch: { type: "string" }, json: { type: "boolean", default: false } },
  });
  if (values.launch === undefined) {
    process.stderr.write(USAGE);
    return 2;
  }
  const results = [...(await checkStandalone(values.launch)), ...(await checkWhitelist(values.launch))];
  const failedCount = results.filter(({ difference }) => difference !== null).length;
  const passedCount = results.length - failedCount;
  if (values.json) {
    process.stdout.write(`${JSON.stringify({ passed: passedCount, failed: failedCount, results })}\n`);
    return failedCount === 0 ? 0 : 1;
  }
  process.stdout.write(results.map(formatResult).join(""));
  return printTotals({ passed: passedCount, failed: failedCount });
}

try {
  process.exitCode = await main();
} catch (error) {
  process.stderr.write(
    `four-letter command check aborted: ${error instanceof Error ? error.message : String(error)}\n`,
  );
  process.exitCode = 1;
}
