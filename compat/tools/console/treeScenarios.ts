import { deepEqual, equal, ok } from "node:assert/strict";
import type { Locator } from "playwright-core";
import { OpCode } from "../../../protocol/opcodes.ts";
import { getTreeRow, pollUntil, waitForData, visit, type Scenario } from "./scenario.ts";

const childCount = 100_000;
const maxRenderedRows = 100;

const hasFocus = (row: Locator): Promise<boolean> =>
  row.evaluate((element) => element === element.ownerDocument.activeElement);

export const treeScenarios: readonly Scenario[] = [
  {
    title: "restores the selected znode from the URL after a reload",
    async run(context) {
      const { page, zk } = context;
      await zk.create("/shop/orders/first", "paid", { parents: true });
      await visit(context);
      await getTreeRow(page, "shop").click();
      await getTreeRow(page, "orders").click();
      await getTreeRow(page, "first").click();
      await waitForData(page, "paid");
      ok(page.url().endsWith("#/tree/shop/orders/first"), page.url());
      await page.reload();
      await waitForData(page, "paid");
      equal(await getTreeRow(page, "first").getAttribute("aria-selected"), "true");
      await page.goBack();
      equal(await getTreeRow(page, "orders").getAttribute("aria-selected"), "true");
    },
  },
  {
    title: "supports keyboard navigation in the tree",
    async run(context) {
      const { page, zk } = context;
      for (const name of ["apple", "banana", "cherry"])
        await zk.create(`/fruit/${name}/x`, "", { parents: true });
      await visit(context, "tree/fruit");
      const fruitRow = getTreeRow(page, "fruit");
      await pollUntil(
        () => fruitRow.getAttribute("aria-expanded"),
        (value) => value === "false",
      );
      await fruitRow.focus();
      await page.keyboard.press("ArrowRight");
      await getTreeRow(page, "apple").waitFor();
      equal(await fruitRow.getAttribute("aria-expanded"), "true");
      for (const [key, name] of [
        ["ArrowRight", "apple"],
        ["ArrowDown", "banana"],
        ["c", "cherry"],
        ["ArrowUp", "banana"],
        ["ArrowLeft", "fruit"],
        ["Home", "/"],
      ] as const) {
        await page.keyboard.press(key);
        await pollUntil(() => hasFocus(getTreeRow(page, name)), Boolean);
      }
      const row = getTreeRow(page, "banana");
      const attributes = ["aria-level", "aria-posinset", "aria-setsize"].map((name) =>
        row.getAttribute(name),
      );
      deepEqual(await Promise.all(attributes), ["3", "2", "3"]);
    },
  },
  {
    title: "autocompletes a path one component at a time",
    async run(context) {
      const { page, zk } = context;
      await zk.create("/search/deep/well", "water", { parents: true });
      await visit(context);
      await page.keyboard.press("/");
      const field = page.getByRole("combobox", { name: "Path" });
      await field.fill("/sea");
      await page.getByRole("option", { name: "/search" }).waitFor();
      await field.press("Tab");
      await page.getByRole("option", { name: "/search/deep" }).waitFor();
      await field.press("ArrowDown");
      await field.press("Enter");
      await page.waitForURL(/#\/tree\/search\/deep$/);
      await field.fill("/search/deep/well");
      await field.press("Enter");
      await waitForData(page, "water");
      await field.fill("/search/nothing");
      await field.press("Enter");
      await page.getByRole("alert").getByText("/search/nothing does not exist").waitFor();
    },
  },
  {
    title: "shows changes made by other clients without a reload",
    async run(context) {
      const { page, zk } = context;
      await zk.create("/live");
      await visit(context, "tree/live");
      await page.getByRole("heading", { name: "live" }).waitFor();
      await zk.create("/live/one", "1");
      await getTreeRow(page, "live").click();
      await getTreeRow(page, "one").click();
      await waitForData(page, "1");
      await zk.set("/live/one", "2");
      await waitForData(page, "2");
      await zk.create("/live/two");
      await getTreeRow(page, "two").waitFor();
      await zk.delete("/live/two");
      await getTreeRow(page, "two").waitFor({ state: "detached" });
    },
  },
  {
    title: `renders only the visible rows of a znode with ${childCount} children`,
    async run(context) {
      const { page, zk } = context;
      await zk.create("/many");
      for (let offset = 0; offset < childCount; offset += 1000)
        await zk.multi(
          Array.from({ length: 1000 }, (_, i) => ({
            create: `/many/n${String(offset + i).padStart(6, "0")}`,
          })),
        );
      await visit(context);
      await getTreeRow(page, "many").click();
      await getTreeRow(page, "n000000").waitFor();
      equal(await getTreeRow(page, "n000000").getAttribute("aria-setsize"), String(childCount));
      ok((await page.getByRole("treeitem").count()) < maxRenderedRows);
      await page.getByRole("combobox", { name: "Path" }).fill("/many/n099999");
      await page.keyboard.press("Enter");
      await getTreeRow(page, "n099999").waitFor();
      ok((await page.getByRole("treeitem").count()) < maxRenderedRows);
    },
  },
  {
    title: "fetches a parent's children only once while autocompleting a path",
    async run(context) {
      const { page, zk } = context;
      await zk.create("/folder/letter", "", { parents: true });
      const listOpCodes: readonly number[] = [OpCode.getChildren, OpCode.getChildren2];
      let requestCount = 0;
      page.on("websocket", (socket) =>
        socket.on("framesent", ({ payload }) => {
          const isRequest = payload instanceof Buffer && payload.includes("/folder");
          if (isRequest && listOpCodes.includes(payload.readInt32BE(4))) requestCount += 1;
        }),
      );
      await visit(context);
      const field = page.getByRole("combobox", { name: "Path" });
      await field.fill("/folder/");
      await page.getByRole("option", { name: "/folder/letter" }).waitFor();
      equal(requestCount, 1);
      await field.pressSequentially("lette");
      await zk.create("/folder/lettuce");
      await page.getByRole("option", { name: "/folder/letter" }).waitFor();
      equal(requestCount, 1);
    },
  },
  {
    title: "distinguishes znode names that differ only in whitespace",
    async run(context) {
      const { page, zk } = context;
      const names = ["a b", "a  b", "a b ", "a\u00a0b"];
      for (const name of names) await zk.create(`/alike/${name}`, "", { parents: true });
      await visit(context, "tree/alike/a%20b");
      const rows = page.getByRole("treeitem", { name: /^(alike|a.*b)/ });
      const labels = await pollUntil(
        () => rows.allInnerTexts(),
        (texts) => texts.length > names.length,
      );
      equal(new Set(labels).size, names.length + 1, labels.join());
    },
  },
  {
    title: "escapes HTML and bidirectional control characters in znode names",
    async run(context) {
      const { page, zk } = context;
      const name = '<img src="x" onerror="document.title=1">';
      await zk.create(`/odd/${name}`, "<script>document.title=2</script>", { parents: true });
      await zk.create("/odd/gpj\u202eexe.txt");
      await visit(context, `tree/odd/${encodeURIComponent(name)}`);
      await getTreeRow(page, name).waitFor();
      await waitForData(page, "<script>document.title=2</script>");
      await getTreeRow(page, "gpj\\u202eexe.txt").waitFor();
      equal(await page.locator("img").count(), 0);
      ok((await page.title()).endsWith("Zabra"), "the document title must not change");
    },
  },
];
