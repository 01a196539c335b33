import { OpCode } from "../../../protocol/opcodes.ts";
import { getCounter } from "../../../protocol/zxidAndHex.ts";
import { getSession, type ZooKeeper } from "../../client/zooKeeper.ts";
import { setTimeout } from "../../node/realTime.ts";
import type { ConnectionArgs } from "../connection/options.ts";
import { openSession, waitForReply, type QueryResult } from "./serverQuery.ts";

/*
 * Finds out whether servers share one history, and so one leader. After a sync, a server has every
 * transaction that another member had before. This holds during writes, needs no permission, and works with
 * ZooKeeper.
 */

/** A ZooKeeper leader can answer a sync before it has applied what it has committed, so a miss is retried. */
const maxSyncAttempts = 6;
const firstRetryDelayMs = 25;

interface HistoryGroups {
  /** The servers, grouped by history. */
  readonly groups: readonly (readonly QueryResult[])[];
  readonly uncheckedServers: readonly QueryResult[];
}

export async function groupByHistory(
  connectionArgs: ConnectionArgs,
  servers: readonly QueryResult[],
): Promise<HistoryGroups> {
  const groups: QueryResult[][] = [];
  const uncheckedServers: QueryResult[] = [];
  const findGroup = async (server: QueryResult): Promise<QueryResult[] | undefined> => {
    for (const group of groups) if (await hasSameHistory(connectionArgs, group[0], server)) return group;
    return undefined;
  };
  for (const server of servers) {
    const group =
      server.wasRejected === true || server.status.row.role === "read-only"
        ? null
        : await findGroup(server).catch(() => null);
    if (group === null) uncheckedServers.push(server);
    else if (group === undefined) groups.push([server]);
    else group.push(server);
  }
  return { groups, uncheckedServers };
}

/**
 * Returns whether each server reaches the other's zxid. Unrelated servers can have the same zxid by chance,
 * but not twice, because the second round's session is a transaction on only one of them.
 */
function hasSameHistory(connectionArgs: ConnectionArgs, a: QueryResult, b: QueryResult): Promise<boolean> {
  const withSession = async (
    { server, isSpecified }: QueryResult,
    check: (zk: ZooKeeper) => Promise<boolean>,
  ): Promise<boolean> => {
    const zk = await openSession(connectionArgs, server, isSpecified);
    try {
      return await check(zk);
    } finally {
      await zk.close();
    }
  };
  return withSession(a, async (zkA) => {
    const compare = async (zkB: ZooKeeper): Promise<boolean> =>
      (await hasReached(zkA, await sync(zkB))) && hasReached(zkB, await sync(zkA));
    return (await withSession(b, compare)) && withSession(b, compare);
  });
}

async function hasReached(zk: ZooKeeper, zxid: bigint): Promise<boolean> {
  // The start of an epoch is no transaction, and only the leader reports it.
  if (getCounter(zxid) === 0) return true;
  for (let attempt = 1; (await sync(zk)) < zxid; attempt++) {
    if (attempt === maxSyncAttempts) return false;
    await new Promise<void>((resolve) => setTimeout(resolve, firstRetryDelayMs * 2 ** (attempt - 1)));
  }
  return true;
}

/** Returns the server's last zxid after a sync. */
async function sync(zk: ZooKeeper): Promise<bigint> {
  return (await waitForReply(getSession(zk).request(OpCode.sync, "/", { path: "/" }))).zxid;
}
