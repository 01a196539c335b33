// Generates the README screenshots from a real three-server ensemble:
//   npm run screenshots
import { mkdir, stat } from "node:fs/promises";
import { join } from "node:path";
import process from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import type { Page } from "playwright-core";
import type { ZooKeeper } from "../../../src/client/node/nodeClient.ts";
import { findChromium, launchChromium } from "./chromium.ts";
import { EnsembleProcess, type Member } from "./ensembleProcess.ts";

const outputDir = fileURLToPath(new URL("../../../docs/pictures", import.meta.url));
const maxImageBytes = 150_000;
const viewport = { width: 1440, height: 880 };
/** Screenshot height for the tree view, which is shorter than the other views. */
const treeViewHeight = 620;

/** Creates sample znodes for a small online shop. */
async function createSampleData(zk: ZooKeeper): Promise<void> {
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

async function takeScreenshot(page: Page, name: string, height = viewport.height): Promise<void> {
  const path = join(outputDir, `${name}.png`);
  await page.screenshot({ path, clip: { x: 0, y: 0, width: viewport.width, height } });
  const { size: sizeBytes } = await stat(path);
  process.stdout.write(`${path}: ${Math.round(sizeBytes / 1000)} KB\n`);
  if (sizeBytes > maxImageBytes)
    throw new Error(`${path} is ${sizeBytes} bytes, which exceeds the limit of ${maxImageBytes}`);
}

/** Shows the replay step whose caption contains `text`, after that step's messages have arrived. */
async function showStep(page: Page, text: string): Promise<void> {
  const steps = page.getByRole("list", { name: "Steps" }).getByRole("button");
  await steps.first().waitFor();
  for (let i = 0; i < (await steps.count()); i++) {
    await steps.nth(i).click();
    if ((await page.getByText(text).count()) > 0) return;
  }
  throw new Error(`no replay step contains "${text}"`);
}

/**
 * Generates load, stops all followers except `survivingMember` to break the quorum, and opens that member's
 * Charts view.
 */
async function showOutage(page: Page, ensemble: EnsembleProcess, survivingMember: Member): Promise<void> {
  await page.goto("about:blank");
  const zk = await ensemble.connect(survivingMember);
  for (
    const endMs = Date.now() + 45_000;
    Date.now() < endMs;
    await sleep(20 + 15 * Math.sin(Date.now() / 3000))
  )
    await Promise.all([zk.set("/shop/config", "{}"), zk.get("/shop/config"), zk.children("/shop")]);
  await zk.close();
  for (const member of ensemble.followers) if (member.id !== survivingMember.id) ensemble.stop(member);
  await sleep(20_000);
  await page.goto(`${survivingMember.url}#/charts`);
  await page.getByText("a quorum needs 2").waitFor();
  await page.locator("canvas").first().waitFor();
  await sleep(1500);
}

async function main(): Promise<void> {
  const chromiumPath = findChromium();
  if (chromiumPath === undefined)
    throw new Error("Chromium was not found on the PATH; install it or set CHROMIUM");
  await mkdir(outputDir, { recursive: true });
  const browser = await launchChromium(chromiumPath);
  const ensemble = await EnsembleProcess.start();
  try {
    const [localMember] = ensemble.followers;
    const zk = await ensemble.connect(localMember);
    // Disable animations so that no screenshot is taken in the middle of a transition.
    const page = await browser.newPage({ viewport, reducedMotion: "reduce" });
    await page.goto(`${localMember.url}#/ensemble`);
    await page.getByRole("table", { name: "Ensemble" }).getByText("leader", { exact: true }).waitFor();
    await createSampleData(zk);
    await page.goto(`${localMember.url}#/tree/shop/config`);
    await page.getByRole("textbox", { name: "Data" }).waitFor();
    await takeScreenshot(page, "tree", treeViewHeight);
    const { mzxid } = await zk.set("/shop/config", "{}");
    await page.goto(`${localMember.url}#/ensemble/0x${mzxid.toString(16)}`);
    await page.getByText("to update /shop/config").waitFor();
    await showStep(page, "so the leader commits it");
    await takeScreenshot(page, "write");
    ensemble.stop(ensemble.leader);
    await page.getByRole("button", { name: "Replay new election" }).click();
    await page.getByText("loses contact with the leader").waitFor();
    await showStep(page, "the higher server ID wins");
    await page.getByText("The leader has had no contact").waitFor();
    await takeScreenshot(page, "election");
    await zk.close();
    await showOutage(page, ensemble, localMember);
    await takeScreenshot(page, "outage");
  } finally {
    await ensemble.destroy();
    await browser.close();
  }
}

await main();
