import { counterOf } from "../../../protocol/longs.ts";
import type { ZooKeeperServer } from "../../core/server/zooKeeperServer.ts";
import { steadyMs } from "../../node/realTime.ts";
import { setGcFlag } from "../../node/nodeInternals.ts";

/** Requests and transactions in a second from which a server is under load. */
const loadPerSecond = 3000;

/**
 * Keeps V8's young generation at 2 MB until there is load. V8 takes the objects of new connections, which all
 * survive, for a reason to make it 32 MB, and they stay. Under load, a small one costs sets 5 to 12 %.
 *
 * Returns a function to call now and then while the server works. It has to be called after the start,
 * because the compiled code of the program only fits the initial flags.
 */
export function keepYoungGenerationSmall(): (core: ZooKeeperServer) => void {
  let isSmall = true;
  let before = { atMs: -Infinity, work: 0, clients: 0 };
  setGcFlag("semi-space-growth-factor", 1);
  return ({ metrics, lastProcessedZxid, timeouts, connections }) => {
    if (!isSmall) return;
    const atMs = steadyMs();
    if (atMs - before.atMs < 250) return;
    const work = metrics.ops.total + counterOf(lastProcessedZxid);
    const clients = timeouts.size + connections.size;
    // Clients that come or go are no load.
    const done = work - before.work - 2 * Math.abs(clients - before.clients);
    isSmall = (done * 1000) / (atMs - before.atMs) < loadPerSecond;
    before = { atMs, work, clients };
    if (!isSmall) setGcFlag("semi-space-growth-factor", 2);
  };
}
