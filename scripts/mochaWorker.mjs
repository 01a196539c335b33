// Runs the test files sent by runMocha.mjs one at a time, and reports each test result to it. A file is
// finished when nothing keeps the process alive except the IPC channel to runMocha.mjs.
import { subscribe } from "node:diagnostics_channel";
import { format } from "node:util";
import Mocha from "mocha";
import { loadOptions } from "mocha/lib/cli/options.cjs";
import { normalizeRunOptions } from "mocha/lib/cli/run.cjs";
import { patience } from "../test/support/patience.ts";

const { Base } = Mocha.reporters;
const options = loadOptions(process.argv.slice(2));
normalizeRunOptions(options);
// Capture the real timer functions, because tests may replace them.
const { setTimeout, clearTimeout } = globalThis;
const tell = (what, value) => process.send([what, value]);
let mocha, atStart, closing;

/** The child processes that are running. */
const children = new Set();
subscribe("child_process", ({ process: child }) => {
  child.once("spawn", () => children.add(child)).once("exit", () => children.delete(child));
});

class Teller extends Base {
  #timeouts = new WeakMap();

  constructor(runner) {
    super(runner);
    for (const event of ["test", "hook"]) runner.on(event, (runnable) => this.#begin(runnable));
    runner.on("pass", () => tell("pass"));
    runner.on("pending", () => tell("pending"));
    runner.on("fail", (test) => tell("fail", { title: test.fullTitle(), text: describeFailure(test) }));
  }

  #begin(runnable) {
    const givenMs = this.#timeouts.get(runnable) ?? runnable.timeout();
    this.#timeouts.set(runnable, givenMs);
    const timeoutMs = Math.round(givenMs * patience());
    runnable.timeout(timeoutMs);
    tell("begin", { title: runnable.fullTitle(), timeoutMs });
  }
}

/** Returns mocha's output for a failure, without the failure number. */
function describeFailure(test) {
  let text = "";
  const { consoleLog } = Base;
  Base.consoleLog = (...words) => (text += `${format(...words)}\n`);
  Base.list([test]);
  Base.consoleLog = consoleLog;
  return text.trim().replace("1) ", "");
}

async function run(file) {
  atStart = process.getActiveResourcesInfo();
  mocha = new Mocha({ ...options, reporter: Teller, failZero: false });
  mocha.addFile(file);
  try {
    await mocha.loadFilesAsync();
  } catch (error) {
    tell("fail", { title: "cannot be loaded", text: `cannot be loaded: ${format(error)}` });
    return tell("end");
  }
  mocha.run(() => {
    tell("closing");
    // Give open handles one test timeout to close.
    closing = setTimeout(() => tell("open", whatIsOpen()), options.timeout * patience()).unref();
    process.channel.unref();
  });
}

/** Lists the resources that keep the process alive, and kills any child processes among them. */
function whatIsOpen() {
  const programs = [...children];
  for (const program of programs) program.kill("SIGKILL");
  const open = process.getActiveResourcesInfo();
  for (const name of atStart) if (open.includes(name)) open.splice(open.indexOf(name), 1);
  const counted = [...new Set(open)].map(
    (name) => `${open.filter((each) => each === name).length} of ${name}`,
  );
  return [...counted, ...programs.map(({ spawnargs }) => spawnargs.join(" "))];
}

process.on("message", (file) => void run(file));
process.on("disconnect", () => process.exit());
process.on("beforeExit", () => {
  clearTimeout(closing);
  mocha.dispose();
  process.channel.ref();
  tell("end");
});
