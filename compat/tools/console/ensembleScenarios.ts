import { equal, ok } from "node:assert/strict";
import type { Page } from "playwright-core";
import { formatHex } from "../../../protocol/zxidAndHex.ts";
import { TestEnsemble } from "../../../test/ensemble/testEnsemble.ts";
import { EnsembleProcess, type Member } from "./ensembleProcess.ts";
import type { Scenario } from "./scenario.ts";

/** Runs a test against a dedicated three-server ensemble. */
async function withEnsemble(test: (ensemble: EnsembleProcess) => Promise<void>): Promise<void> {
  const ensemble = await EnsembleProcess.start();
  try {
    await test(ensemble);
  } finally {
    await ensemble.destroy();
  }
}

/** Returns a znode's czxid as reported by the given member. */
async function readCzxid(ensemble: EnsembleProcess, member: Member, path: string): Promise<string> {
  const zk = await ensemble.connect(member);
  try {
    return formatHex((await zk.get(path)).stat.czxid);
  } finally {
    await zk.close();
  }
}

/** Steps through the replay animation and returns the caption of each step. */
async function readReplayCaptions(page: Page): Promise<readonly string[]> {
  const replay = page.getByRole("region", { name: "Replay" });
  const steps = replay.getByRole("list", { name: "Steps" }).getByRole("button");
  // Wait for the first step, because `count()` does not wait for elements to be rendered.
  await steps.first().waitFor();
  const captions: string[] = [];
  for (let i = 0; i < (await steps.count()); i++) {
    await steps.nth(i).click();
    captions.push(await replay.getByRole("paragraph").first().innerText());
  }
  return captions;
}

export const ensembleScenarios: readonly Scenario[] = [
  {
    title: "replays the steps of a write sent to a follower",
    run: ({ page }) =>
      withEnsemble(async (ensemble) => {
        const [localMember] = ensemble.followers;
        await page.goto(`${localMember.url}#/transactions`);
        // The server sends its role first on the transaction stream, so the stream is open once the role
        // appears.
        await page.getByRole("banner").getByText("follower").waitFor();
        const zk = await ensemble.connect(localMember);
        const log = page.getByRole("log", { name: "Transactions" });
        await log.getByText("createSession").first().waitFor();
        await zk.create("/written", "1");
        const zxid = formatHex((await zk.get("/written")).stat.czxid);
        const link = log.getByRole("link", { name: zxid });
        await link.waitFor();
        for (const member of ensemble.members) equal(await readCzxid(ensemble, member, "/written"), zxid);
        await link.click();
        const captions = await readReplayCaptions(page);
        const leaderId = ensemble.leader.id;
        equal(captions[0], `A client asks member ${localMember.id} to create /written.`);
        ok(captions[1].endsWith(`forwards the request to member ${leaderId}.`), captions[1]);
        ok(captions.some((caption) => caption.includes(zxid)));
        ok(
          captions.some((caption) => caption.endsWith("(2 of 3 acks, quorum reached).")),
          captions.join("\n"),
        );
        await page.getByText(formatHex(zk.session.id), { exact: true }).waitFor();
        await zk.close();
      }),
  },
  {
    title: "replays the election after the leader is stopped",
    run: ({ page }) =>
      withEnsemble(async (ensemble) => {
        const [localMember] = ensemble.followers;
        const oldLeader = ensemble.leader;
        await page.goto(`${localMember.url}#/ensemble`);
        const table = page.getByRole("table", { name: "Ensemble" });
        const getMemberRow = ({ id }: Member, role: string) =>
          table
            .getByRole("row")
            .filter({ has: page.getByRole("rowheader", { name: String(id) }), hasText: role });
        await getMemberRow(oldLeader, "leader").waitFor();
        ensemble.stop(oldLeader);
        await ensemble.waitForRoles(["follower", "gone", "leader"]);
        await getMemberRow(ensemble.leader, "leader").waitFor();
        await page.getByText(`loses contact with the leader (member ${oldLeader.id})`).waitFor();
        const captions = (await readReplayCaptions(page)).join("\n");
        ok(
          captions.includes(
            `vote for member ${ensemble.leader.id}, which is elected by a quorum (2 of 3 votes)`,
          ),
          captions,
        );
        ok(captions.includes(`Member ${ensemble.leader.id} is the leader for epoch 2.`), captions);
        await page.getByRole("link", { name: "Charts" }).click();
        // Expect two elections: one at startup and one after the leader was stopped.
        await page.getByText("Leader elections").getByRole("link").nth(1).waitFor();
        await page.getByRole("figure").first().locator(".chart-election").nth(1).waitFor();
      }),
  },
  {
    title: "does not label a stopped member as a follower in a replay",
    run: ({ page }) =>
      withEnsemble(async (ensemble) => {
        const [localMember, stoppedMember] = ensemble.followers;
        await page.goto(`${localMember.url}#/transactions`);
        await page.getByRole("banner").getByText("follower").waitFor();
        await page.getByText("3 of 3 members").waitFor();
        const label = page.locator(".ensemble-name").nth(stoppedMember.id - 1);
        // A replay shows a member as unknown if the write's trace has no step from that member.
        for (let attempt = 0; attempt < 3; attempt++) {
          await page.getByRole("link", { name: "Transactions", exact: true }).click();
          const zk = await ensemble.connect(localMember);
          const path = await zk.create(`/written${attempt}`);
          const zxid = await readCzxid(ensemble, stoppedMember, path);
          await zk.close();
          await page.getByRole("link", { name: zxid }).click();
          await readReplayCaptions(page);
          if ((await label.textContent()) !== `${stoppedMember.id}unknown`) break;
        }
        equal(await label.textContent(), `${stoppedMember.id}follower`);
        ensemble.stop(stoppedMember);
        await label.getByText("was follower").waitFor();
      }),
  },
  {
    title: "does not list a restarted follower as a leader election",
    async run({ page }) {
      const ensemble = await TestEnsemble.create(3, [], { "zabra.console": true, "admin.serverPort": 0 });
      try {
        await ensemble.start();
        const [follower] = await ensemble.getFollowers();
        await follower.stop();
        await ensemble.start([follower]);
        await page.goto(`http://127.0.0.1:${follower.adminPort}/#/ensemble`);
        // The console cannot reach the other members, so it knows only how this member rejoined.
        await page.locator("option", { hasText: "rejoins" }).waitFor({ state: "attached" });
        equal(await page.locator("option", { hasText: "election" }).count(), 0);
        const key = await page.locator("option", { hasText: "rejoins" }).first().getAttribute("value");
        await page.getByRole("combobox", { name: "Event" }).selectOption(key);
        equal(new URL(page.url()).hash, `#/ensemble/${key}`);
        await page.getByRole("link", { name: "Charts" }).click();
        await page.getByRole("figure").first().waitFor();
        equal(await page.getByText("Leader elections").count(), 0);
      } finally {
        await ensemble.close();
      }
    },
  },
  {
    title: "reports a loss of quorum in the status bar without a layout shift",
    run: ({ page }) =>
      withEnsemble(async (ensemble) => {
        const [localMember, remoteMember] = ensemble.followers;
        await page.goto(`${localMember.url}#/ensemble`);
        await page.getByText(`Member ${ensemble.leader.id} is the leader for epoch 1.`).waitFor();
        equal(await page.getByRole("button", { name: "Autoplay" }).getAttribute("aria-pressed"), "true");
        const table = page.getByRole("table", { name: "Ensemble" });
        const initialTableTop = (await table.boundingBox())?.y;
        ensemble.stop(ensemble.leader);
        ensemble.stop(remoteMember);
        const outageText = "can reach 1 of 3 members; a quorum needs 2, so this member cannot accept writes.";
        await page.getByText(outageText).waitFor();
        equal((await table.boundingBox())?.y, initialTableTop);
        await page.goto("about:blank");
        await page.goto(`${localMember.url}#/configuration`);
        await page.getByText(outageText).waitFor();
        await page.getByRole("rowheader", { name: "tickTime", exact: true }).waitFor();
      }),
  },
];
