import type { Dialog, Locator, Page } from "playwright-core";
import type { ZooKeeper } from "../../../src/client/node/nodeClient.ts";
import { waitFor } from "../../../test/harness/poll.ts";
import type { ConsoleServer } from "./consoleServer.ts";

/** The fixtures passed to a scenario. */
export interface ScenarioContext {
  readonly server: ConsoleServer;
  /** A client with a session separate from the page's session. */
  readonly zk: ZooKeeper;
  readonly page: Page;
}

/** An end-to-end test of the console. `run` throws on failure. */
export interface Scenario {
  readonly title: string;
  /** If set, the scenario runs only with `LARGE=1`, as in the nightly run. */
  readonly isLong?: true;
  /** If set, the scenario is skipped unless nginx is installed. */
  readonly needsNginx?: true;
  run(context: ScenarioContext): Promise<void>;
}

const timeoutMs = 10_000;
const pollIntervalMs = 25;

/** Opens the console at a route such as `tree/a`, with a full page load. */
export async function visit({ page, server }: ScenarioContext, route = ""): Promise<void> {
  await page.goto("about:blank");
  await page.goto(`${server.url}#/${route}`);
}

/** Reloads the page. Returns whether the browser asked for confirmation. */
export async function reload(page: Page): Promise<boolean> {
  let hasAsked = false;
  const accept = (dialog: Dialog): void => {
    hasAsked = dialog.type() === "beforeunload";
    void dialog.accept();
  };
  page.on("dialog", accept);
  await page.reload();
  page.off("dialog", accept);
  return hasAsked;
}

/** Locates a znode's tree row by the last component of its path. */
export function getTreeRow(page: Page, name: string): Locator {
  return page.getByRole("treeitem", { name, exact: true });
}

/** Locates the data field of the selected znode. */
export function getDataField(page: Page): Locator {
  return page.getByRole("textbox", { name: "Data", exact: true });
}

/**
 * Polls `read` until its result satisfies `predicate`. On timeout, throws an error that includes the last
 * value.
 */
export async function pollUntil<T>(read: () => Promise<T>, predicate: (value: T) => boolean): Promise<T> {
  let lastValue: T;
  const { value } = await waitFor(
    () => `the last value was ${JSON.stringify(lastValue)}`,
    async () => {
      lastValue = await read();
      return predicate(lastValue) && { value: lastValue };
    },
    { timeoutMs, intervalMs: pollIntervalMs },
  );
  return value;
}

/** Waits until the data field's value equals `text`. */
export async function waitForData(page: Page, text: string): Promise<void> {
  await pollUntil(
    () => getDataField(page).inputValue(),
    (value) => value === text,
  );
}
