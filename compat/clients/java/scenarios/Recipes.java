package scenarios;

import static harness.TestContext.createNode;

import harness.Assert;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.Watcher;
import org.apache.zookeeper.ZooKeeper;

/** The queue of ephemeral sequential znodes that underlies the lock and election recipes. */
final class Recipes {
  private Recipes() {}

  /** Joins the queue and returns the path of the new znode. */
  static String enqueue(ZooKeeper client, String queuePath, String data) throws Exception {
    return createNode(client, queuePath + "/n-", data, CreateMode.EPHEMERAL_SEQUENTIAL);
  }

  /**
   * Waits until the given znode is first in the queue. Watches only its predecessor to avoid the
   * herd effect.
   */
  static void awaitFirst(ZooKeeper client, String queuePath, String nodePath) throws Exception {
    for (; ; ) {
      String predecessor = findPredecessor(client, queuePath, nodePath);
      if (predecessor == null) return;
      CountDownLatch changeLatch = new CountDownLatch(1);
      Watcher watcher =
          event -> {
            if (event.getType() != Watcher.Event.EventType.None) changeLatch.countDown();
          };
      if (client.exists(predecessor, watcher) == null) continue;
      if (!changeLatch.await(Assert.TIMEOUT_SECONDS, TimeUnit.SECONDS))
        throw new Assert.AssertionFailure("timed out waiting for the deletion of " + predecessor);
    }
  }

  private static String findPredecessor(ZooKeeper client, String queuePath, String nodePath)
      throws Exception {
    String nodeName = nodePath.substring(queuePath.length() + 1);
    List<String> names = client.getChildren(queuePath, false);
    if (!names.contains(nodeName))
      throw new Assert.AssertionFailure("queue node " + nodeName + " no longer exists");
    List<String> predecessors =
        names.stream().filter(name -> name.compareTo(nodeName) < 0).collect(Collectors.toList());
    return predecessors.stream()
        .max(Comparator.naturalOrder())
        .map(name -> queuePath + "/" + name)
        .orElse(null);
  }
}
