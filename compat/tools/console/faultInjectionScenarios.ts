import { deepEqual, equal, ok } from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { connect as connectTcp } from "node:net";
import { join } from "node:path";
import type { Locator, Page } from "playwright-core";
import { connect } from "../../../src/client/node/nodeClient.ts";
import { slowDiskDelayMs } from "../../../src/console/messages/faults.ts";
import { CliProcess } from "./cliProcess.ts";
import { EnsembleProcess } from "./ensembleProcess.ts";
import { expectAccessible, focusAndPress } from "./pageChecks.ts";
import { pollUntil, visit, type Scenario } from "./scenario.ts";

const getButton = (page: Page, name: string): Locator => page.getByRole("button", { name, exact: true });
const pressButton = (page: Page, name: string): Promise<void> => getButton(page, name).press("Enter");

/**
 * Sends `srvr` to a server and returns its role. Returns `looking` if the server is not serving, `silent` if
 * it is unresponsive, or `gone` if it is down.
 */
async function queryRole(port: number): Promise<string> {
  const socket = connectTcp(port, "127.0.0.1");
  let response = "";
  let fallbackState = "gone";
  socket.on("data", (chunk) => (response += chunk)).write("srvr");
  socket.setTimeout(500, () => {
    fallbackState = "silent";
    socket.destroy();
  });
  await once(socket, "close").catch(() => undefined);
  return /^Mode: (.*)$/m.exec(response)?.[1] ?? (response === "" ? fallbackState : "looking");
}

async function waitForRole(port: number, pattern: RegExp): Promise<void> {
  await pollUntil(
    () => queryRole(port),
    (role) => pattern.test(role),
  );
}

const servingRolePattern = /leader|follower|standalone/;

/** Stops, restarts, pauses and resumes member 1, which serves the open console page. */
async function stopAndPauseLocalMember(page: Page, port: number): Promise<void> {
  await pressButton(page, "Stop member 1");
  await waitForRole(port, /gone/);
  await pressButton(page, "Start member 1");
  await waitForRole(port, servingRolePattern);
  await pressButton(page, "Pause member 1");
  await waitForRole(port, /silent/);
  await pressButton(page, "Resume member 1");
  await waitForRole(port, servingRolePattern);
}

/**
 * Checks that slowing down every disk increases write latency. A write waits for an fsync on the client's
 * server or on a majority of the servers.
 */
async function checkSlowDisks(page: Page, ports: readonly number[]): Promise<void> {
  const zk = await connect(`127.0.0.1:${ports[0]}`);
  const measureWriteLatencyMs = async (): Promise<number> => {
    const startMs = performance.now();
    await zk.create("/slow-", "", { mode: "persistent-sequential" });
    return performance.now() - startMs;
  };
  try {
    for (const i of ports.keys()) await pressButton(page, `Slow disk of member ${i + 1}`);
    await pollUntil(measureWriteLatencyMs, (latencyMs) => latencyMs >= slowDiskDelayMs * 0.9);
    for (const i of ports.keys()) await pressButton(page, `Restore disk of member ${i + 1}`);
    await pollUntil(measureWriteLatencyMs, (latencyMs) => latencyMs < slowDiskDelayMs / 2);
  } finally {
    await zk.close();
  }
}

/** Partitions the leader from both followers so that they elect a new leader, then heals the partition. */
async function partitionLeader(page: Page, ports: readonly number[]): Promise<void> {
  const roles = await pollUntil(
    () => Promise.all(ports.map(queryRole)),
    (currentRoles) => currentRoles.every((role) => servingRolePattern.test(role)),
  );
  const leaderId = roles.indexOf("leader") + 1;
  const links = ["1–2", "1–3", "2–3"].filter((link) => link.includes(String(leaderId)));
  for (const link of links) await pressButton(page, `Disconnect ${link}`);
  await waitForRole(ports[leaderId - 1], /looking/);
  await pollUntil(
    () => Promise.all(ports.map(queryRole)),
    (currentRoles) => currentRoles.includes("leader"),
  );
  equal(await queryRole(ports[leaderId - 1]), "looking");
  for (const link of links) await pressButton(page, `Reconnect ${link}`);
  await waitForRole(ports[leaderId - 1], /follower/);
}

/** Runs `zabra dev` and opens its Ensemble view. `run` receives the client ports. */
async function withDevServer(
  page: Page,
  args: string[],
  run: (ports: number[]) => Promise<void>,
): Promise<void> {
  const devProcess = CliProcess.spawnZabra("dev", ...args);
  try {
    const serverInfo: { console: string; connectString: string } = JSON.parse(await devProcess.firstLine);
    await page.goto(`${serverInfo.console}#/ensemble`);
    await run(serverInfo.connectString.split(",").map((address) => Number(address.split(":")[1])));
  } finally {
    await page.goto("about:blank");
    await devProcess.stop();
  }
}

/**
 * Starts member 1, which must be stopped, directly from its zoo.cfg and checks that fault injection is
 * disabled.
 */
async function startMemberManually(ensemble: EnsembleProcess): Promise<void> {
  const configFile = join(ensemble.dir, "1", "zoo.cfg");
  ok(!/break|stage|ws:/i.test(readFileSync(configFile, "utf8").replace(ensemble.dir, "")));
  const memberProcess = CliProcess.spawnZabra(configFile);
  try {
    const fetchServerInfo = (): Promise<unknown> =>
      fetch(`${ensemble.members[0].url}place.json`).then((response) => response.json());
    deepEqual(await pollUntil(() => fetchServerInfo().catch(() => null), Boolean), { isReadOnly: false });
  } finally {
    await memberProcess.stop();
  }
}

export const faultInjectionScenarios: readonly Scenario[] = [
  {
    title: "injects and clears faults on the members of `zabra ensemble`",
    async run({ page }) {
      const ensemble = await EnsembleProcess.start();
      try {
        const [{ url }] = ensemble.members;
        const ports = ensemble.members.map(({ port }) => port);
        await page.goto(`${url}#/ensemble`);
        await partitionLeader(page, ports);
        await checkSlowDisks(page, ports);
        await stopAndPauseLocalMember(page, ports[0]);
        // The `zabra ensemble` process keeps running after all of its members have stopped.
        for (const id of [1, 2, 3]) await pressButton(page, `Stop member ${id}`);
        for (const port of ports) await waitForRole(port, /gone/);
        await startMemberManually(ensemble);
        for (const id of [2, 3]) await pressButton(page, `Start member ${id}`);
        await waitForRole(ports[1], servingRolePattern);
        // `zabra ensemble` must exit on SIGTERM even if a member is paused.
        await pressButton(page, "Pause member 2");
        await waitForRole(ports[1], /silent/);
      } finally {
        await ensemble.destroy();
      }
    },
  },
  {
    title: "injects and clears faults on the members of `zabra dev --servers 3`",
    run: ({ page }) =>
      withDevServer(page, ["--servers", "3"], async (ports) => {
        await partitionLeader(page, ports);
        await checkSlowDisks(page, ports);
        await stopAndPauseLocalMember(page, ports[0]);
        for (const name of ["Slow disk of member 2", "Pause member 3", "Disconnect 1–2"])
          await focusAndPress(page, getButton(page, name));
        await getButton(page, "Reconnect 1–2").waitFor();
        await expectAccessible(page, "ensemble view with active faults");
      }),
  },
  {
    title: "stops and restarts a standalone `zabra dev` server",
    run: ({ page }) =>
      withDevServer(page, [], async (ports) => {
        await pressButton(page, "Stop member 1");
        await waitForRole(ports[0], /gone/);
        await page.reload();
        await pressButton(page, "Start member 1");
        await page.getByRole("row", { name: "standalone" }).waitFor();
        await stopAndPauseLocalMember(page, ports[0]);
      }),
  },
  {
    title: "shows no fault injection controls for a server started from zoo.cfg",
    async run(context) {
      await visit(context, "ensemble");
      await context.page.getByRole("table", { name: "Ensemble" }).waitFor();
      equal(await context.page.getByRole("region", { name: "Fault injection" }).count(), 0);
      deepEqual(await (await fetch(`${context.server.url}place.json`)).json(), { isReadOnly: false });
    },
  },
];
