/**
 * Runs the examples in the manual as written: npm run compat:manual
 *
 * The examples use fixed ports, so they run in a separate network namespace. test/docs/examples.test.ts lists
 * the checks for the pages that are not named here.
 */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { check, finishAndExit } from "../../../test/harness/results.ts";
import { enterNamespace } from "../../harness/networkNamespaces.ts";
import { controlVersion, repoRoot, zabraBin } from "../../harness/paths.ts";
import { readCodeBlocks, readCommands, type ManualCommand } from "./commands.ts";
import { checkSecurityGuide } from "./securing.ts";
import { waitForAdminServer } from "./shell.ts";
import { isForegroundCommand, Terminal } from "./terminal.ts";

/** Commands that this check skips, each with the check in .ci/run that runs it. */
const skippedCommands: readonly (readonly [RegExp, string])[] = [
  [/^npm ci$/, "install"],
  [/^npm test$/, "test"],
  [/^npm pack$/, "package"],
  [/^npm install -g \.\/zabra-[\d.]+tgz$/, "manual-deploying"],
];
/** Other vendors' tools that the prose mentions. They are not examples of Zabra, and no check runs them. */
const thirdPartyMentionPattern =
  /^(?:systemctl status|docker ps|docker run --init$|kubectl get pods$|iostat)/;

/** Pages whose examples run against a standalone server with a zoo.cfg and a superuser. */
const operatorPages = [
  "docs/configuration.md",
  "docs/production.md",
  "docs/upgrading.md",
  "docs/logging.md",
  "docs/reference/log-messages.md",
  "docs/troubleshooting.md",
  "docs/monitoring/README.md",
  "docs/shell.md",
  "docs/console.md",
  "docs/comparison.md",
  "docs/reference/limits.md",
  "docs/reference/health-checks.md",
];

// Download the clients first, because the namespace has no network.
const pythonEnv = execFileSync(join(repoRoot, "compat/clients/python/environment"), {
  encoding: "utf8",
}).trim();
execFileSync(join(repoRoot, "compat/clients/java/client-jars"), [controlVersion]);
enterNamespace();
const dir = mkdtempSync(join(tmpdir(), "zabra-manual-"));
const binDir = join(dir, "bin");
mkdirSync(binDir);
symlinkSync(zabraBin, join(binDir, "zabra"));
const env = { ...process.env, PATH: `${binDir}:${pythonEnv}/bin:${process.env["PATH"]}` };
// Makes curl fail on an HTTP error even if an example omits -f.
writeFileSync(join(dir, ".curlrc"), "fail\n");

function createWorkDir(name: string): string {
  const path = join(dir, name);
  mkdirSync(path);
  return path;
}

function openTerminal(name: string): Terminal {
  // Without its prestart script, `npm start` does not rebuild the program while other checks are using it.
  return new Terminal(createWorkDir(name), { ...env, CURL_HOME: dir, npm_config_ignore_scripts: "true" });
}

/** Returns the commands to run for a page, without comments and without the `npm ci` that precedes some. */
function listCommands(page: string): ManualCommand[] {
  return readCommands(page)
    .map((command) => ({ ...command, text: command.text.replace(/^npm ci && |\s+# .*$/g, "") }))
    .filter(({ text }) => !skippedCommands.some(([pattern]) => pattern.test(text)))
    .filter(({ text, isInline }) => !(isInline && thirdPartyMentionPattern.test(text)));
}

async function checkCommands(terminal: Terminal, commands: readonly ManualCommand[]): Promise<void> {
  for (const { page, line, text } of commands)
    await check(`${page}:${line} ${text}`, async () => {
      await terminal.run(text);
      if (text === "zabra zoo.cfg") await waitForAdminServer("localhost", { env });
    });
}

function checkShutdown(name: string, terminal: Terminal): Promise<void> {
  return check(`${name}: the foreground commands stop gracefully`, () => terminal.close());
}

/** Runs a page's commands in a checkout. `checkPrograms` runs while the page's first server is up. */
async function checkCheckoutPage(
  page: string,
  checkPrograms?: (terminal: Terminal) => Promise<void>,
): Promise<void> {
  const terminal = openTerminal(page.replaceAll("/", "-"));
  for (const name of ["dist", "compat", "node_modules", "package.json", "scripts"])
    symlinkSync(join(repoRoot, name), join(terminal.cwd, name));
  const commands = listCommands(page);
  // A server command in the prose is an alternative to the one that the page's other examples rely on.
  const alternatives = commands.filter(({ text, isInline }) => isInline && isForegroundCommand(text));
  const steps = commands.filter((command) => !alternatives.includes(command));
  await checkCommands(terminal, steps);
  await checkPrograms?.(terminal);
  await checkCommands(terminal, alternatives);
  await checkShutdown(page, terminal);
}

async function checkGettingStarted(): Promise<void> {
  const page = "docs/getting-started.md";
  await checkCheckoutPage(page, async (terminal) => {
    await check(`${page}: the Node.js example prints the documented output`, async () => {
      writeFileSync(join(terminal.cwd, "tour.mjs"), readCodeBlocks(page, "js")[0]);
      assert.equal(await terminal.run("node tour.mjs"), readCodeBlocks(page, "text")[0]);
    });
    await check(`${page}: the Python example acquires the lock`, async () => {
      writeFileSync(join(terminal.cwd, "lock.py"), readCodeBlocks(page, "python")[0]);
      assert.match(await terminal.run("python3 lock.py"), /^mine: \[/);
    });
  });
}

async function checkOperatorPages(): Promise<void> {
  const terminal = openTerminal("operator");
  writeFileSync(join(terminal.cwd, "zoo.cfg"), readCodeBlocks("docs/configuration.md", "properties")[0]);
  const superUserBlock = readCodeBlocks("docs/securing.md", "sh").find((text) =>
    text.includes("superDigest"),
  );
  await terminal.run(`(${superUserBlock ?? assert.fail("docs/securing.md does not add a superuser")})`);
  // The first command in docs/configuration.md starts the server.
  await checkCommands(terminal, operatorPages.flatMap(listCommands));
  await checkShutdown("the operator's pages", terminal);
}

/** Runs the examples of the local ensemble, and then shadows that ensemble. */
async function checkEnsemblePages(): Promise<void> {
  const terminal = openTerminal("ensemble");
  await checkCommands(terminal, listCommands("docs/local-ensemble.md"));

  const hostsFile = join(dir, "hosts");
  writeFileSync(hostsFile, "127.0.0.1 localhost zk1 zk2 zk3\n");
  execFileSync("mount", ["--bind", hostsFile, "/etc/hosts"]);
  const page = "docs/observing.md";
  const [observeCommand, ...commands] = listCommands(page);
  await check(`${page}:${observeCommand.line} ${observeCommand.text}`, async () => {
    const output = await terminal.run(observeCommand.text);
    // The members occupy the default ports. The page tells the reader to use the ports from the first line.
    const [, clientPort, httpPort] =
      /"connectString":"[\d.]+:(\d+)","console":"http:\/\/[\d.]+:(\d+)/.exec(output) ?? assert.fail(output);
    const replacePorts = (text: string): string =>
      text.replace(":2181", `:${clientPort}`).replace(":8080", `:${httpPort}`);
    await checkCommands(
      terminal,
      commands.map((command) => ({ ...command, text: replacePorts(command.text) })),
    );
  });
  await checkShutdown("the ensemble's pages", terminal);
  execFileSync("umount", ["/etc/hosts"]);
}

await checkCheckoutPage("README.md");
await checkGettingStarted();
await checkOperatorPages();
await checkEnsemblePages();
await checkSecurityGuide(createWorkDir("app"), binDir, env);
finishAndExit(dir);
