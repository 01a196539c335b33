import { expect } from "chai";
import fc from "fast-check";
import { QuorumConfig } from "../../../../src/core/quorum/quorumConfig.ts";
import { parseQuorumServer, type QuorumServer } from "../../../../src/core/quorum/quorumServer.ts";
import {
  whyNoLeader,
  whyOtherMembers,
  type MemberSight,
} from "../../../../src/shell/scaling/memberTroubles.ts";
import { nextMembers } from "../../../../src/shell/scaling/nextMembers.ts";
import { StatefulSet } from "../../../../src/shell/scaling/statefulSet.ts";

const serverOf = (sid: bigint): QuorumServer => parseQuorumServer(sid, `zoo${sid}:2888:3888;2181`);
/** Reads "135" as the servers 1, 3 and 5. */
const sids = (digits: string): bigint[] => digits.split("").map(BigInt);
/** Server 9 is somewhere else. */
const listOf = (digits: string): QuorumConfig =>
  new QuorumConfig(
    sids(digits).map((sid) => (sid === 9n ? parseQuorumServer(sid, "far:2888:3888") : serverOf(sid))),
    7n,
  );

describe("nextMembers", () => {
  // The first of those that follow is the leader.
  for (const [title, members, replicas, following, going, expected] of [
    ["adds one server at a time, the lowest first", "123", 5, "12354", "", "add 4"],
    ["adds no server that has not caught up", "123", 5, "123", "", null],
    ["adds no server beyond the number", "123", 3, "1234", "", null],
    ["removes the highest first", "12345", 3, "12345", "45", "remove 5"],
    ["removes one that does not follow before one that does", "12345", 3, "1235", "45", "remove 4"],
    ["removes the leader last", "12345", 3, "51234", "45", "remove 4"],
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
      expect(step && `${step.kind} ${step.sid}`).to.equal(expected);
    });

  it("changes one member, keeps a majority, and names the version that it goes by", () => {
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
        expect(sids("1234567").filter((sid) => members.includes(sid) !== next.includes(sid))).to.deep.equal([
          step.sid,
        ]);
        expect(2 * next.filter((sid) => following.includes(sid)).length).to.be.above(next.length);
        expect(step.config.version).to.equal(7n);
      }),
    );
  });
});

describe("troubles with the members", () => {
  const rules = { source: new StatefulSet("zoo", {}), serverOf };
  const sightOf = (members: string, replicas: number, more: Partial<MemberSight> = {}): MemberSight => ({
    sid: 1n,
    config: listOf(members),
    proposed: [],
    replicas,
    hasData: true,
    dataDir: "/data",
    ...more,
  });
  const advice = (sight: MemberSight, silent: string, empty: string): string | undefined =>
    whyNoLeader(sight, { state: "looking", forMs: 0, silent: sids(silent), withoutData: sids(empty) }, rules)
      ?.advice;

  it("names the number that brings a majority back, also for a member that was only proposed", () => {
    expect(advice(sightOf("123", 1), "23", "")).to.include("kubectl scale statefulset/zoo --replicas=3");
    expect(advice(sightOf("1", 1, { proposed: [2n] }), "", "")).to.include("--replicas=2");
  });

  it("gives a vote to so few empty servers that they cannot elect each other", () => {
    expect(advice(sightOf("123", 3), "", "23")).to.include("initialize in server 2 and no other");
    expect(advice(sightOf("12345", 5), "", "2345")).to.include("initialize in servers 2, 3 and no other");
  });

  it("gives none while a server with data is away, or if none has data", () => {
    expect(advice(sightOf("12345", 5), "2", "345")).to.equal("first start server 2");
    expect(advice(sightOf("1", 3, { hasData: false }), "", "")).to.include("restore a backup");
  });

  it("does not blame a lost volume if the others are a majority", () => {
    expect(advice(sightOf("123", 3), "2", "3")).to.equal(undefined);
  });

  it("names the command that removes a silent member which was added by hand", () => {
    expect(whyOtherMembers(sightOf("1239", 3), [9n], rules)?.advice).to.include("reconfig -remove 9");
    expect(whyOtherMembers(sightOf("1239", 3), [2n], rules)).to.equal(null);
  });
});
