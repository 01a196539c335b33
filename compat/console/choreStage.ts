import { deepStrictEqual } from "node:assert/strict";
import { execFile } from "node:child_process";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import type { Locator, Page } from "playwright-core";
import { OpCode } from "../../protocol/opcodes.ts";
import type { ZooKeeper } from "../../src/client/node/nodeClient.ts";
import { ConsoleServer } from "./consoleServer.ts";
import { press, typeInto } from "./readers.ts";
import { until, visit, type Stage } from "./scenario.ts";

const program = fileURLToPath(new URL("../../dist/bin/zabra.js", import.meta.url));

/** Runs a `zabra` subcommand against the scenario's server. Resolves with its stdout. */
export async function tool({ server }: Stage, name: string, ...words: string[]): Promise<string> {
  const all = [program, name, "--server", `127.0.0.1:${server.port}`, ...words];
  return (await promisify(execFile)(process.execPath, all)).stdout;
}

/** Runs part of a scenario against a separate server with other settings. */
export async function withServer(
  { page }: Stage,
  settings: Readonly<Record<string, string>>,
  run: (stage: Stage) => Promise<void>,
): Promise<void> {
  const server = await ConsoleServer.create(settings);
  let zk: ZooKeeper | undefined;
  try {
    zk = await server.connect();
    await run({ page, server, zk });
  } finally {
    await zk?.close();
    await page.goto("about:blank");
    await server.remove();
  }
}

export const dialogOf = (page: Page): Locator => page.getByRole("dialog");

/** Presses a button of the page with the keyboard. */
export function push(page: Page, name: string): Promise<void> {
  return press(page, page.getByRole("button", { name, exact: true }));
}

/** Waits until the dialog contains `text`. */
export async function says(page: Page, text: string | RegExp): Promise<void> {
  try {
    await dialogOf(page).getByText(text).first().waitFor();
  } catch (cause) {
    throw new Error(`the dialog says ${String(await dialogOf(page).allInnerTexts())}`, { cause });
  }
}

/** Waits until the dialog shows a list with a heading, and checks its items. */
export async function expectList(page: Page, heading: string, items: readonly string[]): Promise<void> {
  await says(page, heading);
  const list = dialogOf(page).getByText(heading).locator("+ ul");
  deepStrictEqual(await list.getByRole("listitem").allInnerTexts(), items);
}

export async function previewCopy(
  stage: Stage,
  verb: "Copy" | "Move",
  from: string,
  to: string,
): Promise<void> {
  await visit(stage, `tree${from}`);
  await push(stage.page, `${verb}…`);
  await typeInto(stage.page, stage.page.getByLabel("New path"), to);
  await stage.page.keyboard.press("Enter");
  await says(stage.page, "Will create");
}

export async function textAt(zk: ZooKeeper, path: string): Promise<string> {
  return Buffer.from((await zk.get(path)).data).toString();
}

/** Creates a znode with children `n00000`, `n00001` and so on. */
export async function fill(zk: ZooKeeper, path: string, count: number, data = ""): Promise<void> {
  await zk.create(path, "", { parents: true });
  const ops = Array.from({ length: count }, (_, i) => ({
    create: `${path}/n${String(i).padStart(5, "0")}`,
    data,
  }));
  const step = Math.max(1, Math.floor(500_000 / (data.length + 100)));
  for (let at = 0; at < count; at += step) await zk.multi(ops.slice(at, at + step));
}

/**
 * Intercepts one request from the page: the first request of `type` after `passed` such requests have gone
 * through. Depending on `fate`, drops the response, drops the request, or holds it and all later requests
 * until `release` is called. Pings always go through.
 */
export async function atRequest(
  page: Page,
  type: number,
  passed: number,
  fate: "answer lost" | "lost" | "held",
): Promise<void> {
  await page.evaluate(`{
    const send = WebSocket.prototype.send;
    const held = [];
    let left = ${passed};
    window.isHeld = false;
    window.release = () => {
      WebSocket.prototype.send = send;
      for (const [web, frame] of held) web.send(frame);
    };
    WebSocket.prototype.send = function (frame) {
      if (typeof frame === "string" || frame[7] === ${OpCode.ping}) return send.call(this, frame);
      if (!isHeld && (frame[7] !== ${type} || left-- > 0)) return send.call(this, frame);
      if (${fate === "held"}) return void ((isHeld = true), held.push([this, frame.slice()]));
      if (${fate === "answer lost"}) send.call(this, frame);
      release();
      this.close();
    };
  }`);
}

/** Waits until `atRequest` is holding a request, runs `deed`, and then releases the request. */
export async function meanwhile(page: Page, deed: () => Promise<unknown>): Promise<void> {
  await until(() => page.evaluate<boolean>("isHeld"), Boolean);
  await deed();
  await page.evaluate("release()");
}
