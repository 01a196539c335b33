import { doesNotMatch, equal, ok } from "node:assert/strict";
import { formatHex } from "../../../protocol/zxidAndHex.ts";
import { connect, type ZooKeeper } from "../../../src/client/node/nodeClient.ts";
import { CreateFlags, RawClient } from "../../../test/harness/rawClient.ts";
import { expectNoLongTasks, focusAndPress } from "./pageChecks.ts";
import { pollUntil, visit, type Scenario } from "./scenario.ts";

const sessionCount = 5000;
/** Number of connections to open concurrently. */
const concurrency = 50;

export const sessionScenarios: readonly Scenario[] = [
  {
    title: "explains a session that expired before the console was opened",
    async run(context) {
      const { page, server, zk } = context;
      const client = await RawClient.openSession(server.port, 1);
      const address = `127.0.0.1:${client.socket.localPort}`;
      await client.create("/owned", "", CreateFlags.ephemeral);
      client.close();
      await pollUntil(
        () => zk.exists("/owned"),
        (stat) => stat === null,
      );
      await visit(context, "sessions");
      await page.getByRole("searchbox", { name: "Filter" }).fill(address);
      const endedList = page.getByRole("region", { name: "Recently ended" });
      await endedList.getByRole("link", { name: formatHex(client.sessionId) }).click();
      const panel = page.getByRole("complementary");
      for (const text of [address, "(expired)", "closed by the client", "Last activity"])
        await panel.getByText(text).first().waitFor();
      doesNotMatch(await page.getByRole("main").innerText(), /member|leader/i);
    },
  },
  {
    title: "does not mention members on a standalone server",
    async run(context) {
      const { page, server } = context;
      const client = await RawClient.openSession(server.port, 10_000);
      client.close();
      const textByRoute = {
        [`sessions/${formatHex(client.sessionId)}`]: "Timeline",
        "transactions/0x0": "No earlier transactions",
        "ensemble/0xffffff": "cannot be shown",
        charts: "In the 1-hour range",
      };
      for (const [route, text] of Object.entries(textByRoute)) {
        await visit(context, route);
        await page.getByText(text).first().waitFor();
        doesNotMatch(await page.getByRole("main").innerText(), /member|leader/i);
      }
    },
  },
  {
    title: "filters sessions by an ID in any format, and settings by a property name",
    async run(context) {
      const { page, zk } = context;
      const { id } = zk.session;
      const filter = page.getByRole("searchbox", { name: "Filter" });
      for (const text of [formatHex(id).toUpperCase(), String(id)]) {
        await visit(context, "sessions");
        await filter.fill(text);
        await page.getByText(/^1 of \d+ sessions/).waitFor();
        await page.getByRole("link", { name: formatHex(id) }).waitFor();
      }
      await visit(context, "configuration");
      await filter.fill("no such setting");
      await page.getByText("No settings match").waitFor();
      await filter.fill("zookeeper.snapCount");
      await page.getByRole("rowheader", { name: "snapCount", exact: true }).waitFor();
    },
  },
  {
    title: "gives the ended sessions the height that the open sessions leave",
    async run(context) {
      const { page, server } = context;
      for (let i = 0; i < 30; i++) await (await server.connect()).close();
      await page.setViewportSize({ width: 1280, height: 1200 });
      await visit(context, "sessions");
      const box = await page.getByRole("region", { name: "Recently ended" }).boundingBox();
      ok(box !== null && box.height > 500, `${box?.height} pixels`);
    },
  },
  {
    title: "lists the largest subtrees",
    async run(context) {
      const { page, zk } = context;
      await zk.create("/sized");
      await zk.create("/sized/small", "x");
      await zk.create("/sized/large", "x".repeat(20_000));
      await visit(context, "tree/sized");
      await page.getByRole("button", { name: "Sizes…" }).click();
      const rows = page.getByRole("table", { name: "Largest subtrees" }).getByRole("row");
      await rows.nth(3).waitFor();
      const texts = (await rows.allInnerTexts()).map((text) => text.replace(/\s+/g, " ").trim());
      equal(texts.slice(1).join("; "), "/sized 3 20 KB; /sized/large 1 20 KB; /sized/small 1 13 bytes");
    },
  },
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
