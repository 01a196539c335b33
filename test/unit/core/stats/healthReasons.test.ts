import { expect } from "chai";
import type { Contact } from "../../../../src/core/stats/quorumContact.ts";
import {
  healthCodes,
  healthReasons,
  isReady,
  takesWrites,
  whyNotLive,
  type HealthCode,
  type HealthFacts,
} from "../../../../src/core/stats/healthReasons.ts";

const tickTimeMs = 2000;

const well: HealthFacts = {
  life: "serving",
  tickTimeMs,
  loading: null,
  contact: null,
  uncommittedMs: 0,
  syncingMs: 0,
  memory: "enough",
  isReadOnly: false,
  servesClients: true,
  expiredFor: [],
};

const leads: Contact = { state: "leading", isEstablished: true, forMs: 0, quorumSilentMs: 300, silent: [] };
const follows: Contact = {
  state: "following",
  isEstablished: true,
  forMs: 0,
  masterSid: 3n,
  masterSilentMs: 900,
  uncommittedMs: 0,
};

/** Returns each health reason formatted as `code: text`. */
function why(facts: Partial<HealthFacts>): string[] {
  return healthReasons({ ...well, ...facts }).map(({ code, text }) => `${code}: ${text}`);
}

describe("health checks", () => {
  it("report no problems for a standalone server, a leader with a quorum or a connected follower", () => {
    expect(why({})).to.deep.equal([]);
    expect(why({ contact: leads })).to.deep.equal([]);
    expect(why({ contact: follows })).to.deep.equal([]);
  });

  it("report loading progress during startup", () => {
    expect(why({ life: "starting" })).to.deep.equal(["starting: the server is starting"]);
    const loading = { nodes: 250_000, expectedNodes: 1_000_000, transactions: null };
    expect(why({ life: "starting", loading })).to.deep.equal([
      "loading: loading data: 250000 znodes of the snapshot so far, about 25 %",
    ]);
    expect(why({ life: "starting", loading: { ...loading, transactions: 7 } })).to.deep.equal([
      "loading: loading data: the snapshot is loaded, and 7 transactions have been replayed",
    ]);
  });

  it("report a missing leader and name the unresponsive voters", () => {
    const contact = { state: "looking", forMs: 12_300, silent: [2n, 3n] } as const;
    expect(why({ contact })).to.deep.equal([
      "no_leader: no leader: looking for 12 s; servers 2 and 3 are unresponsive",
    ]);
    expect(why({ contact: { ...contact, forMs: 120, silent: [] } })).to.deep.equal([
      "no_leader: no leader: looking for 0.1 s; the election is in progress",
    ]);
  });

  it("report that synchronization is in progress", () => {
    const contact = { ...leads, isEstablished: false, forMs: 3000, silent: [2n] };
    expect(why({ contact })).to.deep.equal([
      "synchronising: elected, waiting for a quorum for 3 s; not synchronized: server 2",
    ]);
    expect(why({ contact: { ...follows, isEstablished: false, forMs: 3000 } })).to.deep.equal([
      "synchronising: synchronizing with the leader (server 3) for 3 s",
    ]);
  });

  it("report a lost quorum on the leader after two ticks", () => {
    expect(why({ contact: { ...leads, quorumSilentMs: 2 * tickTimeMs } })).to.deep.equal([]);
    expect(
      why({ contact: { ...leads, quorumSilentMs: 2 * tickTimeMs + 1, silent: [1n, 2n, 3n] } }),
    ).to.deep.equal(["no_quorum: quorum lost for 4 s; servers 1, 2 and 3 are unresponsive"]);
    expect(why({ contact: { ...leads, quorumSilentMs: Infinity, silent: [2n] } })).to.deep.equal([
      "no_quorum: quorum lost; server 2 is unresponsive",
    ]);
  });

  it("report a leader that is unresponsive or has not committed for two ticks", () => {
    expect(
      why({ contact: { ...follows, masterSilentMs: 2 * tickTimeMs, uncommittedMs: 2 * tickTimeMs } }),
    ).to.deep.equal([]);
    expect(why({ contact: { ...follows, masterSilentMs: 4600 } })).to.deep.equal([
      "leader_silent: no response from the leader (server 3) for 4.6 s",
    ]);
    expect(why({ contact: { ...follows, uncommittedMs: 4600 } })).to.deep.equal([
      "not_committed: commit pending for 4.6 s",
    ]);
  });

  it("report a stalled fsync and uncommitted writes", () => {
    expect(why({ syncingMs: 5000, uncommittedMs: 5100 })).to.deep.equal([
      "slow_disk: transaction log fsync pending for 5 s",
      "not_committed: commit pending for 5.1 s",
    ]);
    expect(why({ syncingMs: 2 * tickTimeMs, uncommittedMs: 2 * tickTimeMs })).to.deep.equal([]);
  });

  it("report low or full memory", () => {
    expect(why({ memory: "short" })).to.deep.equal([
      "memory_short: memory is low: writes that grow the tree are rejected",
    ]);
    expect(why({ memory: "full" })).to.deep.equal([
      "memory_short: memory is full: new sessions and writes that grow the tree are rejected",
    ]);
  });

  it("report read-only mode and a leader that does not serve clients", () => {
    const contact = { state: "looking", forMs: 5000, silent: [2n] } as const;
    expect(why({ contact, isReadOnly: true })).to.deep.equal([
      "no_leader: no leader: looking for 5 s; server 2 is unresponsive",
      "read_only: read-only mode: only reads are served",
    ]);
    expect(why({ contact: leads, servesClients: false })).to.deep.equal([
      "clients_not_served: the leader does not accept clients (leaderServes=no)",
    ]);
  });

  it("report expired certificates", () => {
    expect(why({ expiredFor: ["clients", "other servers"] })).to.deep.equal([
      "certificate_expired: the certificate for clients has expired: they cannot open new TLS connections",
      "certificate_expired: the certificate for other servers has expired: they cannot open new TLS connections",
    ]);
  });

  it("fail readiness only if another server would do better, not for problems that all share", () => {
    const codes = healthCodes as HealthCode[];
    expect(codes.filter((code) => isReady([code]))).to.deep.equal([
      "not_committed",
      "slow_disk",
      "memory_short",
      "read_only",
      "clients_not_served",
      "certificate_expired",
    ]);
    expect(isReady([])).to.equal(true);
    expect(isReady(["memory_short", "no_quorum"])).to.equal(false);
    // Without a leader, a server in read-only mode still serves reads.
    expect(isReady(["no_leader", "read_only"])).to.equal(true);
    expect(codes.filter((code) => takesWrites([code]))).to.deep.equal([
      "clients_not_served",
      "certificate_expired",
    ]);
  });

  it("report shutdown, but fail liveness only once the server has stopped or failed", () => {
    expect(why({ life: "stopping", contact: leads })).to.deep.equal(["stopping: the server is stopping"]);
    expect(why({ life: "failed" })).to.deep.equal([
      "ended: the server has failed and is exiting; see its log",
    ]);
    expect(whyNotLive("failed")?.code).to.equal("ended");
    expect(whyNotLive("stopped")?.code).to.equal("ended");
    for (const life of ["starting", "serving", "stopping"] as const) expect(whyNotLive(life)).to.equal(null);
  });
});
