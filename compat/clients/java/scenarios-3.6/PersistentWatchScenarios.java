package scenarios;

import static harness.Assert.assertEquals;
import static harness.Assert.assertErrorCode;
import static harness.TestContext.createNode;
import static harness.TestContext.flushEvents;
import static harness.TestContext.getResult;
import static harness.TestContext.writeData;

import harness.RecordingWatcher;
import harness.Relay;
import harness.TestContext;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.apache.zookeeper.AddWatchMode;
import org.apache.zookeeper.KeeperException.Code;
import org.apache.zookeeper.Op;
import org.apache.zookeeper.Watcher.WatcherType;
import org.apache.zookeeper.ZooKeeper;

/** Tests persistent watches and watch removal. */
public final class PersistentWatchScenarios {
  private PersistentWatchScenarios() {}

  public static void testPersistent(TestContext context) throws Exception {
    ZooKeeper client = context.newClientWithRoot();
    ZooKeeper otherClient = context.newClient();
    RecordingWatcher events = RecordingWatcher.forNodeEvents();
    String path = context.root + "/node";
    client.addWatch(path, events, AddWatchMode.PERSISTENT);
    createNode(otherClient, path);
    writeData(otherClient, path, "1");
    writeData(otherClient, path, "2");
    createNode(otherClient, path + "/child");
    writeData(otherClient, path + "/child", "not its own");
    createNode(otherClient, path + "/child/deeper");
    otherClient.delete(path + "/child/deeper", -1);
    otherClient.delete(path + "/child", -1);
    otherClient.delete(path, -1);
    createNode(otherClient, path);
    String childrenChanged = "NodeChildrenChanged " + path;
    events.expect(
        "NodeCreated " + path,
        "NodeDataChanged " + path,
        "NodeDataChanged " + path,
        childrenChanged,
        childrenChanged,
        "NodeDeleted " + path,
        "NodeCreated " + path);
    // A watcher that also has a one-time watch on the path is still called only once per event.
    client.getData(path, events, null);
    writeData(otherClient, path, "3");
    writeData(otherClient, path, "4");
    events.expect("NodeDataChanged " + path, "NodeDataChanged " + path);
    flushEvents(client);
    events.assertNoEvents();
  }

  public static void testPersistentRecursive(TestContext context) throws Exception {
    ZooKeeper client = context.newClientWithRoot();
    ZooKeeper otherClient = context.newClient();
    RecordingWatcher events = RecordingWatcher.forNodeEvents();
    String root = context.root;
    client.addWatch(root, events, AddWatchMode.PERSISTENT_RECURSIVE);
    // Omitting the watcher selects the default watcher. Use a separate client, because clients
    // before 3.9 also deliver one watch's events to the other watch.
    ZooKeeper thirdClient = context.newClient();
    RecordingWatcher defaultWatcher = RecordingWatcher.forNodeEvents();
    thirdClient.register(defaultWatcher);
    thirdClient.addWatch(root + "/a", AddWatchMode.PERSISTENT);
    createNode(otherClient, root + "/a");
    createNode(otherClient, root + "/a/b");
    writeData(otherClient, root + "/a/b", "x");
    writeData(otherClient, root, "x");
    otherClient.multi(
        Arrays.asList(
            Op.delete(root + "/a/b", -1),
            Op.delete(root + "/a", -1),
            MultiScenarios.createOp(root + "/c")));
    events.expect(
        "NodeCreated " + root + "/a",
        "NodeCreated " + root + "/a/b",
        "NodeDataChanged " + root + "/a/b",
        "NodeDataChanged " + root,
        "NodeDeleted " + root + "/a/b",
        "NodeDeleted " + root + "/a",
        "NodeCreated " + root + "/c");
    String childrenChanged = "NodeChildrenChanged " + root + "/a";
    defaultWatcher.expect(
        "NodeCreated " + root + "/a",
        childrenChanged,
        childrenChanged,
        "NodeDeleted " + root + "/a");
    flushEvents(client);
    events.assertNoEvents();
    flushEvents(thirdClient);
    defaultWatcher.assertNoEvents();
    assertEquals("[]", performReads(client, root), "children of /c");
    events.assertNoEvents();
  }

  private static List<String> performReads(ZooKeeper client, String root) throws Exception {
    client.getData(root, false, null);
    client.exists(root + "/c", false);
    return client.getChildren(root + "/c", false);
  }

  /**
   * Persistent watches are restored on reconnect, but do not report changes made while
   * disconnected.
   */
  public static void testPersistentRestoredOnReconnect(TestContext context) throws Exception {
    context.newClientWithRoot();
    Relay relay = context.startRelay(context.server());
    RecordingWatcher states = RecordingWatcher.forConnectionStates();
    ZooKeeper client = context.newClient(relay.address(), TestContext.SESSION_TIMEOUT_MS, states);
    ZooKeeper otherClient = context.newClient();
    RecordingWatcher persistentWatcher = RecordingWatcher.forNodeEvents();
    RecordingWatcher recursiveWatcher = RecordingWatcher.forNodeEvents();
    RecordingWatcher oneTimeWatcher = RecordingWatcher.forNodeEvents();
    String path = createNode(client, context.root + "/node");
    String parent = createNode(client, context.root + "/parent");
    client.addWatch(path, persistentWatcher, AddWatchMode.PERSISTENT);
    client.addWatch(parent, recursiveWatcher, AddWatchMode.PERSISTENT_RECURSIVE);
    client.getData(path, oneTimeWatcher, null);
    relay.partition();
    states.expect("SyncConnected", "Disconnected");
    writeData(otherClient, path, "in between");
    writeData(otherClient, parent, "in between");
    relay.heal();
    states.expect("SyncConnected");
    oneTimeWatcher.expect("NodeDataChanged " + path);
    flushEvents(client);
    for (String watchedPath : Arrays.asList(path, parent)) {
      writeData(otherClient, watchedPath, "after");
      createNode(otherClient, watchedPath + "/child");
    }
    // A restored persistent watch also receives the missed change if it triggered another watch on
    // the same path.
    persistentWatcher.skipUntil("NodeDataChanged " + path);
    persistentWatcher.skipUntil("NodeChildrenChanged " + path);
    recursiveWatcher.expect("NodeDataChanged " + parent, "NodeCreated " + parent + "/child");
    flushEvents(client);
    persistentWatcher.assertNoEvents();
    recursiveWatcher.assertNoEvents();
    oneTimeWatcher.assertNoEvents();
  }

  public static void testRemove(TestContext context) throws Exception {
    ZooKeeper client = context.newClientWithRoot();
    ZooKeeper otherClient = context.newClient();
    RecordingWatcher dataWatcher = RecordingWatcher.forNodeEvents();
    RecordingWatcher childWatcher = RecordingWatcher.forNodeEvents();
    String path = createNode(client, context.root + "/node");
    client.getData(path, dataWatcher, null);
    client.getChildren(path, childWatcher);
    client.removeWatches(path, dataWatcher, WatcherType.Data, false);
    dataWatcher.expect("DataWatchRemoved " + path);
    assertErrorCode(
        Code.NOWATCHER, () -> client.removeWatches(path, dataWatcher, WatcherType.Data, false));
    assertErrorCode(
        Code.NOWATCHER, () -> client.removeWatches(path, dataWatcher, WatcherType.Children, false));
    writeData(otherClient, path, "x");
    createNode(otherClient, path + "/child");
    childWatcher.expect("NodeChildrenChanged " + path);

    client.getData(path, dataWatcher, null);
    client.exists(path, childWatcher);
    client.getChildren(path, childWatcher);
    client.removeAllWatches(path, WatcherType.Any, false);
    dataWatcher.expect("DataWatchRemoved " + path);
    List<String> removalEvents = Arrays.asList(childWatcher.next(), childWatcher.next());
    removalEvents.sort(null);
    assertEquals(
        "[ChildWatchRemoved " + path + ", DataWatchRemoved " + path + "]",
        removalEvents,
        "child watcher events");
    assertErrorCode(Code.NOWATCHER, () -> client.removeAllWatches(path, WatcherType.Any, false));

    client.addWatch(path, dataWatcher, AddWatchMode.PERSISTENT);
    client.addWatch(path, childWatcher, AddWatchMode.PERSISTENT_RECURSIVE);
    client.removeWatches(path, dataWatcher, WatcherType.Any, false);
    dataWatcher.expect("PersistentWatchRemoved " + path);
    writeData(otherClient, path, "y");
    childWatcher.expect("NodeDataChanged " + path);
    CompletableFuture<Integer> resultCode = new CompletableFuture<>();
    client.removeAllWatches(
        path, WatcherType.Any, false, (rc, replyPath, ctx) -> resultCode.complete(rc), null);
    assertEquals(0, getResult(resultCode), "asynchronous result code");
    childWatcher.expect("PersistentWatchRemoved " + path);
    writeData(otherClient, path, "z");
    flushEvents(client);
    dataWatcher.assertNoEvents();
    childWatcher.assertNoEvents();
  }
}
