import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import type * as Client from "../../../src/client/node/nodeClient.ts";
import { TcpProxy } from "../../../test/harness/tcpProxy.ts";

const reconnectCount = 10_000;
/** Allowed heap growth over the last 90% of the reconnects, which is just under 60 bytes per reconnect. */
const maxGrowthBytes = 500_000;

setFlagsFromString("--expose-gc");
const collectGarbage = runInNewContext("gc") as () => void;

/** Returns the heap usage after garbage collection. */
async function measureHeapBytes(): Promise<number> {
  for (let i = 0; i < 3; i++) {
    await new Promise((resolve) => setImmediate(resolve));
    collectGarbage();
  }
  return process.memoryUsage().heapUsed;
}

/**
 * Reconnects a session repeatedly while it holds a watch and a lock. Throws if the heap grows too much or the
 * lock is lost.
 */
export async function checkReconnects(client: typeof Client, port: number): Promise<void> {
  const proxy = await TcpProxy.start(port);
  // Repeat the address, because the client backs off after trying the last server in its list.
  const servers = Array.from({ length: reconnectCount + 1 }, () => proxy.connectString).join(",");
  const zk = await client.connect(servers, { sessionTimeoutMs: 30_000 });
  const watch = zk.watch("/");
  const heldLock = await client.lock(zk, "/locks/reconnects");
  let baselineBytes = 0;
  for (let i = 0; i < reconnectCount; i++) {
    if (i === reconnectCount / 10) baselineBytes = await measureHeapBytes();
    proxy.disconnect();
    await zk.exists("/");
  }
  const growthBytes = (await measureHeapBytes()) - baselineBytes;
  process.stdout.write(
    `heap grew by ${Math.round(growthBytes / 1000)} KB over ${reconnectCount} reconnects\n`,
  );
  if (growthBytes > maxGrowthBytes) throw new Error(`heap grew by more than ${maxGrowthBytes} bytes`);
  if (heldLock.lost.aborted) throw new Error(`the lock was lost: ${String(heldLock.lost.reason)}`);
  await heldLock.release();
  await watch.return();
  await zk.close();
  await proxy.close();
}
