import { deepStrictEqual, ok } from "node:assert/strict";
import axe from "axe-core";
import type { Locator, Page } from "playwright-core";

/** A user's screen and display settings. */
interface DisplayProfile {
  readonly width: number;
  readonly colorScheme: "light" | "dark";
  /** Font size, as a CSS value. */
  readonly text: string;
}

/** Covers every pairwise combination of width, color scheme and font size. */
const displayProfiles: readonly DisplayProfile[] = [
  { width: 390, colorScheme: "light", text: "100%" },
  { width: 390, colorScheme: "dark", text: "200%" },
  { width: 1440, colorScheme: "light", text: "200%" },
  { width: 1440, colorScheme: "dark", text: "100%" },
];

const maxTabPresses = 300;

/** Evaluates code in the page. The code is a string because this directory is compiled without DOM types. */
const evaluateInPage = <T>(page: Page, code: string): Promise<T> => page.evaluate<T>(code);

async function applyProfile(
  page: Page,
  { width, colorScheme, text: fontSize }: DisplayProfile,
): Promise<void> {
  await page.setViewportSize({ width, height: 900 });
  await page.emulateMedia({ colorScheme, reducedMotion: "reduce" });
  await evaluateInPage(
    page,
    `document.documentElement.style.fontSize = "${fontSize}";
     new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)))`,
  );
}

/**
 * Checks the current page under each display profile. Throws if axe-core reports a violation or the page
 * overflows the viewport horizontally. `label` describes the page state in the error message. Restores the
 * viewport size afterward.
 */
export async function expectAccessible(page: Page, label: string): Promise<void> {
  const originalSize = page.viewportSize();
  await evaluateInPage(page, `window.axe === undefined && (() => { ${axe.source} })()`);
  for (const profile of displayProfiles) {
    await applyProfile(page, profile);
    const { violations } = await evaluateInPage<axe.AxeResults>(
      page,
      `axe.run({ resultTypes: ["violations"] })`,
    );
    const problems = violations.flatMap(({ id, nodes }) =>
      nodes.map(({ html, failureSummary }) => `${id}: ${html.slice(0, 200)}: ${failureSummary}`),
    );
    const overflowPx = await evaluateInPage<number>(
      page,
      "document.documentElement.scrollWidth - innerWidth",
    );
    if (overflowPx > 0) problems.push(`the page overflows the viewport by ${overflowPx} px`);
    deepStrictEqual(problems, [], `${label}, ${JSON.stringify(profile)}:\n${problems.join("\n")}`);
  }
  await evaluateInPage(page, `document.documentElement.style.fontSize = ""`);
  await page.emulateMedia({ colorScheme: null, reducedMotion: null });
  if (originalSize !== null) await page.setViewportSize(originalSize);
}

/** Presses Tab until the target has focus. Throws if the target cannot be reached with Tab. */
export async function tabTo(page: Page, target: Locator): Promise<void> {
  await target.waitFor();
  for (let pressCount = 0; pressCount < maxTabPresses; pressCount++) {
    if (await target.evaluate((element) => element === element.ownerDocument.activeElement)) return;
    await page.keyboard.press("Tab");
  }
  throw new Error(`${String(target)} was not focused after ${maxTabPresses} Tab presses`);
}

/** Tabs to an element and presses a key. */
export async function focusAndPress(page: Page, target: Locator, key = "Enter"): Promise<void> {
  await tabTo(page, target);
  await page.keyboard.press(key);
}

/** Tabs to a field and replaces its contents with `text`. */
export async function typeInto(page: Page, field: Locator, text: string): Promise<void> {
  await focusAndPress(page, field, "ControlOrMeta+a");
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

const maxTaskMs = 200;

/**
 * Runs `action` and returns the CPU time of the page's longest task, in ms. Throws if that time exceeds 200
 * ms. Unlike wall-clock time, CPU time is barely affected by machine load.
 */
export async function expectNoLongTasks(
  page: Page,
  label: string,
  action: () => Promise<void>,
): Promise<number> {
  const browser = page.context().browser();
  ok(browser !== null);
  await browser.startTracing(page, { categories: ["disabled-by-default-devtools.timeline"] });
  let trace: Buffer;
  try {
    await action();
  } finally {
    trace = await browser.stopTracing();
  }
  const { traceEvents }: { traceEvents: TraceEvent[] } = JSON.parse(trace.toString());
  const getThreadKey = ({ pid, tid }: TraceEvent): string => `${pid} ${tid}`;
  const rendererThreads = new Set(
    traceEvents.filter(({ args }) => args?.name === "CrRendererMain").map(getThreadKey),
  );
  const tasks = traceEvents.filter(
    (event) => event.name === "RunTask" && rendererThreads.has(getThreadKey(event)),
  );
  ok(tasks.length > 0, "the trace contains no renderer tasks");
  const longestTaskMs = Math.round(tasks.reduce((max, { tdur = 0 }) => Math.max(max, tdur), 0) / 1000);
  process.stdout.write(`${label}: longest task took ${longestTaskMs} ms\n`);
  ok(longestTaskMs <= maxTaskMs, `${label}: a task took ${longestTaskMs} ms`);
  return longestTaskMs;
}
