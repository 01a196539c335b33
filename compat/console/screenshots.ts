// Generates the README screenshots from a real three-server ensemble:
//   npm run screenshots
import { mkdir, stat } from "node:fs/promises";
import { join } from "node:path";
import process from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import type { Page } from "playwright-core";
import type { ZooKeeper } from "../../src/client/node/nodeClient.ts";
import { findChromium, openChromium } from "./chromium.ts";
import { StartedEnsemble, type ShownMember } from "./startedEnsemble.ts";

const folder = fileURLToPath(new URL("../../docs/pictures", import.meta.url));
const bytesMax = 150_000;
const size = { width: 1440, height: 880 };
/** The tree needs less height than the other views. */
const treeHeight = 620;

/** Creates sample znodes for a small online shop. */
async function fill(zk: ZooKeeper): Promise<void> {
  const settings = {
    currency: "EUR",
    freeShippingFrom: 50,
    payment: { provider: "example", timeoutSeconds: 20 },
  };
  await zk.create("/shop/config", JSON.stringify(settings, null, 2), { parents: true });
  await zk.create("/shop/leader", "10.0.0.4:9000", { mode: "ephemeral" });
  for (const name of ["orders", "search", "mail"])
    await zk.create(`/shop/services/${name}`, "10.0.0.4:9000", { mode: "ephemeral", parents: true });
  for (let i = 0; i < 3; i++)
    await zk.create("/shop/locks/stock/lock-", "", { mode: "ephemeral-sequential", parents: true });
}

async function take(page: Page, name: string, height = size.height): Promise<void> {
  const path = join(folder, `${name}.png`);
  await page.screenshot({ path, clip: { x: 0, y: 0, width: size.width, height } });
  const { size: bytes } = await stat(path);
  process.stdout.write(`${path}: ${Math.round(bytes / 1000)} KB\n`);
  if (bytes > bytesMax) throw new Error(`${path} has ${bytes} bytes, more than ${bytesMax}`);
}

/** Shows the replay step whose caption contains `text`, after that step's messages have arrived. */
async function showStep(page: Page, text: string): Promise<void> {
  const steps = page.getByRole("list", { name: "Steps" }).getByRole("button");
  await steps.first().waitFor();
  for (let i = 0; i < (await steps.count()); i++) {
    await steps.nth(i).click();
    if ((await page.getByText(text).count()) > 0) return;
  }
  throw new Error(`no step says "${text}"`);
}

/** Generates load on the two remaining members, stops all but `last`, and opens a new page on `last`. */
async function showOutage(page: Page, ensemble: StartedEnsemble, last: ShownMember): Promise<void> {
  await page.goto("about:blank");
  const zk = await ensemble.connect(last);
  for (
    const endMs = Date.now() + 45_000;
    Date.now() < endMs;
    await sleep(20 + 15 * Math.sin(Date.now() / 3000))
  )
    await Promise.all([zk.set("/shop/config", "{}"), zk.get("/shop/config"), zk.children("/shop")]);
  await zk.close();
  for (const member of ensemble.followers) if (member.id !== last.id) ensemble.stop(member);
  await sleep(20_000);
  await page.goto(`${last.url}#/charts`);
  await page.getByText("a quorum needs 2").waitFor();
  await page.locator("canvas").first().waitFor();
  await sleep(1500);
}

async function main(): Promise<void> {
  const program = findChromium();
  if (program === undefined) throw new Error("no Chromium on the PATH; install it, or name one in CHROMIUM");
  await mkdir(folder, { recursive: true });
  const browser = await openChromium(program);
  const ensemble = await StartedEnsemble.start();
  try {
    const [near] = ensemble.followers;
    const zk = await ensemble.connect(near);
    // Disable animations so that no screenshot catches one midway.
    const page = await browser.newPage({ viewport: size, reducedMotion: "reduce" });
    await page.goto(`${near.url}#/ensemble`);
    await page.getByRole("table", { name: "Ensemble" }).getByText("leader", { exact: true }).waitFor();
    await fill(zk);
    await page.goto(`${near.url}#/tree/shop/config`);
    await page.getByRole("textbox", { name: "Data" }).waitFor();
    await take(page, "tree", treeHeight);
    const { mzxid } = await zk.set("/shop/config", "{}");
    await page.goto(`${near.url}#/ensemble/0x${mzxid.toString(16)}`);
    await page.getByText("to update /shop/config").waitFor();
    await showStep(page, "so the leader commits it");
    await take(page, "write");
    ensemble.stop(ensemble.leader);
    await page.getByRole("button", { name: "Replay new election" }).click();
    await page.getByText("loses contact with the leader").waitFor();
    await showStep(page, "the higher server ID wins");
    await take(page, "election");
    await zk.close();
    await showOutage(page, ensemble, near);
    await take(page, "outage");
  } finally {
    await ensemble.remove();
    await browser.close();
  }
}

await main();
