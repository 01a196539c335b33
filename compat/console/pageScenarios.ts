import { ok } from "node:assert/strict";
import { gzipSync } from "node:zlib";
import { rowOf, until, visit, type Scenario } from "./scenario.ts";

const bytesMax = 120_000;
const firstPaintMs = 300;
const levelMs = 200;

export const pageScenarios: readonly Scenario[] = [
  {
    title: "the whole page has under 120 KB compressed, and asks nobody else",
    async run(stage) {
      const { page, server } = stage;
      const sizes: Promise<number>[] = [];
      const others: string[] = [];
      page.on("response", (response) => {
        if (!response.url().startsWith(server.url)) others.push(response.url());
        else sizes.push(response.body().then((body) => gzipSync(body).length));
      });
      await visit(stage);
      await rowOf(page, "zookeeper").waitFor();
      const bytes = (await Promise.all(sizes)).reduce((sum, size) => sum + size, 0);
      ok(sizes.length >= 4, `${sizes.length} files`);
      ok(bytes < bytesMax, `${bytes} bytes`);
      ok(others.length === 0, others.join(" "));
    },
  },
  {
    title: "the first paint and a level of 1,000 take moments",
    async run(stage) {
      const { page, zk } = stage;
      await zk.create("/thousand");
      await zk.multi(
        Array.from({ length: 1000 }, (_, i) => ({ create: `/thousand/k${String(i).padStart(4, "0")}` })),
      );
      await visit(stage);
      await rowOf(page, "thousand").waitFor();
      const paintMs = await page.evaluate(
        () => performance.getEntriesByName("first-contentful-paint")[0]?.startTime,
      );
      const openMs = await rowOf(page, "thousand").evaluate(async (row) => {
        const { ownerDocument: document } = row;
        const start = performance.now();
        row.querySelector(".tree-arrow").click();
        while (document.querySelector('[title="/thousand/k0000"]') === null)
          await new Promise((resolve) => document.defaultView.requestAnimationFrame(resolve));
        return performance.now() - start;
      });
      process.stdout.write(
        `first paint ${Math.round(paintMs)} ms, level of 1,000 ${Math.round(openMs)} ms\n`,
      );
      // Allow a wide margin, because a busy machine can be much slower. A real regression is slower still.
      ok(paintMs < firstPaintMs * 5, `the first paint takes ${paintMs} ms`);
      ok(openMs < levelMs * 5, `a level of 1,000 takes ${openMs} ms`);
    },
  },
  {
    title: "on a narrow page all views are in sight, and so is what is beside the tree",
    async run(stage) {
      const { page } = stage;
      await page.setViewportSize({ width: 390, height: 844 });
      await visit(stage, "tree/zookeeper");
      await page.getByRole("button", { name: "New child" }).waitFor();
      for (const element of [
        ...(await page.getByRole("link").all()),
        ...(await page.getByRole("button").all()),
      ]) {
        const box = await element.boundingBox();
        ok(box !== null && box.x >= 0 && box.x + box.width <= 390, await element.innerText());
      }
    },
  },
  {
    title: "text of twice the size has room",
    async run(stage) {
      const { page } = stage;
      await visit(stage);
      await rowOf(page, "zookeeper").waitFor();
      await page.locator("html").evaluate((html) => (html.style.fontSize = "200%"));
      // Only the visible rows are rendered, so compare the first two.
      const rows = page.getByRole("treeitem");
      const top = async (index: number): Promise<number> => (await rows.nth(index).boundingBox())?.y ?? 0;
      // The font size is 28 pixels at this scale.
      await until(
        async () => (await top(1)) - (await top(0)),
        (between) => between > 28 * 1.5,
      );
    },
  },
];
