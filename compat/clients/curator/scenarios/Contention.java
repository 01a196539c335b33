package scenarios;

import static harness.Assert.assertEquals;
import static harness.TestContext.toBytes;
import static harness.TestContext.toText;

import harness.TestContext;
import java.util.ArrayList;
import java.util.List;
import org.apache.curator.framework.CuratorFramework;
import org.apache.zookeeper.KeeperException;

/**
 * Helpers for concurrent clients that increment a counter without version checks. The total is
 * correct only if the recipe provides mutual exclusion.
 */
final class Contention {
  static final int CLIENTS = 8;
  static final int ROUNDS = 15;

  private Contention() {}

  /** One round of work that runs under a lock. */
  interface RoundTask {
    void run(int round) throws Exception;
  }

  /**
   * Runs {@code CLIENTS} clients concurrently. Each runs {@code ROUNDS} rounds of the task that
   * {@code taskFactory} returns for it.
   */
  static void runConcurrently(
      TestContext context, java.util.function.Function<CuratorFramework, RoundTask> taskFactory)
      throws Exception {
    List<TestContext.Task<Void>> tasks = new ArrayList<>();
    for (int i = 0; i < CLIENTS; i++) {
      CuratorFramework client = context.newClient();
      tasks.add(
          context.submit(
              () -> {
                RoundTask roundTask = taskFactory.apply(client);
                for (int round = 0; round < ROUNDS; round++) roundTask.run(round);
                return null;
              }));
    }
    for (TestContext.Task<Void> task : tasks) task.get();
  }

  static void increment(CuratorFramework client, String path) throws Exception {
    int value = Integer.parseInt(toText(client.getData().forPath(path)));
    client.setData().forPath(path, toBytes("" + (value + 1)));
  }

  static CuratorFramework setUpCounter(TestContext context) throws Exception {
    CuratorFramework verifier = context.newClient();
    verifier.create().creatingParentsIfNeeded().forPath(context.path("counter"), toBytes("0"));
    return verifier;
  }

  static void assertFinalCount(TestContext context, CuratorFramework verifier) throws Exception {
    assertEquals(
        "counter",
        "" + CLIENTS * ROUNDS,
        toText(verifier.getData().forPath(context.path("counter"))));
  }

  /**
   * Returns the children of a recipe's znode, or an empty list if the znode does not exist. The
   * znode is a container, so it is deleted some time after its last child.
   */
  static List<String> getChildrenOrEmpty(CuratorFramework client, String path) throws Exception {
    try {
      return client.getChildren().forPath(path);
    } catch (KeeperException.NoNodeException ignored) {
      return List.of();
    }
  }
}
