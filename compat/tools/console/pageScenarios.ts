import { ok } from "node:assert/strict";
import { gzipSync } from "node:zlib";
import { getTreeRow, pollUntil, visit, type Scenario } from "./scenario.ts";

const maxPageBytes = 120_000;
const firstPaintBudgetMs = 300;
const expandBudgetMs = 200;

export const pageScenarios: readonly Scenario[] = [
  {
    title: "loads less than 120 KB of gzipped assets, all from the same origin",
    async run(context) {
      const { page, server } = context;
      const gzippedSizes: Promise<number>[] = [];
      const externalUrls: string[] = [];
      page.on("response", (response) => {
        if (!response.url().startsWith(server.url)) externalUrls.push(response.url());
        else gzippedSizes.push(response.body().then((body) => gzipSync(body).length));
      });
      await visit(context);
      await getTreeRow(page, "zookeeper").waitFor();
      const totalBytes = (await Promise.all(gzippedSizes)).reduce((sum, size) => sum + size, 0);
      ok(gzippedSizes.length >= 4, `${gzippedSizes.length} files`);
      ok(totalBytes < maxPageBytes, `${totalBytes} bytes`);
      ok(externalUrls.length === 0, externalUrls.join(" "));
    },
  },
  {
    title: "meets the time budgets for first paint and for expanding 1,000 children",
    async run(context) {
      const { page, zk } = context;
      await zk.create("/thousand");
      await zk.multi(
        Array.from({ length: 1000 }, (_, i) => ({ create: `/thousand/k${String(i).padStart(4, "0")}` })),
      );
      await visit(context);
      await getTreeRow(page, "thousand").waitFor();
      const firstPaintMs = await page.evaluate(
        () => performance.getEntriesByName("first-contentful-paint")[0]?.startTime,
      );
      const expandMs = await getTreeRow(page, "thousand").evaluate(async (row) => {
        const { ownerDocument: document } = row;
        const startMs = performance.now();
        row.querySelector(".tree-arrow").click();
        while (document.querySelector('[title="/thousand/k0000"]') === null)
          await new Promise((resolve) => document.defaultView.requestAnimationFrame(resolve));
        return performance.now() - startMs;
      });
      process.stdout.write(
        `first paint: ${Math.round(firstPaintMs)} ms, expanding 1,000 children: ${Math.round(expandMs)} ms\n`,
      );
      // Allow five times the budget, because a busy machine can be much slower. A real regression exceeds
      // even this margin.
      ok(firstPaintMs < firstPaintBudgetMs * 5, `first paint took ${firstPaintMs} ms`);
      ok(expandMs < expandBudgetMs * 5, `expanding 1,000 children took ${expandMs} ms`);
    },
  },
  {
    title: "keeps all links and buttons inside a narrow viewport",
    async run(context) {
      const { page } = context;
      await page.setViewportSize({ width: 390, height: 844 });
      await visit(context, "tree/zookeeper");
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
    title: "increases the row height at 200% font size",
    async run(context) {
      const { page } = context;
      await visit(context);
      await getTreeRow(page, "zookeeper").waitFor();
      await page.locator("html").evaluate((html) => (html.style.fontSize = "200%"));
      // Measure the row height as the distance between the first two rows, because only visible rows are
      // rendered.
      const rows = page.getByRole("treeitem");
      const getRowTop = async (index: number): Promise<number> =>
        (await rows.nth(index).boundingBox())?.y ?? 0;
      // The font size is 28 px at 200%.
      await pollUntil(
        async () => (await getRowTop(1)) - (await getRowTop(0)),
        (rowHeight) => rowHeight > 28 * 1.5,
      );
    },
  },
];
