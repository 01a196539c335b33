package scenarios;

import static harness.Assert.assertEquals;
import static harness.Assert.assertErrorCode;
import static java.nio.charset.StandardCharsets.UTF_8;

import harness.RecordingWatcher;
import harness.Server;
import harness.TestContext;
import java.util.Arrays;
import org.apache.zookeeper.KeeperException.Code;
import org.apache.zookeeper.ZooKeeper;
import org.apache.zookeeper.admin.ZooKeeperAdmin;
import org.apache.zookeeper.data.Stat;
import org.apache.zookeeper.server.auth.DigestAuthenticationProvider;

/**
 * Tests the config znode and reconfiguration. A standalone server has no ensemble configuration.
 */
public final class AdminScenarios {
  private AdminScenarios() {}

  public static void testConfigNode(TestContext context) throws Exception {
    ZooKeeper client = context.newClient();
    Stat stat = new Stat();
    assertEquals("", new String(client.getConfig(false, stat), UTF_8), "configuration");
    assertEquals(
        "[0, 0, 0]",
        Arrays.asList(stat.getVersion(), stat.getCzxid(), stat.getNumChildren()),
        "config znode stat");
    assertEquals(
        "[1,s{'world,'anyone}\n]", client.getACL("/zookeeper/config", null), "config znode ACL");
    RecordingWatcher events = RecordingWatcher.forNodeEvents();
    client.getConfig(events, null);
    assertEquals(
        "[config, quota]",
        TestContext.getSortedChildren(client, "/zookeeper"),
        "children of /zookeeper");
    assertErrorCode(Code.NOAUTH, () -> TestContext.writeData(client, "/zookeeper/config", "x"));
    events.assertNoEvents();
  }

  public static void testReconfigure(TestContext context) throws Exception {
    String digest = DigestAuthenticationProvider.generateDigest("super:admin");
    String address = context.server().address();
    try (ZooKeeperAdmin admin = connectAdmin(context, address)) {
      assertErrorCode(
          Code.RECONFIGDISABLED,
          () -> admin.reconfigure("server.1=127.0.0.1:1:2;3", null, null, -1, new Stat()));
    }
    Server server =
        context.startDedicatedServer(
            "reconfigEnabled=true\n",
            "-Dzookeeper.DigestAuthenticationProvider.superDigest=" + digest,
            false);
    try (ZooKeeperAdmin admin = connectAdmin(context, server.address())) {
      assertErrorCode(
          Code.UNIMPLEMENTED,
          () -> admin.reconfigure("server.1=127.0.0.1:1:2;3", null, null, -1, new Stat()));
      admin.addAuthInfo("digest", "super:admin".getBytes(UTF_8));
      assertErrorCode(
          Code.UNIMPLEMENTED,
          () -> admin.reconfigure("server.1=127.0.0.1:1:2;3", null, null, -1, new Stat()));
      assertErrorCode(
          Code.UNIMPLEMENTED,
          () -> admin.reconfigure(null, null, "server.1=127.0.0.1:1:2;3", -1, new Stat()));
    }
  }

  private static ZooKeeperAdmin connectAdmin(TestContext context, String address) throws Exception {
    return (ZooKeeperAdmin)
        context.connect(
            event -> {},
            watcher -> new ZooKeeperAdmin(address, TestContext.SESSION_TIMEOUT_MS, watcher));
  }
}
