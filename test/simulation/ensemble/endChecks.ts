import { StatPersisted } from "../../../protocol/records/snapshot.ts";
import type { ClientHost } from "./clientHost.ts";
import type { Release } from "./release.ts";
import { sharedPath } from "./sharedWatch.ts";
import type { SimulatedClient } from "./simulatedClient.ts";
import type { SimulatedProcess } from "./simulatedProcess.ts";

/** A run whose faults are over. */
export interface EndedRun extends Pick<ClientHost, "ledger" | "workloads" | "violated"> {
  readonly sids: readonly bigint[];
  readonly clients: readonly SimulatedClient[];
  readonly violations: readonly string[];
  process(sid: bigint): SimulatedProcess | null;
  releaseOf(sid: bigint): Release;
}

type Dump = Readonly<Record<string, string>>;

/** Clients have stopped: all servers serve one tree, which has what clients were told. */
export function checkAgreement(run: EndedRun): void {
  for (const sid of run.sids)
    if ((run.process(sid)?.core ?? null) === null) run.violated(`server ${sid} does not serve at the end`);
  for (const client of run.clients)
    if (!client.isIdle) run.violated(`client ${client.name} is still waiting at the end`);
  if (run.violations.length > 0) return;
  const [first, ...others] = run.sids.map((sid) => dumpOf(run, sid));
  for (const [i, other] of others.entries()) {
    for (const path of new Set([...Object.keys(first), ...Object.keys(other)])) {
      if (path.startsWith("/zookeeper/config") || first[path] === other[path]) continue;
      run.violated(`${path} is ${first[path]} at server 1, ${other[path]} at server ${i + 2}`);
    }
  }
  for (const sid of run.sids) {
    const tree = run.process(sid)?.core?.tree;
    for (const text of tree === undefined ? [] : run.releaseOf(sid).wrongCounts(tree))
      run.violated(`server ${sid}: ${text}`);
  }
  run.ledger.check();
  checkAcknowledged(run, first);
}

function checkAcknowledged(run: EndedRun, dump: Dump): void {
  const sessions = run.process(run.sids[0])?.core?.timeouts;
  for (const client of run.clients) {
    for (const { path, sessionId } of client.ephemerals)
      if ((dump[path] !== undefined) !== (sessions?.has(sessionId) === true))
        run.violated(`${path} ${dump[path] === undefined ? "has gone before" : "has outlived"} its session`);
    for (const path of client.created)
      if (dump[path] === undefined) run.violated(`${path} was acknowledged and is lost`);
    for (const path of client.deleted)
      if (dump[path] !== undefined) run.violated(`${path} was deleted and is back`);
    client.checkWatch(dump[sharedPath] === undefined ? 0n : statOf(dump[sharedPath]).mzxid);
  }
}

/** Nobody has asked for longer than a session lasts: sessions have ended, and so has all that hangs on them or on time. */
export function checkNothingLeft(run: EndedRun): void {
  for (const sid of run.sids) {
    const { core = null, peer = null } = run.process(sid) ?? {};
    if (core === null) return run.violated(`server ${sid} does not serve any more, and nothing has happened`);
    const left = {
      sessions: core.timeouts.size,
      "ephemeral nodes": core.tree.ephemeralsCount,
      connections: [...core.connections].length,
      "requests in process": core.outstanding.inProcess,
      proposals: core.outstandingProposals,
      "watched paths": core.watches.data.pathCount + core.watches.child.pathCount,
      "syncs that wait": peer?.leader?.gauges.pendingSyncs ?? 0,
    };
    for (const [what, count] of Object.entries(left))
      if (count !== 0) run.violated(`server ${sid} keeps ${count} ${what} of clients that have gone`);
    if (core.role.kind !== "leader") continue;
    const znodes = Object.entries(dumpOf(run, sid)).filter(([path]) => path.startsWith("/"));
    const stats = new Map(znodes.map(([path, line]) => [path, statOf(line)]));
    for (const workload of run.workloads) workload.checkEnd?.({ stats, wallMs: core.clock.wallMs });
  }
}

function dumpOf(run: EndedRun, sid: bigint): Dump {
  const tree = run.process(sid)?.core?.tree;
  return tree === undefined ? {} : run.releaseOf(sid).dumpTree(tree);
}

/** The line of a znode in a dump begins with its stat. */
function statOf(line: string): StatPersisted {
  return StatPersisted.decode(Buffer.from(line.slice(0, line.indexOf(" ")), "hex"));
}
