package scenarios;

import static harness.Assert.assertEquals;
import static harness.Assert.assertErrorCode;
import static harness.Assert.assertTrue;
import static harness.TestContext.toBytes;

import harness.EventQueue;
import harness.Registry;
import harness.TestContext;
import java.util.List;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.WatcherRemoveCuratorFramework;
import org.apache.curator.framework.api.CuratorWatcher;
import org.apache.zookeeper.AddWatchMode;
import org.apache.zookeeper.KeeperException.Code;
import org.apache.zookeeper.Watcher;
import org.apache.zookeeper.Watcher.Event.EventType;

/** Scenarios for each watch type and for watch removal. */
final class WatchScenarios {
  private WatchScenarios() {}

  static void register(Registry registry) {
    registry
        .add("watches.data", WatchScenarios::testData)
        .add("watches.exists", WatchScenarios::testExists)
        .add("watches.children", WatchScenarios::testChildren)
        .add("watches.persistent", WatchScenarios::testPersistent)
        .add("watches.persistent-recursive", WatchScenarios::testRecursive)
        .add("watches.remove", WatchScenarios::testRemove)
        .add("watches.remover", WatchScenarios::testWatcherRemoveFramework);
  }

  /** Returns a watcher that records each event's type and path. */
  static CuratorWatcher recordingWatcher(EventQueue<String> events) {
    return event -> events.add(event.getType() + " " + event.getPath());
  }

  /**
   * Asserts that no events have arrived. Syncs first, because a reply to the same client is ordered
   * after all earlier events.
   */
  private static void assertNoEvents(CuratorFramework client, EventQueue<String> events)
      throws Exception {
    client.sync().forPath("/");
    assertEquals("events", List.of(), events.drain());
  }

  private static void testData(TestContext context) throws Exception {
    CuratorFramework client = context.newClient();
    CuratorFramework otherClient = context.newClient();
    String path = context.path("n");
    EventQueue<String> events = new EventQueue<>();
    otherClient.create().creatingParentsIfNeeded().forPath(path, toBytes("1"));
    client.getData().usingWatcher(recordingWatcher(events)).forPath(path);
    otherClient.setData().forPath(path, toBytes("2"));
    events.expect("NodeDataChanged " + path);
    otherClient.setData().forPath(path, toBytes("3"));
    assertNoEvents(client, events);
    client.getData().usingWatcher(recordingWatcher(events)).forPath(path);
    otherClient.create().forPath(path + "/child");
    otherClient.delete().deletingChildrenIfNeeded().forPath(path);
    events.expect("NodeDeleted " + path);
    assertErrorCode(
        "watch a nonexistent znode",
        Code.NONODE,
        () -> client.getData().usingWatcher(recordingWatcher(events)).forPath(path));
    otherClient.create().forPath(path, toBytes("4"));
    assertNoEvents(client, events);
  }

  private static void testExists(TestContext context) throws Exception {
    CuratorFramework client = context.newClient();
    CuratorFramework otherClient = context.newClient();
    String path = context.path("n");
    EventQueue<String> events = new EventQueue<>();
    otherClient.create().forPath(context.root());
    CuratorWatcher watcher = recordingWatcher(events);
    assertEquals("exists", null, client.checkExists().usingWatcher(watcher).forPath(path));
    otherClient.create().forPath(path);
    events.expect("NodeCreated " + path);
    client.checkExists().usingWatcher(watcher).forPath(path);
    otherClient.setData().forPath(path, toBytes("2"));
    events.expect("NodeDataChanged " + path);
    client.checkExists().usingWatcher(watcher).forPath(path);
    otherClient.delete().forPath(path);
    events.expect("NodeDeleted " + path);
    assertNoEvents(client, events);
  }

  private static void testChildren(TestContext context) throws Exception {
    CuratorFramework client = context.newClient();
    CuratorFramework otherClient = context.newClient();
    String path = context.path("n");
    EventQueue<String> events = new EventQueue<>();
    otherClient.create().creatingParentsIfNeeded().forPath(path);
    client.getChildren().usingWatcher(recordingWatcher(events)).forPath(path);
    otherClient.setData().forPath(path, toBytes("no event"));
    otherClient.create().forPath(path + "/child");
    events.expect("NodeChildrenChanged " + path);
    client.getChildren().usingWatcher(recordingWatcher(events)).forPath(path);
    otherClient.setData().forPath(path + "/child", toBytes("no event"));
    otherClient.delete().forPath(path + "/child");
    events.expect("NodeChildrenChanged " + path);
    client.getChildren().usingWatcher(recordingWatcher(events)).forPath(path);
    otherClient.delete().forPath(path);
    events.expect("NodeDeleted " + path);
    assertNoEvents(client, events);
  }

  private static void testPersistent(TestContext context) throws Exception {
    CuratorFramework client = context.newClient();
    CuratorFramework otherClient = context.newClient();
    String path = context.path("n");
    EventQueue<String> events = new EventQueue<>();
    otherClient.create().forPath(context.root());
    client
        .watchers()
        .add()
        .withMode(AddWatchMode.PERSISTENT)
        .usingWatcher(recordingWatcher(events))
        .forPath(path);
    otherClient.create().forPath(path);
    otherClient.setData().forPath(path, toBytes("1"));
    otherClient.setData().forPath(path, toBytes("2"));
    otherClient.create().forPath(path + "/child");
    otherClient.setData().forPath(path + "/child", toBytes("no event"));
    otherClient.delete().forPath(path + "/child");
    otherClient.delete().forPath(path);
    otherClient.create().forPath(path);
    events.expectAll(
        "NodeCreated " + path,
        "NodeDataChanged " + path,
        "NodeDataChanged " + path,
        "NodeChildrenChanged " + path);
    events.expectAll("NodeChildrenChanged " + path, "NodeDeleted " + path, "NodeCreated " + path);
    assertNoEvents(client, events);
  }

  private static void testRecursive(TestContext context) throws Exception {
    CuratorFramework client = context.newClient();
    CuratorFramework otherClient = context.newClient();
    String path = context.path("n");
    EventQueue<String> events = new EventQueue<>();
    client
        .watchers()
        .add()
        .withMode(AddWatchMode.PERSISTENT_RECURSIVE)
        .usingWatcher(recordingWatcher(events))
        .forPath(context.root());
    otherClient.create().creatingParentsIfNeeded().forPath(path + "/deep/er", toBytes("1"));
    otherClient.setData().forPath(path + "/deep", toBytes("2"));
    otherClient.delete().deletingChildrenIfNeeded().forPath(path);
    events.expectAll(
        "NodeCreated " + context.root(),
        "NodeCreated " + path,
        "NodeCreated " + path + "/deep",
        "NodeCreated " + path + "/deep/er");
    events.expectAll(
        "NodeDataChanged " + path + "/deep",
        "NodeDeleted " + path + "/deep/er",
        "NodeDeleted " + path + "/deep",
        "NodeDeleted " + path);
    assertNoEvents(client, events);
  }

  private static void testRemove(TestContext context) throws Exception {
    CuratorFramework client = context.newClient();
    CuratorFramework otherClient = context.newClient();
    String path = context.root();
    EventQueue<String> events = new EventQueue<>();
    EventQueue<String> childEvents = new EventQueue<>();
    otherClient.create().forPath(path);
    CuratorWatcher watcher = recordingWatcher(events);
    client.getData().usingWatcher(watcher).forPath(path);
    client.getChildren().usingWatcher(recordingWatcher(childEvents)).forPath(path);
    client.watchers().remove(watcher).ofType(Watcher.WatcherType.Data).forPath(path);
    events.expect("DataWatchRemoved " + path);
    assertErrorCode(
        "remove a nonexistent watch",
        Code.NOWATCHER,
        () -> client.watchers().removeAll().ofType(Watcher.WatcherType.Data).forPath(path));
    otherClient.setData().forPath(path, toBytes("1"));
    otherClient.create().forPath(path + "/child");
    childEvents.expect("NodeChildrenChanged " + path);
    assertNoEvents(client, events);
    client
        .watchers()
        .add()
        .withMode(AddWatchMode.PERSISTENT_RECURSIVE)
        .usingWatcher(watcher)
        .forPath(path);
    client.watchers().removeAll().forPath(path);
    events.expect(EventType.PersistentWatchRemoved + " " + path);
    otherClient.setData().forPath(path + "/child", toBytes("2"));
    assertNoEvents(client, events);
    client.getData().usingWatcher(watcher).forPath(path);
    client.watchers().removeAll().locally().forPath(path);
  }

  /** WatcherRemoveCuratorFramework removes all of its watches with one call. */
  private static void testWatcherRemoveFramework(TestContext context) throws Exception {
    CuratorFramework client = context.newClient();
    String path = context.root();
    EventQueue<String> events = new EventQueue<>();
    client.create().forPath(path);
    WatcherRemoveCuratorFramework facade = client.newWatcherRemoveCuratorFramework();
    facade.getData().usingWatcher(recordingWatcher(events)).forPath(path);
    facade.checkExists().usingWatcher(recordingWatcher(events)).forPath(context.path("later"));
    facade.removeWatchers();
    assertTrue(
        "both watches are removed",
        events.next("first removal").startsWith("DataWatchRemoved")
            && events.next("second removal").startsWith("DataWatchRemoved"));
    client.setData().forPath(path, toBytes("1"));
    client.create().forPath(context.path("later"));
    assertNoEvents(client, events);
  }
}
