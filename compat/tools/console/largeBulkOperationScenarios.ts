import { equal } from "node:assert/strict";
import { gzipSync } from "node:zlib";
import type { Page } from "playwright-core";
import { OpCode } from "../../../protocol/opcodes.ts";
import {
  createWithChildren,
  expectDialogText,
  getDialog,
  interceptRequest,
  pressButton,
  runWhileHeld,
} from "./bulkOperationHelpers.ts";
import { expectNoLongTasks, focusAndPress, typeInto } from "./pageChecks.ts";
import { getTreeRow, visit, type Scenario } from "./scenario.ts";

const childCount = 20_000;

const createJson = (count: number): string =>
  JSON.stringify(Array.from({ length: count }, (_, i) => ({ host: "a.example", port: i % 10 })));

/** Waits until `interceptRequest` is holding a request, which may come after tens of thousands of reads. */
async function waitForHeldRequest(page: Page): Promise<void> {
  await page.evaluate(
    "new Promise(function poll(resolve) { isHeld ? resolve() : setTimeout(poll, 50, resolve) })",
  );
}

/**
 * Waits for a held request, releases it, and checks that `runRemainingSteps` causes no long tasks. Only these
 * final steps are traced, because long tasks occur at the end of each read phase and a full trace would
 * exceed 500 MB.
 */
async function traceAfterHeldRequest(
  page: Page,
  label: string,
  runRemainingSteps: () => Promise<void>,
): Promise<void> {
  await waitForHeldRequest(page);
  await expectNoLongTasks(page, label, async () => {
    await page.evaluate("release()");
    await runRemainingSteps();
  });
}

const scenarios: readonly Scenario[] = [
  {
    title: "large bulk operations: the page stays responsive while processing 20,000 children",
    async run(context) {
      const { page, zk } = context;
      page.setDefaultTimeout(60_000);
      await createWithChildren(zk, "/wide", childCount);
      // Use a new session, because parsing a trace can block this process for longer than the session
      // timeout.
      const countCopies = async (): Promise<number> => {
        await using client = await context.server.connect();
        return await client.countBelow("/wide2");
      };
      await expectNoLongTasks(page, "searching 20,000 children", async () => {
        await visit(context, "tree/wide");
        await pressButton(page, "Search…");
        await interceptRequest(page, OpCode.getChildren2, 300, "held");
        await page.keyboard.type("n19999\n");
        await runWhileHeld(page, () => page.keyboard.press("Escape"));
        await expectDialogText(page, /Scanned \d+ znodes \(incomplete\)/);
        await typeInto(page, getDialog(page).getByLabel("Text"), "n1");
        await page.keyboard.press("Enter");
        await expectDialogText(page, "found 200 matches. The search stopped");
        await page.keyboard.press("Escape");
      });
      await pressButton(page, "Copy…");
      await typeInto(page, page.getByLabel("New path"), "/wide2");
      await interceptRequest(page, OpCode.getData, childCount - 200, "held");
      await page.keyboard.press("Enter");
      await traceAfterHeldRequest(page, "copy preview", () =>
        page.getByRole("button", { name: "Copy 20,001 znodes" }).waitFor(),
      );
      await interceptRequest(page, OpCode.multi, 0, "held");
      await pressButton(page, "Copy 20,001 znodes");
      await waitForHeldRequest(page);
      await expectNoLongTasks(page, "one transaction of a copy", async () => {
        await runWhileHeld(page, () => pressButton(page, "Stop"));
        await expectDialogText(page, "Stopped");
      });
      const writtenCount = (await countCopies()) + 1;
      await expectDialogText(page, `Applied: create ${writtenCount.toLocaleString("en")} znodes`);
      await pressButton(page, "Resume");
      await expectDialogText(page, "Copied /wide to");
      equal(await countCopies(), childCount);
      await expectNoLongTasks(page, "selecting 20,000 children", async () => {
        await visit(context, "tree/wide2/n00000");
        await focusAndPress(page, getTreeRow(page, "n00000"), "ControlOrMeta+a");
        await page.getByText("20,000 selected").waitFor();
      });
      await interceptRequest(page, OpCode.exists, childCount - 200, "held");
      await pressButton(page, "Delete selected…");
      await traceAfterHeldRequest(page, "delete preview", () =>
        expectDialogText(page, "Will delete 20,000 znodes"),
      );
      await interceptRequest(page, OpCode.multi, 3, "held");
      await pressButton(page, "Delete 20,000 znodes");
      await traceAfterHeldRequest(page, "completing a delete", () =>
        getDialog(page).waitFor({ state: "detached" }),
      );
      equal(await countCopies(), 0);
    },
  },
  {
    title: "large bulk operations: the page stays responsive while displaying and exporting large znodes",
    async run(context) {
      const { page, zk } = context;
      await zk.create("/mega/json", createJson(33_000), { parents: true });
      await zk.create("/mega/bytes", new Uint8Array(1e6).fill(200));
      await zk.create("/mega/gzip", gzipSync(createJson(500_000)));
      await expectNoLongTasks(page, "large znodes", async () => {
        for (const name of ["json", "bytes", "gzip"]) {
          await visit(context, `tree/mega/${name}`);
          // Playwright's queries run in the page, so keep this one from searching the data.
          await page.locator(".data-size", { hasText: /^(1 MB|990 KB|15 MB \(.* as gzip)/ }).waitFor();
          await page.getByRole("group", { name: "Data, line by line" }).waitFor();
          await pressButton(page, "Export…");
          await pressButton(page, "Export");
          await expectDialogText(page, "Exported 1 znode");
        }
      });
    },
  },
  {
    title: "large znodes: shows JSON that changes continuously, and then its last value",
    async run(context) {
      const { page, zk } = context;
      const hosts = createJson(33_000);
      const createValue = (state: string): string => `{"state":"${state}","hosts":${hosts}}`;
      await zk.create("/changing", createValue("first"));
      await visit(context, "tree/changing");
      const waitForState = (state: string): Promise<void> =>
        page.locator(".data-parts > :first-child", { hasText: `"state": "${state}"` }).waitFor();
      await waitForState("first");
      // The controls must not move during an update, even if the header has no spare room.
      await page.setViewportSize({ width: 414, height: 900 });
      await page.evaluate(`{
        const header = document.querySelector(".data-box > header");
        window.positions = new Set();
        new MutationObserver(() => {
          const { offsetLeft, offsetTop } = header.querySelector("button");
          positions.add(offsetLeft + "," + offsetTop);
        }).observe(header, { childList: true, subtree: true });
      }`);
      const writer = new AbortController();
      const write = async (): Promise<void> => {
        while (!writer.signal.aborted) await zk.set("/changing", createValue("changing"));
      };
      const updatingLabel = page.locator(".data-box > header").getByText("Updating…");
      const updates = Promise.all([waitForState("changing"), updatingLabel.waitFor()]);
      await Promise.all([write(), updates.finally(() => writer.abort())]);
      await zk.set("/changing", createValue("last"));
      await waitForState("last");
      await updatingLabel.waitFor({ state: "detached" });
      equal(await page.evaluate("positions.size"), 1);
    },
  },
];

/** These scenarios can take minutes, so they run only with LARGE=1. */
export const largeBulkOperationScenarios = process.env["LARGE"] === "1" ? scenarios : [];
