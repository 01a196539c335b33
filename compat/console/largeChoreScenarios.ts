import { equal } from "node:assert/strict";
import { gzipSync } from "node:zlib";
import type { Page } from "playwright-core";
import { OpCode } from "../../protocol/opcodes.ts";
import { atRequest, dialogOf, fill, meanwhile, push, says } from "./choreStage.ts";
import { press, staysQuick, typeInto } from "./readers.ts";
import { rowOf, visit, type Scenario } from "./scenario.ts";

const childrenCount = 20_000;

/** Waits for the held request, which may follow tens of thousands of reads. */
async function untilHeld(page: Page): Promise<void> {
  await page.evaluate("new Promise(function look(done) { isHeld ? done() : setTimeout(look, 50, done) })");
}

/**
 * Lets the page run until a request is held, then traces the rest. A full trace of a large bulk operation
 * exceeds 500 MB, and its long tasks occur at the end of each read phase.
 */
async function quickFromHeld(page: Page, what: string, rest: () => Promise<void>): Promise<void> {
  await untilHeld(page);
  await staysQuick(page, what, async () => {
    await page.evaluate("release()");
    await rest();
  });
}

const scenarios: readonly Scenario[] = [
  {
    title: "large chores: 20,000 children are searched, marked, copied and deleted without a long task",
    async run(stage) {
      const { page, zk } = stage;
      page.setDefaultTimeout(60_000);
      await fill(zk, "/wide", childrenCount);
      await staysQuick(page, "a search in 20,000 children", async () => {
        await visit(stage, "tree/wide");
        await push(page, "Search…");
        await atRequest(page, OpCode.getChildren2, 300, "held");
        await page.keyboard.type("n19999\n");
        await meanwhile(page, () => page.keyboard.press("Escape"));
        await says(page, /Scanned \d+ znodes \(incomplete\)/);
        await typeInto(page, dialogOf(page).getByLabel("Text"), "n1");
        await page.keyboard.press("Enter");
        await says(page, "found 200 matches. The search stopped");
        await page.keyboard.press("Escape");
      });
      await push(page, "Copy…");
      await typeInto(page, page.getByLabel("New path"), "/wide2");
      await atRequest(page, OpCode.getData, childrenCount - 200, "held");
      await page.keyboard.press("Enter");
      await quickFromHeld(page, "the plan of a copy", () =>
        page.getByRole("button", { name: "Copy 20,001 znodes" }).waitFor(),
      );
      await atRequest(page, OpCode.multi, 0, "held");
      await push(page, "Copy 20,001 znodes");
      await untilHeld(page);
      await staysQuick(page, "one transaction of a copy", async () => {
        await meanwhile(page, () => push(page, "Stop"));
        await says(page, "Stopped");
      });
      const written = (await zk.countBelow("/wide2")) + 1;
      await says(page, `Applied: create ${written.toLocaleString("en")} znodes`);
      await push(page, "Resume");
      await says(page, "Copied /wide to");
      equal(await zk.countBelow("/wide2"), childrenCount);
      await staysQuick(page, "selecting 20,000 children", async () => {
        await visit(stage, "tree/wide2/n00000");
        await press(page, rowOf(page, "n00000"), "ControlOrMeta+a");
        await page.getByText("20,000 selected").waitFor();
      });
      await atRequest(page, OpCode.exists, childrenCount - 200, "held");
      await push(page, "Delete selected…");
      await quickFromHeld(page, "the plan of a deletion", () => says(page, "Will delete 20,000 znodes"));
      await atRequest(page, OpCode.multi, 3, "held");
      await push(page, "Delete 20,000 znodes");
      await quickFromHeld(page, "the end of a deletion", () => dialogOf(page).waitFor({ state: "detached" }));
      // Parsing the last trace can block this process for longer than the session timeout.
      await using fresh = await stage.server.connect();
      equal(await fresh.countBelow("/wide2"), 0);
    },
  },
  {
    title:
      "large chores: a znode of 1 MB, and gzip that holds 15 MB, are shown and exported without a long task",
    async run(stage) {
      const { page, zk } = stage;
      const json = (count: number): string =>
        JSON.stringify(Array.from({ length: count }, (_, i) => ({ host: "a.example", port: i % 10 })));
      await zk.create("/mega/json", json(33_000), { parents: true });
      await zk.create("/mega/bytes", new Uint8Array(1e6).fill(200));
      await zk.create("/mega/gzip", gzipSync(json(500_000)));
      await staysQuick(page, "large znodes", async () => {
        for (const name of ["json", "bytes", "gzip"]) {
          await visit(stage, `tree/mega/${name}`);
          await page.getByText(/^(1 MB|990 KB|15 MB \(.* as gzip)/).waitFor();
          await page.getByRole("group", { name: "Data, line by line" }).waitFor();
          await push(page, "Export…");
          await push(page, "Export");
          await says(page, "Exported 1 znode");
        }
      });
    },
  },
];

/** These scenarios can take minutes, so they run only with LARGE=1. */
export const largeChoreScenarios = process.env["LARGE"] === "1" ? scenarios : [];
