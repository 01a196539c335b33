// `npm test`: every test under test/, or the files, folders and flags given. Workers (mochaWorker.mjs), one more than there
// are processors because tests also wait, take one file after the other. A failure is printed when it happens.
import { fork } from "node:child_process";
import { once } from "node:events";
import { statSync } from "node:fs";
import { availableParallelism } from "node:os";
import { dirname, join, relative, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import collectFiles from "mocha/lib/cli/collect-files.cjs";
import { loadOptions } from "mocha/lib/cli/options.cjs";

const root = join(dirname(fileURLToPath(import.meta.url)), "..");
process.chdir(root);
const isFolder = (word) => statSync(resolve(word), { throwIfNoEntry: false })?.isDirectory() === true;
const given = process.argv.slice(2).map((word) => (isFolder(word) ? join(word, "**", "*.test.ts") : word));
// Flags alone, such as --grep, still mean all tests.
if (!given.some((word) => word.endsWith(".ts"))) given.push("test/**/*.test.ts");
const { _: spec, ignore = [], extension, jobs = availableParallelism() + 1 } = loadOptions(given);
const files = collectFiles({ spec, ignore, extension, file: [] }).files.sort();

const DOTS_PER_LINE = 80;
const startedAt = Date.now();
const failed = [];
let [next, done, passing, pending, dots] = [0, 0, 0, 0, 0];

function dot(sign) {
  process.stdout.write(dots === 0 ? `  ${sign}` : sign);
  if (++dots === DOTS_PER_LINE) endLine();
}

function endLine() {
  if (dots > 0) process.stdout.write(`  ${done} of ${files.length} files\n`);
  dots = 0;
}

function fail(file, title, text) {
  failed.push(`${relative(root, file)}: ${title}`);
  endLine();
  process.stdout.write(`\n  ${failed.length}) ${relative(root, file)}\n     ${text}\n\n`);
}

/** Hands files to a worker until none is left, or until one has spoilt it. */
async function runWorker(id) {
  const worker = fork(join(root, "scripts", "mochaWorker.mjs"), given, {
    execArgv: ["--import", "tsx"],
    env: { ...process.env, MOCHA_WORKER_ID: `${id}` },
  });
  let file, test, timer;
  const spoilt = (title, text = title) => {
    fail(file, title, text);
    file = undefined;
    worker.kill("SIGKILL");
  };
  const take = () => {
    file = files[next++];
    if (file === undefined) worker.disconnect();
    else worker.send(file);
  };
  const hear = {
    begin: ({ title, timeoutMs }) => {
      test = title;
      clearTimeout(timer);
      // Mocha ends a test that waits for too long, but not one that never returns to the event loop.
      if (timeoutMs > 0) timer = setTimeout(() => spoilt(`does not come back from "${test}"`), 3 * timeoutMs);
    },
    pass: () => (passing++, dot(".")),
    pending: () => (pending++, dot(",")),
    fail: ({ title, text }) => fail(file, title, text),
    closing: () => clearTimeout(timer),
    end: () => (done++, take()),
    open: (what) =>
      spoilt("leaves something open", `leaves something open:\n     - ${what.join("\n     - ")}`),
  };
  worker.on("message", ([what, value]) => hear[what](value));
  take();
  const [code, signal] = await once(worker, "exit");
  clearTimeout(timer);
  if (file !== undefined) fail(file, "ends its process", `ends its process (${signal ?? code}) in "${test}"`);
}

async function runWorkers(_, id) {
  while (next < files.length) await runWorker(id);
}

await Promise.all(Array.from({ length: Math.min(jobs, files.length) }, runWorkers));
endLine();
const seconds = Math.round((Date.now() - startedAt) / 1000);
const total = [`  ${passing} passing (${seconds} s)`];
if (pending > 0) total.push(`  ${pending} pending`);
if (failed.length > 0) total.push(`  ${failed.length} failing`);
const names = failed.map((name) => `    ${name}\n`);
process.stdout.write(`${names.length > 0 ? `\n  failed:\n${names.join("")}` : ""}\n${total.join("\n")}\n`);
process.exitCode = failed.length > 0 || passing === 0 ? 1 : 0;
