package scenarios;

import static harness.Assert.assertEquals;
import static harness.Assert.assertTrue;
import static harness.Assert.awaitLatch;
import static harness.TestContext.toBytes;
import static harness.TestContext.toText;

import harness.EventQueue;
import harness.Registry;
import harness.TestContext;
import java.util.concurrent.CountDownLatch;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.recipes.cache.CuratorCache;
import org.apache.curator.framework.recipes.cache.CuratorCacheListener;

/** Scenarios for the events that CuratorCache delivers to its listeners. */
@SuppressWarnings("deprecation")
final class CuratorCacheScenarios {
  private CuratorCacheScenarios() {}

  static void register(Registry registry) {
    registry
        .add("cache.curator", CuratorCacheScenarios::testCuratorCache)
        .add("cache.curator-single-node", CuratorCacheScenarios::testSingleNode)
        .add("cache.curator-bridge", CuratorCacheScenarios::testBridge);
  }

  /**
   * Starts a cache that records its changes in {@code events}, and waits until it is initialized.
   */
  static CuratorCache startCache(
      TestContext context,
      CuratorFramework client,
      String path,
      EventQueue<String> events,
      CuratorCache.Options... options)
      throws Exception {
    CuratorCache cache = context.register(CuratorCache.build(client, path, options));
    CountDownLatch initialized = new CountDownLatch(1);
    cache
        .listenable()
        .addListener(
            CuratorCacheListener.builder()
                .forCreates(
                    node -> events.add("created " + node.getPath() + " " + toText(node.getData())))
                .forChanges(
                    (oldNode, node) ->
                        events.add(
                            "changed "
                                + node.getPath()
                                + " "
                                + toText(oldNode.getData())
                                + ">"
                                + toText(node.getData())))
                .forDeletes(
                    node -> events.add("deleted " + node.getPath() + " " + toText(node.getData())))
                .forInitialized(initialized::countDown)
                .build());
    cache.start();
    awaitLatch("cache initialization", initialized);
    return cache;
  }

  private static void testCuratorCache(TestContext context) throws Exception {
    CuratorFramework client = context.newClient();
    CuratorFramework otherClient = context.newClient();
    EventQueue<String> events = new EventQueue<>();
    otherClient.create().creatingParentsIfNeeded().forPath(context.path("a"), toBytes("1"));
    otherClient.setData().forPath(context.root(), toBytes("0"));
    CuratorCache cache = startCache(context, client, context.root(), events);
    events.expectAll("created " + context.root() + " 0", "created " + context.path("a") + " 1");
    otherClient.setData().forPath(context.path("a"), toBytes("2"));
    events.expect("changed " + context.path("a") + " 1>2");
    otherClient.create().forPath(context.path("a/deep"), toBytes("3"));
    events.expect("created " + context.path("a/deep") + " 3");
    assertEquals("size", 3, cache.size());
    assertEquals("version", 1, cache.get(context.path("a")).get().getStat().getVersion());
    otherClient.delete().deletingChildrenIfNeeded().forPath(context.path("a"));
    events.expectAll(
        "deleted " + context.path("a/deep") + " 3", "deleted " + context.path("a") + " 2");
    assertTrue("deleted", cache.get(context.path("a")).isEmpty() && cache.size() == 1);
    otherClient.delete().forPath(context.root());
    events.expect("deleted " + context.root() + " 0");
    otherClient.create().forPath(context.root(), toBytes("again"));
    events.expect("created " + context.root() + " again");
  }

  private static void testSingleNode(TestContext context) throws Exception {
    CuratorFramework client = context.newClient();
    EventQueue<String> events = new EventQueue<>();
    CuratorCache cache =
        startCache(context, client, context.root(), events, CuratorCache.Options.SINGLE_NODE_CACHE);
    client.create().forPath(context.root(), toBytes("1"));
    events.expect("created " + context.root() + " 1");
    client.create().forPath(context.path("child"), toBytes("x"));
    client.setData().forPath(context.root(), toBytes("2"));
    events.expect("changed " + context.root() + " 1>2");
    assertEquals("size", 1, cache.size());
  }

  /** Uses a legacy PathChildrenCache listener with CuratorCache. */
  private static void testBridge(TestContext context) throws Exception {
    CuratorFramework client = context.newClient();
    EventQueue<String> events = new EventQueue<>();
    client.create().forPath(context.root());
    CuratorCache cache = context.register(CuratorCache.build(client, context.root()));
    CountDownLatch initialized = new CountDownLatch(1);
    cache
        .listenable()
        .addListener(CuratorCacheListener.builder().forInitialized(initialized::countDown).build());
    cache
        .listenable()
        .addListener(
            CuratorCacheListener.builder()
                .forPathChildrenCache(
                    context.root(),
                    client,
                    (curator, event) -> events.add("path " + event.getType()))
                .afterInitialized()
                .build());
    cache.start();
    awaitLatch("cache initialization", initialized);
    client.create().forPath(context.path("n"));
    events.skipUntil("the CHILD_ADDED event", event -> event.equals("path CHILD_ADDED"));
    client.setData().forPath(context.path("n"), toBytes("1"));
    events.expect("path CHILD_UPDATED");
    client.delete().forPath(context.path("n"));
    events.expect("path CHILD_REMOVED");
  }
}
