import { ErrorCode } from "../../../../protocol/errors.ts";
import { JuteReader } from "../../../../protocol/jute/reader.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import { encodeUtf8 } from "../../../../src/core/auth/charsets.ts";
import type { QuorumVerifier } from "../../../../src/core/quorum/quorumVerifier.ts";
import { statNodeName } from "../../../../src/core/tree/quota/quotaPaths.ts";
import type { Role } from "../../../../src/core/server/role.ts";
import { allPaths } from "../../../support/treeDump.ts";
import { storageOf } from "../../../support/treeStorage.ts";
import { replace, type Mutants } from "./mutant.ts";

const anybody = ({ votingMembers }: QuorumVerifier): QuorumVerifier => ({
  votingMembers,
  containsQuorum: (sids) => sids.size > 0,
});

/** Returns the opcode of a request frame. */
function typeOf(bytes: Uint8Array, start: number): number {
  return new DataView(bytes.buffer, bytes.byteOffset + start).getInt32(4);
}

/** Mutants that violate the ordering or timing of commits, replies, sessions and watches. */
export const serviceMutants: Mutants = {
  // The canary: `simulate` verifies on every run that this mutant is caught.
  "a leader commits without a majority": {
    kinds: ["isolateLeader", "cutFromLeader", "killLeader"],
    effects: (effects) => ({
      openDoor: (role, mode) => {
        const alone: Role = role.kind === "leader" ? { ...role, quorum: anybody(role.quorum) } : role;
        return effects.openDoor(alone, mode);
      },
    }),
  },
  "a sync is answered by who was asked": {
    kinds: ["slowLinks", "cutFromLeader", "cutOneWay"],
    served: ({ learnerWrites, reads }) => {
      if (learnerWrites === null) return;
      const write = learnerWrites.write.bind(learnerWrites);
      replace(learnerWrites, "write", (connection, xid, type, reader, receivedMs, largeBytes) => {
        if (type === OpCode.sync) reads.read(connection, xid, type, reader, receivedMs, largeBytes);
        else write(connection, xid, type, reader, receivedMs, largeBytes);
      });
    },
  },
  "a learner applies no more than every second commit": {
    served: ({ learnerWrites }) => {
      if (learnerWrites === null) return;
      const committed = learnerWrites.committed.bind(learnerWrites);
      let count = 0;
      replace(learnerWrites, "committed", (txn) => {
        if (++count % 2 === 0) committed(txn);
      });
    },
  },
  "an answer comes before its commit": {
    served: ({ leaderWrites, writePath }) => {
      if (leaderWrites === null) return;
      const submit = writePath.submit.bind(writePath);
      replace(writePath, "submit", (...words) => {
        const proposal = submit(...words);
        if (proposal !== null) for (const sid of [1n, 2n, 3n, 4n, 5n]) writePath.acked(sid, proposal.zxid);
        return proposal;
      });
    },
  },
  "a leader counts an acknowledgement for the whole ensemble": {
    kinds: ["isolateLeader", "cutFromLeader", "killLeader"],
    served: ({ writePath }) => {
      const acked = writePath.acked.bind(writePath);
      replace(writePath, "acked", (_sid, zxid) => {
        for (const each of [1n, 2n, 3n, 4n, 5n]) acked(each, zxid);
      });
    },
  },
  "a request is sent to the leader twice": {
    effects: (effects) => ({
      openDoor: (role, mode) => {
        if (role.kind !== "learner") return effects.openDoor(role, mode);
        const { leader } = role;
        const twice: typeof leader = {
          revalidate: (sessionId, timeoutMs) => leader.revalidate(sessionId, timeoutMs),
          request: (...words) => {
            leader.request(...words);
            leader.request(...words);
          },
        };
        return effects.openDoor({ ...role, leader: twice }, mode);
      },
    }),
  },
  "a read overtakes the writes before it": {
    served: (server) => {
      const frame = server.frame.bind(server);
      const reader = new JuteReader(new Uint8Array(0));
      replace(server, "frame", (connection, bytes, start, end) => {
        if (connection.phase !== "open" || typeOf(bytes, start) !== OpCode.getData)
          return frame(connection, bytes, start, end);
        reader.reset(bytes, start, end);
        const xid = reader.readInt();
        const type = reader.readInt();
        server.outstanding.inProcess++;
        server.reads.read(connection, xid, type, reader, server.clock.monotonicMs, 0);
        return true;
      });
    },
  },
  "sessions end before their time": {
    served: ({ sessions }) => {
      const touch = sessions.touch.bind(sessions);
      replace(sessions, "touch", (session, nowMs) => touch(session, nowMs - 5000));
    },
  },
  "a follower forgets whom it has heard of": {
    served: ({ learnerSessions }) => {
      if (learnerSessions !== null) replace(learnerSessions, "takeTouched", () => []);
    },
  },
  "a new leader gives sessions no new time": {
    served: ({ leaderWrites, sessions, timeouts, clock }) => {
      if (leaderWrites === null) return;
      for (const [id, timeoutMs] of timeouts) {
        const session = sessions.get(id);
        if (session !== undefined) sessions.touch(session, clock.monotonicMs - timeoutMs);
      }
    },
  },
  "a follower ends the session of a client that goes": {
    served: (server) => {
      const { learnerWrites } = server;
      if (learnerWrites === null) return;
      const disconnected = server.disconnected.bind(server);
      replace(server, "disconnected", (connection) => {
        if (connection.sessionId !== 0n)
          learnerWrites.propose(OpCode.closeSession, connection.sessionId, new Uint8Array(0), null);
        disconnected(connection);
      });
    },
  },
  "a session's request counts wherever it comes from": {
    kinds: ["mute"],
    served: ({ sessions }) => replace(sessions, "checkOwner", () => 0),
  },
  "a client may ask for as much as it likes": {
    served: ({ connections }) => replace(connections, "pause", () => undefined),
  },
  "sessions never end": {
    served: ({ sessions }) => replace(sessions, "expireDue", () => 0),
  },
  "ephemerals stay behind": {
    served: ({ tree }) => {
      const remove = tree.delete.bind(tree);
      replace(tree, "delete", (path, zxid) => (/e\d+$/.test(path) ? ErrorCode.OK : remove(path, zxid)));
    },
  },
  "counts of quotas begin anew with each role": {
    served: ({ tree }) => {
      for (const path of allPaths(tree))
        if (path.endsWith(`/${statNodeName}`))
          storageOf(tree).nodes.data.set(tree.find(path), encodeUtf8("count=0,bytes=0"));
    },
  },
  "a client that moves loses its watches": {
    served: (server) => {
      const frame = server.frame.bind(server);
      replace(
        server,
        "frame",
        (connection, bytes, start, end) =>
          typeOf(bytes, start) === OpCode.setWatches || frame(connection, bytes, start, end),
      );
    },
  },
  "learners tell nobody of changes": {
    served: ({ tree: { listener }, learnerWrites }) => {
      if (learnerWrites !== null && listener !== null) replace(listener, "dataChanged", () => undefined);
    },
  },
};
