package scenarios;

import static harness.Assert.assertEquals;
import static harness.Assert.assertErrorCode;
import static harness.Assert.assertTrue;
import static harness.TestContext.createNode;
import static harness.TestContext.getSortedChildren;
import static harness.TestContext.readData;
import static harness.TestContext.writeData;

import harness.RecordingWatcher;
import harness.Relay;
import harness.Server;
import harness.TestContext;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.KeeperException.Code;
import org.apache.zookeeper.ZooKeeper;
import org.apache.zookeeper.data.Stat;

/** Tests the session lifecycle: ephemeral znodes, closing, expiration and reconnection. */
public final class SessionScenarios {
  private SessionScenarios() {}

  public static void testEphemerals(TestContext context) throws Exception {
    ZooKeeper client = context.newClientWithRoot();
    ZooKeeper owner = context.newClient();
    RecordingWatcher events = RecordingWatcher.forNodeEvents();
    String path = createNode(owner, context.root + "/mine", "x", CreateMode.EPHEMERAL);
    String sequentialPath =
        createNode(owner, context.root + "/n-", "", CreateMode.EPHEMERAL_SEQUENTIAL);
    createNode(owner, context.root + "/stays");
    assertEquals(owner.getSessionId(), client.exists(path, events).getEphemeralOwner(), "owner");
    assertErrorCode(Code.NOCHILDRENFOREPHEMERALS, () -> createNode(client, path + "/child"));
    assertErrorCode(Code.NODEEXISTS, () -> createNode(client, path, "", CreateMode.EPHEMERAL));
    client.setData(path, new byte[3], 0);
    events.expect("NodeDataChanged " + path);
    client.exists(path, events);
    client.delete(sequentialPath, -1);
    owner.close();
    events.expect("NodeDeleted " + path);
    assertEquals("[stays]", getSortedChildren(client, context.root), "remaining children");
  }

  public static void testExpiry(TestContext context) throws Exception {
    ZooKeeper otherClient = context.newClientWithRoot();
    Relay relay = context.startRelay(context.server());
    RecordingWatcher states = RecordingWatcher.forConnectionStates();
    RecordingWatcher deletions = RecordingWatcher.forNodeEvents();
    ZooKeeper client = context.newClient(relay.address(), 3000, states);
    String path = createNode(client, context.root + "/e", "", CreateMode.EPHEMERAL);
    RecordingWatcher childWatcher = RecordingWatcher.forNodeEvents();
    client.getChildren(context.root, childWatcher);
    otherClient.exists(path, deletions);
    relay.partition();
    states.expect("SyncConnected", "Disconnected");
    deletions.expect("NodeDeleted " + path);
    relay.heal();
    states.skipUntil("Expired");
    assertTrue(!client.getState().isAlive(), "the client is still alive after session expiration");
    assertErrorCode(Code.SESSIONEXPIRED, () -> readData(client, context.root));
    childWatcher.assertNoEvents();
    assertEquals("[]", getSortedChildren(otherClient, context.root), "children");
  }

  /** The network silently drops all traffic, so neither side sees the connection close. */
  public static void testSilentPartition(TestContext context) throws Exception {
    ZooKeeper otherClient = context.newClientWithRoot();
    Relay relay = context.startRelay(context.server());
    RecordingWatcher states = RecordingWatcher.forConnectionStates();
    RecordingWatcher deletions = RecordingWatcher.forNodeEvents();
    ZooKeeper client = context.newClient(relay.address(), 3000, states);
    String path = createNode(client, context.root + "/e", "", CreateMode.EPHEMERAL);
    otherClient.exists(path, deletions);
    relay.dropTraffic();
    states.expect("SyncConnected", "Disconnected");
    deletions.expect("NodeDeleted " + path);
    relay.heal();
    states.skipUntil("Expired");
  }

  public static void testReconnectAfterRestart(TestContext context) throws Exception {
    Server server = context.startDedicatedServer("");
    RecordingWatcher states = RecordingWatcher.forConnectionStates();
    ZooKeeper client = context.newClient(server.address(), 30_000, states);
    ZooKeeper otherClient = context.newClient(server.address());
    createNode(client, context.root);
    String ephemeralPath = createNode(client, context.root + "/mine", "one", CreateMode.EPHEMERAL);
    String persistentPath =
        createNode(client, context.root + "/node", "one", CreateMode.PERSISTENT);
    String futurePath = context.root + "/coming";
    Stat statBefore = client.exists(persistentPath, false);
    RecordingWatcher dataWatcher = RecordingWatcher.forNodeEvents();
    RecordingWatcher childWatcher = RecordingWatcher.forNodeEvents();
    RecordingWatcher existsWatcher = RecordingWatcher.forNodeEvents();
    client.getData(persistentPath, dataWatcher, null);
    client.getChildren(context.root, childWatcher);
    client.exists(futurePath, existsWatcher);
    long sessionId = client.getSessionId();
    states.expect("SyncConnected");

    server.kill();
    states.expect("Disconnected");
    server.start();
    states.expect("SyncConnected");
    assertEquals(sessionId, client.getSessionId(), "session ID");
    assertEquals(statBefore, client.exists(persistentPath, false), "stat");
    assertEquals(
        sessionId,
        client.exists(ephemeralPath, false).getEphemeralOwner(),
        "owner of the ephemeral node");
    writeData(otherClient, persistentPath, "two");
    dataWatcher.expect("NodeDataChanged " + persistentPath);
    createNode(otherClient, futurePath);
    existsWatcher.expect("NodeCreated " + futurePath);
    childWatcher.expect("NodeChildrenChanged " + context.root);

    server.stop();
    states.expect("Disconnected");
    server.start();
    states.expect("SyncConnected");
    assertEquals("two", readData(client, persistentPath), "data after a graceful restart");
    assertEquals(
        "[coming, mine, node]",
        getSortedChildren(client, context.root),
        "children after a graceful restart");
    client.close();
    assertEquals(
        null, otherClient.exists(ephemeralPath, false), "ephemeral node after the session closes");
  }

  public static void testClose(TestContext context) throws Exception {
    ZooKeeper otherClient = context.newClientWithRoot();
    RecordingWatcher states = RecordingWatcher.forConnectionStates();
    ZooKeeper client =
        context.newClient(context.server().address(), TestContext.SESSION_TIMEOUT_MS, states);
    long sessionId = client.getSessionId();
    byte[] password = client.getSessionPasswd();
    createNode(client, context.root + "/e", "", CreateMode.EPHEMERAL);
    client.close();
    assertEquals(
        null,
        otherClient.exists(context.root + "/e", false),
        "ephemeral node immediately after close");
    assertErrorCode(Code.SESSIONEXPIRED, () -> readData(client, context.root));
    client.close();
    RecordingWatcher reconnectStates = RecordingWatcher.forConnectionStates();
    String address = context.server().address();
    context.open(
        watcher ->
            new ZooKeeper(address, TestContext.SESSION_TIMEOUT_MS, watcher, sessionId, password),
        reconnectStates);
    reconnectStates.expect("Expired");
  }

  /**
   * A second client takes over a session using its ID and password. The first client cannot
   * reconnect.
   */
  public static void testSessionTakeover(TestContext context) throws Exception {
    ZooKeeper otherClient = context.newClientWithRoot();
    Relay relay = context.startRelay(context.server());
    RecordingWatcher states = RecordingWatcher.forConnectionStates();
    ZooKeeper firstClient =
        context.newClient(relay.address(), TestContext.SESSION_TIMEOUT_MS, states);
    states.expect("SyncConnected");
    String path = createNode(firstClient, context.root + "/e", "", CreateMode.EPHEMERAL);
    RecordingWatcher staleWatcher = RecordingWatcher.forNodeEvents();
    firstClient.exists(path, staleWatcher);
    // Block the first client from reconnecting, or the two clients would keep taking the session
    // from each other.
    relay.rejectNewConnections();
    long sessionId = firstClient.getSessionId();
    byte[] password = firstClient.getSessionPasswd();
    String address = context.server().address();
    ZooKeeper secondClient =
        context.connect(
            event -> {},
            watcher ->
                new ZooKeeper(
                    address, TestContext.SESSION_TIMEOUT_MS, watcher, sessionId, password));
    states.expect("Disconnected");
    assertEquals(sessionId, secondClient.getSessionId(), "the second client's session");
    assertEquals(sessionId, secondClient.exists(path, false).getEphemeralOwner(), "owner");
    createNode(secondClient, context.root + "/e2", "", CreateMode.EPHEMERAL);
    assertEquals(
        sessionId,
        otherClient.exists(context.root + "/e2", false).getEphemeralOwner(),
        "owner of the second client's znode");
    assertErrorCode(Code.CONNECTIONLOSS, () -> readData(firstClient, context.root));
    secondClient.close();
    assertEquals("[]", getSortedChildren(otherClient, context.root), "remaining children");
    relay.heal();
    states.expect("Expired");
    staleWatcher.assertNoEvents();
  }

  public static void testWrongPassword(TestContext context) throws Exception {
    ZooKeeper client = context.newClientWithRoot();
    String path = createNode(client, context.root + "/e", "", CreateMode.EPHEMERAL);
    String address = context.server().address();
    long sessionId = client.getSessionId();
    RecordingWatcher states = RecordingWatcher.forConnectionStates();
    context.open(
        watcher ->
            new ZooKeeper(
                address, TestContext.SESSION_TIMEOUT_MS, watcher, sessionId, new byte[16]),
        states);
    states.expect("Expired");
    // As in ZooKeeper, the failed attempt may disconnect the session's owner, but the session
    // survives.
    RecordingWatcher reconnectStates = RecordingWatcher.forConnectionStates();
    client.register(reconnectStates);
    for (boolean done = false; !done; ) {
      try {
        assertEquals(sessionId, client.exists(path, false).getEphemeralOwner(), "owner");
        done = true;
      } catch (KeeperException.ConnectionLossException error) {
        reconnectStates.skipUntil("SyncConnected");
      }
    }
    assertEquals(sessionId, client.getSessionId(), "session ID");
  }

  public static void testTimeouts(TestContext context) throws Exception {
    Server server = context.startDedicatedServer("");
    // The configured range is 1 to 60 s. A much shorter requested timeout would leave the client no
    // time to connect.
    assertEquals(
        1000,
        context.newClient(server.address(), 400, event -> {}).getSessionTimeout(),
        "timeout below the minimum");
    assertEquals(
        7777,
        context.newClient(server.address(), 7777, event -> {}).getSessionTimeout(),
        "timeout within the range");
    assertEquals(
        60_000,
        context.newClient(server.address(), 100_000, event -> {}).getSessionTimeout(),
        "timeout above the maximum");
    Server defaultLimitsServer =
        context.startDedicatedServer("tickTime=300\nminSessionTimeout=-1\nmaxSessionTimeout=-1\n");
    assertEquals(
        600,
        context.newClient(defaultLimitsServer.address(), 400, event -> {}).getSessionTimeout(),
        "default minimum of 2 ticks");
    assertEquals(
        6000,
        context.newClient(defaultLimitsServer.address(), 100_000, event -> {}).getSessionTimeout(),
        "default maximum of 20 ticks");
  }
}
