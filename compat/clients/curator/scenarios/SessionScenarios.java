package scenarios;

import static harness.Assert.assertEquals;
import static harness.Assert.assertErrorCode;
import static harness.Assert.assertThrows;
import static harness.Assert.assertTrue;
import static harness.TestContext.toBytes;

import harness.EventQueue;
import harness.Registry;
import harness.Relay;
import harness.TestContext;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.state.ConnectionState;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException.Code;
import org.apache.zookeeper.Watcher;
import org.apache.zookeeper.ZooKeeper;

/** Session scenarios: ephemeral nodes, expiration, closing and recovery after a disconnect. */
final class SessionScenarios {
  static final int SHORT_TIMEOUT_MS = 2_000;

  private SessionScenarios() {}

  static void register(Registry registry) {
    registry
        .add("sessions.ephemerals", SessionScenarios::testEphemerals)
        .add("sessions.expiry", SessionScenarios::testExpiry)
        .add("sessions.killed", SessionScenarios::testSessionKilled)
        .add("sessions.missed-events", SessionScenarios::testMissedEvents)
        .add("sessions.close", SessionScenarios::testClose);
  }

  static long getSessionId(CuratorFramework client) throws Exception {
    return client.getZookeeperClient().getZooKeeper().getSessionId();
  }

  /** Records connection state changes, except the initial CONNECTED, which may arrive late. */
  static EventQueue<ConnectionState> recordStates(CuratorFramework client) {
    EventQueue<ConnectionState> states = new EventQueue<>();
    client
        .getConnectionStateListenable()
        .addListener(
            (curator, state) -> {
              if (state != ConnectionState.CONNECTED) states.add(state);
            });
    return states;
  }

  private static void testEphemerals(TestContext context) throws Exception {
    CuratorFramework client = context.newClient();
    CuratorFramework otherClient = context.newClient();
    client.create().forPath(context.root());
    for (int i = 0; i < 5; i++)
      client.create().withMode(CreateMode.EPHEMERAL).forPath(context.path("mine-" + i));
    otherClient.create().withMode(CreateMode.EPHEMERAL).forPath(context.path("theirs"));
    ZooKeeper zk = client.getZookeeperClient().getZooKeeper();
    assertEquals("getEphemerals", 5, zk.getEphemerals(context.root()).size());
    // getEphemerals matches a string prefix, not a parent path.
    assertEquals("getEphemerals with a prefix", 5, zk.getEphemerals(context.path("mi")).size());
    assertEquals(
        "owner",
        getSessionId(otherClient),
        client.checkExists().forPath(context.path("theirs")).getEphemeralOwner());
    client.delete().forPath(context.path("mine-0"));
    assertErrorCode(
        "child",
        Code.NOCHILDRENFOREPHEMERALS,
        () -> otherClient.create().forPath(context.path("mine-1/x")));
    client.close();
    assertEquals(
        "remaining children", List.of("theirs"), otherClient.getChildren().forPath(context.root()));
  }

  /**
   * A partition outlasts the session timeout. The session's ephemeral nodes are deleted, and the
   * client opens a new session.
   */
  private static void testExpiry(TestContext context) throws Exception {
    CuratorFramework verifier = context.newClient();
    Relay relay = context.startRelay();
    CuratorFramework client =
        context.newClient(
            builder -> builder.connectString(relay.address()).sessionTimeoutMs(SHORT_TIMEOUT_MS));
    EventQueue<ConnectionState> states = recordStates(client);
    EventQueue<String> events = new EventQueue<>();
    client
        .create()
        .creatingParentsIfNeeded()
        .withMode(CreateMode.EPHEMERAL)
        .forPath(context.path("e"));
    long sessionId = getSessionId(client);
    verifier
        .checkExists()
        .usingWatcher(WatchScenarios.recordingWatcher(events))
        .forPath(context.path("e"));
    relay.partition();
    states.expect(ConnectionState.SUSPENDED);
    events.expect("NodeDeleted " + context.path("e"));
    states.expect(ConnectionState.LOST);
    relay.heal();
    states.expect(ConnectionState.RECONNECTED);
    assertTrue("session ID changed", getSessionId(client) != sessionId);
    client.create().withMode(CreateMode.EPHEMERAL).forPath(context.path("e"));
    assertEquals(
        "owner",
        getSessionId(client),
        verifier.checkExists().forPath(context.path("e")).getEphemeralOwner());
  }

  private static void testSessionKilled(TestContext context) throws Exception {
    CuratorFramework verifier = context.newClient();
    CuratorFramework client = context.newClient(4_000);
    EventQueue<ConnectionState> states = recordStates(client);
    EventQueue<String> events = new EventQueue<>();
    client
        .create()
        .creatingParentsIfNeeded()
        .withMode(CreateMode.EPHEMERAL)
        .forPath(context.path("e"));
    long sessionId = getSessionId(client);
    verifier
        .checkExists()
        .usingWatcher(WatchScenarios.recordingWatcher(events))
        .forPath(context.path("e"));
    context.killSession(client);
    events.expect("NodeDeleted " + context.path("e"));
    states.skipUntil("LOST", state -> state == ConnectionState.LOST);
    states.expect(ConnectionState.RECONNECTED);
    assertTrue("session ID changed", getSessionId(client) != sessionId);
  }

  /**
   * Changes made while the client is disconnected are delivered on reconnect, as one event per
   * watch.
   */
  private static void testMissedEvents(TestContext context) throws Exception {
    CuratorFramework verifier = context.newClient();
    Relay relay = context.startRelay();
    CuratorFramework client = context.newClient(builder -> builder.connectString(relay.address()));
    EventQueue<ConnectionState> states = recordStates(client);
    EventQueue<String> events = new EventQueue<>();
    verifier.create().forPath(context.root());
    for (String name : List.of("data", "deleted", "parent", "same"))
      verifier.create().forPath(context.path(name));
    client
        .getData()
        .usingWatcher(WatchScenarios.recordingWatcher(events))
        .forPath(context.path("data"));
    client
        .getData()
        .usingWatcher(WatchScenarios.recordingWatcher(events))
        .forPath(context.path("deleted"));
    client
        .getData()
        .usingWatcher(WatchScenarios.recordingWatcher(events))
        .forPath(context.path("same"));
    client
        .getChildren()
        .usingWatcher(WatchScenarios.recordingWatcher(events))
        .forPath(context.path("parent"));
    client
        .checkExists()
        .usingWatcher(WatchScenarios.recordingWatcher(events))
        .forPath(context.path("created"));
    client
        .checkExists()
        .usingWatcher(WatchScenarios.recordingWatcher(events))
        .forPath(context.path("never"));
    long sessionId = getSessionId(client);
    relay.partition();
    states.expect(ConnectionState.SUSPENDED);
    for (String name : List.of("created", "parent/child"))
      verifier.create().forPath(context.path(name));
    verifier.setData().forPath(context.path("data"), toBytes("1"));
    verifier.delete().forPath(context.path("deleted"));
    events.skipUntil("the disconnect event", event -> event.equals("None null"));
    relay.heal();
    states.expect(ConnectionState.RECONNECTED);
    assertEquals("session", sessionId, getSessionId(client));
    Set<String> received = new TreeSet<>();
    while (received.size() < 4)
      received.add(
          events.skipUntil("missed events after " + received, event -> !event.startsWith("None")));
    Set<String> expected =
        Set.of(
            "NodeCreated " + context.path("created"),
            "NodeDataChanged " + context.path("data"),
            "NodeDeleted " + context.path("deleted"),
            "NodeChildrenChanged " + context.path("parent"));
    assertEquals("notifications", new TreeSet<>(expected), received);
    client.sync().forPath("/");
    assertTrue(
        "no further znode events",
        events.drain().stream().allMatch(event -> event.startsWith("None")));
  }

  private static void testClose(TestContext context) throws Exception {
    CuratorFramework verifier = context.newClient();
    CuratorFramework client = context.newClient();
    client
        .create()
        .creatingParentsIfNeeded()
        .withMode(CreateMode.EPHEMERAL)
        .forPath(context.path("e"));
    ZooKeeper zk = client.getZookeeperClient().getZooKeeper();
    long sessionId = zk.getSessionId();
    byte[] password = zk.getSessionPasswd();
    client.close();
    // The server replies only after it has closed the session, so there is no need to wait.
    assertEquals("deleted", null, verifier.checkExists().forPath(context.path("e")));
    assertThrows(
        "use after close", IllegalStateException.class, () -> client.getData().forPath("/"));
    EventQueue<Watcher.Event.KeeperState> states = new EventQueue<>();
    try (ZooKeeper duplicate =
        new ZooKeeper(
            context.server().address(),
            20_000,
            event -> states.add(event.getState()),
            sessionId,
            password)) {
      states.expect(Watcher.Event.KeeperState.Expired);
      assertEquals("alive", false, duplicate.getState().isAlive());
    }
  }
}
