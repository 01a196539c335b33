import { formatHex } from "../../../../protocol/zxidAndHex.ts";
import { getHotPaths, getTopClients } from "../../../core/metrics/trafficReport.ts";
import type { ZooKeeperServer } from "../../../core/requests/zooKeeperServer.ts";
import type { SessionHistory } from "../../runtime/sessionHistory.ts";
import { DataAccess } from "../status/dataAccess.ts";
import { toJsonFields } from "../json.ts";
import { notServingMessage, type Command } from "./commandDefinition.ts";

export const trafficCommands: readonly Command[] = [
  {
    names: ["hot_paths"],
    description:
      "Lists the paths on which this server's clients caused the most load in the last five minutes. " +
      "A [protected path](security.md#protected-paths) is attributed to its nearest listable " +
      "ancestor. Size scans, as by `du`, do not count as load. Specific to Zabra.",
    response: {
      description:
        "`seconds` (the period) and the totals `reads`, `writes`, `read_bytes`, `written_bytes` and `errors`, " +
        "which has the error replies by code. The arrays `paths`, `subtrees` and `most_errors` have up to 20 " +
        "elements each, with `path` and the same counts.",
    },
    hasOptionalAuth: true,
    runWhenServing(view, { principal, context }) {
      const { core } = context.stateMachines;
      if (core === null) return [["error", notServingMessage]];
      const access = new DataAccess(core, context.config, principal?.ids ?? []);
      // Only a caller who can download all data sees the names of deleted znodes.
      if (principal !== null && access.canPerform("download")) return toJsonFields(getHotPaths(view));
      return toJsonFields(getHotPaths(view, (path) => access.findListablePath(path)));
    },
  },
  {
    names: ["top_clients"],
    description:
      "Lists this server's clients that caused the most load in the last five minutes, and those that hold " +
      "the most connections, watches and ephemeral znodes. Size scans, as by `du`, do not count as load. " +
      "Specific to Zabra.",
    response: {
      description:
        "`seconds` (the period) and the totals `reads`, `writes`, `read_bytes`, `written_bytes` and `errors`, " +
        "which has the error replies by code. The arrays `addresses`, `sessions` and `most_errors` have up to " +
        "20 elements each, with `address`, the same " +
        "counts, and `session` for a session. To show leaks, `most_connections` lists up to 20 addresses with " +
        "their open `connections`, and `most_watches` up to 20 sessions with `session`, `address` and " +
        "`watches`. `most_ephemerals` lists up to 20 sessions of the whole ensemble with `session`, " +
        "`address` and `ephemerals`. Its `address` is null unless the session is or was connected to this " +
        "server. `disconnects` has the number of connections that have ended since the server started, by " +
        "[reason](health-checks.md#disconnect-reasons).",
    },
    runWhenServing(view, { context }) {
      const { core } = context.stateMachines;
      return toJsonFields({
        ...getTopClients(view),
        ...(core === null ? {} : getTopResourceUsers(core)),
        most_ephemerals: core === null ? [] : getTopEphemeralOwners(core, context.sessionHistory),
        disconnects: Object.fromEntries(context.getHealthSources().clients.disconnects?.countByCode ?? []),
      });
    },
  },
];

const maxResourceUsers = 20;

/** Returns the clients that hold the most connections and watches, which need not cause any load. */
function getTopResourceUsers({ connections, watches }: ZooKeeperServer): {
  readonly most_connections: readonly { address: string; connections: number }[];
  readonly most_watches: readonly { session: string; address: string; watches: number }[];
} {
  const countByAddress = new Map<string, number>();
  const watchers: { sessionId: bigint; address: string; count: number }[] = [];
  for (const connection of connections) {
    const { sessionId, origin } = connection;
    const address = origin.remoteAddress;
    countByAddress.set(address, (countByAddress.get(address) ?? 0) + 1);
    const count = watches.data.getWatchCount(connection) + watches.child.getWatchCount(connection);
    if (count > 0) watchers.push({ sessionId, address, count });
  }
  return {
    most_connections: Array.from(countByAddress, ([address, count]) => ({ address, connections: count }))
      .sort((a, b) => b.connections - a.connections)
      .slice(0, maxResourceUsers),
    most_watches: watchers
      .sort((a, b) => b.count - a.count)
      .slice(0, maxResourceUsers)
      .map(({ sessionId, address, count }) => ({ session: formatHex(sessionId), address, watches: count })),
  };
}

/** Returns the sessions that own the most ephemeral znodes. Every member knows the owners in the ensemble. */
function getTopEphemeralOwners(
  { tree, sessions }: ZooKeeperServer,
  history: SessionHistory,
): { session: string; address: string | null; ephemerals: number }[] {
  return Array.from(tree.getEphemeralOwners(), (id) => ({ id, count: tree.getEphemeralCount(id) }))
    .filter(({ count }) => count > 0)
    .sort((a, b) => b.count - a.count)
    .slice(0, maxResourceUsers)
    .map(({ id, count }) => ({
      session: formatHex(id),
      address: (sessions.get(id)?.connection ?? history.findLastConnection(id))?.origin.remoteAddress ?? null,
      ephemerals: count,
    }));
}
