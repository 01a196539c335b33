import { equal, ok } from "node:assert/strict";
import type { Page } from "playwright-core";
import { formatHex } from "../../protocol/longs.ts";
import type { Scenario } from "./scenario.ts";
import { StartedEnsemble, type ShownMember } from "./startedEnsemble.ts";

/** Runs a test against a dedicated three-server ensemble. */
async function withEnsemble(test: (ensemble: StartedEnsemble) => Promise<void>): Promise<void> {
  const ensemble = await StartedEnsemble.start();
  try {
    await test(ensemble);
  } finally {
    await ensemble.remove();
  }
}

/** Returns a znode's czxid as reported by the given member. */
async function czxidAt(ensemble: StartedEnsemble, member: ShownMember, path: string): Promise<string> {
  const zk = await ensemble.connect(member);
  try {
    return formatHex((await zk.get(path)).stat.czxid);
  } finally {
    await zk.close();
  }
}

/** Steps through the replay animation and returns the caption of each step. */
async function sentencesOf(page: Page): Promise<readonly string[]> {
  const story = page.getByRole("region", { name: "Replay" });
  const steps = story.getByRole("list", { name: "Steps" }).getByRole("button");
  // `count` does not wait for the steps to be rendered.
  await steps.first().waitFor();
  const sentences: string[] = [];
  for (let i = 0; i < (await steps.count()); i++) {
    await steps.nth(i).click();
    sentences.push(await story.getByRole("paragraph").first().innerText());
  }
  return sentences;
}

export const ensembleScenarios: readonly Scenario[] = [
  {
    title: "a write passes through the ensemble, with the zxid that all members know",
    run: ({ page }) =>
      withEnsemble(async (ensemble) => {
        const [near] = ensemble.followers;
        await page.goto(`${near.url}#/transactions`);
        // The server sends its role first, and streams transactions from then on.
        await page.getByRole("banner").getByText("follower").waitFor();
        const zk = await ensemble.connect(near);
        const log = page.getByRole("log", { name: "Transactions" });
        await log.getByText("createSession").first().waitFor();
        await zk.create("/written", "1");
        const zxid = formatHex((await zk.get("/written")).stat.czxid);
        const link = log.getByRole("link", { name: zxid });
        await link.waitFor();
        for (const member of ensemble.members) equal(await czxidAt(ensemble, member, "/written"), zxid);
        await link.click();
        const sentences = await sentencesOf(page);
        const leader = ensemble.leader.id;
        equal(sentences[0], `A client asks member ${near.id} to create /written.`);
        ok(sentences[1].endsWith(`forwards the request to member ${leader}.`), sentences[1]);
        ok(sentences.some((sentence) => sentence.includes(zxid)));
        ok(
          sentences.some((sentence) => sentence.endsWith("2 of 3, a quorum.")),
          sentences.join("\n"),
        );
        await page.getByText(formatHex(zk.session.id), { exact: true }).waitFor();
        await zk.close();
      }),
  },
  {
    title: "the members vote when their leader is stopped",
    run: ({ page }) =>
      withEnsemble(async (ensemble) => {
        const [near] = ensemble.followers;
        const former = ensemble.leader;
        await page.goto(`${near.url}#/ensemble`);
        const table = page.getByRole("table", { name: "Ensemble" });
        const rowOf = ({ id }: ShownMember, role: string) =>
          table
            .getByRole("row")
            .filter({ has: page.getByRole("rowheader", { name: String(id) }), hasText: role });
        await rowOf(former, "leader").waitFor();
        ensemble.stop(former);
        await ensemble.until(["follower", "gone", "leader"]);
        await rowOf(ensemble.leader, "leader").waitFor();
        await page.getByText(`loses contact with the leader, member ${former.id},`).waitFor();
        const sentences = (await sentencesOf(page)).join("\n");
        ok(sentences.includes(`vote for member ${ensemble.leader.id}. 2 of 3 is a quorum`), sentences);
        ok(sentences.includes(`Member ${ensemble.leader.id} leads epoch 2.`), sentences);
        await page.getByRole("link", { name: "Charts" }).click();
        // Expect two elections: the one at startup and this one.
        await page.getByText("Leader elections").getByRole("link").nth(1).waitFor();
        await page.getByRole("figure").first().locator(".chart-election").nth(1).waitFor();
      }),
  },
  {
    title: "the status bar reports an outage without moving the page, also on a page opened during it",
    run: ({ page }) =>
      withEnsemble(async (ensemble) => {
        const [near, other] = ensemble.followers;
        await page.goto(`${near.url}#/ensemble`);
        await page.getByText(`Member ${ensemble.leader.id} leads epoch 1.`).waitFor();
        equal(await page.getByRole("button", { name: "Autoplay" }).getAttribute("aria-pressed"), "true");
        const table = page.getByRole("table", { name: "Ensemble" });
        const healthyTop = (await table.boundingBox())?.y;
        ensemble.stop(ensemble.leader);
        ensemble.stop(other);
        const outage = "reaches 1 of 3 members; a quorum needs 2, so it cannot accept writes.";
        await page.getByText(outage).waitFor();
        equal((await table.boundingBox())?.y, healthyTop);
        await page.goto("about:blank");
        await page.goto(`${near.url}#/configuration`);
        await page.getByText(outage).waitFor();
        await page.getByRole("rowheader", { name: "tickTime", exact: true }).waitFor();
      }),
  },
];
