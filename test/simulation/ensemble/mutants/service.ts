import { ErrorCode } from "../../../../protocol/errorCodes.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import { encodeUtf8 } from "../../../../src/core/auth/utf8AndLatin1.ts";
import type { Role } from "../../../../src/core/requests/serverRole.ts";
import type { ZooKeeperServer } from "../../../../src/core/requests/zooKeeperServer.ts";
import { statNodeName } from "../../../../src/core/tree/quota/statsTrack.ts";
import type { QuorumVerifier } from "../../../../src/core/zab/quorum/quorumConfig.ts";
import { listAllPaths } from "../../../harness/treeDump.ts";
import { asDataTree } from "../../../harness/treeStorage.ts";
import { replaceMethod, rewriteRequests, type Mutants } from "./mutant.ts";

function skipReadBarrier({ roleState }: ZooKeeperServer): void {
  if ("linearizableReads" in roleState)
    replaceMethod(roleState.linearizableReads, "needsBarrier", (type) => type === OpCode.sync);
}

/** Mutants that reply without first confirming that their tree contains all acknowledged writes. */
export const staleReadMutants: Mutants = {
  "a resumed session reads before its earlier writes are applied": {
    patches: [
      {
        file: "requests/pipeline/connectHandler.ts",
        before: "this.#commitBarriers.add(connection, barrierZxid);",
        after: "",
      },
    ],
  },
  // This mutant reproduces the behavior of ZooKeeper's leader.
  "a leader replies to a sync without confirming its quorum": {
    faultKinds: ["deposeLeader"],
    settings: { linearizableReads: false },
    patchServer: ({ role }) => {
      if (role.kind === "leader")
        replaceMethod(role.readBarrier, "requestTicket", () => role.readBarrier.completedTicket);
    },
  },
  "a leader serves a linearizable read without confirming its quorum": {
    faultKinds: ["deposeLeader"],
    settings: { linearizableReads: true },
    patchServer: (server) => {
      if (server.role.kind === "leader") skipReadBarrier(server);
    },
  },
  "a learner serves a linearizable read without contacting its leader": {
    settings: { linearizableReads: true },
    patchServer: (server) => {
      if (server.role.kind === "learner") skipReadBarrier(server);
    },
  },
};

const createSingleServerQuorum = ({ votingMembers }: QuorumVerifier): QuorumVerifier => ({
  votingMembers,
  containsQuorum: (sids) => sids.size > 0,
});

/** Returns the opcode of a request frame. */
/** Mutants that violate the ordering or timing of commits, replies, sessions and watches. */
export const serviceMutants: Mutants = {
  // simulate.ts uses this mutant as a self-test and fails if the mutant is not caught.
  "a leader commits without a quorum": {
    faultKinds: ["isolateLeader", "cutFromLeader", "killLeader"],
    overrideCalls: (calls) => ({
      startServing: (role, mode) => {
        const patchedRole: Role =
          role.kind === "leader" ? { ...role, quorum: createSingleServerQuorum(role.quorum) } : role;
        return calls.startServing(patchedRole, mode);
      },
    }),
  },
  "a learner replies to a sync without contacting its leader": {
    faultKinds: ["slowLinks", "cutFromLeader", "cutOneWay"],
    patchServer: ({ roleState, reads }) => {
      if (roleState.kind !== "learner") return;
      const learnerWrites = roleState.writes;
      const originalWrite = learnerWrites.write.bind(learnerWrites);
      replaceMethod(learnerWrites, "write", (connection, xid, type, reader, receivedMs, largeBytes) => {
        if (type === OpCode.sync && connection.waitingCount === 0)
          reads.read(connection, xid, type, reader, receivedMs, largeBytes);
        else originalWrite(connection, xid, type, reader, receivedMs, largeBytes);
      });
    },
  },
  "a learner skips every other commit": {
    patchServer: ({ roleState }) => {
      if (roleState.kind !== "learner") return;
      const learnerWrites = roleState.writes;
      const originalOnCommit = learnerWrites.onCommit.bind(learnerWrites);
      let commitCount = 0;
      replaceMethod(learnerWrites, "onCommit", (txn) => {
        if (++commitCount % 2 === 0) originalOnCommit(txn);
      });
    },
  },
  "a reply is sent before its transaction is committed": {
    patchServer: ({ leaderWrites, writePath }) => {
      if (leaderWrites === null) return;
      const originalSubmit = writePath.submit.bind(writePath);
      replaceMethod(writePath, "submit", (...args) => {
        const proposal = originalSubmit(...args);
        if (proposal !== null) for (const sid of [1n, 2n, 3n, 4n, 5n]) writePath.onAck(sid, proposal.zxid);
        return proposal;
      });
    },
  },
  "a leader counts one ACK as an ACK from every server": {
    faultKinds: ["isolateLeader", "cutFromLeader", "killLeader"],
    patchServer: ({ writePath }) => {
      const originalOnAck = writePath.onAck.bind(writePath);
      replaceMethod(writePath, "onAck", (_sid, zxid) => {
        for (const sid of [1n, 2n, 3n, 4n, 5n]) originalOnAck(sid, zxid);
      });
    },
  },
  "a request is forwarded to the leader twice": {
    overrideCalls: (calls) => ({
      startServing: (role, mode) => {
        if (role.kind !== "learner") return calls.startServing(role, mode);
        const { leader } = role;
        const duplicatingLink: typeof leader = {
          revalidate: (request) => leader.revalidate(request),
          forwardRequest: (...args) => {
            leader.forwardRequest(...args);
            leader.forwardRequest(...args);
          },
        };
        return calls.startServing({ ...role, leader: duplicatingLink }, mode);
      },
    }),
  },
  "a read overtakes earlier writes": {
    patches: [
      {
        file: "requests/pipeline/requestDispatcher.ts",
        before: "else if (connection.waitingCount > 0) {",
        after: "else if (connection.waitingCount > 0 && type !== OpCode.getData) {",
      },
    ],
  },
  "sessions expire early": {
    patchServer: ({ sessions }) => {
      const originalTouch = sessions.touch.bind(sessions);
      replaceMethod(sessions, "touch", (session, nowMs) => originalTouch(session, nowMs - 5000));
    },
  },
  "a follower does not report session activity to the leader": {
    patchServer: ({ learnerSessions }) => {
      if (learnerSessions !== null) replaceMethod(learnerSessions, "drainTouches", () => []);
    },
  },
  "a new leader does not reset session timeouts": {
    patchServer: ({ leaderWrites, sessions, timeouts, clock }) => {
      if (leaderWrites === null) return;
      for (const [id, timeoutMs] of timeouts) {
        const session = sessions.get(id);
        if (session !== undefined) sessions.restartTimeout(session, clock.monotonicMs - timeoutMs);
      }
    },
  },
  "a follower closes a session when its client disconnects": {
    patchServer: (server) => {
      if (server.roleState.kind !== "learner") return;
      const learnerWrites = server.roleState.writes;
      const originalOnDisconnect = server.onDisconnect.bind(server);
      replaceMethod(server, "onDisconnect", (connection) => {
        if (connection.sessionId !== 0n)
          learnerWrites.propose(OpCode.closeSession, connection.sessionId, new Uint8Array(0), null);
        originalOnDisconnect(connection);
      });
    },
  },
  "a request is accepted from a server that no longer owns the session": {
    faultKinds: ["mute"],
    patches: [
      { file: "requests/sessions/sessionTracker.ts", before: "session.owner === owner ?", after: "true ?" },
    ],
  },
  "a client connection is never throttled": {
    patchServer: ({ connections }) => replaceMethod(connections, "pause", () => undefined),
  },
  "sessions never expire": {
    patchServer: ({ sessions }) => replaceMethod(sessions, "expireDue", () => 0),
  },
  "ephemeral znodes outlive their session": {
    patchServer: ({ tree }) => {
      const originalDelete = tree.delete.bind(tree);
      replaceMethod(tree, "delete", (path, zxid) =>
        /e\d+$/.test(path) ? ErrorCode.OK : originalDelete(path, zxid),
      );
    },
  },
  "quota counts are reset on every role change": {
    patchServer: ({ tree }) => {
      for (const path of listAllPaths(tree))
        if (path.endsWith(`/${statNodeName}`))
          asDataTree(tree).nodes.data.set(tree.find(path), encodeUtf8("count=0,bytes=0"));
    },
  },
  "a client loses its watches when it reconnects": {
    patchServer: (server) =>
      rewriteRequests(server, OpCode.setWatches, (request) => ({
        ...request,
        dataWatches: [],
        existWatches: [],
        childWatches: [],
      })),
  },
  "learners do not fire data watches": {
    patchServer: ({ tree: { listener }, role }) => {
      if (role.kind === "learner" && listener !== null)
        replaceMethod(listener, "onDataChange", () => undefined);
    },
  },
};
