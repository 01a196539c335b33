import { equal } from "node:assert/strict";
import type { Page } from "playwright-core";
import { dataOf, rowOf, until, untilData, visit, type Scenario } from "./scenario.ts";

/** Waits until the focused element has the given accessible name, as a screen reader would announce it. */
async function untilKeyboardAt(page: Page, name: string): Promise<void> {
  const read = (): Promise<string> =>
    page.locator(":focus").evaluateAll(([element]) => {
      const shown = element?.cloneNode(true);
      for (const hidden of shown?.querySelectorAll('[aria-hidden="true"]') ?? []) hidden.remove();
      return element?.getAttribute("aria-label") ?? shown?.textContent ?? "nowhere";
    });
  await until(read, (now) => now === name);
}

export const keyboardScenarios: readonly Scenario[] = [
  {
    title: "a slash in the tree begins a path, and leaves the chosen znode alone",
    async run(stage) {
      const { page, zk } = stage;
      await zk.create("/slash", "x");
      await visit(stage);
      await rowOf(page, "slash").click();
      await untilData(page, "x");
      await page.keyboard.press("/");
      await untilKeyboardAt(page, "Path");
      equal(await rowOf(page, "slash").getAttribute("aria-selected"), "true");
    },
  },
  {
    title: "the keyboard stays where the work is: after a change, a new znode, a deletion and a way back",
    async run(stage) {
      const { page, zk } = stage;
      await zk.create("/keys", "old");
      await visit(stage, "tree/keys");
      await untilData(page, "old");
      await page.getByRole("button", { name: "Edit" }).press("Enter");
      await untilKeyboardAt(page, "Data");
      await dataOf(page).fill("new");
      await page.keyboard.press("Control+Enter");
      await untilKeyboardAt(page, "Edit");
      await page.keyboard.press("Enter");
      await page.getByRole("button", { name: "Cancel" }).press("Enter");
      await untilKeyboardAt(page, "Edit");
      await page.getByRole("button", { name: "New child" }).press("Enter");
      await page.keyboard.press("Escape");
      await untilKeyboardAt(page, "New child");
      await page.keyboard.press("Enter");
      await page.keyboard.type("below");
      await page.keyboard.press("Enter");
      await untilKeyboardAt(page, "below");
      await zk.delete("/keys/below");
      await untilKeyboardAt(page, "keys");
      await page.keyboard.press("Enter");
      await page.getByRole("heading", { name: "/keys", exact: true }).waitFor();
      await page.getByRole("button", { name: "Delete" }).press("Enter");
      await page.getByRole("dialog").getByRole("button", { name: "Delete" }).press("Enter");
      await untilKeyboardAt(page, "/");
    },
  },
  {
    title: "who logs in and out sees the page again, with the keyboard at the same button",
    async run(stage) {
      const { page } = stage;
      await visit(stage);
      await page.getByRole("button", { name: "Log in" }).press("Enter");
      await page.getByLabel("Name").fill("bob");
      await page.getByLabel("Password").fill("secret");
      await page.getByLabel("Password").press("Enter");
      await untilKeyboardAt(page, "bob: log out");
      await page.keyboard.press("Enter");
      await untilKeyboardAt(page, "Log in");
      equal(await page.getByRole("dialog").count(), 0);
    },
  },
];
