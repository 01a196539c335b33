import { OpCode } from "../../../../protocol/opcodes.ts";
import { requestBodies } from "../../../../protocol/records/bodiesByOpcode.ts";
import { replace, type Mutants, type Patch } from "./mutant.ts";

const clientXidAsCxid: Patch = {
  file: "server/pipeline/learnerWrites.ts",
  before: "const cxid = this.#cxids.next();",
  after: "const cxid = xid;",
};

/**
 * Bugs in rarely used code paths, each of which shipped in a release and violated a guarantee. These mutants
 * specify no faults, workloads or settings, so the general-purpose seeds must catch them.
 */
export const guaranteeMutants: Mutants = {
  "general: a syncing learner activates a configuration that is only proposed": {
    patches: [
      {
        file: "zab/leader/leader.ts",
        before: "this.#reconfigurations.lastSeen : this.#reconfigurations.committed",
        after: "this.#reconfigurations.lastSeen : this.#reconfigurations.lastSeen",
      },
      {
        file: "zab/learner/learnerSync.ts",
        before: "return version > this.#received.committedZxid ? version : null;",
        after: "return null;",
      },
    ],
  },
  "general: a write of a local session gets the outcome of an earlier write with its xid": {
    patches: [
      clientXidAsCxid,
      {
        file: "server/pipeline/revalidations.ts",
        before: "this.#syncs.send(next, sessionId);",
        after: "next();",
      },
    ],
  },
  "general: a corrupt end of an older log passes for a torn write, and its server leads": {
    patches: [
      { file: "storage/logChain.ts", before: "return startsEpoch &&", after: "return false &&" },
      {
        file: "storage/tailDamage.ts",
        before: "const isFlipped = flippedPlaces(",
        after: "const isFlipped = recordsBehind > 0 && flippedPlaces(",
      },
      { file: "storage/logReplay.ts", before: "+ 1n) sink.onPossibleGap?.()", after: "+ 1n) void 0" },
      {
        file: "election/reluctantCandidate.ts",
        before: "if (this.#standing.hasOverride === true) return true;",
        after: "return true;",
      },
    ],
  },
  "general: a leader reports an expiry that is not committed": {
    patches: [
      {
        file: "server/pipeline/sessionValidator.ts",
        before: "let zxid = 0n;",
        after: "if (!wasLive) return onResult(false);\nlet zxid = 0n;",
      },
    ],
  },
  "general: a partitioned member keeps serving the holder of a lock": {
    served: ({ leases }) => replace(leases, "mayFlush", () => true),
  },
  "general: a session is closed in two transactions": {
    served: ({ leaderWrites, tree }, { soon }) => {
      if (leaderWrites === null) return;
      const closeSession = leaderWrites.closeSession.bind(leaderWrites);
      replace(leaderWrites, "closeSession", (sessionId) => {
        const [path, ...others] = tree.ephemeralsOf(sessionId);
        if (others.length === 0) return closeSession(sessionId);
        const body = requestBodies[OpCode.multi].encode([
          { type: OpCode.delete, record: { path, version: -1 } },
        ]);
        leaderWrites.propose(OpCode.multi, 0n, body, null);
        soon(() => closeSession(sessionId), 6);
      });
    },
  },
  "general: a rejected setWatches carries the newest zxid": {
    patches: [
      {
        file: "server/pipeline/readRequests.ts",
        before: "this.#refuseWatches(connection, xid, type, receivedMs, seenZxid)",
        after: "this.#refuseWatches(connection, xid, type, receivedMs, lastProcessedZxid)",
      },
    ],
  },
  "general: a member with a replaced disk votes": {
    patches: [
      { file: "election/emptyVoterGuard.ts", before: "if (currentEpoch !== 0n ||", after: "if (true ||" },
    ],
  },
  "general: a member with a replaced log disk votes": {
    patches: [
      {
        file: "storage/logDirectory.ts",
        before: "hasLostLogs: true",
        after: "hasLostLogs: files.hasNewLogFolder",
      },
    ],
  },
  "general: a TTL znode is removed although it has been renewed": {
    patches: [
      {
        file: "server/pipeline/leaderWrites.ts",
        before: "if (node !== null && node.stats",
        after: "if (false && node.stats",
      },
    ],
  },
  "general: a read-only server serves writes that are only logged": {
    patches: [
      {
        file: "peer/commitPoint.ts",
        before: "get isTreeCommitted(): boolean {",
        after: "get isTreeCommitted(): boolean {\nreturn true;",
      },
    ],
  },
};
