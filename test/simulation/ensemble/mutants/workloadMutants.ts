import { CreateMode, WatcherType } from "../../../../protocol/flags.ts";
import type { Codec } from "../../../../protocol/jute/schema.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import { requestBodies } from "../../../../protocol/records/bodiesByOpcode.ts";
import { DeleteRequest } from "../../../../protocol/records/client.ts";
import type { AuthId } from "../../../../src/core/auth/authId.ts";
import type { ZooKeeperServer } from "../../../../src/core/server/zooKeeperServer.ts";
import { StatOffset, statBytes } from "../../../../src/core/znode/statLayout.ts";
import { requestFrame } from "../../../support/coreFrames.ts";
import { childrenOf } from "../../../support/treeDump.ts";
import type { RequestBody, RequestType } from "../clients/clientFrames.ts";
import { replace, type Mutants } from "./mutant.ts";

/** Rewrites every request of the given type with `change` before the server processes it. */
function misread<K extends RequestType>(
  server: ZooKeeperServer,
  type: K,
  change: (body: RequestBody<K>) => RequestBody<K>,
): void {
  const frame = server.frame.bind(server);
  replace(server, "frame", (connection, bytes, start, end) => {
    const header = new DataView(bytes.buffer, bytes.byteOffset + start);
    if (connection.phase !== "open" || header.getInt32(4) !== type)
      return frame(connection, bytes, start, end);
    const body = (requestBodies[type] as Codec<unknown>).decode(bytes, start + 8, end) as RequestBody<K>;
    const other = requestFrame(type, header.getInt32(0), change(body));
    return frame(connection, other, 0, other.length);
  });
}

/**
 * Disables the version check if the version matches the server's local tree, ignoring outstanding proposals.
 */
function byOwnTree({ tree }: ZooKeeperServer, path: string | null, version: number): number {
  if (version === -1) return version;
  const stat = new Uint8Array(statBytes);
  tree.copyStat(tree.find(path ?? ""), stat);
  return new DataView(stat.buffer).getInt32(StatOffset.version) === version ? -1 : version;
}

/** Limits container and TTL cleanup to the expired znodes under `parent`. */
function cleanOnly({ tree }: ZooKeeperServer, parent: string): void {
  const expired = tree.expiredContainers.bind(tree);
  replace(tree, "expiredContainers", (...words) =>
    expired(...words).filter((path) => path.startsWith(parent)),
  );
}

/** Mutants that only one specific workload exposes. */
export const workloadMutants: Mutants = {
  "the version of a set is compared with the tree, not with what is proposed": {
    workloads: ["counter"],
    served: (server) =>
      misread(server, OpCode.setData, (set) => ({
        ...set,
        version: byOwnTree(server, set.path, set.version),
      })),
  },
  "the checks of a multi look at the tree, not at what is proposed": {
    workloads: ["transfers"],
    served: (server) =>
      misread(server, OpCode.multi, (ops) =>
        ops.map((op) => {
          if (op.type !== OpCode.check) return op;
          const { path, version } = op.record;
          return { type: op.type, record: { path, version: byOwnTree(server, path, version) } };
        }),
      ),
  },
  "a sequence number is the number of children": {
    workloads: ["sequence"],
    served: (server) =>
      misread(server, OpCode.create, (create) => {
        if (create.flags !== CreateMode.PERSISTENT_SEQUENTIAL) return create;
        const number = String(childrenOf(server.tree, "/sequence").length).padStart(10, "0");
        return { ...create, path: `${create.path}${number}`, flags: CreateMode.PERSISTENT };
      }),
  },
  "a client that moves loses its watches of children": {
    workloads: ["children"],
    served: (server) => misread(server, OpCode.setWatches, (lists) => ({ ...lists, childWatches: [] })),
  },
  "a lock ends with its holder's connection": {
    workloads: ["lock"],
    served: (server) => {
      const disconnected = server.disconnected.bind(server);
      replace(server, "disconnected", (connection) => {
        const { sessionId } = connection;
        for (const path of server.tree.ephemeralsOf(sessionId).filter((each) => each.startsWith("/lock/"))) {
          const body = DeleteRequest.encode({ path, version: -1 });
          server.leaderWrites?.propose(OpCode.delete, sessionId, body, null);
        }
        disconnected(connection);
      });
    },
  },
  "a TTL ends after half of its time": {
    workloads: ["ttl"],
    served: (server) => misread(server, OpCode.createTTL, (create) => ({ ...create, ttl: create.ttl / 2n })),
  },
  "a TTL never ends": { workloads: ["ttl"], served: (server) => cleanOnly(server, "/boxes") },
  "an empty container stays": { workloads: ["containers"], served: (server) => cleanOnly(server, "/leases") },
  "a container goes before its first child": {
    workloads: ["containers"],
    served: ({ tree }) => {
      const expired = tree.expiredContainers.bind(tree);
      replace(tree, "expiredContainers", (nowMs, _neverUsedMs, ...others) => expired(nowMs, 100, ...others));
    },
  },
  "a recursive watch is a plain persistent one after a move": {
    workloads: ["persistentWatches"],
    served: (server) => {
      misread(server, OpCode.setWatches2, (lists) => ({
        ...lists,
        persistentWatches: [...(lists.persistentWatches ?? []), ...(lists.persistentRecursiveWatches ?? [])],
        persistentRecursiveWatches: [],
      }));
      // Accept any watcher type on removal, so that only the missing events reveal the bug.
      misread(server, OpCode.removeWatches, (watch) => ({ ...watch, type: WatcherType.ANY }));
    },
  },
  "a learner passes on the first logins of a session for ever": {
    workloads: ["logins"],
    served: ({ role }) => {
      if (role.kind !== "learner") return;
      const request = role.leader.request.bind(role.leader);
      const first = new Map<bigint, readonly AuthId[] | null>();
      replace(role.leader, "request", (sessionId, xid, type, body, authIds) => {
        if (!first.has(sessionId)) first.set(sessionId, authIds);
        request(sessionId, xid, type, body, first.get(sessionId) ?? authIds);
      });
    },
  },
};
