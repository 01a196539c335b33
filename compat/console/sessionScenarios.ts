import { equal, ok } from "node:assert/strict";
import { connect, type ZooKeeper } from "../../src/client/node/nodeClient.ts";
import { formatHex } from "../../protocol/longs.ts";
import { press, staysQuick } from "./readers.ts";
import { until, visit, type Scenario } from "./scenario.ts";

const sessionCount = 5000;
/** Number of connections to open concurrently. */
const atOnce = 50;

export const sessionScenarios: readonly Scenario[] = [
  {
    title: "5,000 sessions are one quick table, and each can be found",
    async run(stage) {
      const { page, server } = stage;
      const clients: ZooKeeper[] = [];
      while (clients.length < sessionCount) {
        const next = Array.from({ length: atOnce }, () => connect(`127.0.0.1:${server.port}`));
        clients.push(...(await Promise.all(next)));
      }
      const table = page.getByRole("table", { name: "Sessions" });
      await visit(stage, "configuration");
      await staysQuick(page, "5,000 sessions", async () => {
        await press(page, page.getByRole("link", { name: "Sessions" }));
        // The header, the page's own session and the scenario's client add three rows.
        await until(
          async () => Number(await table.getAttribute("aria-rowcount")),
          (rows) => rows >= sessionCount + 3,
        );
        await press(page, table.getByRole("button", { name: "Requests" }));
        await table.getByRole("columnheader", { name: "Requests" }).getByText("↓").waitFor();
      });
      const inDocument = await table.getByRole("row").count();
      ok(inDocument < 100, `${inDocument} rows are in the document`);
      const id = formatHex(clients[700].session.id);
      await page.getByRole("searchbox", { name: "Filter" }).fill(id);
      await table.getByRole("link", { name: id }).click();
      const timeline = page.getByRole("list", { name: "Timeline" });
      // The server has recorded the session's creation only if another console page was open recently.
      await timeline.getByText(/^\s*(session created|connected)\s*$/).waitFor();
      equal(await table.getByRole("row").count(), 2);
      await clients[700].close();
      await timeline.getByText("session closed").waitFor();
      await Promise.all(clients.map((client) => client.close()));
    },
  },
];
