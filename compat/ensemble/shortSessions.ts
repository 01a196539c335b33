// Child process started by stalls.ts. It keeps sessions alive on each port by pinging like a regular client.
import { CreateMode } from "../../protocol/flags.ts";
import { OpCode } from "../../protocol/opcodes.ts";
import { createBody, RawClient } from "../../test/support/rawClient.ts";
import { pause } from "./members.ts";

/** The lost sessions and the highest ping latency since the previous report. */
export interface SessionsReport {
  readonly lost: readonly string[];
  readonly longestMs: number;
}

const pingType = 11;
const pingXid = -2;
/** Timeout of the second session on each port, which owns an ephemeral znode and therefore needs a lease. */
const holderTimeoutMs = 4000;
const [timeoutMs, ...ports] = process.argv.slice(2).map(Number);
let lost: string[] = [];
let longestMs = 0;

async function keepAlive(client: RawClient, port: number): Promise<void> {
  for (;;) {
    const startMs = performance.now();
    client.send(pingXid, pingType);
    if ((await client.next()) === null) {
      lost.push(
        `a session of ${client.timeoutMs} ms on port ${port} was lost ${Math.round(performance.now() - startMs)} ms behind a ping`,
      );
      return;
    }
    longestMs = Math.max(longestMs, performance.now() - startMs);
    await pause(client.timeoutMs / 3);
  }
}

for (const port of ports) {
  const client = await RawClient.open(port);
  if (!(await client.connect(timeoutMs))) throw new Error(`no session on port ${port}`);
  void keepAlive(client, port);
  const holder = await RawClient.open(port);
  if (!(await holder.connect(holderTimeoutMs))) throw new Error(`no session on port ${port}`);
  const znode = createBody(`/holder-${holder.sessionId}`, Buffer.alloc(0), CreateMode.EPHEMERAL);
  await holder.ask(1, OpCode.create, znode);
  void keepAlive(holder, port);
}
process.on("message", () => {
  const report: SessionsReport = { lost, longestMs };
  lost = [];
  longestMs = 0;
  process.send?.(report);
});
process.on("disconnect", () => process.exit());
process.send?.("open");
