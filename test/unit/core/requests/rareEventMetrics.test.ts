import { expect } from "chai";
import { OpCode } from "../../../../protocol/opcodes.ts";
import { ServerMetrics } from "../../../../src/core/metrics/serverMetrics.ts";
import { maxRemovalBatch, WatcherMode } from "../../../../src/core/requests/watches/watchManager.ts";
import { LearnerHandler } from "../../../../src/core/zab/leader/learnerHandler.ts";
import { LearnerSyncThrottler } from "../../../../src/core/zab/leader/learnerSyncer.ts";
import { CoreHarness } from "../../../harness/coreHarness.ts";
import { defaultEnsembleConfig, defaultRequestThrottleOptions } from "../../../harness/defaultOptions.ts";
import { LeaderFixture, tickTimeMs } from "../zab/leader/leaderFixture.ts";

/** Tests metrics that change only in rare cases. See test/ensemble/metrics.test.ts for the other metrics. */
describe("ServerMetrics for rare events", () => {
  it("counts dead watchers that are queued for cleanup and then cleared", () => {
    const harness = new CoreHarness();
    const client = harness.createSession();
    const { server } = harness;
    const { deadWatchersQueued, deadWatchersCleared } = server.metrics.counters;
    for (let i = 0; i <= maxRemovalBatch; i++)
      server.watches.data.add(`/n${i}`, client.connection, WatcherMode.STANDARD);
    client.disconnect();
    expect([deadWatchersQueued.value, deadWatchersCleared.value]).to.deep.equal([1, 0]);
    harness.clock.monotonicMs += 7;
    server.runDeferredWork();
    expect(deadWatchersCleared.value).to.equal(1);
    const { deadWatchersCleanerLatency } = server.metrics.percentiles;
    expect(deadWatchersCleanerLatency.summary).to.include({ count: 1, sum: 7 });
  });

  it("counts request throttle waits and expired sessions", () => {
    const requestThrottle = { ...defaultRequestThrottleOptions, maxRequests: 1 };
    const harness = new CoreHarness({ requestThrottle });
    const client = harness.createSession();
    for (let i = 0; i < 2; i++) client.send(OpCode.setData, { path: "/", data: null, version: -1 });
    harness.pump();
    const { requestThrottleWaitCount, staleSessionsExpired } = harness.server.metrics.counters;
    expect(requestThrottleWaitCount.value).to.equal(1);
    harness.settle();
    harness.advance(1_000_000);
    expect(staleSessionsExpired.value).to.equal(1);
  });

  it("counts remote and local non-TLS connections separately", () => {
    const harness = new CoreHarness();
    harness.accept({ remoteAddress: "10.0.0.1" });
    harness.accept({ remoteAddress: "10.0.0.1", secure: true });
    harness.accept({ remoteAddress: "0:0:0:0:0:0:0:1" });
    harness.accept({ remoteAddress: "127.0.0.1" });
    const { nonMtlsRemoteConnCount, nonMtlsLocalConnCount } = harness.server.stats;
    expect([nonMtlsRemoteConnCount, nonMtlsLocalConnCount]).to.deep.equal([1, 2]);
  });

  it("counts SNAP and DIFF synchronizations separately", () => {
    const metrics = new ServerMetrics(() => 0);
    const throttler = new LearnerSyncThrottler(defaultEnsembleConfig.maxConcurrentSyncs, metrics);
    const [snapLearner, diffLearner] = [new LearnerHandler("a:1", 0), new LearnerHandler("b:1", 0)];
    throttler.tryAcquire(snapLearner, "SNAP");
    throttler.tryAcquire(diffLearner, "DIFF");
    for (const learner of [snapLearner, diffLearner]) {
      throttler.onTransferEnd(learner);
      throttler.onSynced(learner);
    }
    const { snapCount, diffCount } = metrics.counters;
    expect([snapCount.value, diffCount.value]).to.deep.equal([1, 1]);
    const { inflightSnapCount, inflightDiffCount } = metrics.summaries;
    for (const summary of [inflightSnapCount, inflightDiffCount])
      expect(summary).to.include({ count: 2, sum: 1 });
  });

  it("counts leader step-downs caused by voters starting a new election", () => {
    const metrics = new ServerMetrics(() => 0);
    const fixture = new LeaderFixture({ metrics, minConnectWaitMs: tickTimeMs });
    fixture.clock.monotonicMs += tickTimeMs;
    fixture.leader.onVoterLooking(2n);
    fixture.leader.onVoterLooking(3n);
    fixture.leader.tick();
    expect(fixture.stepDownReason).to.not.equal(null);
    expect(metrics.counters.quitLeadingDueToDisloyalVoter.value).to.equal(1);
  });
});
