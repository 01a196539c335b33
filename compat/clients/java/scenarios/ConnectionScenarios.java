package scenarios;

import static harness.Assert.assertEquals;
import static harness.Assert.assertErrorCode;
import static harness.Assert.assertTrue;
import static harness.TestContext.createNode;
import static harness.TestContext.getSortedChildren;
import static harness.TestContext.readData;

import harness.RecordingWatcher;
import harness.Server;
import harness.TestContext;
import java.util.Arrays;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException.Code;
import org.apache.zookeeper.Op;
import org.apache.zookeeper.ZooKeeper;

/** Tests connect strings and connection establishment. */
public final class ConnectionScenarios {
  private ConnectionScenarios() {}

  public static void testChroot(TestContext context) throws Exception {
    ZooKeeper rootClient = context.newClientWithRoot();
    ZooKeeper chrootClient = context.newClient(context.server().address() + context.root + "/jail");
    assertErrorCode(Code.NONODE, () -> createNode(chrootClient, "/a"));
    createNode(rootClient, context.root + "/jail");
    assertEquals("/a", createNode(chrootClient, "/a"), "create");
    assertEquals(
        "/a/n-0000000000",
        createNode(chrootClient, "/a/n-", "x", CreateMode.PERSISTENT_SEQUENTIAL),
        "sequential name");
    assertEquals(
        "x",
        readData(rootClient, context.root + "/jail/a/n-0000000000"),
        "data read without the chroot");
    assertEquals("[a]", getSortedChildren(chrootClient, "/"), "children of the root");
    RecordingWatcher events = RecordingWatcher.forNodeEvents();
    chrootClient.exists("/a/b", events);
    chrootClient.getChildren("/", events);
    createNode(rootClient, context.root + "/jail/a/b");
    createNode(rootClient, context.root + "/jail/c");
    events.expect("NodeCreated /a/b", "NodeChildrenChanged /");
    chrootClient.multi(Arrays.asList(MultiScenarios.createOp("/d"), Op.delete("/c", -1)));
    assertEquals(
        "[a, d]",
        getSortedChildren(rootClient, context.root + "/jail"),
        "children listed without the chroot");
    assertEquals(
        "NONODE",
        assertErrorCode(Code.NONODE, () -> readData(chrootClient, context.root)).code(),
        "path outside the chroot");
  }

  /** The client skips unreachable servers, both on the initial connection and on reconnect. */
  public static void testHostList(TestContext context) throws Exception {
    Server server = context.startDedicatedServer("");
    Server unstartedServer = new Server("", "", false);
    RecordingWatcher states = RecordingWatcher.forConnectionStates();
    ZooKeeper client =
        context.newClient(
            unstartedServer.address() + "," + server.address() + "," + unstartedServer.address(),
            TestContext.SESSION_TIMEOUT_MS,
            states);
    createNode(client, "/e", "", CreateMode.EPHEMERAL);
    server.kill();
    states.expect("SyncConnected", "Disconnected");
    server.start();
    states.expect("SyncConnected");
    assertEquals(client.getSessionId(), client.exists("/e", false).getEphemeralOwner(), "owner");
  }

  /** A client that allows read-only mode gets a read-write connection to a writable server. */
  public static void testReadOnlyAllowed(TestContext context) throws Exception {
    String address = context.server().address();
    RecordingWatcher states = RecordingWatcher.forConnectionStates();
    ZooKeeper client =
        context.connect(
            states,
            watcher -> new ZooKeeper(address, TestContext.SESSION_TIMEOUT_MS, watcher, true));
    states.expect("SyncConnected");
    createNode(client, context.root);
    assertTrue(
        client.getState() == ZooKeeper.States.CONNECTED, "unexpected state " + client.getState());
  }

  public static void testFourLetterCommands(TestContext context) throws Exception {
    Server server = context.startDedicatedServer("4lw.commands.whitelist=*\n");
    ZooKeeper client = context.newClient(server.address());
    createNode(client, "/node");
    assertEquals("imok", server.sendCommand("ruok"), "ruok");
    String response = server.sendCommand("srvr");
    assertTrue(
        response.startsWith("Zookeeper version: ") && response.contains("\nMode: standalone\n"),
        "srvr: " + response);
    String sessionField = "sid=0x" + Long.toHexString(client.getSessionId());
    assertTrue(
        server.sendCommand("cons").contains(sessionField),
        "cons output does not contain " + sessionField);
  }
}
