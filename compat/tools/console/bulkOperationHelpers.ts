import { deepStrictEqual } from "node:assert/strict";
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import type { Locator, Page } from "playwright-core";
import { OpCode } from "../../../protocol/opcodes.ts";
import type { ZooKeeper } from "../../../src/client/node/nodeClient.ts";
import { zabraBin } from "../../harness/paths.ts";
import { ConsoleServer } from "./consoleServer.ts";
import { focusAndPress, typeInto } from "./pageChecks.ts";
import { pollUntil, visit, type ScenarioContext } from "./scenario.ts";

/** Runs a `zabra` subcommand against the scenario's server. Resolves with its stdout. */
export async function runCli(
  { server }: ScenarioContext,
  subcommand: string,
  ...args: string[]
): Promise<string> {
  const argv = [zabraBin, subcommand, "--server", `127.0.0.1:${server.port}`, ...args];
  return (await promisify(execFile)(process.execPath, argv)).stdout;
}

/** Runs part of a scenario against a separate server that uses `settings`. */
export async function withServer(
  { page }: ScenarioContext,
  settings: Readonly<Record<string, string>>,
  run: (context: ScenarioContext) => Promise<void>,
): Promise<void> {
  const server = await ConsoleServer.create(settings);
  let zk: ZooKeeper | undefined;
  try {
    zk = await server.connect();
    await run({ page, server, zk });
  } finally {
    await zk?.close();
    await page.goto("about:blank");
    await server.destroy();
  }
}

export const getDialog = (page: Page): Locator => page.getByRole("dialog");

/** Activates the named button with the keyboard. */
export function pressButton(page: Page, name: string): Promise<void> {
  return focusAndPress(page, page.getByRole("button", { name, exact: true }));
}

/** Waits until the dialog contains `text`. */
export async function expectDialogText(page: Page, text: string | RegExp): Promise<void> {
  try {
    await getDialog(page).getByText(text).first().waitFor();
  } catch (cause) {
    throw new Error(
      `expected text not found; the dialog shows: ${String(await getDialog(page).allInnerTexts())}`,
      { cause },
    );
  }
}

/**
 * Waits until the dialog shows `heading`, and asserts that the list below the heading contains exactly
 * `items`.
 */
export async function expectList(page: Page, heading: string, items: readonly string[]): Promise<void> {
  await expectDialogText(page, heading);
  const list = getDialog(page).getByText(heading).locator("+ ul");
  deepStrictEqual(await list.getByRole("listitem").allInnerTexts(), items);
}

export async function previewCopy(
  context: ScenarioContext,
  verb: "Copy" | "Move",
  sourcePath: string,
  targetPath: string,
): Promise<void> {
  await visit(context, `tree${sourcePath}`);
  await pressButton(context.page, `${verb}…`);
  await typeInto(context.page, context.page.getByLabel("New path"), targetPath);
  await context.page.keyboard.press("Enter");
  await expectDialogText(context.page, "Will create");
}

export async function readText(zk: ZooKeeper, path: string): Promise<string> {
  return Buffer.from((await zk.get(path)).data).toString();
}

/** Creates a znode with children `n00000`, `n00001` and so on. */
export async function createWithChildren(
  zk: ZooKeeper,
  path: string,
  count: number,
  data = "",
): Promise<void> {
  await zk.create(path, "", { parents: true });
  const ops = Array.from({ length: count }, (_, i) => ({
    create: `${path}/n${String(i).padStart(5, "0")}`,
    data,
  }));
  const batchSize = Math.max(1, Math.floor(500_000 / (data.length + 100)));
  for (let offset = 0; offset < count; offset += batchSize)
    await zk.multi(ops.slice(offset, offset + batchSize));
}

/**
 * Lets `skipCount` requests with `opCode` through and intercepts the next one. Depending on `fault`, drops
 * the response, drops the request, or holds that request and all later ones until `release()` is called.
 * Pings are never intercepted.
 */
export async function interceptRequest(
  page: Page,
  opCode: number,
  skipCount: number,
  fault: "answer lost" | "lost" | "held",
): Promise<void> {
  await page.evaluate(`{
    const send = WebSocket.prototype.send;
    const held = [];
    let remaining = ${skipCount};
    window.isHeld = false;
    window.release = () => {
      WebSocket.prototype.send = send;
      for (const [socket, frame] of held) socket.send(frame);
    };
    WebSocket.prototype.send = function (frame) {
      if (typeof frame === "string" || frame[7] === ${OpCode.ping}) return send.call(this, frame);
      if (!isHeld && (frame[7] !== ${opCode} || remaining-- > 0)) return send.call(this, frame);
      if (${fault === "held"}) return void ((isHeld = true), held.push([this, frame.slice()]));
      if (${fault === "answer lost"}) send.call(this, frame);
      release();
      this.close();
    };
  }`);
}

/** Waits until `interceptRequest` is holding a request, runs `action`, and then releases the request. */
export async function runWhileHeld(page: Page, action: () => Promise<unknown>): Promise<void> {
  await pollUntil(() => page.evaluate<boolean>("isHeld"), Boolean);
  await action();
  await page.evaluate("release()");
}
