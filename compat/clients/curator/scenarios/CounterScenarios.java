package scenarios;

import static harness.Assert.assertEquals;
import static harness.Assert.assertTrue;
import static harness.Assert.awaitLatch;
import static harness.Assert.waitUntil;
import static harness.TestContext.toBytes;
import static harness.TestContext.toText;

import harness.EventQueue;
import harness.Registry;
import harness.TestContext;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.recipes.atomic.AtomicValue;
import org.apache.curator.framework.recipes.atomic.CachedAtomicLong;
import org.apache.curator.framework.recipes.atomic.DistributedAtomicInteger;
import org.apache.curator.framework.recipes.atomic.DistributedAtomicLong;
import org.apache.curator.framework.recipes.atomic.DistributedAtomicValue;
import org.apache.curator.framework.recipes.atomic.PromotedToLock;
import org.apache.curator.framework.recipes.barriers.DistributedBarrier;
import org.apache.curator.framework.recipes.barriers.DistributedDoubleBarrier;
import org.apache.curator.framework.recipes.shared.SharedCount;
import org.apache.curator.framework.recipes.shared.SharedCountListener;
import org.apache.curator.framework.recipes.shared.SharedCountReader;
import org.apache.curator.framework.recipes.shared.SharedValue;
import org.apache.curator.framework.recipes.shared.VersionedValue;
import org.apache.curator.framework.state.ConnectionState;
import org.apache.curator.retry.RetryNTimes;

/** Scenarios for shared counters and barriers. */
final class CounterScenarios {
  private static final int CLIENTS = 6;

  private CounterScenarios() {}

  static void register(Registry registry) {
    registry
        .add("barrier.single", CounterScenarios::testBarrier)
        .add("barrier.double", CounterScenarios::testDoubleBarrier)
        .add("counter.shared", CounterScenarios::testSharedCount)
        .add("counter.shared-value", CounterScenarios::testSharedValue)
        .add("counter.atomic-long", CounterScenarios::testAtomicLong)
        .add("counter.atomic-kinds", CounterScenarios::testAtomicTypes)
        .add("counter.cached", CounterScenarios::testCachedAtomicLong);
  }

  private static void testBarrier(TestContext context) throws Exception {
    DistributedBarrier barrier =
        new DistributedBarrier(context.newClient(), context.path("barrier"));
    CuratorFramework verifier = context.newClient();
    barrier.setBarrier();
    AtomicInteger passedCount = new AtomicInteger();
    List<TestContext.Task<Boolean>> tasks = new ArrayList<>();
    for (int i = 0; i < CLIENTS; i++) {
      DistributedBarrier clientBarrier =
          new DistributedBarrier(context.newClient(), context.path("barrier"));
      tasks.add(
          context.submit(
              () -> {
                boolean released = clientBarrier.waitOnBarrier(20, TimeUnit.SECONDS);
                passedCount.incrementAndGet();
                return released;
              }));
    }
    assertEquals(
        "wait while the barrier is set",
        false,
        new DistributedBarrier(verifier, context.path("barrier"))
            .waitOnBarrier(50, TimeUnit.MILLISECONDS));
    assertEquals("clients past the barrier", 0, passedCount.get());
    barrier.removeBarrier();
    for (TestContext.Task<Boolean> task : tasks) assertEquals("released", true, task.get());
    assertEquals(
        "wait after the barrier is removed",
        true,
        new DistributedBarrier(verifier, context.path("barrier"))
            .waitOnBarrier(0, TimeUnit.SECONDS));
  }

  /** In each of two rounds, no client enters until all arrive, or leaves until all finish. */
  private static void testDoubleBarrier(TestContext context) throws Exception {
    AtomicInteger arrivedCount = new AtomicInteger();
    AtomicInteger finishedCount = new AtomicInteger();
    List<TestContext.Task<Void>> tasks = new ArrayList<>();
    for (int i = 0; i < CLIENTS; i++) {
      CuratorFramework client = context.newClient();
      tasks.add(
          context.submit(
              () -> {
                for (int round = 1; round <= 2; round++) {
                  DistributedDoubleBarrier barrier =
                      new DistributedDoubleBarrier(client, context.path("round" + round), CLIENTS);
                  arrivedCount.incrementAndGet();
                  assertTrue("entered the barrier", barrier.enter(30, TimeUnit.SECONDS));
                  assertTrue("all clients have arrived", arrivedCount.get() >= CLIENTS * round);
                  finishedCount.incrementAndGet();
                  assertTrue("left the barrier", barrier.leave(30, TimeUnit.SECONDS));
                  assertTrue("all clients have finished", finishedCount.get() >= CLIENTS * round);
                }
                return null;
              }));
    }
    for (TestContext.Task<Void> task : tasks) task.get();
  }

  private static void testSharedCount(TestContext context) throws Exception {
    List<SharedCount> counts = new ArrayList<>();
    EventQueue<Integer> notifications = new EventQueue<>();
    for (int i = 0; i < CLIENTS; i++) {
      counts.add(context.register(new SharedCount(context.newClient(), context.path("count"), 5)));
      counts.get(i).start();
    }
    assertEquals("initial count", 5, counts.get(3).getCount());
    counts.get(1).addListener(recordingListener(notifications));
    VersionedValue<Integer> staleValue = counts.get(0).getVersionedValue();
    counts.get(0).setCount(6);
    assertEquals("notifications", 6, notifications.next("the count to change"));
    assertEquals("update with a stale version", false, counts.get(0).trySetCount(staleValue, 7));
    List<TestContext.Task<Void>> tasks = new ArrayList<>();
    for (SharedCount count : counts) {
      tasks.add(
          context.submit(
              () -> {
                for (int round = 0; round < 10; round++) {
                  while (!count.trySetCount(
                      count.getVersionedValue(), count.getVersionedValue().getValue() + 1))
                    continue;
                }
                return null;
              }));
    }
    for (TestContext.Task<Void> task : tasks) task.get();
    CuratorFramework verifier = context.newClient();
    SharedCount finalCount = context.register(new SharedCount(verifier, context.path("count"), 0));
    finalCount.start();
    assertTrue("the count increased: " + finalCount.getCount(), finalCount.getCount() > 6);
    assertEquals(
        "one version per successful update",
        finalCount.getCount() - 4,
        verifier.checkExists().forPath(context.path("count")).getVersion() + 1);
  }

  private static SharedCountListener recordingListener(EventQueue<Integer> notifications) {
    return new SharedCountListener() {
      @Override
      public void countHasChanged(SharedCountReader count, int value) {
        notifications.add(value);
      }

      @Override
      public void stateChanged(CuratorFramework client, ConnectionState state) {}
    };
  }

  private static void testSharedValue(TestContext context) throws Exception {
    SharedValue first =
        context.register(
            new SharedValue(context.newClient(), context.path("value"), toBytes("seed")));
    SharedValue second =
        context.register(
            new SharedValue(context.newClient(), context.path("value"), toBytes("other")));
    first.start();
    second.start();
    assertEquals("seed", "seed", toText(second.getValue()));
    first.setValue(toBytes("new"));
    waitUntil("the second client sees the update", () -> toText(second.getValue()).equals("new"));
    assertTrue(
        "update with the current version succeeds",
        second.trySetValue(second.getVersionedValue(), toBytes("newer")));
    waitUntil("the first client sees the update", () -> toText(first.getValue()).equals("newer"));
  }

  private static void testAtomicLong(TestContext context) throws Exception {
    PromotedToLock lock =
        PromotedToLock.builder()
            .lockPath(context.path("lock"))
            .timeout(30, TimeUnit.SECONDS)
            .retryPolicy(new RetryNTimes(100, 5))
            .build();
    List<TestContext.Task<Void>> tasks = new ArrayList<>();
    for (int i = 0; i < CLIENTS; i++) {
      DistributedAtomicLong counter =
          new DistributedAtomicLong(
              context.newClient(), context.path("long"), new RetryNTimes(2, 1), lock);
      tasks.add(
          context.submit(
              () -> {
                for (int round = 0; round < 20; round++) {
                  AtomicValue<Long> value = counter.increment();
                  assertTrue(
                      "increment succeeded",
                      value.succeeded() && value.postValue() == value.preValue() + 1);
                }
                return null;
              }));
    }
    for (TestContext.Task<Void> task : tasks) task.get();
    DistributedAtomicLong counter =
        new DistributedAtomicLong(context.newClient(), context.path("long"), new RetryNTimes(2, 1));
    assertEquals("sum", 20L * CLIENTS, counter.get().postValue());
    assertEquals(
        "compareAndSet with a mismatched value", false, counter.compareAndSet(1L, 2L).succeeded());
    assertEquals(
        "compareAndSet with the current value",
        true,
        counter.compareAndSet(20L * CLIENTS, 2L).succeeded());
    assertEquals("subtracted", -40L, counter.subtract(42L).postValue());
    counter.forceSet(7L);
    assertEquals("set", 7L, counter.get().postValue());
    assertEquals("second initialize", false, counter.initialize(1L));
  }

  private static void testAtomicTypes(TestContext context) throws Exception {
    CuratorFramework client = context.newClient();
    DistributedAtomicInteger counter =
        new DistributedAtomicInteger(client, context.path("int"), new RetryNTimes(2, 1));
    assertEquals("initialize", true, counter.initialize(3));
    assertEquals("decremented", 2, counter.decrement().postValue());
    assertEquals("set", 9, counter.trySet(9).postValue());
    DistributedAtomicValue value =
        new DistributedAtomicValue(client, context.path("value"), new RetryNTimes(2, 1));
    assertTrue("set", value.trySet(toBytes("x")).succeeded());
    assertTrue(
        "compareAndSet",
        value.compareAndSet(toBytes("x"), toBytes("y")).succeeded()
            && !value.compareAndSet(toBytes("x"), toBytes("z")).succeeded());
    assertEquals("value", "y", toText(value.get().postValue()));
  }

  /** Numbers that are allocated in blocks are unique across clients. */
  private static void testCachedAtomicLong(TestContext context) throws Exception {
    EventQueue<Long> numbers = new EventQueue<>();
    CountDownLatch done = new CountDownLatch(3);
    for (int i = 0; i < 3; i++) {
      CachedAtomicLong allocator =
          new CachedAtomicLong(
              new DistributedAtomicLong(
                  context.newClient(), context.path("numbers"), new RetryNTimes(50, 5)),
              10);
      context.submit(
          () -> {
            for (int round = 0; round < 30; round++) numbers.add(allocator.next().postValue());
            done.countDown();
            return null;
          });
    }
    awaitLatch("all numbers to be allocated", done);
    assertEquals("distinct numbers", 90L, numbers.drain().stream().distinct().count());
  }
}
