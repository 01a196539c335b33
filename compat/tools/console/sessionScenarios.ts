import { equal, ok } from "node:assert/strict";
import { formatHex } from "../../../protocol/zxidAndHex.ts";
import { connect, type ZooKeeper } from "../../../src/client/node/nodeClient.ts";
import { expectNoLongTasks, focusAndPress } from "./pageChecks.ts";
import { pollUntil, visit, type Scenario } from "./scenario.ts";

const sessionCount = 5000;
/** Number of connections to open concurrently. */
const concurrency = 50;

export const sessionScenarios: readonly Scenario[] = [
  {
    title: "stays responsive while listing 5,000 sessions",
    async run(context) {
      const { page, server } = context;
      const clients: ZooKeeper[] = [];
      while (clients.length < sessionCount) {
        const batch = Array.from({ length: concurrency }, () => connect(`127.0.0.1:${server.port}`));
        clients.push(...(await Promise.all(batch)));
      }
      const table = page.getByRole("table", { name: "Sessions" });
      await visit(context, "configuration");
      await expectNoLongTasks(page, "5,000 sessions", async () => {
        await focusAndPress(page, page.getByRole("link", { name: "Sessions" }));
        // The header, the page's own session and the scenario's client add three rows.
        await pollUntil(
          async () => Number(await table.getAttribute("aria-rowcount")),
          (rowCount) => rowCount >= sessionCount + 3,
        );
        await focusAndPress(page, table.getByRole("button", { name: "Requests" }));
        await table.getByRole("columnheader", { name: "Requests" }).getByText("↓").waitFor();
      });
      const renderedRowCount = await table.getByRole("row").count();
      ok(renderedRowCount < 100, `${renderedRowCount} rows are rendered`);
      const sessionId = formatHex(clients[700].session.id);
      await page.getByRole("searchbox", { name: "Filter" }).fill(sessionId);
      await table.getByRole("link", { name: sessionId }).click();
      const timeline = page.getByRole("list", { name: "Timeline" });
      // The timeline shows "session created" if a console page was open recently, and "connected" otherwise.
      await timeline.getByText(/^\s*(session created|connected)\s*$/).waitFor();
      equal(await table.getByRole("row").count(), 2);
      await clients[700].close();
      await timeline.getByText("session closed").waitFor();
      await Promise.all(clients.map((client) => client.close()));
    },
  },
];
