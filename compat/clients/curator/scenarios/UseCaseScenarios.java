package scenarios;

import static harness.Assert.assertEquals;
import static harness.Assert.assertTrue;
import static harness.Assert.waitUntil;
import static harness.TestContext.toBytes;
import static harness.TestContext.toText;

import harness.EventQueue;
import harness.Registry;
import harness.TestContext;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicReference;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.zookeeper.AddWatchMode;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.WatchedEvent;
import org.apache.zookeeper.Watcher.Event.EventType;
import org.apache.zookeeper.data.Stat;

/**
 * Common use cases under contention: configuration, leader election and many concurrent clients.
 * See LockScenarios for the lock scenarios.
 */
final class UseCaseScenarios {
  private static final int CLIENTS = 60;

  private UseCaseScenarios() {}

  static void register(Registry registry) {
    registry
        .add("clients.many", UseCaseScenarios::testManyClients)
        .add("use.lock", LockScenarios::testMutex)
        .add("use.config", UseCaseScenarios::testConfig)
        .add("use.leader", UseCaseScenarios::testLeader);
  }

  private static void testManyClients(TestContext context) throws Exception {
    CuratorFramework verifier = context.newClient();
    verifier.create().forPath(context.root());
    for (String name : List.of("counter", "seq", "live", "multi"))
      verifier.create().forPath(context.path(name), toBytes("0"));
    List<TestContext.Task<CuratorFramework>> tasks = new ArrayList<>();
    for (int i = 0; i < CLIENTS; i++) {
      int clientIndex = i;
      tasks.add(context.submit(() -> runMixedWorkload(context, clientIndex)));
    }
    List<CuratorFramework> clients = new ArrayList<>();
    for (TestContext.Task<CuratorFramework> task : tasks) clients.add(task.get());
    assertEquals(
        "counter", "" + CLIENTS * 5, toText(verifier.getData().forPath(context.path("counter"))));
    assertEquals(
        "version",
        CLIENTS * 5,
        verifier.checkExists().forPath(context.path("counter")).getVersion());
    assertEquals(
        "sequence", CLIENTS * 10, verifier.getChildren().forPath(context.path("seq")).size());
    assertEquals("live", CLIENTS, verifier.getChildren().forPath(context.path("live")).size());
    assertEquals(
        "multi", CLIENTS * 5, verifier.checkExists().forPath(context.path("multi")).getVersion());
    for (int i = 0; i < CLIENTS; i += 2) clients.get(i).close();
    assertEquals(
        "ephemerals after half of the clients close",
        CLIENTS / 2,
        verifier.getChildren().forPath(context.path("live")).size());
  }

  private static CuratorFramework runMixedWorkload(TestContext context, int clientIndex)
      throws Exception {
    CuratorFramework client = context.newClient();
    client.create().withMode(CreateMode.EPHEMERAL).forPath(context.path("live/" + clientIndex));
    for (int i = 0; i < 10; i++) {
      String createdPath =
          client
              .create()
              .withMode(CreateMode.PERSISTENT_SEQUENTIAL)
              .forPath(context.path("seq/n-"), toBytes(clientIndex + "/" + i));
      assertEquals(
          "read after write", clientIndex + "/" + i, toText(client.getData().forPath(createdPath)));
      if (i % 2 == 0) increment(client, context.path("counter"));
      else
        client
            .transaction()
            .forOperations(
                client
                    .transactionOp()
                    .setData()
                    .forPath(context.path("multi"), toBytes("" + clientIndex)),
                client
                    .transactionOp()
                    .create()
                    .forPath(context.path("multi/" + clientIndex + "-" + i)));
      client.getChildren().forPath(context.path("live"));
    }
    return client;
  }

  /** Increments the counter with a conditional write, retrying on version conflicts. */
  private static void increment(CuratorFramework client, String path) throws Exception {
    while (true) {
      Stat stat = new Stat();
      int value = Integer.parseInt(toText(client.getData().storingStatIn(stat).forPath(path)));
      try {
        client.setData().withVersion(stat.getVersion()).forPath(path, toBytes("" + (value + 1)));
        return;
      } catch (KeeperException.BadVersionException conflict) {
        continue;
      }
    }
  }

  /**
   * One writer and many readers. Each reader is notified of every change in order, and never reads
   * a value older than its last notification.
   */
  private static void testConfig(TestContext context) throws Exception {
    int changeCount = 200;
    CuratorFramework writer = context.newClient();
    writer.create().forPath(context.root(), toBytes("0"));
    List<EventQueue<WatchedEvent>> eventQueues = new ArrayList<>();
    List<CuratorFramework> readers = new ArrayList<>();
    for (int i = 0; i < 12; i++) {
      CuratorFramework reader = context.newClient();
      EventQueue<WatchedEvent> events = new EventQueue<>();
      reader
          .watchers()
          .add()
          .withMode(AddWatchMode.PERSISTENT)
          .usingWatcher((org.apache.zookeeper.Watcher) events::add)
          .forPath(context.root());
      readers.add(reader);
      eventQueues.add(events);
    }
    List<TestContext.Task<Integer>> tasks = new ArrayList<>();
    for (int i = 0; i < readers.size(); i++) {
      int clientIndex = i;
      tasks.add(
          context.submit(
              () ->
                  readChanges(
                      readers.get(clientIndex),
                      context.root(),
                      eventQueues.get(clientIndex),
                      changeCount)));
    }
    for (int i = 1; i <= changeCount; i++)
      writer.setData().forPath(context.root(), toBytes("" + i));
    for (TestContext.Task<Integer> task : tasks)
      assertEquals("final value", changeCount, task.get());
  }

  private static int readChanges(
      CuratorFramework reader, String path, EventQueue<WatchedEvent> events, int changeCount)
      throws Exception {
    long mzxid = 0;
    int lastValue = 0;
    for (int i = 1; i <= changeCount; i++) {
      WatchedEvent event = events.next("change " + i);
      assertTrue(
          "data change event: " + event,
          event.getType() == EventType.NodeDataChanged && event.getPath().equals(path));
      Stat stat = new Stat();
      int value = Integer.parseInt(toText(reader.getData().storingStatIn(stat).forPath(path)));
      assertTrue(
          "read " + value + " after change " + i + " and previous value " + lastValue,
          value >= i && value >= lastValue && stat.getMzxid() >= mzxid);
      mzxid = stat.getMzxid();
      assertEquals("version", value, stat.getVersion());
      lastValue = value;
    }
    return lastValue;
  }

  /**
   * Leadership changes when a latch is closed or a session is lost. A leader's writes succeed only
   * while its znode exists.
   */
  private static void testLeader(TestContext context) throws Exception {
    CuratorFramework verifier = context.newClient();
    verifier.create().forPath(context.root());
    verifier.create().forPath(context.path("record"), toBytes("none"));
    List<CuratorFramework> clients = new ArrayList<>();
    List<LeaderLatch> latches = new ArrayList<>();
    for (int i = 0; i < 6; i++) {
      clients.add(context.newClient(4_000));
      latches.add(
          context.register(
              new LeaderLatch(clients.get(i), context.path("latch"), "candidate-" + i)));
      latches.get(i).start();
    }
    long lastToken = -1;
    for (int term = 0; term < 4; term++) {
      AtomicReference<LeaderLatch> leaderRef = new AtomicReference<>();
      waitUntil(
          "a leader is elected",
          () -> {
            latches.stream()
                .filter(LeaderLatch::hasLeadership)
                .findFirst()
                .ifPresent(leaderRef::set);
            return leaderRef.get() != null
                && tryFencedWrite(
                    clients.get(latches.indexOf(leaderRef.get())), leaderRef.get(), context);
          });
      LeaderLatch leader = leaderRef.get();
      assertEquals("leaders", 1L, latches.stream().filter(LeaderLatch::hasLeadership).count());
      long sequence = Long.parseLong(toText(verifier.getData().forPath(context.path("record"))));
      assertTrue(
          "fencing token " + sequence + " is greater than " + lastToken, sequence > lastToken);
      lastToken = sequence;
      int index = latches.indexOf(leader);
      if (term % 2 == 0) leader.close();
      else {
        String path = leader.getOurPath();
        context.killSession(clients.get(index));
        assertEquals("the old leader's znode", null, verifier.checkExists().forPath(path));
        waitUntil(
            "the old leader steps down",
            () -> !path.equals(leader.getOurPath()) || !leader.hasLeadership());
        leader.close();
      }
      latches.remove(index);
      clients.remove(index);
    }
    waitUntil(
        "the remaining candidates are registered",
        () -> verifier.getChildren().forPath(context.path("latch")).size() == latches.size());
  }

  /**
   * Writes the sequence number of the leader's znode, provided that the znode exists. Returns false
   * if it does not.
   */
  private static boolean tryFencedWrite(
      CuratorFramework client, LeaderLatch latch, TestContext context) throws Exception {
    String path = latch.getOurPath();
    if (path == null) return false;
    String sequence = "" + Long.parseLong(path.substring(path.length() - 10));
    try {
      client
          .transaction()
          .forOperations(
              client.transactionOp().check().forPath(path),
              client.transactionOp().setData().forPath(context.path("record"), toBytes(sequence)));
      return true;
    } catch (KeeperException.NoNodeException error) {
      return false;
    }
  }
}
