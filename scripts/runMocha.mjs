// Implements `npm test`. Accepts test files, directories and mocha flags. By default, runs all tests except
// those in test/slow.txt; `--only-slow` runs only those. Each worker (mochaWorker.mjs) runs one file at a
// time. The default worker count is the CPU count plus one, because tests are not always CPU-bound.
import { fork } from "node:child_process";
import { once } from "node:events";
import { existsSync, readFileSync, statSync } from "node:fs";
import { availableParallelism } from "node:os";
import { dirname, join, relative } from "node:path";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import collectFiles from "mocha/lib/cli/collect-files.cjs";
import { loadOptions } from "mocha/lib/cli/options.cjs";
import { isMochaFlag } from "mocha/lib/cli/run-option-metadata.cjs";

const root = join(dirname(fileURLToPath(import.meta.url)), "..");
process.chdir(root);
const slowFiles = readFileSync("test/slow.txt", "utf8").match(/^test\/\S+/gm);
const args = process.argv.slice(2).flatMap((argument) => (argument === "--only-slow" ? slowFiles : argument));
const options = loadOptions(args);
const { _: paths, ignore = [], extension, grep, fgrep, jobs = availableParallelism() + 1 } = options;

const usage =
  "Usage: npm test -- [--only-slow] [file or directory]... [mocha option, such as --grep TITLE]...";

function exitWithUsage(message) {
  process.stderr.write(`${message}\n${usage}\n`);
  process.exit(2);
}

function toPattern(path) {
  const stats = existsSync(path) ? statSync(path) : undefined;
  if (stats === undefined && !path.includes("*")) exitWithUsage(`${path} does not exist`);
  return stats?.isDirectory() === true ? join(path, "**", "*.test.ts") : path;
}

if (args.includes("-h") || args.includes("--help")) {
  process.stdout.write(`${usage}\n`);
  process.exit(0);
}
for (const flag of args.filter((argument) => argument.startsWith("-"))) {
  if (!isMochaFlag(flag.replace(/^--no-|=.*/g, ""))) exitWithUsage(`unknown option ${flag}`);
  if (/^(?:-R|--reporter|-w|--watch)/.test(flag)) exitWithUsage(`this runner does not support ${flag}`);
}
try {
  RegExp(grep ?? "");
} catch (error) {
  exitWithUsage(`--grep: ${error.message}`);
}
if (!Number.isInteger(Number(jobs)) || jobs < 1) exitWithUsage("--jobs must be a positive integer");
const spec = (paths.length > 0 ? paths : ["test"]).map(toPattern);
// Slow files are skipped only if no paths and no --grep or --fgrep filter are given.
const omittedFiles = paths.length > 0 || grep !== undefined || fgrep !== undefined ? [] : slowFiles;
const files = collectFiles({ spec, ignore: [...ignore, ...omittedFiles], extension, file: [] }).files.sort();

/** Output that is printed even if the test passes: skip reasons, and warnings that indicate a bug. */
const importantLinePattern = /^skipped: |\b(?:Deprecation|MaxListenersExceeded|Timeout\w+)Warning\b/;
const dotsPerLine = 80;
const maxOutputLines = 50;
const startMs = Date.now();
const failures = [];
let [nextFileIndex, finishedFileCount, passingCount, pendingCount, dotCount] = [0, 0, 0, 0, 0];

function printDot(symbol) {
  process.stdout.write(dotCount === 0 ? `  ${symbol}` : symbol);
  if (++dotCount === dotsPerLine) endLine();
}

function endLine() {
  if (dotCount > 0) process.stdout.write(`  ${finishedFileCount} of ${files.length} files\n`);
  dotCount = 0;
}

function print(text) {
  endLine();
  process.stdout.write(`${text}\n`);
}

function reportFailure(file, title, text) {
  // The summary repeats the error, because CI systems often keep only the end of the output.
  const error = /^ *(\w*Error\b.{0,300})/m.exec(text)?.[1];
  failures.push(`${relative(root, file)}: ${title}${error === undefined ? "" : `\n      ${error}`}`);
  print(`\n  ${failures.length}) ${relative(root, file)}\n     ${text}\n`);
}

/**
 * Buffers a worker's output so that it can be printed if a test fails, and returns the buffer as an array of
 * lines. If only one file is run, output is printed immediately instead.
 */
function captureOutput({ stdout, stderr }) {
  const lines = [];
  for (const stream of [stdout, stderr])
    createInterface(stream).on("line", (line) => {
      if (files.length === 1 || importantLinePattern.test(line)) print(line);
      else lines.push(line);
    });
  return lines;
}

/** Sends files to a worker until none are left or a test makes the worker unusable. */
async function runWorker(id) {
  const worker = fork(join(root, "scripts/mochaWorker.mjs"), args, {
    execArgv: ["--import", "tsx"],
    env: { ...process.env, MOCHA_WORKER_ID: `${id}`, ZABRA_TEST_POISON: "1" },
    silent: true,
  });
  const output = captureOutput(worker);
  let file, currentTest, timer;
  const failWithOutput = (title, text) => {
    const lines = output.splice(0).slice(-maxOutputLines);
    reportFailure(
      file,
      title,
      lines.length === 0 ? text : [`${text}\n     output:`, ...lines].join("\n       "),
    );
  };
  const abort = (title, text = title) => {
    failWithOutput(title, text);
    file = undefined;
    worker.kill("SIGKILL");
  };
  const sendNextFile = () => {
    file = files[nextFileIndex++];
    output.length = 0;
    if (file === undefined) worker.disconnect();
    else worker.send(file);
  };
  const handlers = {
    begin: ({ title, timeoutMs }) => {
      currentTest = title;
      clearTimeout(timer);
      // Watchdog: Mocha's own timeout cannot fire while a test blocks the event loop.
      if (timeoutMs > 0)
        timer = setTimeout(() => abort(`blocked the event loop in "${currentTest}"`), 3 * timeoutMs);
    },
    pass: () => (passingCount++, printDot(".")),
    pending: () => (pendingCount++, printDot(",")),
    fail: ({ title, text }) => failWithOutput(title, text),
    closing: () => clearTimeout(timer),
    end: () => (finishedFileCount++, sendNextFile()),
    open: (resources) =>
      abort("leaked open resources", `leaked open resources:\n     - ${resources.join("\n     - ")}`),
  };
  worker.on("message", ([type, value]) => handlers[type](value));
  sendNextFile();
  const [code, signal] = await once(worker, "exit");
  clearTimeout(timer);
  // A process leaked by a test may keep the pipes open.
  for (const stream of [worker.stdout, worker.stderr]) stream.unref();
  if (file !== undefined)
    failWithOutput(
      "worker exited unexpectedly",
      `worker exited unexpectedly (${signal ?? code}) in "${currentTest}"`,
    );
}

async function runWorkerLoop(_, id) {
  while (nextFileIndex < files.length) await runWorker(id);
}

await Promise.all(Array.from({ length: Math.min(jobs, files.length) }, runWorkerLoop));
endLine();
const seconds = Math.round((Date.now() - startMs) / 1000);
const summaryLines = [`  ${passingCount} passing (${seconds} s)`];
if (pendingCount > 0) summaryLines.push(`  ${pendingCount} pending`);
if (failures.length > 0) summaryLines.push(`  ${failures.length} failing`);
if (omittedFiles.length > 0)
  summaryLines.push(`  ${omittedFiles.length} slow files were not run: npm test -- --only-slow`);
const failureLines = failures.map((name) => `    ${name}\n`);
process.stdout.write(
  `${failureLines.length > 0 ? `\n  failed:\n${failureLines.join("")}` : ""}\n${summaryLines.join("\n")}\n`,
);
process.exitCode = failures.length > 0 || passingCount === 0 ? 1 : 0;
