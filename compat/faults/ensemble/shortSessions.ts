// Child process started by stalls.ts. Keeps sessions alive on each of the given ports by pinging like a
// regular client.
import { CreateMode } from "../../../protocol/flags.ts";
import { OpCode } from "../../../protocol/opcodes.ts";
import { encodeCreateBody, RawClient } from "../../../test/harness/rawClient.ts";
import { sleep } from "./members.ts";

/** The lost sessions and the highest ping latency since the previous report. */
export interface SessionsReport {
  readonly lostSessions: readonly string[];
  readonly maxLatencyMs: number;
}

const pingOpCode = 11;
const pingXid = -2;
/** Timeout of the second session on each port, which owns an ephemeral znode and therefore needs a lease. */
const ephemeralOwnerTimeoutMs = 4000;
const [timeoutMs, ...ports] = process.argv.slice(2).map(Number);
let lostSessions: string[] = [];
let maxLatencyMs = 0;

async function keepAlive(client: RawClient, port: number): Promise<void> {
  for (;;) {
    const startMs = performance.now();
    client.send(pingXid, pingOpCode);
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
  const client = await RawClient.open(port);
  if (!(await client.connect(timeoutMs))) throw new Error(`failed to establish a session on port ${port}`);
  void keepAlive(client, port);
  const ephemeralOwner = await RawClient.open(port);
  if (!(await ephemeralOwner.connect(ephemeralOwnerTimeoutMs)))
    throw new Error(`failed to establish a session on port ${port}`);
  const body = encodeCreateBody(`/holder-${ephemeralOwner.sessionId}`, Buffer.alloc(0), CreateMode.EPHEMERAL);
  await ephemeralOwner.request(1, OpCode.create, body);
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
