import { expect } from "chai";
import fc from "fast-check";
import { StatefulSet } from "../../../../src/cli/scaling/kubernetes/statefulSet.ts";
import {
  getSoleSurvivorConfig,
  planNextChange,
  type LeaderlessServerState,
} from "../../../../src/cli/scaling/membershipReconciler.ts";
import {
  explainMembershipDrift,
  explainNoLeader,
  type MemberView,
} from "../../../../src/cli/scaling/problemMessages.ts";
import { QuorumConfig } from "../../../../src/core/zab/quorum/quorumConfig.ts";
import { parseQuorumServer, type QuorumServer } from "../../../../src/core/zab/quorum/quorumServer.ts";
import { ZabraError } from "../../../../src/util/zabraError.ts";

const createServer = (sid: bigint): QuorumServer => parseQuorumServer(sid, `zoo${sid}:2888:3888;2181`);
/** Parses a string of single-digit server IDs, such as "135" for servers 1, 3 and 5. */
const parseSids = (digits: string): bigint[] => digits.split("").map(BigInt);
/**
 * Builds a configuration with the given server IDs. Server 9 is a manually added member on an unrelated host.
 */
const createConfig = (digits: string): QuorumConfig =>
  new QuorumConfig(
    parseSids(digits).map((sid) =>
      sid === 9n ? parseQuorumServer(sid, "far:2888:3888") : createServer(sid),
    ),
    7n,
  );

describe("planNextChange", () => {
  it("removes a surplus member whose hostname differs only in case or a trailing dot", () => {
    const createServerWithHostVariant = (sid: bigint): QuorumServer =>
      parseQuorumServer(sid, `ZOO${sid}.:2888:3888;2181`);
    const view = {
      sid: 1n,
      config: createConfig("1234"),
      replicas: 3,
      syncedSids: new Set(parseSids("123")),
      terminatingSids: new Set([4n]),
    };
    expect(planNextChange(view, createServerWithHostVariant)?.sids).to.deep.equal([4n]);
  });

  // In each row, the first ID in the `syncedSids` column is the leader's.
  for (const [title, members, replicas, syncedSids, terminatingSids, expected] of [
    ["adds one server at a time, lowest ID first", "123", 5, "12354", "", "add 4"],
    ["does not add a server that has not caught up", "123", 5, "123", "", null],
    ["does not add a server beyond the replica count", "123", 3, "1234", "", null],
    ["removes all surplus members at once", "12345", 3, "12345", "45", "remove 4,5"],
    ["skips the two-voter configuration when scaling down to one", "123", 1, "123", "3", "remove 2,3"],
    [
      "removes one surplus member at a time if removing all would lose quorum",
      "12345",
      2,
      "1345",
      "345",
      "remove 5",
    ],
    ["removes a surplus follower before a surplus leader", "12345", 2, "5134", "345", "remove 4"],
    ["removes the leader if its ID is above the replica count", "1234", 3, "4123", "4", "remove 4"],
    ["does not remove a member whose pod is still running", "12345", 3, "123", "", null],
    ["does not remove a member whose ID is within the replica count", "123", 3, "12", "3", null],
    ["removes no members if the replica count is 0", "123", 0, "123", "123", null],
    ["does not remove a member that was added manually", "1239", 3, "123", "9", null],
    ["keeps a member that is needed for a quorum", "12345", 3, "145", "45", null],
  ] as const)
    it(title, () => {
      const view = { sid: parseSids(syncedSids)[0], config: createConfig(members), replicas };
      const step = planNextChange(
        {
          ...view,
          syncedSids: new Set(parseSids(syncedSids)),
          terminatingSids: new Set(parseSids(terminatingSids)),
        },
        createServer,
      );
      expect(step && `${step.kind} ${step.sids.join()}`).to.equal(expected);
    });

  it("always plans a configuration in which a majority of the voters are in sync", () => {
    const sidsArbitrary = fc.subarray(parseSids("1234567"), { minLength: 1 });
    fc.assert(
      fc.property(
        sidsArbitrary,
        sidsArbitrary,
        sidsArbitrary,
        fc.nat(7),
        (members, syncedSids, terminatingSids, replicas) => {
          const view = { sid: syncedSids[0], config: createConfig(members.join("")), replicas };
          const step = planNextChange(
            { ...view, syncedSids: new Set(syncedSids), terminatingSids: new Set(terminatingSids) },
            createServer,
          );
          if (step === null) return;
          const nextVoters = [...step.config.votingMembers];
          expect(
            parseSids("1234567").filter((sid) => members.includes(sid) !== nextVoters.includes(sid)),
          ).to.have.members(step.sids);
          expect(2 * nextVoters.filter((sid) => syncedSids.includes(sid)).length).to.be.above(
            nextVoters.length,
          );
          expect(step.config.version).to.equal(7n);
        },
      ),
    );
  });
});

describe("getSoleSurvivorConfig", () => {
  const state: LeaderlessServerState = {
    sid: 1n,
    config: createConfig("12").withVersion(0x3_00000005n),
    replicas: 1,
    currentEpoch: 4,
    servedConfigVersion: 0x3_00000005n,
    isIntact: true,
    lastSeenSids: parseSids("12"),
  };

  it("makes server 1 the only voter after a scale-down from two replicas to one", () => {
    for (const lastSeenSids of ["12", "1"].map(parseSids)) {
      const config = getSoleSurvivorConfig({ ...state, lastSeenSids }, createServer);
      expect([config?.version, config?.votingMembers]).to.deep.equal([0x5_00000000n, new Set([1n])]);
    }
  });

  const unsafeCases: Record<string, Partial<LeaderlessServerState>> = {
    "two other voters may have acknowledged writes": {
      config: createConfig("123"),
      lastSeenSids: parseSids("1"),
    },
    "a larger configuration may be active": { lastSeenSids: parseSids("123") },
    "a configuration that excludes the server may be active": { lastSeenSids: parseSids("2") },
    "the server's data is not intact": { isIntact: false },
    "the server has never served clients under the current configuration": {
      servedConfigVersion: 0x2_00000001n,
    },
    "the server has not served clients since its last restart or log truncation": {
      servedConfigVersion: null,
    },
    "the other member was added manually": { config: createConfig("19"), lastSeenSids: parseSids("19") },
    "the replica count is 2": { replicas: 2 },
    "the server is being removed": { sid: 2n },
  };
  for (const [title, overrides] of Object.entries(unsafeCases))
    it(`returns null if ${title}`, () => {
      expect(getSoleSurvivorConfig({ ...state, ...overrides }, createServer)).to.equal(null);
    });
});

describe("membership diagnosis", () => {
  const rules = { source: new StatefulSet("zoo", { ZABRA_NAMESPACE: "prod" }, 3), getServer: createServer };
  const createView = (
    members: string,
    replicas: number,
    overrides: Partial<MemberView> = {},
  ): MemberView => ({
    sid: 1n,
    config: createConfig(members),
    proposedSids: [],
    replicas,
    error: null,
    hasData: true,
    dataDir: "/data",
    ...overrides,
  });
  const getHint = (view: MemberView, unresponsiveSids: string, sidsWithoutData: string): string | undefined =>
    explainNoLeader(
      view,
      {
        state: "looking",
        durationMs: 0,
        unresponsiveSids: parseSids(unresponsiveSids),
        sidsWithoutData: parseSids(sidsWithoutData),
      },
      rules,
    )?.hint;

  it("suggests scaling up to the replica count that restores a majority", () => {
    expect(getHint(createView("123", 1), "23", "")).to.include(
      "kubectl -n prod scale statefulset/zoo --replicas=3",
    );
    expect(getHint(createView("1", 1, { proposedSids: [2n] }), "", "")).to.include("--replicas=2");
  });

  it("suggests initializing only as many empty servers as a quorum needs", () => {
    expect(getHint(createView("123", 3), "", "23")).to.match(
      /only server 2 to vote.*: kubectl -n prod exec zoo-1 -- touch \/data\/initialize && kubectl -n prod delete pod zoo-1$/,
    );
    expect(getHint(createView("12345", 5), "", "2345")).to.include("only servers 2, 3 to vote");
  });

  it("suggests starting servers that have data before initializing empty servers", () => {
    expect(getHint(createView("12345", 5), "2", "345")).to.match(/^start server 2 first\..* logs zoo-1$/);
    expect(getHint(createView("1", 3, { hasData: false }), "", "")).to.include("restore a backup");
  });

  it("suggests Helm instead of kubectl scale when deployed with the chart", () => {
    const env = { ZABRA_SCALE_COMMAND: "helm upgrade zoo chart --set replicas={replicas}" };
    const connectivity = { state: "looking", durationMs: 0, unresponsiveSids: parseSids("23") } as const;
    const problem = explainNoLeader(createView("123", 1), connectivity, {
      source: new StatefulSet("zoo", env, 3),
      getServer: createServer,
    });
    expect(problem?.hint)
      .to.match(/: helm upgrade zoo chart --set replicas=3$/)
      .and.not.include("kubectl");
  });

  it("reports the data loss as unknown if a majority of servers lost their volumes", () => {
    const connectivity = {
      state: "looking",
      durationMs: 0,
      unresponsiveSids: [],
      sidsWithoutData: parseSids("23"),
    } as const;
    expect(explainNoLeader(createView("123", 3), connectivity, rules)?.loss).to.match(/^unknown/);
  });

  it("reports a Kubernetes API error only if membership and replica count differ", () => {
    const error = new ZabraError("the API server answers 403", "grant the Role", { code: "NOT_NOW" });
    expect(explainMembershipDrift(createView("123", 3, { error }), [], rules)).to.equal(null);
    expect(explainMembershipDrift(createView("12345", 3, { error, replicas: null }), [], rules)).to.equal(
      null,
    );
    expect(explainMembershipDrift(createView("12345", 3, { error }), [], rules)?.reason).to.match(
      /size is 3.*still includes servers 4, 5.*answers 403/,
    );
  });

  it("does not suggest volume recovery if the servers with data form a majority", () => {
    expect(getHint(createView("123", 3), "2", "3")).to.equal(undefined);
  });

  it("suggests reconfig -remove for an unresponsive member that was added manually", () => {
    expect(explainMembershipDrift(createView("1239", 3), [9n], rules)?.hint).to.include("reconfig -remove 9");
    expect(explainMembershipDrift(createView("1239", 3), [2n], rules)).to.equal(null);
  });
});
