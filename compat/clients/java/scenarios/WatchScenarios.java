package scenarios;

import static harness.Assert.assertEquals;
import static harness.Assert.assertErrorCode;
import static harness.Assert.assertTrue;
import static harness.TestContext.createNode;
import static harness.TestContext.flushEvents;
import static harness.TestContext.writeData;
import static java.nio.charset.StandardCharsets.UTF_8;

import harness.RecordingWatcher;
import harness.Relay;
import harness.TestContext;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.zookeeper.AsyncCallback;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException.Code;
import org.apache.zookeeper.Watcher;
import org.apache.zookeeper.ZooDefs.Ids;
import org.apache.zookeeper.ZooKeeper;

/** Tests one-time watches. */
public final class WatchScenarios {
  private WatchScenarios() {}

  public static void testData(TestContext context) throws Exception {
    ZooKeeper client = context.newClientWithRoot();
    ZooKeeper otherClient = context.newClient();
    RecordingWatcher events = RecordingWatcher.forNodeEvents();
    String path = createNode(client, context.root + "/node");
    client.getData(path, events, null);
    client.getData(path, events, null);
    writeData(otherClient, path, "one");
    writeData(otherClient, path, "two");
    events.expect("NodeDataChanged " + path);
    createNode(otherClient, path + "/child");
    client.getData(path, events, null);
    createNode(otherClient, path + "/child2");
    client.setACL(path, client.getACL(path, null), -1);
    writeData(client, path, "three");
    events.expect("NodeDataChanged " + path);
    client.getData(path, events, null);
    otherClient.delete(path + "/child", -1);
    otherClient.delete(path + "/child2", -1);
    otherClient.delete(path, -1);
    events.expect("NodeDeleted " + path);
    assertErrorCode(Code.NONODE, () -> client.getData(path, events, null));
    createNode(otherClient, path);
    writeData(otherClient, path, "four");
    flushEvents(client);
    events.assertNoEvents();
  }

  public static void testExists(TestContext context) throws Exception {
    ZooKeeper client = context.newClientWithRoot();
    ZooKeeper otherClient = context.newClient();
    RecordingWatcher events = RecordingWatcher.forNodeEvents();
    String path = context.root + "/node";
    assertEquals(null, client.exists(path, events), "stat of a nonexistent znode");
    createNode(otherClient, path);
    events.expect("NodeCreated " + path);
    writeData(otherClient, path, "unseen");
    client.exists(path, events);
    writeData(otherClient, path, "seen");
    events.expect("NodeDataChanged " + path);
    client.exists(path, events);
    createNode(otherClient, path + "/child");
    otherClient.delete(path + "/child", -1);
    otherClient.delete(path, -1);
    events.expect("NodeDeleted " + path);
    createNode(otherClient, path);
    flushEvents(client);
    events.assertNoEvents();
    // Use the client's default watcher.
    RecordingWatcher defaultWatcher = RecordingWatcher.forNodeEvents();
    client.register(defaultWatcher);
    client.exists(path, true);
    otherClient.delete(path, -1);
    defaultWatcher.expect("NodeDeleted " + path);
  }

  public static void testChildren(TestContext context) throws Exception {
    ZooKeeper client = context.newClientWithRoot();
    ZooKeeper otherClient = context.newClient();
    RecordingWatcher events = RecordingWatcher.forNodeEvents();
    assertEquals("[]", client.getChildren(context.root, events), "children");
    createNode(otherClient, context.root + "/a");
    createNode(otherClient, context.root + "/b");
    events.expect("NodeChildrenChanged " + context.root);
    client.getChildren(context.root, events);
    writeData(otherClient, context.root, "own data");
    writeData(otherClient, context.root + "/a", "a child's data");
    createNode(otherClient, context.root + "/a/deeper");
    flushEvents(client);
    events.assertNoEvents();
    otherClient.delete(context.root + "/b", -1);
    events.expect("NodeChildrenChanged " + context.root);
    RecordingWatcher descendantWatcher = RecordingWatcher.forNodeEvents();
    client.getChildren(context.root, events);
    client.getChildren(context.root + "/a/deeper", descendantWatcher);
    otherClient.delete(context.root + "/a/deeper", -1);
    descendantWatcher.expect("NodeDeleted " + context.root + "/a/deeper");
    otherClient.delete(context.root + "/a", -1);
    events.expect("NodeChildrenChanged " + context.root);
  }

  /**
   * One change notifies each watcher exactly once, even a watcher registered for two watch types.
   */
  public static void testMultipleWatchTypes(TestContext context) throws Exception {
    ZooKeeper client = context.newClientWithRoot();
    String path = createNode(client, context.root + "/node");
    RecordingWatcher dataWatcher = RecordingWatcher.forNodeEvents();
    RecordingWatcher existsWatcher = RecordingWatcher.forNodeEvents();
    RecordingWatcher childWatcher = RecordingWatcher.forNodeEvents();
    RecordingWatcher combinedWatcher = RecordingWatcher.forNodeEvents();
    client.getData(path, dataWatcher, null);
    client.exists(path, existsWatcher);
    client.getChildren(path, childWatcher);
    client.getData(path, combinedWatcher, null);
    client.exists(path, combinedWatcher);
    client.getChildren(path, combinedWatcher);
    context.newClient().delete(path, -1);
    for (RecordingWatcher watcher :
        List.of(dataWatcher, existsWatcher, childWatcher, combinedWatcher))
      watcher.expect("NodeDeleted " + path);
    flushEvents(client);
    for (RecordingWatcher watcher :
        List.of(dataWatcher, existsWatcher, childWatcher, combinedWatcher))
      watcher.assertNoEvents();
  }

  /**
   * The client restores its watches on reconnect and is notified of changes made while it was
   * disconnected.
   */
  public static void testRestoredOnReconnect(TestContext context) throws Exception {
    context.newClientWithRoot();
    Relay relay = context.startRelay(context.server());
    RecordingWatcher states = RecordingWatcher.forConnectionStates();
    ZooKeeper client = context.newClient(relay.address(), TestContext.SESSION_TIMEOUT_MS, states);
    ZooKeeper otherClient = context.newClient();
    String changedPath = createNode(client, context.root + "/changed");
    String deletedPath = createNode(client, context.root + "/deleted");
    String parentPath = createNode(client, context.root + "/parent");
    String unchangedPath = createNode(client, context.root + "/quiet");
    String futurePath = context.root + "/coming";
    RecordingWatcher[] events = new RecordingWatcher[5];
    for (int index = 0; index < events.length; index++)
      events[index] = RecordingWatcher.forNodeEvents();
    client.getData(changedPath, events[0], null);
    client.exists(deletedPath, events[1]);
    client.getChildren(parentPath, events[2]);
    client.exists(futurePath, events[3]);
    client.getData(unchangedPath, events[4], null);
    client.getChildren(unchangedPath, events[4]);
    long sessionId = client.getSessionId();
    relay.partition();
    states.expect("SyncConnected", "Disconnected");
    writeData(otherClient, changedPath, "new");
    otherClient.delete(deletedPath, -1);
    createNode(otherClient, parentPath + "/child");
    createNode(otherClient, futurePath);
    relay.heal();
    states.expect("SyncConnected");
    events[0].expect("NodeDataChanged " + changedPath);
    events[1].expect("NodeDeleted " + deletedPath);
    events[2].expect("NodeChildrenChanged " + parentPath);
    events[3].expect("NodeCreated " + futurePath);
    assertEquals(sessionId, client.getSessionId(), "session ID");
    flushEvents(client);
    events[4].assertNoEvents();
    writeData(otherClient, unchangedPath, "still watched");
    events[4].expect("NodeDataChanged " + unchangedPath);
    createNode(otherClient, unchangedPath + "/child");
    events[4].expect("NodeChildrenChanged " + unchangedPath);
  }

  /** A client receives the watch event before it can read the changed data. */
  public static void testOrder(TestContext context) throws Exception {
    ZooKeeper client = context.newClientWithRoot();
    ZooKeeper otherClient = context.newClient();
    String path = createNode(client, context.root + "/node", "0", CreateMode.PERSISTENT);
    for (int round = 1; round <= 200; round++) {
      BlockingQueue<String> received = new LinkedBlockingQueue<>();
      Watcher watcher = event -> received.add("event");
      client.getData(path, watcher, null);
      String value = String.valueOf(round);
      otherClient.setData(
          path, value.getBytes(UTF_8), -1, (code, replyPath, ctx, stat) -> {}, null);
      // A single thread invokes watchers and callbacks in the order that the server sent the
      // messages.
      AtomicInteger readCount = new AtomicInteger();
      CountDownLatch readLatch = new CountDownLatch(1);
      AsyncCallback.DataCallback[] readCallback = new AsyncCallback.DataCallback[1];
      readCallback[0] =
          (code, replyPath, ctx, data, stat) -> {
            if (code == 0 && !new String(data, UTF_8).equals(value)) {
              if (readCount.incrementAndGet() < 100_000)
                client.getData(path, false, readCallback[0], null);
              return;
            }
            received.add("read");
            readLatch.countDown();
          };
      client.getData(path, false, readCallback[0], null);
      assertTrue(readLatch.await(25, TimeUnit.SECONDS), "timed out waiting to read the change");
      assertEquals("[event, read]", received, "round " + round);
    }
  }

  /** One client sets thousands of watches, and a second client triggers them all. */
  public static void testManyWatches(TestContext context) throws Exception {
    ZooKeeper client = context.newClientWithRoot();
    ZooKeeper otherClient = context.newClient();
    int count = 3000;
    CountDownLatch registeredLatch = new CountDownLatch(count);
    CountDownLatch firedLatch = new CountDownLatch(count);
    AtomicInteger errorCount = new AtomicInteger();
    for (int index = 0; index < count; index++) {
      String path = context.root + "/" + index;
      Watcher watcher =
          event -> {
            if (event.getType() == Watcher.Event.EventType.None) return;
            if (!event.getPath().equals(path)
                || event.getType() != Watcher.Event.EventType.NodeCreated)
              errorCount.incrementAndGet();
            firedLatch.countDown();
          };
      client.exists(
          path, watcher, (code, replyPath, ctx, stat) -> registeredLatch.countDown(), null);
    }
    assertTrue(registeredLatch.await(25, TimeUnit.SECONDS), "timed out registering watches");
    for (int index = 0; index < count; index++)
      otherClient.create(
          context.root + "/" + index,
          null,
          Ids.OPEN_ACL_UNSAFE,
          CreateMode.PERSISTENT,
          (code, replyPath, ctx, name) -> {},
          null);
    assertTrue(
        firedLatch.await(25, TimeUnit.SECONDS), firedLatch.getCount() + " watches did not fire");
    assertEquals(0, errorCount.get(), "unexpected events");
  }
}
