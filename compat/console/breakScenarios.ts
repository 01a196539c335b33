import { deepEqual, equal, ok } from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { connect as connectTcp } from "node:net";
import { join } from "node:path";
import type { Locator, Page } from "playwright-core";
import { connect } from "../../src/client/node/nodeClient.ts";
import { slowDiskMs } from "../../src/core/stats/breakForm.ts";
import { fitsEveryReader, press } from "./readers.ts";
import { RunningProgram } from "./runningProgram.ts";
import { until, visit, type Scenario } from "./scenario.ts";
import { StartedEnsemble } from "./startedEnsemble.ts";

const buttonOf = (page: Page, name: string): Locator => page.getByRole("button", { name, exact: true });
const push = (page: Page, name: string): Promise<void> => buttonOf(page, name).press("Enter");

/**
 * Queries a server directly. Returns its role, `looking`, `silent` if it accepts the connection but does not
 * respond, or `gone` if it is down.
 */
async function roleAt(port: number): Promise<string> {
  const socket = connectTcp(port, "127.0.0.1");
  let text = "";
  let without = "gone";
  socket.on("data", (chunk) => (text += chunk)).write("srvr");
  socket.setTimeout(500, () => {
    without = "silent";
    socket.destroy();
  });
  await once(socket, "close").catch(() => undefined);
  return /^Mode: (.*)$/m.exec(text)?.[1] ?? (text === "" ? without : "looking");
}

async function untilRole(port: number, wanted: RegExp): Promise<void> {
  await until(
    () => roleAt(port),
    (role) => wanted.test(role),
  );
}

const serving = /leader|follower|standalone/;

/** Stops and restarts, then pauses and resumes member 1, whose console page is open. */
async function breakOwnMember(page: Page, port: number): Promise<void> {
  await push(page, "Stop member 1");
  await untilRole(port, /gone/);
  await push(page, "Start member 1");
  await untilRole(port, serving);
  await push(page, "Pause member 1");
  await untilRole(port, /silent/);
  await push(page, "Resume member 1");
  await untilRole(port, serving);
}

/**
 * Slows down every disk and checks write latency. A write waits for the disk of the member that responds, or
 * for the disks of a majority.
 */
async function slowDisks(page: Page, ports: readonly number[]): Promise<void> {
  const zk = await connect(`127.0.0.1:${ports[0]}`);
  const writeMs = async (): Promise<number> => {
    const startMs = performance.now();
    await zk.create("/slow-", "", { mode: "persistent-sequential" });
    return performance.now() - startMs;
  };
  try {
    for (const i of ports.keys()) await push(page, `Slow disk of member ${i + 1}`);
    await until(writeMs, (ms) => ms >= slowDiskMs * 0.9);
    for (const i of ports.keys()) await push(page, `Restore disk of member ${i + 1}`);
    await until(writeMs, (ms) => ms < slowDiskMs / 2);
  } finally {
    await zk.close();
  }
}

/** Partitions the leader from both followers so that they elect a new leader, then heals the partition. */
async function cutLeaderOff(page: Page, ports: readonly number[]): Promise<void> {
  const roles = await until(
    () => Promise.all(ports.map(roleAt)),
    (all) => all.every((role) => serving.test(role)),
  );
  const leader = roles.indexOf("leader") + 1;
  const lines = ["1–2", "1–3", "2–3"].filter((line) => line.includes(String(leader)));
  for (const line of lines) await push(page, `Disconnect ${line}`);
  await untilRole(ports[leader - 1], /looking/);
  await until(
    () => Promise.all(ports.map(roleAt)),
    (all) => all.includes("leader"),
  );
  equal(await roleAt(ports[leader - 1]), "looking");
  for (const line of lines) await push(page, `Reconnect ${line}`);
  await untilRole(ports[leader - 1], /follower/);
}

/** Runs `zabra dev` and opens its Ensemble view. `use` receives the client ports. */
async function onDev(page: Page, words: string[], use: (ports: number[]) => Promise<void>): Promise<void> {
  const dev = RunningProgram.zabra("dev", ...words);
  try {
    const line: { console: string; connectString: string } = JSON.parse(await dev.firstLine);
    await page.goto(`${line.console}#/ensemble`);
    await use(line.connectString.split(",").map((address) => Number(address.split(":")[1])));
  } finally {
    await page.goto("about:blank");
    await dev.stop();
  }
}

/** Starts member 1 manually from its zoo.cfg after it was stopped from the console. */
async function startAlone(ensemble: StartedEnsemble): Promise<void> {
  const file = join(ensemble.folder, "1", "zoo.cfg");
  ok(!/break|stage|ws:/i.test(readFileSync(file, "utf8").replace(ensemble.folder, "")));
  const alone = RunningProgram.zabra(file);
  try {
    const read = (): Promise<unknown> =>
      fetch(`${ensemble.members[0].url}place.json`).then((found) => found.json());
    deepEqual(await until(() => read().catch(() => null), Boolean), { isReadOnly: false });
  } finally {
    await alone.stop();
  }
}

export const breakScenarios: readonly Scenario[] = [
  {
    title: "buttons break zabra ensemble for real, also the page's own member, and undo it",
    async run({ page }) {
      const ensemble = await StartedEnsemble.start();
      try {
        const [{ url }] = ensemble.members;
        const ports = ensemble.members.map(({ port }) => port);
        await page.goto(`${url}#/ensemble`);
        await cutLeaderOff(page, ports);
        await slowDisks(page, ports);
        await breakOwnMember(page, ports[0]);
        // The `zabra ensemble` process keeps running after all of its members have stopped.
        for (const id of [1, 2, 3]) await push(page, `Stop member ${id}`);
        for (const port of ports) await untilRole(port, /gone/);
        await startAlone(ensemble);
        for (const id of [2, 3]) await push(page, `Start member ${id}`);
        await untilRole(ports[1], serving);
        // The process must exit even if a member is paused.
        await push(page, "Pause member 2");
        await untilRole(ports[1], /silent/);
      } finally {
        await ensemble.remove();
      }
    },
  },
  {
    title: "buttons break zabra dev with three servers, for every reader",
    run: ({ page }) =>
      onDev(page, ["--servers", "3"], async (ports) => {
        await cutLeaderOff(page, ports);
        await slowDisks(page, ports);
        await breakOwnMember(page, ports[0]);
        for (const name of ["Slow disk of member 2", "Pause member 3", "Disconnect 1–2"])
          await press(page, buttonOf(page, name));
        await buttonOf(page, "Reconnect 1–2").waitFor();
        await fitsEveryReader(page, "a broken stage");
      }),
  },
  {
    title: "buttons break a lone zabra dev, and bring it back",
    run: ({ page }) =>
      onDev(page, [], async (ports) => {
        await push(page, "Stop member 1");
        await untilRole(ports[0], /gone/);
        await page.reload();
        await push(page, "Start member 1");
        await page.getByRole("row", { name: "standalone" }).waitFor();
        await breakOwnMember(page, ports[0]);
      }),
  },
  {
    title: "a server with a zoo.cfg has no buttons that break it",
    async run(stage) {
      await visit(stage, "ensemble");
      await stage.page.getByRole("table", { name: "Ensemble" }).waitFor();
      equal(await stage.page.getByRole("region", { name: "Fault injection" }).count(), 0);
      deepEqual(await (await fetch(`${stage.server.url}place.json`)).json(), { isReadOnly: false });
    },
  },
];
