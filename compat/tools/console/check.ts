// End-to-end tests of the console in a real Chromium, locating elements by ARIA role and name:
//   npx tsx compat/tools/console/check.ts [filter…]
//
// Arguments filter the scenarios by title, and a comma separates alternatives.
// Set CHROMIUM to override the browser found on the PATH.
import { readdirSync } from "node:fs";
import process from "node:process";
import type { Browser } from "playwright-core";
import { printSkipped, printTotals, report } from "../../../test/harness/results.ts";
import { findChromium, launchChromium } from "./chromium.ts";
import { ConsoleServer } from "./consoleServer.ts";
import { hasNginx } from "./nginx.ts";
import type { Scenario, ScenarioContext } from "./scenario.ts";

/** Loads the scenarios exported by the `*Scenarios.ts` files in this directory. Returns one list per file. */
async function findScenarios(): Promise<Scenario[][]> {
  const fileNames = readdirSync(new URL(".", import.meta.url)).filter((name) =>
    name.endsWith("Scenarios.ts"),
  );
  const modules: Record<string, Scenario[]>[] = await Promise.all(
    fileNames.map((name) => import(`./${name}`)),
  );
  return modules.map((moduleExports) => Object.values(moduleExports).flat());
}

/** Runs a scenario in a new page. Returns a description of the failure, or null on success. */
async function runScenario(
  scenario: Scenario,
  browser: Browser,
  context: Omit<ScenarioContext, "page">,
): Promise<string | null> {
  const page = await browser.newPage({ ignoreHTTPSErrors: true });
  page.setDefaultTimeout(10_000);
  const errors: string[] = [];
  page.on("pageerror", (error) => errors.push(String(error)));
  // Collect browser console errors, which include Content-Security-Policy violations. Ignore connection
  // errors, which are not bugs in the page.
  page.on("console", (message) => {
    if (message.type() === "error" && !/ERR_CONNECTION|WebSocket/.test(message.text()))
      errors.push(message.text());
  });
  try {
    await scenario.run({ ...context, page });
    return errors.length === 0 ? null : errors.join("\n");
  } catch (error) {
    return [error instanceof Error ? (error.stack ?? error.message) : String(error), ...errors].join("\n");
  } finally {
    await page.close();
  }
}

async function main(filters: readonly string[]): Promise<void> {
  const chromiumPath = findChromium();
  if (chromiumPath === undefined) {
    printSkipped("no Chromium on the PATH");
    return;
  }
  const browser = await launchChromium(chromiumPath);
  const isSelected = ({ title, isLong }: Scenario): boolean =>
    filters.every((filter) => filter.split(",").some((text) => title.includes(text))) &&
    (isLong !== true || process.env["LARGE"] === "1");
  for (const scenarios of await findScenarios()) {
    if (!scenarios.some(isSelected)) continue;
    // Start a new server for each scenario file, so that the files do not share znodes.
    const server = await ConsoleServer.create();
    for (const scenario of scenarios.filter(isSelected)) {
      if (scenario.needsNginx === true && !hasNginx) {
        process.stdout.write(`skipped: ${scenario.title}: needs nginx\n`);
        continue;
      }
      const zk = await server.connect();
      const startMs = Date.now();
      const failure = await runScenario(scenario, browser, { server, zk });
      const line = `${scenario.title} (${Date.now() - startMs} ms)`;
      report(failure === null, failure === null ? line : `${line}\n${failure}`);
      await zk.close();
    }
    await server.destroy();
  }
  await browser.close();
  // Exit explicitly: a failed scenario may have left a session open, which would reconnect forever.
  process.exit(printTotals());
}

await main(process.argv.slice(2));
