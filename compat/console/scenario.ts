import { setTimeout as sleep } from "node:timers/promises";
import type { Locator, Page } from "playwright-core";
import type { ZooKeeper } from "../../src/client/node/nodeClient.ts";
import type { ConsoleServer } from "./consoleServer.ts";

/** What a scenario works with. */
export interface Stage {
  readonly server: ConsoleServer;
  /** Another client than the page. */
  readonly zk: ZooKeeper;
  readonly page: Page;
}

/** A story of what somebody does in the console, and sees. It throws if it goes otherwise. */
export interface Scenario {
  readonly title: string;
  /** It runs only with the setting `LARGE=1`, as at night. */
  readonly isLong?: true;
  run(stage: Stage): Promise<void>;
}

const waitMs = 10_000;
const pollMs = 25;

/** Opens the console at a place, such as `tree/a`, in a page that was elsewhere. */
export async function visit({ page, server }: Stage, place = ""): Promise<void> {
  await page.goto("about:blank");
  await page.goto(`${server.url}#/${place}`);
}

/** The row of a znode, by the last part of its path. */
export function rowOf(page: Page, name: string): Locator {
  return page.getByRole("treeitem", { name, exact: true });
}

/** The data of the chosen znode. */
export function dataOf(page: Page): Locator {
  return page.getByRole("textbox", { name: "Data", exact: true });
}

/** Waits until `read` returns a value that fits. Throws with the last value if that takes too long. */
export async function until<T>(read: () => Promise<T>, fits: (value: T) => boolean): Promise<T> {
  for (const endMs = Date.now() + waitMs; ; await sleep(pollMs)) {
    const value = await read();
    if (fits(value)) return value;
    if (Date.now() > endMs) throw new Error(`it stays ${JSON.stringify(value)}`);
  }
}

/** Waits until the data box holds a text. */
export async function untilData(page: Page, text: string): Promise<void> {
  await until(
    () => dataOf(page).inputValue(),
    (value) => value === text,
  );
}
