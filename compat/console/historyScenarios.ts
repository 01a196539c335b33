import { equal, ok } from "node:assert/strict";
import process from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import type { Locator, Page } from "playwright-core";
import { formatHex } from "../../protocol/longs.ts";
import type { ZooKeeper } from "../../src/client/node/nodeClient.ts";
import { fitsEveryReader, press, staysQuick, tabTo, typeInto } from "./readers.ts";
import { until, visit, type Scenario } from "./scenario.ts";
import { StartedEnsemble } from "./startedEnsemble.ts";

const linkOf = (within: Page | Locator, name: string): Locator =>
  within.getByRole("link", { name, exact: true });
const logOf = (page: Page): Locator => page.getByRole("log", { name: "Transactions" });

/** Opens a URL with a full page load, so that no earlier state remains. */
async function openFresh(page: Page, url: string): Promise<void> {
  await page.goto("about:blank");
  await page.goto(url);
}

/** Returns the value that a chart's legend shows for a series. */
function legendOf(page: Page, chart: string, line: string): Promise<string> {
  const figure = page.getByRole("figure").filter({ has: page.getByRole("heading", { name: chart }) });
  return figure.locator("dl > div").filter({ hasText: line }).getByRole("definition").innerText();
}

/** Writes to a znode at the given rate for `forMs`. Resolves with the achieved rate. */
async function keepWriting(zk: ZooKeeper, path: string, perSecond: number, forMs: number): Promise<number> {
  const startMs = Date.now();
  const writes: Promise<unknown>[] = [];
  for (let ms = 0; ms < forMs; ms = Date.now() - startMs) {
    while (writes.length < (ms * perSecond) / 1000) writes.push(zk.set(path, "x"));
    await sleep(10);
  }
  await Promise.all(writes);
  return Math.round((1000 * writes.length) / (Date.now() - startMs));
}

/** The activity of a follower's client before any page was opened. */
interface Before {
  readonly session: string;
  readonly zxid: string;
  /** A time at which the client was writing, in the format used in console URLs. */
  readonly moment: string;
}

/** Checks that another follower's page shows the client along with its watch, write and load. */
async function seeAllMembers(page: Page, ensemble: StartedEnsemble, before: Before): Promise<void> {
  const [near, far] = ensemble.followers;
  await openFresh(page, `${near.url}#/sessions`);
  const row = page.getByRole("row").filter({ hasText: before.session });
  await row.getByText(`on member ${far.id}`).waitFor();
  await row.getByText(/^127\.0\.0\.1:\d+$/).waitFor();
  await press(page, linkOf(row, before.session));
  await page.getByRole("complementary").getByText(`on member ${far.id}`).waitFor();
  await fitsEveryReader(page, "a session of another member");
  await page.goto(`${near.url}#/tree/app`);
  await linkOf(page, before.session).waitFor();
  await page.goto(`${near.url}#/charts/all/5m/${before.moment}`);
  await until(
    () => legendOf(page, "Writes per second", `member ${far.id}`),
    (text) => Number(text) > 0,
  );
  await openFresh(page, `${near.url}#/ensemble/${before.zxid}`);
  await page.getByText(`A client asks member ${far.id} to create /app.`).waitFor();
  await press(page, page.getByRole("button", { name: "Next step" }));
  await fitsEveryReader(page, "an earlier write on the stage");
}

/**
 * Suspends and then kills the leader, and checks that a link to the resulting election also replays on the
 * other member.
 */
async function followElection(page: Page, ensemble: StartedEnsemble): Promise<void> {
  const { leader, followers } = ensemble;
  const [near, far] = followers;
  await page.goto(`${near.url}#/transactions`);
  await logOf(page).getByText("/app").first().waitFor();
  process.kill(leader.process, "SIGSTOP");
  try {
    await page.getByText(`No data from member ${leader.id}: no response since`).waitFor();
  } finally {
    process.kill(leader.process, "SIGKILL");
  }
  await page.getByText("2 of 3 members are in the ensemble.").waitFor();
  const role = logOf(page)
    .locator("div > div")
    .filter({ hasText: new RegExp(`^[^m]*member ${near.id} is \\w+, epoch 2$`) });
  await press(page, linkOf(role.last(), "election"));
  const { hash } = new URL(page.url());
  await openFresh(page, `${far.url}${hash}`);
  await page.getByText(`loses contact with the leader, member ${leader.id},`).waitFor();
  ok((await linkOf(page, "Permalink").getAttribute("href"))?.startsWith(`#/ensemble/election/${near.id}/`));
  process.kill(near.process, "SIGKILL");
  await openFresh(page, `${far.url}${hash}`);
  await page
    .getByText(`Member ${near.id} has not reported this election. Showing the view of member ${far.id}.`)
    .waitFor();
}

export const historyScenarios: readonly Scenario[] = [
  {
    title: "history: the keyboard leads to earlier writes and moments, and each view fits every reader",
    isLong: true,
    async run(stage) {
      const { page, zk } = stage;
      await zk.create("/earlier");
      await Promise.all(Array.from({ length: 250 }, (_, i) => zk.create(`/earlier/n${i}`)));
      const { stat } = await zk.get("/earlier/n100");
      await zk.delete("/earlier/n249");
      await visit(stage, "transactions");
      const log = logOf(page);
      await log.getByText("/earlier/n248").waitFor();
      await log.getByText("under /earlier").first().waitFor();
      await fitsEveryReader(page, "transactions");
      await press(page, linkOf(page, "Earlier"));
      await log.getByText("/earlier/n100").waitFor();
      equal(await log.getByText("/earlier/n248").count(), 0);
      await press(page, linkOf(page, "Later"));
      await log.getByText("/earlier/n200").waitFor();
      await typeInto(page, page.getByRole("textbox", { name: "Time" }), "2001-02-03 04:05");
      await page.keyboard.press("Enter");
      await log.getByText("No earlier transactions in this member's log.").waitFor();
      await press(page, linkOf(page, "Charts at this time"));
      await page
        .getByRole("table", { name: "Metrics" })
        .getByRole("row", { name: /^0( –)+$/ })
        .waitFor();
      await page.getByText("reset on restart: the server started at").waitFor();
      await typeInto(page, page.getByRole("textbox", { name: "Time" }), " ");
      await page.keyboard.press("Enter");
      await press(page, page.getByRole("combobox", { name: "Range" }), "ArrowDown");
      await page.waitForURL(/#\/charts\/all\/1h$/);
      await fitsEveryReader(page, "charts");
      await press(page, linkOf(page, "Configuration"));
      await page.getByRole("rowheader", { name: "tickTime", exact: true }).waitFor();
      await typeInto(page, page.getByRole("searchbox", { name: "Filter" }), "port");
      await tabTo(page, page.getByRole("group", { name: "Configuration" }));
      await fitsEveryReader(page, "the configuration");
      await visit(stage, `ensemble/${formatHex(stat.czxid)}`);
      await page.getByText(/is create \/earlier\/n100, at .* It cannot be replayed/).waitFor();
      await visit(stage, "ensemble/0x7fff0000");
      await page.getByText("Transaction 0x7fff0000 cannot be shown: no reachable member has").waitFor();
    },
  },
  {
    title: "history: one page has all members, and in an outage what happened before it",
    isLong: true,
    async run({ page }) {
      const ensemble = await StartedEnsemble.start();
      const [near, far] = ensemble.followers;
      const zk = await ensemble.connect(far);
      try {
        await zk.create("/app");
        await zk.create("/load");
        const zxid = formatHex((await zk.get("/app")).stat.czxid);
        zk.watch("/app");
        await keepWriting(zk, "/load", 15, 2000);
        const moment = new Date(Date.now() - 1000).toISOString();
        await seeAllMembers(page, ensemble, { session: formatHex(zk.session.id), zxid, moment });
        await followElection(page, ensemble);
        await openFresh(page, `${far.url}#/charts/all/5m/${moment}`);
        await page.getByText("1 of 3 members; a quorum needs 2").waitFor();
        await page.getByText(`No data from member ${near.id}`).waitFor();
        await until(
          () => legendOf(page, "Writes per second", `member ${far.id}`),
          (text) => Number(text) > 0,
        );
        equal(await legendOf(page, "Writes per second", `member ${near.id}`), "–");
        await fitsEveryReader(page, "charts in an outage");
        await press(page, linkOf(page, "Transactions at this time"));
        await logOf(page).getByText("/app", { exact: true }).waitFor();
      } finally {
        void zk.close();
        await ensemble.remove();
      }
    },
  },
  {
    title: "history: the page of a member that is cut off does not take that for an outage of all",
    async run({ page }) {
      const ensemble = await StartedEnsemble.start();
      try {
        const [near, far] = ensemble.followers;
        await page.goto(`${near.url}#/ensemble`);
        for (const { id } of [far, ensemble.leader]) {
          const line = [id, near.id].toSorted((a, b) => a - b).join("–");
          await page.getByRole("button", { name: `Disconnect ${line}` }).press("Enter");
        }
        await page.getByText(`cannot reach the leader, member ${ensemble.leader.id},`).waitFor();
        const roles = page.getByRole("table", { name: "Ensemble" }).locator(".badge");
        await until(
          () => roles.allInnerTexts(),
          (all) => all.toSorted().join() === "follower,leader,looking",
        );
        const zk = await ensemble.connect(far);
        try {
          await linkOf(page, "Sessions").click();
          await linkOf(page, formatHex(zk.session.id)).waitFor();
        } finally {
          await zk.close();
        }
      } finally {
        await ensemble.remove();
      }
    },
  },
  {
    title: "history: 2,000 writes a second leave transactions, stage and charts quick",
    async run(stage) {
      const { page, zk } = stage;
      await zk.create("/busy");
      await visit(stage, "transactions");
      await logOf(page).getByText("/busy").waitFor();
      await staysQuick(page, "2,000 writes a second", async () => {
        const writing = keepWriting(zk, "/busy", 2000, 3000);
        await logOf(page).getByText("transactions not sampled").nth(1).waitFor();
        await linkOf(page, "Ensemble").click();
        await page.getByRole("list", { name: "Steps" }).getByRole("button").first().waitFor();
        await linkOf(page, "Charts").click();
        await page.getByRole("heading", { name: "Requests per second" }).waitFor();
        process.stdout.write(`${await writing} writes a second were reached\n`);
      });
    },
  },
];
