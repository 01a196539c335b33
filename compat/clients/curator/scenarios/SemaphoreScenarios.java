package scenarios;

import static harness.Assert.assertEquals;
import static harness.Assert.assertTrue;
import static harness.TestContext.toBytes;
import static harness.TestContext.toText;

import harness.EventQueue;
import harness.Registry;
import harness.TestContext;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.recipes.locks.InterProcessLock;
import org.apache.curator.framework.recipes.locks.InterProcessSemaphoreMutex;
import org.apache.curator.framework.recipes.locks.InterProcessSemaphoreV2;
import org.apache.curator.framework.recipes.locks.Lease;
import org.apache.curator.framework.recipes.shared.SharedCount;

/** Scenarios for semaphores and the semaphore-based mutex. */
final class SemaphoreScenarios {
  private SemaphoreScenarios() {}

  static void register(Registry registry) {
    registry
        .add("lock.semaphore-mutex", SemaphoreScenarios::testSemaphoreMutex)
        .add("lock.semaphore", SemaphoreScenarios::testSemaphore)
        .add("lock.semaphore-count", SemaphoreScenarios::testSemaphoreCount);
  }

  private static void testSemaphoreMutex(TestContext context) throws Exception {
    CuratorFramework verifier = Contention.setUpCounter(context);
    Contention.runConcurrently(
        context,
        client -> {
          InterProcessLock lock = new InterProcessSemaphoreMutex(client, context.path("lock"));
          return round -> {
            assertTrue("acquired", lock.acquire(30, TimeUnit.SECONDS));
            try {
              Contention.increment(client, context.path("counter"));
            } finally {
              lock.release();
            }
          };
        });
    Contention.assertFinalCount(context, verifier);
  }

  /** A semaphore with three leases never grants a fourth, and each lease has a znode. */
  private static void testSemaphore(TestContext context) throws Exception {
    CuratorFramework verifier = context.newClient();
    java.util.concurrent.atomic.AtomicInteger activeLeases =
        new java.util.concurrent.atomic.AtomicInteger();
    EventQueue<Integer> leaseCounts = new EventQueue<>();
    Contention.runConcurrently(
        context,
        client -> {
          InterProcessSemaphoreV2 semaphore =
              new InterProcessSemaphoreV2(client, context.path("semaphore"), 3);
          return round -> {
            Lease lease = semaphore.acquire(30, TimeUnit.SECONDS);
            leaseCounts.add(activeLeases.incrementAndGet());
            assertTrue(
                "the lease node exists",
                client
                        .checkExists()
                        .forPath(context.path("semaphore/leases/" + lease.getNodeName()))
                    != null);
            activeLeases.decrementAndGet();
            semaphore.returnLease(lease);
          };
        });
    List<Integer> samples = leaseCounts.drain();
    assertEquals("rounds", Contention.CLIENTS * Contention.ROUNDS, samples.size());
    assertTrue(
        "at most three concurrent leases: " + samples,
        samples.stream().allMatch(count -> count <= 3));
    assertEquals(
        "remaining children",
        List.of(),
        Contention.getChildrenOrEmpty(verifier, context.path("semaphore/leases")));
  }

  /** The maximum number of leases is a SharedCount that can be increased. */
  private static void testSemaphoreCount(TestContext context) throws Exception {
    CuratorFramework client = context.newClient();
    SharedCount count = context.register(new SharedCount(client, context.path("count"), 2));
    count.start();
    InterProcessSemaphoreV2 semaphore =
        new InterProcessSemaphoreV2(client, context.path("semaphore"), count);
    semaphore.setNodeData(toBytes("whose"));
    List<Lease> leases = new ArrayList<>(semaphore.acquire(2));
    assertEquals("data", "whose", toText(leases.get(0).getData()));
    assertEquals("third lease", null, semaphore.acquire(0, TimeUnit.SECONDS));
    TestContext.Task<Lease> thirdLease =
        context.submit(() -> semaphore.acquire(20, TimeUnit.SECONDS));
    count.setCount(3);
    leases.add(thirdLease.get());
    assertEquals("participants", 3, semaphore.getParticipantNodes().size());
    semaphore.returnAll(leases);
    assertEquals(
        "remaining leases",
        List.of(),
        Contention.getChildrenOrEmpty(client, context.path("semaphore/leases")));
  }
}
