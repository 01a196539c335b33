import { equal, ok } from "node:assert/strict";
import process from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import type { Locator, Page } from "playwright-core";
import { formatHex } from "../../../protocol/zxidAndHex.ts";
import type { ZooKeeper } from "../../../src/client/node/nodeClient.ts";
import { EnsembleProcess } from "./ensembleProcess.ts";
import { expectAccessible, expectNoLongTasks, focusAndPress, tabTo, typeInto } from "./pageChecks.ts";
import { pollUntil, visit, type Scenario } from "./scenario.ts";

const getLink = (scope: Page | Locator, name: string): Locator =>
  scope.getByRole("link", { name, exact: true });
const getTransactionLog = (page: Page): Locator => page.getByRole("log", { name: "Transactions" });

/** Opens a URL with a full page load, so that no earlier state remains. */
async function loadPage(page: Page, url: string): Promise<void> {
  await page.goto("about:blank");
  await page.goto(url);
}

/** Returns the value that a chart's legend shows for a series. */
function readLegendValue(page: Page, chartName: string, seriesName: string): Promise<string> {
  const figure = page.getByRole("figure").filter({ has: page.getByRole("heading", { name: chartName }) });
  return figure.locator("dl > div").filter({ hasText: seriesName }).getByRole("definition").innerText();
}

/** Writes to a znode at the given rate for `durationMs`. Resolves with the achieved rate. */
async function writeAtRate(
  zk: ZooKeeper,
  path: string,
  writesPerSecond: number,
  durationMs: number,
): Promise<number> {
  const startMs = Date.now();
  const writes: Promise<unknown>[] = [];
  for (let elapsedMs = 0; elapsedMs < durationMs; elapsedMs = Date.now() - startMs) {
    while (writes.length < (elapsedMs * writesPerSecond) / 1000) writes.push(zk.set(path, "x"));
    await sleep(10);
  }
  await Promise.all(writes);
  return Math.round((1000 * writes.length) / (Date.now() - startMs));
}

/** The session, write and timestamp of a client that used a follower before the console was opened. */
interface ClientActivity {
  readonly sessionId: string;
  readonly zxid: string;
  /** A time at which the client was writing, in the format used in console URLs. */
  readonly timestamp: string;
}

/**
 * Checks that one follower's console shows the session, watch, write and write rate of a client on the other
 * follower.
 */
async function checkRemoteActivity(
  page: Page,
  ensemble: EnsembleProcess,
  activity: ClientActivity,
): Promise<void> {
  const [localMember, remoteMember] = ensemble.followers;
  await loadPage(page, `${localMember.url}#/sessions`);
  const row = page.getByRole("row").filter({ hasText: activity.sessionId });
  await row.getByText(`on member ${remoteMember.id}`).waitFor();
  await row.getByText(/^127\.0\.0\.1:\d+$/).waitFor();
  await focusAndPress(page, getLink(row, activity.sessionId));
  await page.getByRole("complementary").getByText(`on member ${remoteMember.id}`).waitFor();
  await expectAccessible(page, "session on another member");
  await page.goto(`${localMember.url}#/tree/app`);
  await getLink(page, activity.sessionId).waitFor();
  await page.goto(`${localMember.url}#/charts/all/5m/${activity.timestamp}`);
  await pollUntil(
    () => readLegendValue(page, "Writes per second", `member ${remoteMember.id}`),
    (text) => Number(text) > 0,
  );
  await loadPage(page, `${localMember.url}#/ensemble/${activity.zxid}`);
  await page.getByText(`A client asks member ${remoteMember.id} to create /app.`).waitFor();
  await focusAndPress(page, page.getByRole("button", { name: "Next step" }));
  await expectAccessible(page, "replay of an earlier write");
}

/**
 * Suspends and then kills the leader. Checks that the election link from one follower's console also works in
 * the other follower's console.
 */
async function checkElectionReplay(page: Page, ensemble: EnsembleProcess): Promise<void> {
  const { leader, followers } = ensemble;
  const [localMember, remoteMember] = followers;
  await page.goto(`${localMember.url}#/transactions`);
  await getTransactionLog(page).getByText("/app").first().waitFor();
  process.kill(leader.pid, "SIGSTOP");
  try {
    await page.getByText(`No data from member ${leader.id}: no response since`).waitFor();
  } finally {
    process.kill(leader.pid, "SIGKILL");
  }
  await page.getByText("2 of 3 members are active.").waitFor();
  const roleChanges = getTransactionLog(page)
    .locator("div > div")
    .filter({ hasText: new RegExp(`^[^m]*member ${localMember.id} is \\w+, epoch 2$`) });
  await focusAndPress(page, getLink(roleChanges.last(), "election"));
  const { hash } = new URL(page.url());
  await loadPage(page, `${remoteMember.url}${hash}`);
  await page.getByText(`loses contact with the leader (member ${leader.id})`).waitFor();
  ok(
    (await getLink(page, "Permalink").getAttribute("href"))?.startsWith(
      `#/ensemble/election/${localMember.id}/`,
    ),
  );
  process.kill(localMember.pid, "SIGKILL");
  await loadPage(page, `${remoteMember.url}${hash}`);
  await page
    .getByText(
      `Member ${localMember.id} has not reported this election. Showing the election as reported by member ${remoteMember.id}.`,
    )
    .waitFor();
}

export const historyScenarios: readonly Scenario[] = [
  {
    title: "history: navigates to earlier transactions and charts with the keyboard",
    isLong: true,
    async run(context) {
      const { page, zk } = context;
      await zk.create("/earlier");
      await Promise.all(Array.from({ length: 250 }, (_, i) => zk.create(`/earlier/n${i}`)));
      const { stat } = await zk.get("/earlier/n100");
      await zk.delete("/earlier/n249");
      await visit(context, "transactions");
      const log = getTransactionLog(page);
      await log.getByText("/earlier/n248").waitFor();
      await log.getByText("under /earlier").first().waitFor();
      await expectAccessible(page, "transactions");
      await focusAndPress(page, getLink(page, "Earlier"));
      await log.getByText("/earlier/n100").waitFor();
      equal(await log.getByText("/earlier/n248").count(), 0);
      await focusAndPress(page, getLink(page, "Later"));
      await log.getByText("/earlier/n200").waitFor();
      await typeInto(page, page.getByRole("textbox", { name: "Time" }), "2001-02-03 04:05");
      await page.keyboard.press("Enter");
      await log.getByText("No earlier transactions in this server's log.").waitFor();
      await focusAndPress(page, getLink(page, "Charts at this time"));
      await page
        .getByRole("table", { name: "Metrics" })
        .getByRole("row", { name: /^0( –)+$/ })
        .waitFor();
      await page.getByText("reset on restart: the server started at").waitFor();
      await typeInto(page, page.getByRole("textbox", { name: "Time" }), " ");
      await page.keyboard.press("Enter");
      await focusAndPress(page, page.getByRole("combobox", { name: "Range" }), "ArrowDown");
      await page.waitForURL(/#\/charts\/all\/1h$/);
      await expectAccessible(page, "charts");
      await focusAndPress(page, getLink(page, "Configuration"));
      await page.getByRole("rowheader", { name: "tickTime", exact: true }).waitFor();
      await typeInto(page, page.getByRole("searchbox", { name: "Filter" }), "port");
      await tabTo(page, page.getByRole("group", { name: "Configuration" }));
      await expectAccessible(page, "configuration view");
      await visit(context, `ensemble/${formatHex(stat.czxid)}`);
      await page.getByText(/\(create \/earlier\/n100 at .*\) cannot be replayed/).waitFor();
      await visit(context, "ensemble/0x7fff0000");
      await page.getByText("Transaction 0x7fff0000 cannot be shown: the server has no record").waitFor();
    },
  },
  {
    title: "history: shows the past activity of all members, even after quorum is lost",
    isLong: true,
    async run({ page }) {
      const ensemble = await EnsembleProcess.start();
      const [localMember, remoteMember] = ensemble.followers;
      const zk = await ensemble.connect(remoteMember);
      try {
        await zk.create("/app");
        await zk.create("/load");
        const zxid = formatHex((await zk.get("/app")).stat.czxid);
        zk.watch("/app");
        await writeAtRate(zk, "/load", 15, 2000);
        const timestamp = new Date(Date.now() - 1000).toISOString();
        await checkRemoteActivity(page, ensemble, { sessionId: formatHex(zk.session.id), zxid, timestamp });
        await checkElectionReplay(page, ensemble);
        await loadPage(page, `${remoteMember.url}#/charts/all/5m/${timestamp}`);
        await page.getByText("1 of 3 members; a quorum needs 2").waitFor();
        await page.getByText(`No data from member ${localMember.id}`).waitFor();
        await pollUntil(
          () => readLegendValue(page, "Writes per second", `member ${remoteMember.id}`),
          (text) => Number(text) > 0,
        );
        equal(await readLegendValue(page, "Writes per second", `member ${localMember.id}`), "–");
        await expectAccessible(page, "charts during an outage");
        await focusAndPress(page, getLink(page, "Transactions at this time"));
        await getTransactionLog(page).getByText("/app", { exact: true }).waitFor();
      } finally {
        void zk.close();
        await ensemble.destroy();
      }
    },
  },
  {
    title: "history: shows the other members' roles in the console of a partitioned member",
    async run({ page }) {
      const ensemble = await EnsembleProcess.start();
      try {
        const [localMember, remoteMember] = ensemble.followers;
        await page.goto(`${localMember.url}#/ensemble`);
        for (const { id } of [remoteMember, ensemble.leader]) {
          const link = [id, localMember.id].toSorted((a, b) => a - b).join("–");
          await page.getByRole("button", { name: `Disconnect ${link}` }).press("Enter");
        }
        await page.getByText(`cannot reach the leader (member ${ensemble.leader.id})`).waitFor();
        const roleBadges = page.getByRole("table", { name: "Ensemble" }).locator(".badge");
        await pollUntil(
          () => roleBadges.allInnerTexts(),
          (texts) => texts.toSorted().join() === "follower,leader,looking",
        );
        const zk = await ensemble.connect(remoteMember);
        try {
          await getLink(page, "Sessions").click();
          await getLink(page, formatHex(zk.session.id)).waitFor();
        } finally {
          await zk.close();
        }
      } finally {
        await ensemble.destroy();
      }
    },
  },
  {
    title: "history: stays responsive at 2,000 writes per second",
    async run(context) {
      const { page, zk } = context;
      await zk.create("/busy");
      await visit(context, "transactions");
      await getTransactionLog(page).getByText("/busy").waitFor();
      // Playwright's queries run in the page, and computing the name of every link in the log is a long task.
      const navigation = page.getByRole("navigation", { name: "Views" });
      await expectNoLongTasks(page, "2,000 writes per second", async () => {
        const writeRate = writeAtRate(zk, "/busy", 2000, 3000);
        await getTransactionLog(page).getByText("transactions not sampled").nth(1).waitFor();
        await getLink(navigation, "Ensemble").click();
        await page.getByRole("list", { name: "Steps" }).getByRole("button").first().waitFor();
        await getLink(navigation, "Charts").click();
        await page.getByRole("heading", { name: "Requests per second" }).waitFor();
        process.stdout.write(`achieved ${await writeRate} writes per second\n`);
      });
    },
  },
];
