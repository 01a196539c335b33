package scenarios;

import static harness.Assert.assertEquals;
import static harness.Assert.assertErrorCode;
import static harness.Assert.waitUntil;
import static harness.TestContext.toBytes;

import harness.EventQueue;
import harness.Registry;
import harness.Server;
import harness.TestContext;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.apache.curator.ensemble.fixed.FixedEnsembleProvider;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.api.CuratorEvent;
import org.apache.curator.framework.api.CuratorEventType;
import org.apache.zookeeper.KeeperException.Code;
import org.apache.zookeeper.data.ClientInfo;
import org.apache.zookeeper.data.Stat;

/** Scenarios that query the server itself: the client's identity and the ensemble configuration. */
final class EnsembleScenarios {
  private EnsembleScenarios() {}

  static void register(Registry registry) {
    registry
        .add("sync-whoami", EnsembleScenarios::testSyncAndWhoAmI)
        .add("config-node", EnsembleScenarios::testConfigNode)
        .add("framework.ensemble-tracker", EnsembleScenarios::testEnsembleTracker);
  }

  private static void testSyncAndWhoAmI(TestContext context) throws Exception {
    CuratorFramework client =
        context.newClient(builder -> builder.authorization("digest", toBytes("ann:secret")));
    EventQueue<CuratorEvent> events = new EventQueue<>();
    client.sync().forPath("/");
    client
        .sync()
        .inBackground((curator, event) -> events.add(event), "tag")
        .forPath("/no/such/node");
    CuratorEvent event = events.next("sync");
    assertEquals(
        "sync",
        "SYNC 0 tag /no/such/node",
        event.getType()
            + " "
            + event.getResultCode()
            + " "
            + event.getContext()
            + " "
            + event.getPath());
    List<ClientInfo> identities = client.getZookeeperClient().getZooKeeper().whoAmI();
    Map<String, String> users =
        identities.stream()
            .collect(Collectors.toMap(ClientInfo::getAuthScheme, ClientInfo::getUser));
    assertEquals("identities", Map.of("ip", "127.0.0.1", "digest", "ann"), users);
  }

  private static void testConfigNode(TestContext context) throws Exception {
    CuratorFramework client = context.newClient();
    Stat stat = new Stat();
    EventQueue<String> events = new EventQueue<>();
    byte[] config =
        client
            .getConfig()
            .storingStatIn(stat)
            .usingWatcher(WatchScenarios.recordingWatcher(events))
            .forEnsemble();
    assertEquals("config length on a standalone server", 0, config.length);
    assertEquals(
        "config znode length", "0", "" + client.getData().forPath("/zookeeper/config").length);
    assertEquals(
        "acl",
        "r",
        client.getACL().forPath("/zookeeper/config").get(0).getPerms() == 1 ? "r" : "other");
    assertErrorCode(
        "write", Code.NOAUTH, () -> client.setData().forPath("/zookeeper/config", toBytes("x")));
    assertErrorCode(
        "reconfig",
        Code.RECONFIGDISABLED,
        () -> client.reconfig().joining("server.9=127.0.0.1:1:2;3").forEnsemble());
    EventQueue<CuratorEvent> backgroundEvents = new EventQueue<>();
    client.getConfig().inBackground((curator, event) -> backgroundEvents.add(event)).forEnsemble();
    assertEquals(
        "background event type",
        CuratorEventType.GET_CONFIG,
        backgroundEvents.next("the getConfig response").getType());
  }

  /** The ensemble tracker updates the connect string from the config znode. */
  private static void testEnsembleTracker(TestContext context) throws Exception {
    Server server = context.startDedicatedServer("");
    FixedEnsembleProvider provider = new FixedEnsembleProvider("localhost:" + server.port(), true);
    CuratorFramework client =
        context.newClient(builder -> builder.ensembleProvider(provider).ensembleTracker(true));
    CuratorFramework admin =
        context.newClient(
            builder -> builder.authorization("digest", toBytes(Server.SUPERUSER_CREDENTIALS)));
    String member = "server.1=127.0.0.1:28888:38888:participant;127.0.0.1:" + server.port();
    admin.setData().forPath("/zookeeper/config", toBytes(member + "\nversion=100000000"));
    waitUntil(
        "the connect string has changed",
        () -> provider.getConnectionString().equals(server.address()));
    assertEquals("members", 1, client.getCurrentConfig().getAllMembers().size());
    assertEquals("version", 0x100000000L, client.getCurrentConfig().getVersion());
    client.create().forPath(context.root());
  }
}
