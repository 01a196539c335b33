import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.apache.zookeeper.AddWatchMode;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.KeeperException.Code;
import org.apache.zookeeper.Op;
import org.apache.zookeeper.WatchedEvent;
import org.apache.zookeeper.Watcher;
import org.apache.zookeeper.ZooDefs.Ids;
import org.apache.zookeeper.ZooKeeper;
import org.apache.zookeeper.data.Stat;

/**
 * Exercises a server with the official client and prints one line per step. Creates its znodes under
 * /java-tour and deletes them afterward.
 */
public final class Tour {
  private static int passed;
  private static int failed;

  private interface Step {
    Object run() throws Exception;
  }

  /** Runs a step and compares its result, or its error code if it fails, with the expected value. */
  private static void runStep(String description, Object expected, Step step) {
    Object actual;
    try {
      actual = step.run();
    } catch (KeeperException error) {
      actual = error.code();
    } catch (Exception error) {
      actual = error;
    }
    boolean matches = String.valueOf(expected).equals(String.valueOf(actual));
    System.out.println((matches ? "ok   " : "FAIL ") + description + ": " + actual + (matches ? "" : ", expected " + expected));
    if (matches) passed++;
    else failed++;
  }

  private static ZooKeeper connect(String address) throws Exception {
    CountDownLatch connectedLatch = new CountDownLatch(1);
    ZooKeeper client =
        new ZooKeeper(
            address,
            15_000,
            event -> {
              if (event.getState() == Watcher.Event.KeeperState.SyncConnected) connectedLatch.countDown();
            });
    if (!connectedLatch.await(15, TimeUnit.SECONDS)) throw new IllegalStateException("timed out connecting to " + address);
    return client;
  }

  private static String nextEvent(BlockingQueue<WatchedEvent> events) throws InterruptedException {
    WatchedEvent event = events.poll(10, TimeUnit.SECONDS);
    return event == null ? "no event" : event.getType() + " " + event.getPath();
  }

  private static List<String> sortedCopy(List<String> names) {
    List<String> copy = new ArrayList<>(names);
    copy.sort(null);
    return copy;
  }

  public static void main(String[] args) throws Exception {
    String address = args.length > 0 ? args[0] : "127.0.0.1:2181";
    try (ZooKeeper client = connect(address);
        ZooKeeper otherClient = connect(address)) {
      testZnodes(client);
      testWatches(client, otherClient);
      testTransactions(client);
      testAcls(client, otherClient);
      testEphemerals(client, address);
    }
    System.out.println(passed + " passed, " + failed + " failed");
    System.exit(failed == 0 ? 0 : 1);
  }

  private static void testZnodes(ZooKeeper client) {
    byte[] data = "one".getBytes(UTF_8);
    runStep("create", "/java-tour", () -> client.create("/java-tour", data, Ids.OPEN_ACL_UNSAFE, CreateMode.PERSISTENT));
    runStep("create a duplicate", Code.NODEEXISTS, () -> client.create("/java-tour", data, Ids.OPEN_ACL_UNSAFE, CreateMode.PERSISTENT));
    runStep("getData", "one", () -> new String(client.getData("/java-tour", false, null), UTF_8));
    runStep("setData", 1, () -> client.setData("/java-tour", "two".getBytes(UTF_8), 0).getVersion());
    runStep("setData with a stale version", Code.BADVERSION, () -> client.setData("/java-tour", data, 0));
    runStep(
        "create and return the stat",
        "/java-tour/n-0000000000 3",
        () -> {
          Stat stat = new Stat();
          String path = client.create("/java-tour/n-", data, Ids.OPEN_ACL_UNSAFE, CreateMode.PERSISTENT_SEQUENTIAL, stat);
          return path + " " + stat.getDataLength();
        });
    runStep("create a container", "/java-tour/c", () -> client.create("/java-tour/c", null, Ids.OPEN_ACL_UNSAFE, CreateMode.CONTAINER));
    runStep("getChildren", "[c, n-0000000000]", () -> sortedCopy(client.getChildren("/java-tour", false)));
    runStep("getAllChildrenNumber", 2, () -> client.getAllChildrenNumber("/java-tour"));
    runStep("null data", null, () -> client.getData("/java-tour/c", false, null));
    runStep("whoAmI", "[ip]", () -> client.whoAmI().stream().map(info -> info.getAuthScheme()).collect(Collectors.toList()));
  }

  private static void testWatches(ZooKeeper client, ZooKeeper otherClient) throws Exception {
    BlockingQueue<WatchedEvent> oneTimeEvents = new LinkedBlockingQueue<>();
    BlockingQueue<WatchedEvent> persistentEvents = new LinkedBlockingQueue<>();
    runStep("exists with a watch", null, () -> client.exists("/java-tour/w", oneTimeEvents::add));
    client.addWatch("/java-tour", persistentEvents::add, AddWatchMode.PERSISTENT_RECURSIVE);
    runStep("create by another client", "/java-tour/w", () -> otherClient.create("/java-tour/w", null, Ids.OPEN_ACL_UNSAFE, CreateMode.PERSISTENT));
    runStep("the watch fires", "NodeCreated /java-tour/w", () -> nextEvent(oneTimeEvents));
    runStep("setData by another client", 1, () -> otherClient.setData("/java-tour/w", new byte[1], -1).getVersion());
    otherClient.delete("/java-tour/w", -1);
    for (String event : Arrays.asList("NodeCreated", "NodeDataChanged", "NodeDeleted"))
      runStep("the recursive watch keeps firing", event + " /java-tour/w", () -> nextEvent(persistentEvents));
    client.removeAllWatches("/java-tour", Watcher.WatcherType.Any, false);
    runStep("remove a nonexistent watch", Code.NOWATCHER, () -> {
      client.removeAllWatches("/java-tour", Watcher.WatcherType.Any, false);
      return null;
    });
  }

  private static void testTransactions(ZooKeeper client) {
    byte[] data = "three".getBytes(UTF_8);
    runStep(
        "multi",
        4,
        () ->
            client
                .multi(
                    Arrays.asList(
                        Op.check("/java-tour", 1),
                        Op.create("/java-tour/m", data, Ids.OPEN_ACL_UNSAFE, CreateMode.PERSISTENT),
                        Op.setData("/java-tour", data, 1),
                        Op.delete("/java-tour/m", 0)))
                .size());
    runStep("multi with a failing check", Code.BADVERSION, () -> client.multi(Arrays.asList(Op.delete("/java-tour/c", -1), Op.check("/java-tour", 1))));
    runStep("the failed multi is rolled back", true, () -> client.exists("/java-tour/c", false) != null);
    runStep("read-only multi", 2, () -> client.multi(Arrays.asList(Op.getData("/java-tour"), Op.getChildren("/java-tour"))).size());
  }

  private static void testAcls(ZooKeeper client, ZooKeeper otherClient) {
    client.addAuthInfo("digest", "ann:secret".getBytes(UTF_8));
    runStep("create with a creator-only ACL", "/java-tour/p", () -> client.create("/java-tour/p", new byte[1], Ids.CREATOR_ALL_ACL, CreateMode.PERSISTENT));
    runStep("read as the creator", 1, () -> client.getData("/java-tour/p", false, null).length);
    runStep("read without authentication", Code.NOAUTH, () -> otherClient.getData("/java-tour/p", false, null).length);
  }

  private static void testEphemerals(ZooKeeper client, String address) throws Exception {
    BlockingQueue<WatchedEvent> events = new LinkedBlockingQueue<>();
    try (ZooKeeper ownerClient = connect(address)) {
      runStep("create an ephemeral node", "/java-tour/e", () -> ownerClient.create("/java-tour/e", null, Ids.OPEN_ACL_UNSAFE, CreateMode.EPHEMERAL));
      runStep("ephemeral owner", ownerClient.getSessionId(), () -> client.exists("/java-tour/e", events::add).getEphemeralOwner());
    }
    runStep("closing the session deletes the node", "NodeDeleted /java-tour/e", () -> nextEvent(events));
    for (String child : client.getChildren("/java-tour", false)) client.delete("/java-tour/" + child, -1);
    client.delete("/java-tour", -1);
    runStep("clean up", null, () -> client.exists("/java-tour", false));
  }
}
