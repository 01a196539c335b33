// Child process started by stalls.ts. Keeps sessions alive on each of the given ports by pinging like a
// regular client.
import { setTimeout as sleep } from "node:timers/promises";
import { CreateFlags, RawClient, requests } from "../../../test/harness/rawClient.ts";

/** The lost sessions and the highest ping latency since the previous report. */
export interface SessionsReport {
  readonly lostSessions: readonly string[];
  readonly maxLatencyMs: number;
}

/** Timeout of the second session on each port, which owns an ephemeral znode and therefore needs a lease. */
const ephemeralOwnerTimeoutMs = 4000;
const [timeoutMs, ...ports] = process.argv.slice(2).map(Number);
let lostSessions: string[] = [];
let maxLatencyMs = 0;

async function keepAlive(client: RawClient, port: number): Promise<void> {
  for (;;) {
    const startMs = performance.now();
    client.submit(requests.ping());
    if ((await client.next()) === null) {
      lostSessions.push(
        `a session with a ${client.timeoutMs} ms timeout on port ${port} was lost ` +
          `${Math.round(performance.now() - startMs)} ms after a ping`,
      );
      return;
    }
    maxLatencyMs = Math.max(maxLatencyMs, performance.now() - startMs);
    await sleep(client.timeoutMs / 3);
  }
}

for (const port of ports) {
  const client = await RawClient.openSession(port, timeoutMs);
  void keepAlive(client, port);
  const ephemeralOwner = await RawClient.openSession(port, ephemeralOwnerTimeoutMs);
  await ephemeralOwner.create(`/holder-${ephemeralOwner.sessionId}`, "", CreateFlags.ephemeral);
  void keepAlive(ephemeralOwner, port);
}
process.on("message", () => {
  const report: SessionsReport = { lostSessions, maxLatencyMs };
  lostSessions = [];
  maxLatencyMs = 0;
  process.send?.(report);
});
process.on("disconnect", () => process.exit());
process.send?.("open");
