import { deepStrictEqual, ok } from "node:assert/strict";
import axe from "axe-core";
import type { Locator, Page } from "playwright-core";

/** Somebody who reads the page, by what their screen and their settings are like. */
interface Reader {
  readonly width: number;
  readonly colorScheme: "light" | "dark";
  /** The size of text, as CSS has it. */
  readonly text: string;
}

/** Each width, each scheme and each size of text meets both of the others. */
const readers: readonly Reader[] = [
  { width: 390, colorScheme: "light", text: "100%" },
  { width: 390, colorScheme: "dark", text: "200%" },
  { width: 1440, colorScheme: "light", text: "200%" },
  { width: 1440, colorScheme: "dark", text: "100%" },
];

const tabsMax = 300;

/** What a script in the page has of its window. The checks are compiled without the types of a browser. */
const inPage = <T>(page: Page, code: string): Promise<T> => page.evaluate<T>(code);

async function become(page: Page, { width, colorScheme, text }: Reader): Promise<void> {
  await page.setViewportSize({ width, height: 900 });
  await page.emulateMedia({ colorScheme, reducedMotion: "reduce" });
  await inPage(
    page,
    `document.documentElement.style.fontSize = "${text}";
     new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)))`,
  );
}

/**
 * Shows the page as it stands to each reader. Throws if axe-core finds anything, or if the page is wider than
 * the screen. `what` names the state of the page in the error. The page has its former size afterwards.
 */
export async function fitsEveryReader(page: Page, what: string): Promise<void> {
  const size = page.viewportSize();
  await inPage(page, `window.axe === undefined && (() => { ${axe.source} })()`);
  for (const reader of readers) {
    await become(page, reader);
    const { violations } = await inPage<axe.AxeResults>(page, `axe.run({ resultTypes: ["violations"] })`);
    const found = violations.flatMap(({ id, nodes }) =>
      nodes.map(({ html, failureSummary }) => `${id}: ${html.slice(0, 200)}: ${failureSummary}`),
    );
    const beyond = await inPage<number>(page, "document.documentElement.scrollWidth - innerWidth");
    if (beyond > 0) found.push(`the page is ${beyond} pixels wider than the screen`);
    deepStrictEqual(found, [], `${what}, ${JSON.stringify(reader)}:\n${found.join("\n")}`);
  }
  await inPage(page, `document.documentElement.style.fontSize = ""`);
  await page.emulateMedia({ colorScheme: null, reducedMotion: null });
  if (size !== null) await page.setViewportSize(size);
}

/** Presses Tab until an element has the keyboard. Throws if Tab does not lead there. */
export async function tabTo(page: Page, target: Locator): Promise<void> {
  await target.waitFor();
  for (let tabs = 0; tabs < tabsMax; tabs++) {
    if (await target.evaluate((element) => element === element.ownerDocument.activeElement)) return;
    await page.keyboard.press("Tab");
  }
  throw new Error(`${tabsMax} times Tab do not lead to ${String(target)}`);
}

/** Goes to an element with Tab, and presses a key there. */
export async function press(page: Page, target: Locator, key = "Enter"): Promise<void> {
  await tabTo(page, target);
  await page.keyboard.press(key);
}

/** Goes to a field with Tab, and types a text in place of what it holds. */
export async function typeInto(page: Page, field: Locator, text: string): Promise<void> {
  await press(page, field, "ControlOrMeta+a");
  await page.keyboard.insertText(text);
}

/** An event of Chromium's trace. Times are in microseconds. */
interface TraceEvent {
  readonly name: string;
  readonly pid: number;
  readonly tid: number;
  /** Processor time of its thread. */
  readonly tdur?: number;
  readonly args?: { readonly name?: string };
}

const taskMsMax = 200;

/**
 * Runs `work`, and throws if a task of the page takes over 200 ms meanwhile. It counts processor time, which a
 * busy machine hardly changes. Returns the time of the longest task in ms.
 */
export async function staysQuick(page: Page, what: string, work: () => Promise<void>): Promise<number> {
  const browser = page.context().browser();
  ok(browser !== null);
  await browser.startTracing(page, { categories: ["disabled-by-default-devtools.timeline"] });
  let trace: Buffer;
  try {
    await work();
  } finally {
    trace = await browser.stopTracing();
  }
  const { traceEvents }: { traceEvents: TraceEvent[] } = JSON.parse(trace.toString());
  const threadOf = ({ pid, tid }: TraceEvent): string => `${pid} ${tid}`;
  const ofPages = new Set(traceEvents.filter(({ args }) => args?.name === "CrRendererMain").map(threadOf));
  const tasks = traceEvents.filter((event) => event.name === "RunTask" && ofPages.has(threadOf(event)));
  ok(tasks.length > 0, "the trace has no task of the page");
  const longestMs = Math.round(tasks.reduce((most, { tdur = 0 }) => Math.max(most, tdur), 0) / 1000);
  process.stdout.write(`${what}: the longest task takes ${longestMs} ms\n`);
  ok(longestMs <= taskMsMax, `${what}: a task takes ${longestMs} ms`);
  return longestMs;
}
