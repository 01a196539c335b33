package scenarios;

import static harness.Assert.assertEquals;
import static harness.Assert.assertTrue;
import static harness.TestContext.toBytes;

import harness.EventQueue;
import harness.Registry;
import harness.TestContext;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.api.CuratorWatcher;

/** Checks that a watch event arrives before any read that reflects the change. */
final class WatchOrderScenarios {
  private WatchOrderScenarios() {}

  static void register(Registry registry) {
    registry
        .add("watches.order", WatchOrderScenarios::testOrder)
        .add("watches.order-of-own-writes", WatchOrderScenarios::testOrderOfOwnWrites);
  }

  /** Reads repeatedly while another client writes. An event must precede each new version. */
  private static void testOrder(TestContext context) throws Exception {
    CuratorFramework client = context.newClient();
    CuratorFramework otherClient = context.newClient();
    String path = context.root();
    otherClient.create().forPath(path);
    EventQueue<Integer> events = new EventQueue<>();
    CuratorWatcher watcher = event -> events.add(-1);
    AtomicBoolean done = new AtomicBoolean();
    client.getData().usingWatcher(watcher).forPath(path);
    TestContext.Task<Integer> writer =
        context.submit(
            () -> {
              int version = 0;
              while (version < 300)
                version = otherClient.setData().forPath(path, toBytes("" + version)).getVersion();
              done.set(true);
              return version;
            });
    int lastVersion = 0;
    int changeCount = 0;
    while (lastVersion < 300) {
      client
          .getData()
          .usingWatcher(watcher)
          .inBackground((curator, event) -> events.add(event.getStat().getVersion()))
          .forPath(path);
      boolean notified = false;
      int observedVersion;
      while ((observedVersion = events.next("a read response")) < 0) notified = true;
      if (observedVersion > lastVersion) {
        assertTrue(
            "a watch event precedes version " + observedVersion + " after " + lastVersion,
            notified);
        changeCount++;
      }
      lastVersion = observedVersion;
    }
    assertEquals("versions", 300, writer.get());
    assertTrue("multiple changes were observed", changeCount > 1 && done.get());
  }

  /**
   * Pipelines reads and writes. Each write's watch event must arrive before the reply to that write
   * and before the next read.
   */
  private static void testOrderOfOwnWrites(TestContext context) throws Exception {
    CuratorFramework client = context.newClient();
    String path = context.root();
    client.create().forPath(path);
    EventQueue<String> events = new EventQueue<>();
    CuratorWatcher watcher = event -> events.add("event");
    for (int i = 0; i < 200; i++) {
      client
          .getData()
          .usingWatcher(watcher)
          .inBackground((curator, event) -> events.add("read " + event.getStat().getVersion()))
          .forPath(path);
      client
          .setData()
          .inBackground((curator, event) -> events.add("wrote " + event.getStat().getVersion()))
          .forPath(path, toBytes("" + i));
    }
    for (int i = 0; i < 200; i++) events.expectAll("read " + i, "event", "wrote " + (i + 1));
  }
}
