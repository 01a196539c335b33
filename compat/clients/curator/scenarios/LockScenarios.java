package scenarios;

import static harness.Assert.assertEquals;
import static harness.Assert.assertThrows;
import static harness.Assert.assertTrue;
import static harness.Assert.awaitLatch;
import static harness.Assert.waitUntil;
import static harness.TestContext.toBytes;
import static harness.TestContext.toText;

import harness.Registry;
import harness.TestContext;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.recipes.locks.InterProcessMultiLock;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.framework.recipes.locks.InterProcessReadWriteLock;

/** Scenarios for locks under contention and for the failure of a lock holder. */
final class LockScenarios {
  private LockScenarios() {}

  static void register(Registry registry) {
    registry
        .add("lock.mutex-reentrant", LockScenarios::testReentrant)
        .add("lock.mutex-revocable", LockScenarios::testRevocable)
        .add("lock.mutex-session-killed", LockScenarios::testSessionKilled)
        .add("lock.read-write", LockScenarios::testReadWrite)
        .add("lock.downgrade", LockScenarios::testDowngrade)
        .add("lock.multi", LockScenarios::testMultiLock);
  }

  /** A mutex that exposes its lock node, whose sequence number is the fencing token. */
  static final class FencedMutex extends InterProcessMutex {
    FencedMutex(CuratorFramework client, String path) {
      super(client, path);
    }

    String getLockNodePath() {
      return getLockPath();
    }
  }

  /** Each holder stores its fencing token with the counter. The previous token must be lower. */
  static void testMutex(TestContext context) throws Exception {
    CuratorFramework verifier = Contention.setUpCounter(context);
    verifier.create().forPath(context.path("fence"), toBytes("-1 -1"));
    Contention.runConcurrently(
        context,
        client -> {
          FencedMutex mutex = new FencedMutex(client, context.path("lock"));
          return round -> {
            mutex.acquire();
            try {
              String path = mutex.getLockNodePath();
              long sequence = Long.parseLong(path.substring(path.length() - 10));
              long czxid = client.checkExists().forPath(path).getCzxid();
              String[] previousTokens =
                  toText(client.getData().forPath(context.path("fence"))).split(" ");
              assertTrue(
                  "fencing token " + sequence + " is greater than " + previousTokens[0],
                  sequence > Long.parseLong(previousTokens[0]));
              assertTrue(
                  "czxid " + czxid + " is greater than " + previousTokens[1],
                  czxid > Long.parseLong(previousTokens[1]));
              client.setData().forPath(context.path("fence"), toBytes(sequence + " " + czxid));
              Contention.increment(client, context.path("counter"));
            } finally {
              mutex.release();
            }
          };
        });
    Contention.assertFinalCount(context, verifier);
    assertEquals(
        "remaining children",
        List.of(),
        Contention.getChildrenOrEmpty(verifier, context.path("lock")));
  }

  private static void testReentrant(TestContext context) throws Exception {
    CuratorFramework client = context.newClient();
    InterProcessMutex mutex = new InterProcessMutex(client, context.path("lock"));
    InterProcessMutex contender = new InterProcessMutex(context.newClient(), context.path("lock"));
    mutex.acquire();
    mutex.acquire();
    assertTrue("held", mutex.isOwnedByCurrentThread() && mutex.getParticipantNodes().size() == 1);
    assertEquals("acquire with a zero timeout", false, contender.acquire(0, TimeUnit.MILLISECONDS));
    assertEquals(
        "acquire with a short timeout", false, contender.acquire(50, TimeUnit.MILLISECONDS));
    mutex.release();
    assertTrue("still held", mutex.isAcquiredInThisProcess());
    TestContext.Task<Boolean> waiter =
        context.submit(() -> contender.acquire(20, TimeUnit.SECONDS));
    waitUntil("the second client is waiting", () -> mutex.getParticipantNodes().size() == 2);
    mutex.release();
    assertEquals("waiter acquires the lock", true, waiter.get());
    assertThrows(
        "release without holding the lock", IllegalMonitorStateException.class, mutex::release);
  }

  /** A waiter asks the holder to release the lock by writing to the holder's lock node. */
  private static void testRevocable(TestContext context) throws Exception {
    CuratorFramework holder = context.newClient();
    CuratorFramework client = context.newClient();
    FencedMutex mutex = new FencedMutex(holder, context.path("lock"));
    CountDownLatch revocationLatch = new CountDownLatch(1);
    mutex.makeRevocable(lock -> revocationLatch.countDown());
    mutex.acquire();
    InterProcessMutex contender = new InterProcessMutex(client, context.path("lock"));
    TestContext.Task<Boolean> waiter =
        context.submit(() -> contender.acquire(20, TimeUnit.SECONDS));
    org.apache.curator.framework.recipes.locks.Revoker.attemptRevoke(
        client, mutex.getLockNodePath());
    awaitLatch("the revocation request", revocationLatch);
    mutex.release();
    assertEquals("waiter acquires the lock", true, waiter.get());
  }

  /** When the holder's session is killed, the next waiter acquires the lock. */
  private static void testSessionKilled(TestContext context) throws Exception {
    CuratorFramework holder = context.newClient(4_000);
    FencedMutex mutex = new FencedMutex(holder, context.path("lock"));
    mutex.acquire();
    String lockNodePath = mutex.getLockNodePath();
    InterProcessMutex contender = new InterProcessMutex(context.newClient(), context.path("lock"));
    TestContext.Task<Boolean> waiter =
        context.submit(() -> contender.acquire(20, TimeUnit.SECONDS));
    waitUntil("the second client is waiting", () -> contender.getParticipantNodes().size() == 2);
    context.killSession(holder);
    assertEquals("waiter acquires the lock", true, waiter.get());
    assertTrue(
        "the holder's lock node is deleted",
        !contender.getParticipantNodes().contains(lockNodePath));
  }

  /** Writers update two znodes in sequence, and readers always see the same value in both. */
  private static void testReadWrite(TestContext context) throws Exception {
    CuratorFramework verifier = Contention.setUpCounter(context);
    verifier.create().forPath(context.path("copy"), toBytes("0"));
    CountDownLatch readersLatch = new CountDownLatch(2);
    Contention.runConcurrently(
        context,
        client -> {
          InterProcessReadWriteLock lock =
              new InterProcessReadWriteLock(client, context.path("lock"));
          return round -> {
            lock.writeLock().acquire();
            try {
              Contention.increment(client, context.path("counter"));
              Contention.increment(client, context.path("copy"));
            } finally {
              lock.writeLock().release();
            }
            lock.readLock().acquire();
            try {
              assertEquals(
                  "copy",
                  toText(client.getData().forPath(context.path("counter"))),
                  toText(client.getData().forPath(context.path("copy"))));
            } finally {
              lock.readLock().release();
            }
          };
        });
    Contention.assertFinalCount(context, verifier);
    for (int i = 0; i < 2; i++) {
      InterProcessReadWriteLock lock =
          new InterProcessReadWriteLock(context.newClient(), context.path("lock"));
      context.submit(
          () -> {
            lock.readLock().acquire();
            readersLatch.countDown();
            readersLatch.await();
            return null;
          });
    }
    awaitLatch("two concurrent readers", readersLatch);
  }

  private static void testDowngrade(TestContext context) throws Exception {
    InterProcessReadWriteLock lock =
        new InterProcessReadWriteLock(context.newClient(), context.path("lock"));
    InterProcessReadWriteLock contender =
        new InterProcessReadWriteLock(context.newClient(), context.path("lock"));
    lock.writeLock().acquire();
    lock.readLock().acquire();
    assertEquals(
        "read lock while write-locked", false, contender.readLock().acquire(0, TimeUnit.SECONDS));
    lock.writeLock().release();
    assertEquals(
        "read lock while read-locked", true, contender.readLock().acquire(20, TimeUnit.SECONDS));
    assertEquals(
        "write lock while read-locked", false, contender.writeLock().acquire(0, TimeUnit.SECONDS));
    contender.readLock().release();
    TestContext.Task<Boolean> writer =
        context.submit(() -> contender.writeLock().acquire(20, TimeUnit.SECONDS));
    waitUntil(
        "the writer is waiting", () -> contender.writeLock().getParticipantNodes().size() == 1);
    lock.readLock().release();
    assertEquals("write lock after all readers release", true, writer.get());
  }

  private static void testMultiLock(TestContext context) throws Exception {
    CuratorFramework verifier = Contention.setUpCounter(context);
    List<String> paths = List.of(context.path("one"), context.path("two"));
    InterProcessMutex secondMutex = new InterProcessMutex(verifier, context.path("two"));
    secondMutex.acquire();
    CuratorFramework client = context.newClient();
    assertEquals(
        "acquire while one lock is held",
        false,
        new InterProcessMultiLock(client, paths).acquire(50, TimeUnit.MILLISECONDS));
    assertEquals(
        "lock nodes after a failed acquire",
        List.of(),
        Contention.getChildrenOrEmpty(verifier, context.path("one")));
    secondMutex.release();
    Contention.runConcurrently(
        context,
        workerClient -> {
          InterProcessMultiLock lock = new InterProcessMultiLock(workerClient, paths);
          return round -> {
            lock.acquire();
            try {
              Contention.increment(workerClient, context.path("counter"));
            } finally {
              lock.release();
            }
          };
        });
    Contention.assertFinalCount(context, verifier);
  }
}
