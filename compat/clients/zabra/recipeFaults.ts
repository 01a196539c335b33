// Tests the client library's recipes against a ZooKeeper server, through a proxy that drops connections and
// responses:
//   npx tsx compat/clients/zabra/recipeFaults.ts [--seconds 18] [--seed 1] [--launch compat/launch/apache]
import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import {
  connect,
  ConnectionLossError,
  elect,
  follow,
  followLeader,
  lock,
  SessionExpiredError,
  type HeldLock,
  type ZooKeeper,
} from "../../../src/client/node/nodeClient.ts";
import { check, finishAndExit } from "../../../test/harness/results.ts";
import { TcpProxy } from "../../../test/harness/tcpProxy.ts";
import { startStandalone } from "../../harness/server.ts";

const { values } = parseArgs({
  options: {
    seconds: { type: "string", default: "18" },
    seed: { type: "string", default: "1" },
    launch: { type: "string", default: "compat/launch/apache" },
  },
});
const sessionTimeoutMs = 1500;
const discardDurationMs = 800;
/** Long enough for the server to expire all sessions. */
const partitionDurationMs = 2500;
const server = await startStandalone("custom", {
  command: [resolve(values.launch)],
  profile: "plain",
  settings: { tickTime: 500, "4lw.commands.whitelist": "srvr" },
});
const proxy = await TcpProxy.start(server.port);
const directClient = await connect(`127.0.0.1:${server.port}`);

let randomState = Number(values.seed);
/** Returns a pseudorandom number in [0, 1). The same seed produces the same faults. */
function random(): number {
  randomState = (Math.imul(randomState, 1103515245) + 12345) & 0x7fffffff;
  return randomState / 0x80000000;
}

/** Calls `run` while the proxy drops connections and responses, which causes some sessions to expire. */
async function runWithFaults(run: (isDone: () => boolean) => Promise<void>): Promise<void> {
  const deadlineMs = performance.now() + (Number(values.seconds) * 1000) / 3;
  let faultCount = 0;
  const timer = setInterval(() => {
    if (++faultCount === 8) proxy.partition(partitionDurationMs);
    else if (random() < 0.3) proxy.disconnect();
    else proxy.discardResponses(random, discardDurationMs);
  }, 200);
  try {
    await run(() => performance.now() > deadlineMs);
  } finally {
    clearInterval(timer);
  }
}

/**
 * Calls `run` until `isDone` returns true, opening a new session whenever one is lost. Returns the number of
 * sessions that expired.
 */
async function runInSessions(isDone: () => boolean, run: (zk: ZooKeeper) => Promise<void>): Promise<number> {
  let expiredCount = 0;
  while (!isDone()) {
    let zk: ZooKeeper | null = null;
    try {
      zk = await connect(proxy.connectString, { sessionTimeoutMs });
      while (!isDone()) await run(zk);
    } catch (error) {
      if (error instanceof SessionExpiredError) expiredCount++;
      else if (!(error instanceof ConnectionLossError)) throw error;
    }
    await zk?.close();
  }
  return expiredCount;
}

await check("lock() provides mutual exclusion and increasing fencing tokens under network faults", () =>
  runWithFaults(async (isDone) => {
    const holders = new Set<HeldLock>();
    const tokens: bigint[] = [];
    const expiredCounts = await Promise.all(
      Array.from({ length: 5 }, () =>
        runInSessions(isDone, async (zk) => {
          const heldLock = await lock(zk, "/locks/job");
          for (const holder of holders)
            if (!holder.lost.aborted)
              throw new Error(`${holder.path} and ${heldLock.path} both hold the lock`);
          holders.add(heldLock);
          tokens.push(heldLock.token);
          await zk.exists("/").finally(() => holders.delete(heldLock));
          await heldLock.release();
        }),
      ),
    );
    if (tokens.some((token, i) => i > 0 && token <= tokens[i - 1]))
      throw new Error(`fencing tokens are not increasing: ${tokens.join(", ")}`);
    const totalExpired = expiredCounts.reduce((a, b) => a + b);
    process.stdout.write(`${tokens.length} lock acquisitions, ${totalExpired} sessions expired\n`);
    if (tokens.length < 10 || totalExpired === 0)
      throw new Error("too few lock acquisitions or session expirations for a meaningful test");
  }),
);
await check("lock() leaves no stale lock nodes after network faults", async () => {
  const heldLock = await lock(directClient, "/locks/job");
  const remainingChildren = await directClient.children("/locks/job");
  if (remainingChildren.length !== 1)
    throw new Error(`expected only the holder's znode, got: ${remainingChildren.join(", ")}`);
  await heldLock.release();
});
await check("followLeader() reports leader changes under network faults", () =>
  runWithFaults(async (isDone) => {
    const observedLeaders: string[] = [];
    const controller = new AbortController();
    const followTask = (async () => {
      for await (const leader of followLeader(directClient, "/leader", { signal: controller.signal }))
        if (leader !== null) observedLeaders.push(new TextDecoder().decode(leader.data));
    })();
    let termCount = 0;
    await Promise.all(
      ["a", "b", "c"].map((name) =>
        runInSessions(isDone, async (zk) => {
          const term = await elect(zk, "/leader", { data: `${name}${++termCount}` });
          await zk.exists("/");
          await term.release();
        }),
      ),
    );
    const lastTerm = await elect(directClient, "/leader", { data: "last" });
    while (observedLeaders.at(-1) !== "last") await directClient.exists("/leader");
    await lastTerm.release();
    controller.abort();
    await followTask;
    process.stdout.write(`${termCount} candidates, ${observedLeaders.length} leaders observed\n`);
    if (observedLeaders.length < 5) throw new Error("too few leaders observed for a meaningful test");
  }),
);
await check("follow() yields values in order and reaches the latest value under network faults", () =>
  runWithFaults(async (isDone) => {
    await directClient.create("/config", "0");
    let writeCount = 0;
    let readCount = 0;
    const followers = Array.from({ length: 3 }, () =>
      runInSessions(
        () => writeCount < 0,
        async (zk) => {
          let lastValue = -1;
          for await (const znode of follow(zk, "/config")) {
            const value = Number(new TextDecoder().decode(znode?.data));
            if (value <= lastValue) throw new Error(`received ${value} after ${lastValue}`);
            lastValue = value;
            readCount++;
            if (value === Number.MAX_SAFE_INTEGER) return void (writeCount = -1);
          }
        },
      ),
    );
    while (!isDone()) {
      await directClient.set("/config", String(++writeCount));
      await new Promise((resolve) => setTimeout(resolve, 5));
    }
    await directClient.set("/config", String(Number.MAX_SAFE_INTEGER));
    await Promise.all(followers);
    process.stdout.write(`${readCount} values observed\n`);
  }),
);
await directClient.close();
await proxy.close();
await server.destroy();
finishAndExit(mkdtempSync(join(tmpdir(), "zabra-client-")));
