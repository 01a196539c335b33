import { expect } from "chai";
import {
  canAcceptWrites,
  checkLiveness,
  getHealthReasons,
  healthCodes,
  isReady,
  type Connectivity,
  type HealthCode,
  type HealthInputs,
} from "../../../../src/core/metrics/healthChecks.ts";

const tickTimeMs = 2000;

const healthyInputs: HealthInputs = {
  lifecycleState: "serving",
  tickTimeMs,
  loadProgress: null,
  connectivity: null,
  uncommittedMs: 0,
  pendingFsyncMs: 0,
  memoryLevel: "enough",
  isReadOnly: false,
  isServingClients: true,
  expiredCertificates: [],
};

const leaderConnectivity: Connectivity = {
  state: "leading",
  isEstablished: true,
  durationMs: 0,
  quorumIdleMs: 300,
  unresponsiveSids: [],
};
const followerConnectivity: Connectivity = {
  state: "following",
  isEstablished: true,
  durationMs: 0,
  masterSid: 3n,
  masterIdleMs: 900,
  uncommittedMs: 0,
};

/** Returns each health reason formatted as `code: text`. */
function formatReasons(overrides: Partial<HealthInputs>): string[] {
  return getHealthReasons({ ...healthyInputs, ...overrides }).map(({ code, text }) => `${code}: ${text}`);
}

describe("the health check", () => {
  it("reports no problems for a healthy standalone server, leader or follower", () => {
    expect(formatReasons({})).to.deep.equal([]);
    expect(formatReasons({ connectivity: leaderConnectivity })).to.deep.equal([]);
    expect(formatReasons({ connectivity: followerConnectivity })).to.deep.equal([]);
  });

  it("reports loading progress during startup", () => {
    expect(formatReasons({ lifecycleState: "starting" })).to.deep.equal(["starting: the server is starting"]);
    const loadProgress = { nodes: 250_000, expectedNodes: 1_000_000, transactions: null };
    expect(formatReasons({ lifecycleState: "starting", loadProgress })).to.deep.equal([
      "loading: loading data: 250000 znodes loaded from the snapshot (about 25%)",
    ]);
    expect(
      formatReasons({ lifecycleState: "starting", loadProgress: { ...loadProgress, transactions: 7 } }),
    ).to.deep.equal(["loading: loading data: snapshot loaded, 7 transactions replayed so far"]);
  });

  it("reports possible data loss only if a voter cannot vote for lack of data", () => {
    const looking = { state: "looking", durationMs: 0, unresponsiveSids: [2n] } as const;
    const results = [{}, { sidsWithoutData: [3n] }, { isAbstaining: true }].map(
      (fields) =>
        getHealthReasons({ ...healthyInputs, connectivity: { ...looking, ...fields } })[0].possibleDataLoss,
    );
    expect(results).to.deep.equal([false, true, true]);
  });

  it("reports no_leader with the unresponsive voters during an election", () => {
    const connectivity = { state: "looking", durationMs: 12_300, unresponsiveSids: [2n, 3n] } as const;
    expect(formatReasons({ connectivity })).to.deep.equal([
      "no_leader: no leader: in the LOOKING state for 12 s; servers 2 and 3 are unresponsive",
    ]);
    expect(
      formatReasons({ connectivity: { ...connectivity, durationMs: 120, unresponsiveSids: [] } }),
    ).to.deep.equal(["no_leader: no leader: in the LOOKING state for 0.1 s; the election is in progress"]);
  });

  it("reports an elected leader or follower that has not finished synchronizing", () => {
    const connectivity = {
      ...leaderConnectivity,
      isEstablished: false,
      durationMs: 3000,
      unresponsiveSids: [2n],
    };
    expect(formatReasons({ connectivity })).to.deep.equal([
      "synchronising: elected as leader, but still waiting for a quorum after 3 s; not yet synchronized: server 2",
    ]);
    expect(
      formatReasons({ connectivity: { ...followerConnectivity, isEstablished: false, durationMs: 3000 } }),
    ).to.deep.equal(["synchronising: synchronizing with the leader (server 3) for 3 s"]);
  });

  it("reports no leader while the member cannot connect to the winner of the election", () => {
    const connectivity = { ...followerConnectivity, isEstablished: false, isDialing: true, durationMs: 3000 };
    expect(formatReasons({ connectivity })).to.deep.equal([
      "no_leader: no leader: not serving for 3 s; no connection to the leader (server 3)",
    ]);
  });

  it("reports no_quorum if the leader has had no quorum for two ticks", () => {
    expect(
      formatReasons({ connectivity: { ...leaderConnectivity, quorumIdleMs: 2 * tickTimeMs } }),
    ).to.deep.equal([]);
    expect(
      formatReasons({
        connectivity: {
          ...leaderConnectivity,
          quorumIdleMs: 2 * tickTimeMs + 1,
          unresponsiveSids: [1n, 2n, 3n],
        },
      }),
    ).to.deep.equal(["no_quorum: quorum lost for 4 s; servers 1, 2 and 3 are unresponsive"]);
    expect(
      formatReasons({
        connectivity: { ...leaderConnectivity, quorumIdleMs: Infinity, unresponsiveSids: [2n] },
      }),
    ).to.deep.equal(["no_quorum: quorum lost; server 2 is unresponsive"]);
  });

  it("reports leader_silent or not_committed if a follower's leader stalls for two ticks", () => {
    expect(
      formatReasons({
        connectivity: {
          ...followerConnectivity,
          masterIdleMs: 2 * tickTimeMs,
          uncommittedMs: 2 * tickTimeMs,
        },
      }),
    ).to.deep.equal([]);
    expect(formatReasons({ connectivity: { ...followerConnectivity, masterIdleMs: 4600 } })).to.deep.equal([
      "leader_silent: no response from the leader (server 3) for 4.6 s",
    ]);
    expect(formatReasons({ connectivity: { ...followerConnectivity, uncommittedMs: 4600 } })).to.deep.equal([
      "not_committed: a write has been waiting to commit for 4.6 s",
    ]);
  });

  it("reports slow_disk and not_committed if an fsync stalls", () => {
    expect(formatReasons({ pendingFsyncMs: 5000, uncommittedMs: 5100 })).to.deep.equal([
      "slow_disk: transaction log fsync pending for 5 s",
      "not_committed: a write has been waiting to commit for 5.1 s",
    ]);
    expect(formatReasons({ pendingFsyncMs: 2 * tickTimeMs, uncommittedMs: 2 * tickTimeMs })).to.deep.equal(
      [],
    );
  });

  it("reports memory_short if memory is low or full", () => {
    expect(formatReasons({ memoryLevel: "short" })).to.deep.equal([
      "memory_short: memory is low, so writes that grow the tree are rejected, as are new watches",
    ]);
    expect(formatReasons({ memoryLevel: "full" })).to.deep.equal([
      "memory_short: memory is full, so new sessions and writes that grow the tree are rejected, as are new watches",
    ]);
  });

  it("reports read_only or clients_not_served if client access is restricted", () => {
    const connectivity = { state: "looking", durationMs: 5000, unresponsiveSids: [2n] } as const;
    expect(formatReasons({ connectivity, isReadOnly: true })).to.deep.equal([
      "no_leader: no leader: in the LOOKING state for 5 s; server 2 is unresponsive",
      "read_only: the server is in read-only mode and rejects writes",
    ]);
    expect(formatReasons({ connectivity: leaderConnectivity, isServingClients: false })).to.deep.equal([
      "clients_not_served: the leader does not accept clients (leaderServes=no)",
    ]);
  });

  it("reports certificate_expired for each expired certificate", () => {
    expect(formatReasons({ expiredCertificates: ["clients", "other servers"] })).to.deep.equal([
      "certificate_expired: the certificate presented to clients has expired, so new TLS connections will fail",
      "certificate_expired: the certificate presented to other servers has expired, so new TLS connections will fail",
    ]);
  });

  it("fails readiness only for problems that are specific to this server", () => {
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
    expect(isReady(["no_leader", "read_only", "clients_not_served"])).to.equal(false);
    // Without a leader, a server in read-only mode still serves reads.
    expect(isReady(["no_leader", "read_only"])).to.equal(true);
    expect(codes.filter((code) => canAcceptWrites([code]))).to.deep.equal([
      "clients_not_served",
      "certificate_expired",
    ]);
  });

  it("fails liveness only after the server has stopped or failed", () => {
    expect(formatReasons({ lifecycleState: "stopping", connectivity: leaderConnectivity })).to.deep.equal([
      "stopping: the server is stopping",
    ]);
    expect(formatReasons({ lifecycleState: "failed" })).to.deep.equal([
      "ended: the server has failed and is exiting; check the log for details",
    ]);
    expect(checkLiveness("failed")?.code).to.equal("ended");
    expect(checkLiveness("stopped")?.code).to.equal("ended");
    for (const lifecycleState of ["starting", "serving", "stopping"] as const)
      expect(checkLiveness(lifecycleState)).to.equal(null);
  });
});
