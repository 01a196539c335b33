// Runs the native client's scenarios sequentially. Started by the `suite` script in this directory.
import { Clients } from "./clients.mjs";
import { recipes } from "./scenarios/recipes.mjs";
import { sessions } from "./scenarios/sessions.mjs";
import { skipped } from "./scenarios/skipped.mjs";
import { watches } from "./scenarios/watches.mjs";
import { znodes } from "./scenarios/znodes.mjs";
import { Server } from "./server.mjs";

const filters = process.argv.slice(2);
const isSelected = (name) => filters.length === 0 || filters.some((filter) => name.includes(filter));
const print = (line) => process.stdout.write(`${line}\n`);
let passedCount = 0;
let failedCount = 0;
const server = await Server.start();
const timeoutMs = 60_000;

async function runScenario(name, scenario) {
  const clients = new Clients();
  const startMs = performance.now();
  const getElapsedMs = () => Math.round(performance.now() - startMs);
  let timer;
  try {
    const timeout = new Promise((_, reject) => {
      timer = setTimeout(() => reject(new Error("timed out after one minute")), timeoutMs);
    });
    await Promise.race([scenario({ server, clients, root: `/${name.replaceAll(".", "-")}` }), timeout]);
    passedCount++;
    print(`ok ${name} ${getElapsedMs()}`);
  } catch (error) {
    failedCount++;
    print(`FAIL ${name} ${getElapsedMs()}: ${String(error?.stack ?? error).replaceAll("\n", " ")}`);
  } finally {
    clearTimeout(timer);
    await clients.closeAll();
  }
}

for (const [name, scenario] of Object.entries({ ...znodes, ...watches, ...sessions, ...recipes })) {
  if (isSelected(name)) await runScenario(name, scenario);
}
for (const [name, reason] of Object.entries(skipped)) if (isSelected(name)) print(`skip ${name}: ${reason}`);
await server.remove();
process.stdout.write(`${passedCount} passed, ${failedCount} failed\n`, () =>
  process.exit(failedCount > 0 ? 1 : 0),
);
