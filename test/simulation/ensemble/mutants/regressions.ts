import { OpCode } from "../../../../protocol/opcodes.ts";
import { requestBodies } from "../../../../protocol/records/bodiesByOpcode.ts";
import { replaceMethod, type Mutants, type Patch } from "./mutant.ts";

const clientXidAsCxidPatch: Patch = {
  file: "requests/pipeline/learnerWriteHandler.ts",
  before: "const cxid = this.#cxidGenerator.next();",
  after: "const cxid = xid;",
};

/**
 * Mutants with bugs in rarely used code paths, most of them from earlier releases. They specify no faults,
 * workloads or settings, so the simulator must catch them with its default random choices.
 */
export const regressionMutants: Mutants = {
  "general: a syncing learner activates an uncommitted configuration": {
    patches: [
      {
        file: "zab/leader/leader.ts",
        before: "this.#reconfig.lastSeen : this.#reconfig.committed",
        after: "this.#reconfig.lastSeen : this.#reconfig.lastSeen",
      },
      {
        file: "zab/learner/syncWithLeader.ts",
        before: "return version > this.#buffer.committedZxid ? version : null;",
        after: "return null;",
      },
    ],
  },
  "general: a local session's write receives the result of an earlier write with the same xid": {
    patches: [
      clientXidAsCxidPatch,
      {
        file: "requests/pipeline/sessionValidation.ts",
        before: "this.#syncs.send(callback, sessionId);",
        after: "callback();",
      },
    ],
  },
  "general: a server mistakes the corrupt tail of an older log for a torn write and becomes leader": {
    patches: [
      { file: "storage/logGapsAndDuplicates.ts", before: "return isEpochStart &&", after: "return false &&" },
      {
        file: "storage/logReader.ts",
        before: "const hasBitFlip = findFlipOffsets(",
        after: "const hasBitFlip = trailingRecords > 0 && findFlipOffsets(",
      },
      {
        file: "storage/startupRecovery.ts",
        before: "+ 1n)\n        sink.onPossibleGap?.()",
        after: "+ 1n) void 0",
      },
      {
        file: "zab/election/deferredCandidacy.ts",
        before: "if (local.hasOverride === true) return true;",
        after: "return true;",
      },
    ],
  },
  "general: a leader reports a session expiry before it is committed": {
    patches: [
      {
        file: "requests/pipeline/sessionValidation.ts",
        before: "const ticket = isLocal",
        after: "if (!wasLive) return onResult(false, -1n);\nconst ticket = isLocal",
      },
    ],
  },
  "general: a partitioned member keeps serving a lock holder": {
    patches: [
      {
        file: "requests/clients/sessionLeases.ts",
        before: "if (this.#state.suspension !== null) return false;\n    if (!this.#needsLease(",
        after: "return this.#state.suspension === null;\n    if (!this.#needsLease(",
      },
    ],
  },
  "general: a session is closed in two transactions": {
    patchServer: ({ leaderWrites, tree }, { schedule }) => {
      if (leaderWrites === null) return;
      const originalCloseSession = leaderWrites.closeSession.bind(leaderWrites);
      replaceMethod(leaderWrites, "closeSession", (sessionId) => {
        const [path, ...otherPaths] = tree.getEphemerals(sessionId);
        if (otherPaths.length === 0) return originalCloseSession(sessionId);
        const body = requestBodies[OpCode.multi].encode([
          { type: OpCode.delete, record: { path, version: -1 } },
        ]);
        leaderWrites.propose(OpCode.multi, 0n, body, null);
        schedule(() => originalCloseSession(sessionId), 6);
      });
    },
  },
  "general: the reply to a rejected setWatches carries the latest zxid": {
    patches: [
      {
        file: "requests/pipeline/readHandler.ts",
        before: "this.#rejectSetWatches(connection, xid, type, receivedMs, seenZxid)",
        after: "this.#rejectSetWatches(connection, xid, type, receivedMs, lastProcessedZxid)",
      },
    ],
  },
  "general: a member with a replaced disk votes": {
    patches: [
      {
        file: "zab/election/dataLossGuard.ts",
        before: "if (dataLoss === null)",
        after: "if (lastLoggedZxid !== noDatabaseZxid)",
      },
    ],
  },
  "general: a member with a replaced log disk votes": {
    patches: [
      {
        file: "storage/startupRecovery.ts",
        before: "const { hasLostLogs, endsAtShutdown } = logDirectory.verdict;",
        after:
          "const { endsAtShutdown } = logDirectory.verdict; " +
          "const hasLostLogs = logDirectory.verdict.hasLostLogs && (files.hasNewLogDir || shutdown !== null);",
      },
    ],
  },
  "general: a member with a replaced disk counts a repeated old vote": {
    patches: [
      {
        file: "zab/election/dataLossGuard.ts",
        before: "if (canBeRepeatedVote(voter, vote.electionEpoch))",
        after: "if (false)",
      },
    ],
  },
  "general: an election ignores the member lists of the other voters": {
    patches: [
      { file: "zab/election/memberListGuard.ts", before: "if (config === null ||", after: "if (true ||" },
    ],
  },
  "general: an election waits for every voter": {
    patches: [
      {
        file: "zab/election/fastLeaderElection.ts",
        before: "return;\n    this.#becomeFinalizing(nowMs);",
        after:
          "return;\nconst heardSids = this.#voters.filter(({ election }) => election.latestLeader !== null);\n" +
          "if (heardSids.length >= getVoters(this.#configs).size - 1) this.#becomeFinalizing(nowMs);",
      },
    ],
  },
  "general: a member mistakes a torn write for corruption": {
    patches: [{ file: "storage/startupRecovery.ts", before: 'status === "damaged" ||', after: "true ||" }],
  },
  "general: a truncation keeps the later logs": {
    patches: [{ file: "storage/truncation.ts", before: "[...snapshots, ...logs]", after: "snapshots" }],
  },
  "general: a setACL leaks into a snapshot in progress": {
    patches: [
      {
        file: "tree/dataTree.ts",
        before: "this.#beforeChange(slot);\n    const oldAclId",
        after: "this.digests.ensureComputed(slot);\n    const oldAclId",
      },
    ],
  },
  "general: a purge deletes a log that the oldest retained snapshot needs": {
    patches: [
      {
        file: "storage/purge.ts",
        before: "firstRetainedLogZxid ?? oldestSnapshot.zxid",
        after: "oldestSnapshot.zxid",
      },
    ],
  },
  "general: a leader grants a lease without a quorum confirmation": {
    patches: [
      {
        file: "zab/leaseGrantAndRenewal.ts",
        before: "else this.#grantWhenConfirmed(grant);",
        after: "else grant();",
      },
    ],
  },
  "general: a renewed TTL znode is deleted": {
    patches: [
      {
        file: "requests/pipeline/leaderWriteHandler.ts",
        before: "if (node !== null && node.stats",
        after: "if (false && node.stats",
      },
    ],
  },
  "general: a read-only server exposes logged but uncommitted writes": {
    patches: [
      {
        file: "zab/peer/readOnlyMode.ts",
        before: "get isTreeCommitted(): boolean {",
        after: "get isTreeCommitted(): boolean {\nreturn true;",
      },
    ],
  },
};
