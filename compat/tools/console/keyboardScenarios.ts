import { equal } from "node:assert/strict";
import type { Page } from "playwright-core";
import { getDataField, getTreeRow, pollUntil, waitForData, visit, type Scenario } from "./scenario.ts";

/** Waits until the focused element has the given accessible name, as a screen reader would announce it. */
async function waitForFocus(page: Page, name: string): Promise<void> {
  const readFocusedName = (): Promise<string> =>
    page.locator(":focus").evaluateAll(([element]) => {
      const clone = element?.cloneNode(true);
      for (const hiddenElement of clone?.querySelectorAll('[aria-hidden="true"]') ?? [])
        hiddenElement.remove();
      return element?.getAttribute("aria-label") ?? clone?.textContent ?? "nowhere";
    });
  await pollUntil(readFocusedName, (focusedName) => focusedName === name);
}

export const keyboardScenarios: readonly Scenario[] = [
  {
    title: "focuses the path field when / is pressed in the tree",
    async run(context) {
      const { page, zk } = context;
      await zk.create("/slash", "x");
      await visit(context);
      await getTreeRow(page, "slash").click();
      await waitForData(page, "x");
      await page.keyboard.press("/");
      await waitForFocus(page, "Path");
      equal(await getTreeRow(page, "slash").getAttribute("aria-selected"), "true");
    },
  },
  {
    title: "restores keyboard focus after a znode is edited, created or deleted",
    async run(context) {
      const { page, zk } = context;
      await zk.create("/keys", "old");
      await visit(context, "tree/keys");
      await waitForData(page, "old");
      await page.getByRole("button", { name: "Edit" }).press("Enter");
      await waitForFocus(page, "Data");
      await getDataField(page).fill("new");
      await page.keyboard.press("Control+Enter");
      await waitForFocus(page, "Edit");
      await page.keyboard.press("Enter");
      await page.getByRole("button", { name: "Cancel" }).press("Enter");
      await waitForFocus(page, "Edit");
      await page.getByRole("button", { name: "New child" }).press("Enter");
      await page.keyboard.press("Escape");
      await waitForFocus(page, "New child");
      await page.keyboard.press("Enter");
      await page.keyboard.type("below");
      await page.keyboard.press("Enter");
      await waitForFocus(page, "below");
      await zk.delete("/keys/below");
      await waitForFocus(page, "keys");
      await page.keyboard.press("Enter");
      await page.getByRole("heading", { name: "/keys", exact: true }).waitFor();
      await page.getByRole("button", { name: "Delete" }).press("Enter");
      await page.getByRole("dialog").getByRole("button", { name: "Delete" }).press("Enter");
      await waitForFocus(page, "/");
    },
  },
  {
    title: "reopens a dialog before the browser has reported that it closed",
    async run(context) {
      const { page, zk } = context;
      await zk.create("/reopen", "x");
      await visit(context, "tree/reopen");
      await waitForData(page, "x");
      await page.getByRole("button", { name: "New child" }).press("Enter");
      await page.getByRole("button", { name: "Cancel" }).evaluate(async (cancelButton) => {
        const { ownerDocument } = cancelButton;
        cancelButton.click();
        // Let the page render, as it does between two key presses. `close` is fired in a later task.
        for (let i = 0; i < 10; i++) await Promise.resolve();
        ownerDocument.activeElement.click();
        for (let i = 0; i < 3; i++)
          await new Promise((resolve) => ownerDocument.defaultView.requestAnimationFrame(resolve));
      });
      await page.keyboard.type("child");
      await page.keyboard.press("Enter");
      await waitForFocus(page, "child");
    },
  },
  {
    title: "returns focus to the login button after logging in and out",
    async run(context) {
      const { page } = context;
      await visit(context);
      await page.getByRole("button", { name: "Log in" }).press("Enter");
      await page.getByLabel("Name").fill("bob");
      await page.getByLabel("Password").fill("secret");
      await page.getByLabel("Password").press("Enter");
      await waitForFocus(page, "Log out (bob)");
      await page.keyboard.press("Enter");
      await waitForFocus(page, "Log in");
      equal(await page.getByRole("dialog").count(), 0);
    },
  },
];
