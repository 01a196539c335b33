package scenarios;

import static harness.Assert.assertEquals;
import static harness.Assert.assertThrows;
import static harness.Assert.assertTrue;
import static harness.Assert.awaitLatch;
import static harness.Assert.waitUntil;
import static harness.TestContext.toBytes;
import static harness.TestContext.toText;

import harness.EventQueue;
import harness.Registry;
import harness.Relay;
import harness.TestContext;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.framework.recipes.locks.InterProcessSemaphoreV2;
import org.apache.curator.framework.recipes.locks.Lease;
import org.apache.curator.framework.recipes.nodes.GroupMember;
import org.apache.curator.framework.recipes.shared.SharedCount;
import org.apache.curator.framework.state.ConnectionState;
import org.apache.curator.framework.state.SessionConnectionStateErrorPolicy;
import org.apache.curator.retry.RetryNTimes;
import org.apache.zookeeper.KeeperException;

/** Scenarios for connection states and for recipes that survive a server crash and restart. */
final class ConnectionScenarios {
  private ConnectionScenarios() {}

  static void register(Registry registry) {
    registry
        .add("connection.states", ConnectionScenarios::testStates)
        .add("connection.retries", ConnectionScenarios::testRetries)
        .add("connection.first-server-down", ConnectionScenarios::testFirstServerDown)
        .add("connection.locks-over-restart", ConnectionScenarios::testLocksAcrossRestart)
        .add("connection.latch-over-restart", ConnectionScenarios::testLatchAcrossRestart)
        .add("connection.latch-session-policy", ConnectionScenarios::testLatchSessionPolicy)
        .add("connection.recipes-over-restart", ConnectionScenarios::testRecipesAcrossRestart);
  }

  /**
   * Expects SUSPENDED and RECONNECTED with the same session, then SUSPENDED, LOST and RECONNECTED
   * with a new session.
   */
  private static void testStates(TestContext context) throws Exception {
    Relay relay = context.startRelay();
    CuratorFramework client =
        context.newClient(
            builder -> builder.connectString(relay.address()).sessionTimeoutMs(3_000));
    EventQueue<ConnectionState> states = SessionScenarios.recordStates(client);
    long originalSessionId = SessionScenarios.getSessionId(client);
    relay.partition();
    states.expect(ConnectionState.SUSPENDED);
    relay.heal();
    states.expect(ConnectionState.RECONNECTED);
    assertEquals("session", originalSessionId, SessionScenarios.getSessionId(client));
    relay.partition();
    states.expectAll(ConnectionState.SUSPENDED, ConnectionState.LOST);
    relay.heal();
    states.expect(ConnectionState.RECONNECTED);
    assertTrue("session ID changed", SessionScenarios.getSessionId(client) != originalSessionId);
  }

  /** A connection loss reaches the caller only if the retry policy gives up. */
  private static void testRetries(TestContext context) throws Exception {
    Relay relay = context.startRelay();
    CuratorFramework noRetryClient =
        context.newClient(
            builder ->
                builder
                    .connectString(relay.address())
                    .connectionTimeoutMs(1_000)
                    .retryPolicy(new RetryNTimes(0, 0)));
    CuratorFramework retryingClient =
        context.newClient(builder -> builder.connectString(relay.address()));
    EventQueue<ConnectionState> states = SessionScenarios.recordStates(noRetryClient);
    relay.partition();
    states.expect(ConnectionState.SUSPENDED);
    assertThrows(
        "read without retries",
        KeeperException.ConnectionLossException.class,
        () -> noRetryClient.getData().forPath("/"));
    TestContext.Task<String> task =
        context.submit(() -> retryingClient.create().forPath(context.root(), toBytes("x")));
    relay.heal();
    assertEquals("path created after reconnecting", context.root(), task.get());
  }

  /** The client connects if at least one address in the connect string is reachable. */
  private static void testFirstServerDown(TestContext context) throws Exception {
    Relay unreachableRelay = context.startRelay();
    unreachableRelay.partition();
    String connectString = unreachableRelay.address() + "," + context.server().address();
    CuratorFramework client = context.newClient(builder -> builder.connectString(connectString));
    client.create().forPath(context.root(), toBytes("x"));
    assertEquals("data", "x", toText(client.getData().forPath(context.root())));
  }

  /** Clients increment a counter under a lock while the server is killed twice. */
  private static void testLocksAcrossRestart(TestContext context) throws Exception {
    context.startDedicatedServer("");
    CuratorFramework verifier = context.newClient();
    verifier.create().creatingParentsIfNeeded().forPath(context.path("counter"), toBytes("0"));
    int clientCount = 4;
    CountDownLatch firstRestartLatch = new CountDownLatch(20);
    CountDownLatch secondRestartLatch = new CountDownLatch(60);
    AtomicInteger increments = new AtomicInteger();
    List<TestContext.Task<Void>> tasks = new ArrayList<>();
    for (int i = 0; i < clientCount; i++) {
      CuratorFramework client = context.newClient();
      tasks.add(
          context.submit(
              () -> {
                InterProcessMutex mutex = new InterProcessMutex(client, context.path("lock"));
                for (int round = 0; round < 30; round++) {
                  mutex.acquire();
                  try {
                    // The write is idempotent, so a retry after a lost reply is safe.
                    int value =
                        Integer.parseInt(toText(client.getData().forPath(context.path("counter"))));
                    client.setData().forPath(context.path("counter"), toBytes("" + (value + 1)));
                    increments.incrementAndGet();
                  } finally {
                    mutex.release();
                  }
                  firstRestartLatch.countDown();
                  secondRestartLatch.countDown();
                }
                return null;
              }));
    }
    awaitLatch("the first 20 increments", firstRestartLatch);
    context.server().kill();
    context.server().start();
    awaitLatch("the first 60 increments", secondRestartLatch);
    context.server().kill();
    context.server().start();
    for (TestContext.Task<Void> task : tasks) task.get();
    assertEquals("increments", clientCount * 30, increments.get());
    assertEquals(
        "counter",
        "" + clientCount * 30,
        toText(verifier.getData().forPath(context.path("counter"))));
    assertEquals(
        "remaining lock nodes",
        List.of(),
        Contention.getChildrenOrEmpty(verifier, context.path("lock")));
  }

  private static LeaderLatch startLatch(TestContext context, CuratorFramework client, String id)
      throws Exception {
    LeaderLatch latch = context.register(new LeaderLatch(client, context.path("latch"), id));
    latch.start();
    return latch;
  }

  /**
   * With the default error policy, a disconnected leader gives up leadership. After the restart,
   * there is exactly one leader again.
   */
  private static void testLatchAcrossRestart(TestContext context) throws Exception {
    context.startDedicatedServer("");
    List<LeaderLatch> latches = new ArrayList<>();
    for (int i = 0; i < 3; i++) latches.add(startLatch(context, context.newClient(), "l" + i));
    waitUntil("a leader is elected", () -> latches.stream().anyMatch(LeaderLatch::hasLeadership));
    context.server().kill();
    waitUntil(
        "the leader steps down", () -> latches.stream().noneMatch(LeaderLatch::hasLeadership));
    context.server().start();
    waitUntil(
        "a leader is re-elected",
        () ->
            latches.stream().filter(LeaderLatch::hasLeadership).count() == 1
                && latches.get(0).getParticipants().size() == 3);
    assertEquals(
        "number of distinct leaders",
        1L,
        latches.stream().map(ConnectionScenarios::getLeaderId).distinct().count());
  }

  private static String getLeaderId(LeaderLatch latch) {
    try {
      return latch.getLeader().getId();
    } catch (Exception error) {
      throw new IllegalStateException(error);
    }
  }

  /** With the session error policy, a leader keeps leadership while its session may be alive. */
  private static void testLatchSessionPolicy(TestContext context) throws Exception {
    Relay relay = context.startRelay();
    CuratorFramework client =
        context.newClient(
            builder ->
                builder
                    .connectString(relay.address())
                    .connectionStateErrorPolicy(new SessionConnectionStateErrorPolicy())
                    .sessionTimeoutMs(3_000));
    EventQueue<ConnectionState> states = SessionScenarios.recordStates(client);
    LeaderLatch latch = startLatch(context, client, "one");
    assertTrue("acquires leadership", latch.await(30, TimeUnit.SECONDS));
    String path = latch.getOurPath();
    relay.partition();
    states.expect(ConnectionState.SUSPENDED);
    assertTrue("retains leadership while suspended", latch.hasLeadership());
    relay.heal();
    states.expect(ConnectionState.RECONNECTED);
    assertEquals("latch path", path, latch.getOurPath());
    relay.partition();
    states.expectAll(ConnectionState.SUSPENDED, ConnectionState.LOST);
    waitUntil("leadership is lost", () -> !latch.hasLeadership());
    relay.heal();
    states.expect(ConnectionState.RECONNECTED);
    waitUntil("leadership is regained", latch::hasLeadership);
  }

  /** Locks, leases and group memberships survive a server crash. */
  private static void testRecipesAcrossRestart(TestContext context) throws Exception {
    context.startDedicatedServer("");
    CuratorFramework client = context.newClient();
    CuratorFramework otherClient = context.newClient();
    EventQueue<ConnectionState> states = SessionScenarios.recordStates(client);
    InterProcessMutex mutex = new InterProcessMutex(client, context.path("mutex"));
    InterProcessMutex otherMutex = new InterProcessMutex(otherClient, context.path("mutex"));
    mutex.acquire();
    InterProcessSemaphoreV2 semaphore =
        new InterProcessSemaphoreV2(client, context.path("semaphore"), 1);
    Lease lease = semaphore.acquire();
    SharedCount count = context.register(new SharedCount(client, context.path("count"), 1));
    count.start();
    GroupMember member = context.register(new GroupMember(client, context.path("group"), "me"));
    GroupMember otherMember =
        context.register(new GroupMember(otherClient, context.path("group"), "other"));
    member.start();
    otherMember.start();
    waitUntil("the group has two members", () -> otherMember.getCurrentMembers().size() == 2);
    TestContext.Task<Boolean> waiter =
        context.submit(() -> otherMutex.acquire(30, TimeUnit.SECONDS));
    waitUntil("the second client is waiting", () -> mutex.getParticipantNodes().size() == 2);
    context.server().kill();
    states.expect(ConnectionState.SUSPENDED);
    context.server().start();
    states.expect(ConnectionState.RECONNECTED);
    assertEquals(
        "second lease",
        null,
        new InterProcessSemaphoreV2(otherClient, context.path("semaphore"), 1)
            .acquire(0, TimeUnit.SECONDS));
    assertTrue(
        "the second client is still waiting",
        !waiter.isDone() && mutex.getParticipantNodes().size() == 2);
    mutex.release();
    assertEquals("waiter acquires the lock", true, waiter.get());
    semaphore.returnLease(lease);
    assertTrue(
        "the returned lease can be acquired",
        new InterProcessSemaphoreV2(otherClient, context.path("semaphore"), 1)
                .acquire(20, TimeUnit.SECONDS)
            != null);
    SharedCount otherCount =
        context.register(new SharedCount(otherClient, context.path("count"), 9));
    otherCount.start();
    otherCount.setCount(2);
    waitUntil("the count is updated", () -> count.getCount() == 2);
    waitUntil(
        "both clients see two members",
        () ->
            otherMember.getCurrentMembers().size() == 2 && member.getCurrentMembers().size() == 2);
  }
}
