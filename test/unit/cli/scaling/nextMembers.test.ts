import { expect } from "chai";
import fc from "fast-check";
import { QuorumConfig } from "../../../../src/core/quorum/quorumConfig.ts";
import { parseQuorumServer, type QuorumServer } from "../../../../src/core/quorum/quorumServer.ts";
import { ZabraError } from "../../../../src/core/zabraError.ts";
import {
  whyNoLeader,
  whyOtherMembers,
  type MemberSight,
} from "../../../../src/cli/scaling/memberTroubles.ts";
import {
  nextMembers,
  soleSurvivorConfig,
  type SurvivorState,
} from "../../../../src/cli/scaling/nextMembers.ts";
import { StatefulSet } from "../../../../src/cli/scaling/statefulSet.ts";

const serverOf = (sid: bigint): QuorumServer => parseQuorumServer(sid, `zoo${sid}:2888:3888;2181`);
/** Parses "135" as servers 1, 3 and 5. */
const sids = (digits: string): bigint[] => digits.split("").map(BigInt);
/** Server 9 is on an unrelated host. */
const listOf = (digits: string): QuorumConfig =>
  new QuorumConfig(
    sids(digits).map((sid) => (sid === 9n ? parseQuorumServer(sid, "far:2888:3888") : serverOf(sid))),
    7n,
  );

describe("nextMembers", () => {
  it("removes a surplus member whose stored host name is spelled differently", () => {
    const respelled = (sid: bigint): QuorumServer => parseQuorumServer(sid, `ZOO${sid}.:2888:3888;2181`);
    const sight = {
      sid: 1n,
      config: listOf("1234"),
      replicas: 3,
      following: new Set(sids("123")),
      going: new Set([4n]),
    };
    expect(nextMembers(sight, respelled)?.sids).to.deep.equal([4n]);
  });

  // The first server in `following` is the leader.
  for (const [title, members, replicas, following, going, expected] of [
    ["adds one server at a time, the lowest first", "123", 5, "12354", "", "add 4"],
    ["adds no server that has not caught up", "123", 5, "123", "", null],
    ["adds no server beyond the number", "123", 3, "1234", "", null],
    ["removes all surplus members at once", "12345", 3, "12345", "45", "remove 4,5"],
    ["never passes through two voters on the way to one", "123", 1, "123", "3", "remove 2,3"],
    ["removes one member if the rest has no quorum yet", "12345", 2, "1345", "345", "remove 5"],
    ["falls back to removing the leader last", "12345", 2, "5134", "345", "remove 4"],
    ["removes the leader", "1234", 3, "4123", "4", "remove 4"],
    ["removes no member whose pod runs on", "12345", 3, "123", "", null],
    ["removes no member within the number", "123", 3, "12", "3", null],
    ["removes nobody at 0", "123", 0, "123", "123", null],
    ["removes no member that was added by hand", "1239", 3, "123", "9", null],
    ["keeps a member that the majority needs", "12345", 3, "145", "45", null],
  ] as const)
    it(title, () => {
      const sight = { sid: sids(following)[0], config: listOf(members), replicas };
      const step = nextMembers(
        { ...sight, following: new Set(sids(following)), going: new Set(sids(going)) },
        serverOf,
      );
      expect(step && `${step.kind} ${step.sids.join()}`).to.equal(expected);
    });

  it("changes only the listed members, keeps a majority, and carries the base config version", () => {
    const some = fc.subarray(sids("1234567"), { minLength: 1 });
    fc.assert(
      fc.property(some, some, some, fc.nat(7), (members, following, going, replicas) => {
        const sight = { sid: following[0], config: listOf(members.join("")), replicas };
        const step = nextMembers(
          { ...sight, following: new Set(following), going: new Set(going) },
          serverOf,
        );
        if (step === null) return;
        const next = [...step.config.votingMembers];
        expect(sids("1234567").filter((sid) => members.includes(sid) !== next.includes(sid))).to.have.members(
          step.sids,
        );
        expect(2 * next.filter((sid) => following.includes(sid)).length).to.be.above(next.length);
        expect(step.config.version).to.equal(7n);
      }),
    );
  });
});

describe("soleSurvivorConfig", () => {
  const state: SurvivorState = {
    sid: 1n,
    config: listOf("12").withVersion(0x3_00000005n),
    replicas: 1,
    currentEpoch: 4,
    servedConfigVersion: 0x3_00000005n,
    isIntact: true,
    lastSeen: sids("12"),
  };

  it("lets server 1 of two continue alone, with a version above its epoch's zxids", () => {
    for (const lastSeen of ["12", "1"].map(sids)) {
      const config = soleSurvivorConfig({ ...state, lastSeen }, serverOf);
      expect([config?.version, config?.votingMembers]).to.deep.equal([0x5_00000000n, new Set([1n])]);
    }
  });

  const unsafe: Record<string, Partial<SurvivorState>> = {
    "two other voters may have acknowledged writes": { config: listOf("123"), lastSeen: sids("1") },
    "a larger configuration may be active": { lastSeen: sids("123") },
    "a configuration without it may be active": { lastSeen: sids("2") },
    "its data is not intact": { isIntact: false },
    "it only heard of the configuration": { servedConfigVersion: 0x2_00000001n },
    "it has restarted, or its log was truncated, since it last served": { servedConfigVersion: null },
    "the other member was added by hand": { config: listOf("19"), lastSeen: sids("19") },
    "two servers are wanted": { replicas: 2 },
    "it is the server that leaves": { sid: 2n },
  };
  for (const [title, change] of Object.entries(unsafe))
    it(`does not let a server continue alone if ${title}`, () => {
      expect(soleSurvivorConfig({ ...state, ...change }, serverOf)).to.equal(null);
    });
});

describe("diagnosis of membership problems", () => {
  const rules = { source: new StatefulSet("zoo", { ZABRA_NAMESPACE: "prod" }, 3), serverOf };
  const sightOf = (members: string, replicas: number, more: Partial<MemberSight> = {}): MemberSight => ({
    sid: 1n,
    config: listOf(members),
    proposed: [],
    replicas,
    error: null,
    hasData: true,
    dataDir: "/data",
    ...more,
  });
  const advice = (sight: MemberSight, silent: string, empty: string): string | undefined =>
    whyNoLeader(sight, { state: "looking", forMs: 0, silent: sids(silent), withoutData: sids(empty) }, rules)
      ?.advice;

  it("suggests the replica count that restores a majority, even for a member that was only proposed", () => {
    expect(advice(sightOf("123", 1), "23", "")).to.include(
      "kubectl -n prod scale statefulset/zoo --replicas=3",
    );
    expect(advice(sightOf("1", 1, { proposed: [2n] }), "", "")).to.include("--replicas=2");
  });

  it("suggests initializing few enough empty servers that they cannot elect each other", () => {
    expect(advice(sightOf("123", 3), "", "23")).to.match(
      /server 2 and no other.*: kubectl -n prod exec zoo-1 -- touch \/data\/initialize && kubectl -n prod delete pod zoo-1$/,
    );
    expect(advice(sightOf("12345", 5), "", "2345")).to.include("to servers 2, 3 and no other");
  });

  it("does not suggest initializing while a server with data is down or if no server has data", () => {
    expect(advice(sightOf("12345", 5), "2", "345")).to.match(/^first start server 2\..* logs zoo-1$/);
    expect(advice(sightOf("1", 3, { hasData: false }), "", "")).to.include("restore a backup");
  });

  it("suggests Helm instead of kubectl scale when deployed with the chart", () => {
    const env = { ZABRA_SCALE_COMMAND: "helm upgrade zoo chart --set replicas={replicas}" };
    const contact = { state: "looking", forMs: 0, silent: sids("23") } as const;
    const trouble = whyNoLeader(sightOf("123", 1), contact, {
      source: new StatefulSet("zoo", env, 3),
      serverOf,
    });
    expect(trouble?.advice)
      .to.match(/: helm upgrade zoo chart --set replicas=3$/)
      .and.not.include("kubectl");
  });

  it("does not claim that nothing is lost if a majority has lost its volumes", () => {
    const contact = { state: "looking", forMs: 0, silent: [], withoutData: sids("23") } as const;
    expect(whyNoLeader(sightOf("123", 3), contact, rules)?.loss).to.match(/^not known/);
  });

  it("reports only a changed size while the API server cannot be queried", () => {
    const error = new ZabraError("the API server answers 403", "grant the Role", { code: "NOT_NOW" });
    expect(whyOtherMembers(sightOf("123", 3, { error }), [], rules)).to.equal(null);
    expect(whyOtherMembers(sightOf("12345", 3, { error, replicas: null }), [], rules)).to.equal(null);
    expect(whyOtherMembers(sightOf("12345", 3, { error }), [], rules)?.reason).to.match(
      /size is 3.*still include servers 4, 5.*answers 403/,
    );
  });

  it("does not blame a lost volume if the remaining servers form a majority", () => {
    expect(advice(sightOf("123", 3), "2", "3")).to.equal(undefined);
  });

  it("suggests the command to remove an unresponsive member that was added by hand", () => {
    expect(whyOtherMembers(sightOf("1239", 3), [9n], rules)?.advice).to.include("reconfig -remove 9");
    expect(whyOtherMembers(sightOf("1239", 3), [2n], rules)).to.equal(null);
  });
});
