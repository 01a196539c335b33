import { WatcherType } from "../../../../protocol/flags.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import { DeleteRequest } from "../../../../protocol/records/client.ts";
import type { AuthId } from "../../../../src/core/auth/authId.ts";
import type { ZooKeeperServer } from "../../../../src/core/requests/zooKeeperServer.ts";
import { statBytes } from "../../../../src/core/tree/znode/statLayout.ts";
import { replaceMethod, rewriteRequests, type Mutants, type Patch } from "./mutant.ts";

const prepareFile = "requests/writes/prepareZnodeOps.ts";

/** Makes the version check of `request` also accept the version in the tree, which lacks outstanding proposals. */
function acceptCommittedVersion(request: string): Patch {
  const before = `!isVersionMatch(${request}.version, currentVersion)`;
  const committedVersion = `(() => {
    const stat = new Uint8Array(${statBytes});
    context.tree.copyStat(context.tree.find(${request}.path), stat);
    return new DataView(stat.buffer).getInt32(StatOffset.version);
  })()`;
  return { file: prepareFile, before, after: `${before} && ${request}.version !== ${committedVersion}` };
}

/** Limits container and TTL cleanup to the expired znodes under `parentPath`. */
function restrictCleanup({ tree }: ZooKeeperServer, parentPath: string): void {
  const originalFindExpired = tree.findExpiredContainers.bind(tree);
  replaceMethod(tree, "findExpiredContainers", (...args) =>
    originalFindExpired(...args).filter((path) => path.startsWith(parentPath)),
  );
}

/** Mutants that each require a specific workload to be detected. */
export const workloadMutants: Mutants = {
  "the setData version check ignores outstanding proposals": {
    workloads: ["counter"],
    patches: [acceptCommittedVersion("setDataRequest")],
  },
  "the check operations in a multi ignore outstanding proposals": {
    workloads: ["transfers"],
    patches: [acceptCommittedVersion("checkRequest")],
  },
  "the sequence number is derived from the current child count": {
    workloads: ["sequence"],
    patches: [
      {
        file: prepareFile,
        before: "buildSequentialPath(createRequest.path, parentCVersion)",
        after: "buildSequentialPath(createRequest.path, parent.childCount)",
      },
    ],
  },
  "a client loses its child watches when it reconnects": {
    workloads: ["children"],
    patchServer: (server) =>
      rewriteRequests(server, OpCode.setWatches, (request) => ({ ...request, childWatches: [] })),
  },
  "a lock is released when its holder disconnects": {
    workloads: ["lock"],
    patchServer: (server) => {
      const originalOnDisconnect = server.onDisconnect.bind(server);
      replaceMethod(server, "onDisconnect", (connection) => {
        const { sessionId } = connection;
        for (const path of server.tree
          .getEphemerals(sessionId)
          .filter((candidate) => candidate.startsWith("/lock/"))) {
          const body = DeleteRequest.encode({ path, version: -1 });
          server.leaderWrites?.propose(OpCode.delete, sessionId, body, null);
        }
        originalOnDisconnect(connection);
      });
    },
  },
  "a TTL znode expires after half of its TTL": {
    workloads: ["ttl"],
    patches: [
      {
        file: "tree/ephemeralIndex.ts",
        before: "> ttlMs;",
        after: "> ttlMs / 2;",
      },
    ],
  },
  "a TTL znode never expires": {
    workloads: ["ttl"],
    patchServer: (server) => restrictCleanup(server, "/boxes"),
  },
  "an empty container is never deleted": {
    workloads: ["containers"],
    patchServer: (server) => restrictCleanup(server, "/leases"),
  },
  "a container is deleted before it has had a child": {
    workloads: ["containers"],
    patchServer: ({ tree }) => {
      const originalFindExpired = tree.findExpiredContainers.bind(tree);
      replaceMethod(tree, "findExpiredContainers", (nowMs, _neverUsedMs, ...args) =>
        originalFindExpired(nowMs, 100, ...args),
      );
    },
  },
  "a recursive watch becomes non-recursive after a reconnect": {
    workloads: ["persistentWatches"],
    patchServer: (server) => {
      rewriteRequests(server, OpCode.setWatches2, (request) => ({
        ...request,
        persistentWatches: [
          ...(request.persistentWatches ?? []),
          ...(request.persistentRecursiveWatches ?? []),
        ],
        persistentRecursiveWatches: [],
      }));
      // Accept any watcher type on removal, so that only the missing events reveal the bug.
      rewriteRequests(server, OpCode.removeWatches, (request) => ({ ...request, type: WatcherType.ANY }));
    },
  },
  "a learner always forwards a session's initial credentials": {
    workloads: ["logins"],
    patchServer: ({ role }) => {
      if (role.kind !== "learner") return;
      const originalForward = role.leader.forwardRequest.bind(role.leader);
      const firstAuthIds = new Map<bigint, readonly AuthId[] | null>();
      replaceMethod(role.leader, "forwardRequest", (sessionId, xid, type, body, authIds) => {
        if (!firstAuthIds.has(sessionId)) firstAuthIds.set(sessionId, authIds);
        originalForward(sessionId, xid, type, body, firstAuthIds.get(sessionId) ?? authIds);
      });
    },
  },
};
