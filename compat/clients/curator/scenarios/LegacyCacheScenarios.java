package scenarios;

import static harness.Assert.assertEquals;
import static harness.Assert.waitUntil;
import static harness.TestContext.toBytes;
import static harness.TestContext.toText;

import harness.EventQueue;
import harness.Registry;
import harness.Relay;
import harness.TestContext;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.recipes.cache.NodeCache;
import org.apache.curator.framework.recipes.cache.PathChildrenCache;
import org.apache.curator.framework.recipes.cache.TreeCache;
import org.apache.curator.framework.recipes.watch.PersistentWatcher;
import org.apache.curator.framework.state.ConnectionState;

/** Scenarios for the caches that predate CuratorCache, and for its underlying PersistentWatcher. */
@SuppressWarnings("deprecation")
final class LegacyCacheScenarios {
  private LegacyCacheScenarios() {}

  static void register(Registry registry) {
    registry
        .add("cache.path-children", LegacyCacheScenarios::testPathChildren)
        .add("cache.node", LegacyCacheScenarios::testNodeCache)
        .add("cache.tree", LegacyCacheScenarios::testTreeCache)
        .add("cache.persistent-watcher", LegacyCacheScenarios::testPersistentWatcher);
  }

  private static void testPathChildren(TestContext context) throws Exception {
    CuratorFramework client = context.newClient();
    CuratorFramework otherClient = context.newClient();
    EventQueue<String> events = new EventQueue<>();
    otherClient.create().creatingParentsIfNeeded().forPath(context.path("a"), toBytes("1"));
    PathChildrenCache cache = context.register(new PathChildrenCache(client, context.root(), true));
    cache
        .getListenable()
        .addListener(
            (curator, event) ->
                events.add(
                    event.getType()
                        + (event.getData() == null
                            ? ""
                            : " "
                                + event.getData().getPath()
                                + " "
                                + toText(event.getData().getData()))));
    cache.start(PathChildrenCache.StartMode.POST_INITIALIZED_EVENT);
    // The cache's connection event may arrive before or after these events.
    assertEquals("first event", "CHILD_ADDED " + context.path("a") + " 1", nextChildEvent(events));
    assertEquals("second event", "INITIALIZED", nextChildEvent(events));
    otherClient.create().forPath(context.path("b"), toBytes("2"));
    assertEquals("added", "CHILD_ADDED " + context.path("b") + " 2", nextChildEvent(events));
    otherClient.setData().forPath(context.path("a"), toBytes("3"));
    assertEquals("updated", "CHILD_UPDATED " + context.path("a") + " 3", nextChildEvent(events));
    otherClient.delete().forPath(context.path("a"));
    assertEquals("removed", "CHILD_REMOVED " + context.path("a") + " 3", nextChildEvent(events));
    assertEquals(
        "contents",
        List.of("2"),
        cache.getCurrentData().stream()
            .map(node -> toText(node.getData()))
            .collect(Collectors.toList()));
    PathChildrenCache secondCache =
        context.register(new PathChildrenCache(client, context.root(), true));
    secondCache.start(PathChildrenCache.StartMode.BUILD_INITIAL_CACHE);
    assertEquals("initial cache size", 1, secondCache.getCurrentData().size());
  }

  private static String nextChildEvent(EventQueue<String> events) throws Exception {
    return events.skipUntil("a child event", event -> !event.startsWith("CONNECTION"));
  }

  private static void testNodeCache(TestContext context) throws Exception {
    CuratorFramework client = context.newClient();
    CuratorFramework otherClient = context.newClient();
    EventQueue<String> events = new EventQueue<>();
    NodeCache cache = context.register(new NodeCache(client, context.root()));
    cache
        .getListenable()
        .addListener(
            () ->
                events.add(
                    cache.getCurrentData() == null
                        ? "none"
                        : toText(cache.getCurrentData().getData())));
    cache.start(true);
    assertEquals("data before the znode exists", null, cache.getCurrentData());
    otherClient.create().forPath(context.root(), toBytes("1"));
    events.expect("1");
    otherClient.setData().forPath(context.root(), toBytes("2"));
    events.expect("2");
    otherClient.delete().forPath(context.root());
    events.expect("none");
    otherClient.create().forPath(context.root(), toBytes("3"));
    events.expect("3");
  }

  private static void testTreeCache(TestContext context) throws Exception {
    CuratorFramework client = context.newClient();
    CuratorFramework otherClient = context.newClient();
    EventQueue<String> events = new EventQueue<>();
    otherClient.create().forPath(context.root(), toBytes("0"));
    TreeCache cache =
        context.register(TreeCache.newBuilder(client, context.root()).setMaxDepth(2).build());
    cache
        .getListenable()
        .addListener(
            (curator, event) ->
                events.add(
                    event.getType()
                        + (event.getData() == null ? "" : " " + event.getData().getPath())));
    cache.start();
    events.expectAll("NODE_ADDED " + context.root(), "INITIALIZED");
    otherClient.create().forPath(context.path("a"), toBytes("1"));
    events.expect("NODE_ADDED " + context.path("a"));
    otherClient.create().forPath(context.path("a/b"), toBytes("2"));
    events.expect("NODE_ADDED " + context.path("a/b"));
    otherClient.create().forPath(context.path("a/b/too-deep"));
    otherClient.setData().forPath(context.path("a"), toBytes("3"));
    events.expect("NODE_UPDATED " + context.path("a"));
    assertEquals(
        "children",
        Map.of("b", "2"),
        cache.getCurrentChildren(context.path("a")).entrySet().stream()
            .collect(
                Collectors.toMap(Map.Entry::getKey, entry -> toText(entry.getValue().getData()))));
    otherClient.delete().deletingChildrenIfNeeded().forPath(context.path("a"));
    events.expectAll("NODE_REMOVED " + context.path("a/b"), "NODE_REMOVED " + context.path("a"));
  }

  private static void testPersistentWatcher(TestContext context) throws Exception {
    Relay relay = context.startRelay();
    CuratorFramework client = context.newClient(builder -> builder.connectString(relay.address()));
    CuratorFramework otherClient = context.newClient();
    EventQueue<String> events = new EventQueue<>();
    EventQueue<String> resets = new EventQueue<>();
    PersistentWatcher watcher =
        context.register(new PersistentWatcher(client, context.root(), true));
    watcher
        .getListenable()
        .addListener(
            event -> {
              if (event.getPath() != null) events.add(event.getType() + " " + event.getPath());
            });
    watcher.getResetListenable().addListener(() -> resets.add("reset"));
    watcher.start();
    resets.expect("reset");
    otherClient.create().forPath(context.root());
    otherClient.create().forPath(context.path("n"));
    events.expectAll("NodeCreated " + context.root(), "NodeCreated " + context.path("n"));
    EventQueue<ConnectionState> states = SessionScenarios.recordStates(client);
    relay.partition();
    states.expect(ConnectionState.SUSPENDED);
    relay.heal();
    states.expect(ConnectionState.RECONNECTED);
    resets.expect("reset");
    otherClient.delete().forPath(context.path("n"));
    events.expect("NodeDeleted " + context.path("n"));
    watcher.close();
    // Closing removes the watch in the background.
    waitUntil(
        "events stop after close",
        () -> {
          events.drain();
          otherClient.setData().forPath(context.root(), toBytes("1"));
          client.sync().forPath("/");
          return events.drain().isEmpty();
        });
  }
}
