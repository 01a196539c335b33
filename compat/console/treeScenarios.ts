import { deepEqual, equal, ok } from "node:assert/strict";
import type { Locator } from "playwright-core";
import { OpCode } from "../../protocol/opcodes.ts";
import { rowOf, until, untilData, visit, type Scenario } from "./scenario.ts";

const childrenCount = 100_000;
const rowsMax = 100;

const hasFocus = (row: Locator): Promise<boolean> =>
  row.evaluate((element) => element === element.ownerDocument.activeElement);

export const treeScenarios: readonly Scenario[] = [
  {
    title: "a click opens a znode and shows its data, and the address leads back to it",
    async run(stage) {
      const { page, zk } = stage;
      await zk.create("/shop/orders/first", "paid", { parents: true });
      await visit(stage);
      await rowOf(page, "shop").click();
      await rowOf(page, "orders").click();
      await rowOf(page, "first").click();
      await untilData(page, "paid");
      ok(page.url().endsWith("#/tree/shop/orders/first"), page.url());
      await page.reload();
      await untilData(page, "paid");
      equal(await rowOf(page, "first").getAttribute("aria-selected"), "true");
      await page.goBack();
      equal(await rowOf(page, "orders").getAttribute("aria-selected"), "true");
    },
  },
  {
    title: "the keys of a tree move through it",
    async run(stage) {
      const { page, zk } = stage;
      for (const name of ["apple", "banana", "cherry"])
        await zk.create(`/fruit/${name}/x`, "", { parents: true });
      await visit(stage, "tree/fruit");
      const fruit = rowOf(page, "fruit");
      await until(
        () => fruit.getAttribute("aria-expanded"),
        (value) => value === "false",
      );
      await fruit.focus();
      await page.keyboard.press("ArrowRight");
      await rowOf(page, "apple").waitFor();
      equal(await fruit.getAttribute("aria-expanded"), "true");
      for (const [key, name] of [
        ["ArrowRight", "apple"],
        ["ArrowDown", "banana"],
        ["c", "cherry"],
        ["ArrowUp", "banana"],
        ["ArrowLeft", "fruit"],
        ["Home", "/"],
      ] as const) {
        await page.keyboard.press(key);
        await until(() => hasFocus(rowOf(page, name)), Boolean);
      }
      const row = rowOf(page, "banana");
      const told = ["aria-level", "aria-posinset", "aria-setsize"].map((name) => row.getAttribute(name));
      deepEqual(await Promise.all(told), ["3", "2", "3"]);
    },
  },
  {
    title: "a path is completed step by step, and leads to its znode",
    async run(stage) {
      const { page, zk } = stage;
      await zk.create("/search/deep/well", "water", { parents: true });
      await visit(stage);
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
      await untilData(page, "water");
      await field.fill("/search/nothing");
      await field.press("Enter");
      await page.getByRole("alert").getByText("/search/nothing does not exist").waitFor();
    },
  },
  {
    title: "what others create, change and delete shows by itself",
    async run(stage) {
      const { page, zk } = stage;
      await zk.create("/live");
      await visit(stage, "tree/live");
      await page.getByRole("heading", { name: "live" }).waitFor();
      await zk.create("/live/one", "1");
      await rowOf(page, "live").click();
      await rowOf(page, "one").click();
      await untilData(page, "1");
      await zk.set("/live/one", "2");
      await untilData(page, "2");
      await zk.create("/live/two");
      await rowOf(page, "two").waitFor();
      await zk.delete("/live/two");
      await rowOf(page, "two").waitFor({ state: "detached" });
    },
  },
  {
    title: `${childrenCount} children are one level, of which the rows on the screen are in the document`,
    async run(stage) {
      const { page, zk } = stage;
      await zk.create("/many");
      for (let next = 0; next < childrenCount; next += 1000)
        await zk.multi(
          Array.from({ length: 1000 }, (_, i) => ({ create: `/many/n${String(next + i).padStart(6, "0")}` })),
        );
      await visit(stage);
      await rowOf(page, "many").click();
      await rowOf(page, "n000000").waitFor();
      equal(await rowOf(page, "n000000").getAttribute("aria-setsize"), String(childrenCount));
      ok((await page.getByRole("treeitem").count()) < rowsMax);
      await page.getByRole("combobox", { name: "Path" }).fill("/many/n099999");
      await page.keyboard.press("Enter");
      await rowOf(page, "n099999").waitFor();
      ok((await page.getByRole("treeitem").count()) < rowsMax);
    },
  },
  {
    title: "the search reads the names of a folder once",
    async run(stage) {
      const { page, zk } = stage;
      await zk.create("/folder/letter", "", { parents: true });
      const listing: readonly number[] = [OpCode.getChildren, OpCode.getChildren2];
      let sent = 0;
      page.on("websocket", (socket) =>
        socket.on("framesent", ({ payload }) => {
          const isRequest = payload instanceof Buffer && payload.includes("/folder");
          if (isRequest && listing.includes(payload.readInt32BE(4))) sent += 1;
        }),
      );
      await visit(stage);
      const field = page.getByRole("combobox", { name: "Path" });
      await field.fill("/folder/");
      await page.getByRole("option", { name: "/folder/letter" }).waitFor();
      equal(sent, 1);
      await field.pressSequentially("lette");
      await zk.create("/folder/lettuce");
      await page.getByRole("option", { name: "/folder/letter" }).waitFor();
      equal(sent, 1);
    },
  },
  {
    title: "names that differ look different",
    async run(stage) {
      const { page, zk } = stage;
      const names = ["a b", "a  b", "a b ", "a\u00a0b"];
      for (const name of names) await zk.create(`/alike/${name}`, "", { parents: true });
      await visit(stage, "tree/alike/a%20b");
      const rows = page.getByRole("treeitem", { name: /^(alike|a.*b)/ });
      const seen = await until(
        () => rows.allInnerTexts(),
        (texts) => texts.length > names.length,
      );
      equal(new Set(seen).size, names.length + 1, seen.join());
    },
  },
  {
    title: "names stay text, whatever is in them",
    async run(stage) {
      const { page, zk } = stage;
      const name = '<img src="x" onerror="document.title=1">';
      await zk.create(`/odd/${name}`, "<script>document.title=2</script>", { parents: true });
      await zk.create("/odd/gpj\u202eexe.txt");
      await visit(stage, `tree/odd/${encodeURIComponent(name)}`);
      await rowOf(page, name).waitFor();
      await untilData(page, "<script>document.title=2</script>");
      await rowOf(page, "gpj\\u202eexe.txt").waitFor();
      equal(await page.locator("img").count(), 0);
      ok((await page.title()).endsWith("Zabra"), "the document has kept its title");
    },
  },
];
