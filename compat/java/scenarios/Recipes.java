package scenarios;

import static harness.World.make;

import harness.Check;
import java.util.List;
import java.util.Comparator;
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
  static String enter(ZooKeeper client, String line, String data) throws Exception {
    return make(client, line + "/n-", data, CreateMode.EPHEMERAL_SEQUENTIAL);
  }

  /**
   * Waits until the given znode is first in the queue. Watches only its predecessor to avoid the herd effect.
   */
  static void awaitFirst(ZooKeeper client, String line, String place) throws Exception {
    for (; ; ) {
      String before = before(client, line, place);
      if (before == null) return;
      CountDownLatch changed = new CountDownLatch(1);
      Watcher watcher =
          event -> {
            if (event.getType() != Watcher.Event.EventType.None) changed.countDown();
          };
      if (client.exists(before, watcher) == null) continue;
      if (!changed.await(Check.PATIENCE_SECONDS, TimeUnit.SECONDS)) throw new Check.Unmet("nobody leaves " + before);
    }
  }

  private static String before(ZooKeeper client, String line, String place) throws Exception {
    String own = place.substring(line.length() + 1);
    List<String> names = client.getChildren(line, false);
    if (!names.contains(own)) throw new Check.Unmet("own place " + own + " is gone");
    List<String> smaller = names.stream().filter(name -> name.compareTo(own) < 0).collect(Collectors.toList());
    return smaller.stream().max(Comparator.naturalOrder()).map(name -> line + "/" + name).orElse(null);
  }
}
