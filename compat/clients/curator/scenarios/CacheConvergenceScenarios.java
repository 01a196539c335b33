package scenarios;

import static harness.Assert.waitUntil;
import static harness.Assert.waitUntilEqual;
import static harness.TestContext.toBytes;
import static harness.TestContext.toText;

import harness.EventQueue;
import harness.Registry;
import harness.Relay;
import harness.TestContext;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.NoSuchElementException;
import java.util.Random;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.recipes.cache.ChildData;
import org.apache.curator.framework.recipes.cache.CuratorCache;
import org.apache.curator.framework.recipes.cache.NodeCache;
import org.apache.curator.framework.recipes.cache.PathChildrenCache;
import org.apache.curator.framework.recipes.cache.TreeCache;
import org.apache.curator.framework.state.ConnectionState;
import org.apache.zookeeper.KeeperException;

/** Checks that every cache type eventually converges to the server's state. */
@SuppressWarnings("deprecation")
final class CacheConvergenceScenarios {
  private CacheConvergenceScenarios() {}

  static void register(Registry registry) {
    registry
        .add("cache.curator-converges", CacheConvergenceScenarios::testCuratorCacheConverges)
        .add("cache.tree-converges", CacheConvergenceScenarios::testTreeCacheConverges)
        .add("cache.all-over-restart", CacheConvergenceScenarios::testCachesAcrossRestart);
  }

  /**
   * After several clients modify a tree at random, every cache converges to the same tree,
   * including versions.
   */
  private static void testCuratorCacheConverges(TestContext context) throws Exception {
    CuratorFramework verifier = context.newClient();
    verifier.create().forPath(context.root());
    List<CuratorCache> caches = new ArrayList<>();
    for (int i = 0; i < 3; i++) {
      caches.add(context.register(CuratorCache.build(context.newClient(), context.root())));
      caches.get(i).start();
    }
    Map<String, String> expected = mutateConcurrently(context, verifier, true);
    for (CuratorCache cache : caches)
      waitUntilEqual("the cache matches the server", expected, () -> snapshot(cache.stream()));
  }

  /**
   * Omits deletes: with any server, a TreeCache can retain an entry without data if a znode is
   * deleted and immediately recreated.
   */
  private static void testTreeCacheConverges(TestContext context) throws Exception {
    CuratorFramework verifier = context.newClient();
    verifier.create().forPath(context.root());
    List<TreeCache> caches = new ArrayList<>();
    for (int i = 0; i < 3; i++)
      caches.add(context.register(new TreeCache(context.newClient(), context.root())).start());
    Map<String, String> expected = mutateConcurrently(context, verifier, false);
    for (TreeCache cache : caches)
      waitUntilEqual("the cache matches the server", expected, () -> snapshot(cache));
  }

  /** Modifies the tree from several clients concurrently and returns the final tree. */
  private static Map<String, String> mutateConcurrently(
      TestContext context, CuratorFramework verifier, boolean includeDeletes) throws Exception {
    List<TestContext.Task<Void>> tasks = new ArrayList<>();
    for (int i = 0; i < 4; i++) {
      int seed = i;
      tasks.add(context.submit(() -> mutateRandomly(context, seed, includeDeletes)));
    }
    for (TestContext.Task<Void> task : tasks) task.get();
    Map<String, String> tree = new TreeMap<>();
    readTree(verifier, context.root(), tree);
    return tree;
  }

  private static Void mutateRandomly(TestContext context, int seed, boolean includeDeletes)
      throws Exception {
    CuratorFramework client = context.newClient();
    Random random = new Random(seed);
    for (int i = 0; i < 250; i++) {
      String path =
          context.path("n" + random.nextInt(6))
              + (random.nextBoolean() ? "/m" + random.nextInt(4) : "");
      try {
        int operation = random.nextInt(includeDeletes ? 4 : 3);
        if (operation < 2)
          client
              .create()
              .orSetData()
              .creatingParentsIfNeeded()
              .forPath(path, toBytes(seed + "-" + i));
        else if (operation == 2) client.setData().forPath(path, toBytes(seed + "-" + i));
        else client.delete().forPath(path);
      } catch (KeeperException.NoNodeException
          | KeeperException.NotEmptyException
          | KeeperException.NodeExistsException ignored) {
        continue;
      }
    }
    return null;
  }

  private static String describe(ChildData node) {
    return node.getStat().getVersion()
        + " "
        + node.getStat().getCzxid()
        + " "
        + toText(node.getData());
  }

  private static void readTree(CuratorFramework client, String path, Map<String, String> result)
      throws Exception {
    result.put(
        path,
        describe(
            new ChildData(
                path, client.checkExists().forPath(path), client.getData().forPath(path))));
    for (String child : client.getChildren().forPath(path))
      readTree(client, path + "/" + child, result);
  }

  private static Map<String, String> snapshot(Stream<ChildData> nodes) {
    return nodes.collect(Collectors.toMap(ChildData::getPath, CacheConvergenceScenarios::describe));
  }

  /**
   * Returns the cache's contents. If the TreeCache changes concurrently, its iterator can throw
   * NoSuchElementException, in which case this method returns an empty map.
   */
  private static Map<String, String> snapshot(TreeCache cache) {
    Map<String, String> contents = new TreeMap<>();
    try {
      cache.iterator().forEachRemaining(node -> contents.put(node.getPath(), describe(node)));
    } catch (NoSuchElementException error) {
      return Map.of();
    }
    return contents;
  }

  /**
   * The server crashes and restarts, and another client modifies the tree before the caches' client
   * reconnects.
   */
  private static void testCachesAcrossRestart(TestContext context) throws Exception {
    context.startDedicatedServer("");
    Relay relay = context.startRelay();
    CuratorFramework client = context.newClient(builder -> builder.connectString(relay.address()));
    CuratorFramework otherClient = context.newClient();
    EventQueue<ConnectionState> states = SessionScenarios.recordStates(client);
    for (String name : List.of("kept", "changed", "deleted"))
      otherClient.create().creatingParentsIfNeeded().forPath(context.path(name), toBytes("1"));
    CuratorCache cache =
        CuratorCacheScenarios.startCache(context, client, context.root(), new EventQueue<>());
    TreeCache tree = context.register(new TreeCache(client, context.root())).start();
    PathChildrenCache children =
        context.register(new PathChildrenCache(client, context.root(), true));
    children.start(PathChildrenCache.StartMode.BUILD_INITIAL_CACHE);
    NodeCache node = context.register(new NodeCache(client, context.path("changed")));
    node.start(true);
    waitUntil("TreeCache is initialized", () -> tree.size() == 4);
    context.server().kill();
    states.expect(ConnectionState.SUSPENDED);
    relay.partition();
    context.server().start();
    otherClient.setData().forPath(context.path("changed"), toBytes("2"));
    otherClient.delete().forPath(context.path("deleted"));
    otherClient.create().forPath(context.path("created"), toBytes("3"));
    relay.heal();
    states.expect(ConnectionState.RECONNECTED);
    Map<String, String> expected = new TreeMap<>();
    readTree(otherClient, context.root(), expected);
    waitUntilEqual("CuratorCache catches up", expected, () -> snapshot(cache.stream()));
    waitUntilEqual("TreeCache catches up", expected, () -> snapshot(tree));
    waitUntil("NodeCache catches up", () -> toText(node.getCurrentData().getData()).equals("2"));
    expected.remove(context.root());
    waitUntilEqual(
        "PathChildrenCache catches up",
        expected,
        () -> snapshot(children.getCurrentData().stream()));
  }
}
