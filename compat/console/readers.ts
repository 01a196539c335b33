import { deepStrictEqual, ok } from "node:assert/strict";
import axe from "axe-core";
import type { Locator, Page } from "playwright-core";

/** A user's screen and display settings. */
interface Reader {
  readonly width: number;
  readonly colorScheme: "light" | "dark";
  /** Font size, as a CSS value. */
  readonly text: string;
}

/** Covers every pairwise combination of width, color scheme and font size. */
const readers: readonly Reader[] = [
  { width: 390, colorScheme: "light", text: "100%" },
  { width: 390, colorScheme: "dark", text: "200%" },
  { width: 1440, colorScheme: "light", text: "200%" },
  { width: 1440, colorScheme: "dark", text: "100%" },
];

const tabsMax = 300;

/** Evaluates code in the page. The code is a string because the checks are compiled without DOM types. */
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
 * Checks the current page under each display profile. Throws if axe-core reports a violation or the page
 * overflows the viewport horizontally. `what` describes the page state in the error message. Restores the
 * viewport size afterward.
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

/** Presses Tab until the target has focus. Throws if the target cannot be reached with Tab. */
export async function tabTo(page: Page, target: Locator): Promise<void> {
  await target.waitFor();
  for (let tabs = 0; tabs < tabsMax; tabs++) {
    if (await target.evaluate((element) => element === element.ownerDocument.activeElement)) return;
    await page.keyboard.press("Tab");
  }
  throw new Error(`${tabsMax} times Tab do not lead to ${String(target)}`);
}

/** Tabs to an element and presses a key. */
export async function press(page: Page, target: Locator, key = "Enter"): Promise<void> {
  await tabTo(page, target);
  await page.keyboard.press(key);
}

/** Tabs to a field and replaces its contents with `text`. */
export async function typeInto(page: Page, field: Locator, text: string): Promise<void> {
  await press(page, field, "ControlOrMeta+a");
  await page.keyboard.insertText(text);
}

/** A Chromium trace event. Times are in microseconds. */
interface TraceEvent {
  readonly name: string;
  readonly pid: number;
  readonly tid: number;
  /** Thread CPU time. */
  readonly tdur?: number;
  readonly args?: { readonly name?: string };
}

const taskMsMax = 200;

/**
 * Runs `work` and throws if any task in the page takes more than 200 ms during that time. Measures CPU time,
 * which is barely affected by machine load. Returns the duration of the longest task in ms.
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
