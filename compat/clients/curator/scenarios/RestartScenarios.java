package scenarios;

import static harness.Assert.assertEquals;
import static harness.Assert.assertTrue;
import static harness.TestContext.toBytes;
import static harness.TestContext.toText;

import harness.EventQueue;
import harness.Registry;
import harness.TestContext;
import java.util.List;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.state.ConnectionState;
import org.apache.zookeeper.AddWatchMode;
import org.apache.zookeeper.CreateMode;

/** Scenarios for sessions across a server crash and restart. */
final class RestartScenarios {
  private RestartScenarios() {}

  static void register(Registry registry) {
    registry
        .add("sessions.reconnect-restart", RestartScenarios::testReconnectAfterRestart)
        .add("sessions.lost-restart", RestartScenarios::testSessionLostDuringRestart);
  }

  private static void testReconnectAfterRestart(TestContext context) throws Exception {
    context.startDedicatedServer("");
    CuratorFramework client = context.newClient();
    CuratorFramework otherClient = context.newClient();
    EventQueue<ConnectionState> states = SessionScenarios.recordStates(client);
    EventQueue<ConnectionState> otherStates = SessionScenarios.recordStates(otherClient);
    EventQueue<String> events = new EventQueue<>();
    client.create().forPath(context.root(), toBytes("kept"));
    for (int i = 0; i < 50; i++)
      client
          .create()
          .withMode(CreateMode.EPHEMERAL)
          .forPath(context.path("e" + i), toBytes("" + i));
    client.getData().usingWatcher(WatchScenarios.recordingWatcher(events)).forPath(context.root());
    client
        .checkExists()
        .usingWatcher(WatchScenarios.recordingWatcher(events))
        .forPath(context.path("later"));
    client
        .watchers()
        .add()
        .withMode(AddWatchMode.PERSISTENT_RECURSIVE)
        .usingWatcher(WatchScenarios.recordingWatcher(events))
        .forPath(context.path("e0"));
    long sessionId = SessionScenarios.getSessionId(client);
    for (int round = 0; round < 2; round++) {
      context.server().kill();
      states.expect(ConnectionState.SUSPENDED);
      context.server().start();
      states.expect(ConnectionState.RECONNECTED);
      otherStates.skipUntil(
          "the other client to reconnect", state -> state == ConnectionState.RECONNECTED);
      assertEquals("session", sessionId, SessionScenarios.getSessionId(client));
      assertEquals("ephemerals", 50, otherClient.getChildren().forPath(context.root()).size());
      for (int i = 0; i < 50; i++) {
        assertEquals(
            "owner",
            sessionId,
            otherClient.checkExists().forPath(context.path("e" + i)).getEphemeralOwner());
        assertEquals("data", "" + i, toText(otherClient.getData().forPath(context.path("e" + i))));
      }
    }
    assertTrue(
        "no znode events are delivered",
        events.drain().stream().allMatch(event -> event.startsWith("None")));
    otherClient.setData().forPath(context.root(), toBytes("new"));
    otherClient.create().forPath(context.path("later"));
    otherClient.setData().forPath(context.path("e0"), toBytes("new"));
    events.expectAll(
        "NodeDataChanged " + context.root(),
        "NodeCreated " + context.path("later"),
        "NodeDataChanged " + context.path("e0"));
    client.close();
    assertEquals(
        "remaining children", List.of("later"), otherClient.getChildren().forPath(context.root()));
  }

  /**
   * The server stays down for longer than the session timeout. The client must work afterward,
   * whether it resumes its session or opens a new one.
   */
  private static void testSessionLostDuringRestart(TestContext context) throws Exception {
    context.startDedicatedServer("");
    CuratorFramework client = context.newClient(SessionScenarios.SHORT_TIMEOUT_MS);
    EventQueue<ConnectionState> states = SessionScenarios.recordStates(client);
    client.create().forPath(context.root());
    client.create().withMode(CreateMode.EPHEMERAL).forPath(context.path("e"));
    long sessionId = SessionScenarios.getSessionId(client);
    context.server().kill();
    states.expectAll(ConnectionState.SUSPENDED, ConnectionState.LOST);
    context.server().start();
    states.expect(ConnectionState.RECONNECTED);
    EventQueue<String> events = new EventQueue<>();
    CuratorFramework verifier = context.newClient();
    if (SessionScenarios.getSessionId(client) != sessionId
        && verifier
                .checkExists()
                .usingWatcher(WatchScenarios.recordingWatcher(events))
                .forPath(context.path("e"))
            != null) events.expect("NodeDeleted " + context.path("e"));
    assertEquals("data", 0, client.setData().forPath(context.root(), new byte[0]).getDataLength());
  }
}
