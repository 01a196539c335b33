import { expect } from "chai";
import { OpCode } from "../../../../protocol/opcodes.ts";
import { ServerMetrics } from "../../../../src/core/stats/serverMetrics.ts";
import { requestThrottleDefaults } from "../../../../src/core/throttle/requestThrottle.ts";
import { WatcherMode } from "../../../../src/core/watches/watcher.ts";
import { removedAtOnceMax } from "../../../../src/core/watches/watchTables.ts";
import { ConnectedLearner } from "../../../../src/core/zab/leader/connectedLearner.ts";
import { LearnerSyncThrottler } from "../../../../src/core/zab/leader/learnerSyncThrottler.ts";
import { CoreHarness } from "../../../support/coreHarness.ts";
import { Subject, tickTimeMs } from "../zab/leader/subject.ts";

/** Tests metrics that change only in rare cases. See test/ensemble/metrics.test.ts for the other metrics. */
describe("rare metrics", () => {
  it("count closed connections whose watches take several event-loop iterations to remove", () => {
    const harness = new CoreHarness();
    const client = harness.session();
    const { server } = harness;
    const { deadWatchersQueued, deadWatchersCleared } = server.metrics.counters;
    for (let i = 0; i <= removedAtOnceMax; i++)
      server.watches.data.add(`/n${i}`, client.connection, WatcherMode.STANDARD);
    client.disconnect();
    expect([deadWatchersQueued.value, deadWatchersCleared.value]).to.deep.equal([1, 0]);
    harness.clock.monotonicMs += 7;
    server.goOn();
    expect(deadWatchersCleared.value).to.equal(1);
    const { deadWatchersCleanerLatency } = server.metrics.percentiles;
    expect(deadWatchersCleanerLatency.summary).to.include({ count: 1, sum: 7 });
  });

  it("count request throttle waits and expired sessions", () => {
    const requestThrottle = { ...requestThrottleDefaults, maxRequests: 1 };
    const harness = new CoreHarness({ requestThrottle });
    const client = harness.session();
    for (let i = 0; i < 2; i++) client.send(OpCode.setData, { path: "/", data: null, version: -1 });
    harness.pump();
    const { requestThrottleWaitCount, staleSessionsExpired } = harness.server.metrics.counters;
    expect(requestThrottleWaitCount.value).to.equal(1);
    harness.settle();
    harness.advance(1_000_000);
    expect(staleSessionsExpired.value).to.equal(1);
  });

  it("count remote and local connections without TLS separately", () => {
    const harness = new CoreHarness();
    harness.accept({ remoteAddress: "10.0.0.1" });
    harness.accept({ remoteAddress: "10.0.0.1", secure: true });
    harness.accept({ remoteAddress: "0:0:0:0:0:0:0:1" });
    harness.accept({ remoteAddress: "127.0.0.1" });
    const { nonMtlsRemoteConnCount, nonMtlsLocalConnCount } = harness.server.stats;
    expect([nonMtlsRemoteConnCount, nonMtlsLocalConnCount]).to.deep.equal([1, 2]);
  });

  it("count total and in-flight learner synchronizations by type", () => {
    const metrics = new ServerMetrics(() => 0);
    const throttler = new LearnerSyncThrottler(undefined, metrics);
    const [one, other] = [new ConnectedLearner("a:1", 0), new ConnectedLearner("b:1", 0)];
    throttler.begin(one, "SNAP");
    throttler.begin(other, "DIFF");
    for (const learner of [one, other]) {
      throttler.sent(learner);
      throttler.synced(learner);
    }
    const { snapCount, diffCount } = metrics.counters;
    expect([snapCount.value, diffCount.value]).to.deep.equal([1, 1]);
    const { inflightSnapCount, inflightDiffCount } = metrics.summaries;
    for (const summary of [inflightSnapCount, inflightDiffCount])
      expect(summary).to.include({ count: 2, sum: 1 });
  });

  it("count a leader that steps down because its voters have started a new election", () => {
    const metrics = new ServerMetrics(() => 0);
    const subject = new Subject({ metrics, callsMsMin: tickTimeMs });
    subject.clock.monotonicMs += tickTimeMs;
    subject.leader.looks(2n);
    subject.leader.looks(3n);
    subject.leader.tick();
    expect(subject.gaveUp).to.not.equal(null);
    expect(metrics.counters.quitLeadingDueToDisloyalVoter.value).to.equal(1);
  });
});
