package scenarios;

import static harness.Assert.assertEquals;
import static harness.Assert.assertTrue;
import static harness.Assert.waitUntil;
import static harness.TestContext.toBytes;
import static harness.TestContext.toText;

import harness.EventQueue;
import harness.Registry;
import harness.TestContext;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.recipes.nodes.GroupMember;
import org.apache.curator.framework.recipes.nodes.PersistentNode;
import org.apache.curator.framework.recipes.nodes.PersistentTtlNode;
import org.apache.zookeeper.CreateMode;

/** Scenarios for PersistentNode, PersistentTtlNode and GroupMember. */
final class PersistentNodeScenarios {
  private PersistentNodeScenarios() {}

  static void register(Registry registry) {
    registry
        .add("node.persistent", PersistentNodeScenarios::testPersistentNode)
        .add("node.persistent-session-killed", PersistentNodeScenarios::testSessionKilled)
        .add("node.persistent-ttl", PersistentNodeScenarios::testTtlNode)
        .add("node.group-member", PersistentNodeScenarios::testGroupMember);
  }

  private static PersistentNode startNode(
      TestContext context,
      CuratorFramework client,
      CreateMode mode,
      String name,
      EventQueue<String> createdPaths)
      throws Exception {
    PersistentNode node =
        context.register(new PersistentNode(client, mode, false, context.path(name), toBytes("x")));
    node.getListenable().addListener(createdPaths::add);
    node.start();
    assertTrue("created", node.waitForInitialCreate(30, TimeUnit.SECONDS));
    return node;
  }

  private static void testPersistentNode(TestContext context) throws Exception {
    CuratorFramework verifier = context.newClient();
    EventQueue<String> createdPaths = new EventQueue<>();
    PersistentNode node =
        startNode(context, context.newClient(), CreateMode.EPHEMERAL, "n", createdPaths);
    createdPaths.expect(context.path("n"));
    long czxid = verifier.checkExists().forPath(context.path("n")).getCzxid();
    verifier.delete().forPath(context.path("n"));
    createdPaths.expect(context.path("n"));
    assertTrue(
        "the znode is recreated",
        verifier.checkExists().forPath(context.path("n")).getCzxid() > czxid);
    node.setData(toBytes("y"));
    waitUntil(
        "the data is updated",
        () -> toText(verifier.getData().forPath(context.path("n"))).equals("y"));
    node.close();
    assertEquals("after close", null, verifier.checkExists().forPath(context.path("n")));
    PersistentNode sequentialNode =
        startNode(
            context, context.newClient(), CreateMode.PERSISTENT_SEQUENTIAL, "s-", createdPaths);
    assertTrue(
        "sequential path: " + sequentialNode.getActualPath(),
        sequentialNode.getActualPath().matches(context.path("s-") + "\\d{10}"));
  }

  private static void testSessionKilled(TestContext context) throws Exception {
    CuratorFramework verifier = context.newClient();
    CuratorFramework client = context.newClient(4_000);
    EventQueue<String> createdPaths = new EventQueue<>();
    startNode(context, client, CreateMode.EPHEMERAL, "n", createdPaths);
    createdPaths.expect(context.path("n"));
    long owner = verifier.checkExists().forPath(context.path("n")).getEphemeralOwner();
    assertEquals("owner", SessionScenarios.getSessionId(client), owner);
    context.killSession(client);
    createdPaths.expect(context.path("n"));
    assertTrue(
        "ephemeral owner changed",
        verifier.checkExists().forPath(context.path("n")).getEphemeralOwner() != owner);
  }

  /**
   * The node survives while it is touched more often than its TTL, and is deleted some time after
   * the touches stop.
   */
  private static void testTtlNode(TestContext context) throws Exception {
    context.useFastCleanupServer();
    CuratorFramework verifier = context.newClient();
    EventQueue<String> touches = new EventQueue<>();
    PersistentTtlNode node =
        context.register(
            new PersistentTtlNode(context.newClient(), context.path("n"), 3_000, toBytes("x")));
    String touchPath = context.path("n/" + PersistentTtlNode.DEFAULT_CHILD_NODE_NAME);
    node.start();
    assertTrue("created", node.waitForInitialCreate(30, TimeUnit.SECONDS));
    for (int i = 0; i < 4; i++) {
      verifier
          .checkExists()
          .usingWatcher(WatchScenarios.recordingWatcher(touches))
          .forPath(touchPath);
      String touchEvent = touches.next("a touch event");
      assertTrue(
          "touch event: " + touchEvent,
          touchEvent.equals("NodeDataChanged " + touchPath)
              || i == 0 && touchEvent.equals("NodeCreated " + touchPath));
    }
    assertEquals("data", "x", toText(verifier.getData().forPath(context.path("n"))));
    node.close();
    waitUntil(
        "the TTL node expires", () -> verifier.checkExists().forPath(context.path("n")) == null);
  }

  private static void testGroupMember(TestContext context) throws Exception {
    List<GroupMember> members = new ArrayList<>();
    List<CuratorFramework> clients = new ArrayList<>();
    for (int i = 0; i < 4; i++) {
      clients.add(context.newClient());
      members.add(
          context.register(
              new GroupMember(
                  clients.get(i), context.path("group"), "m" + i, toBytes("data " + i))));
      members.get(i).start();
    }
    for (GroupMember member : members)
      waitUntil(
          "all members are visible",
          () ->
              member.getCurrentMembers().keySet().equals(Set.of("m0", "m1", "m2", "m3"))
                  && toText(member.getCurrentMembers().get("m2")).equals("data 2"));
    members.get(3).setThisData(toBytes("new"));
    waitUntil(
        "the member's data is updated",
        () -> toText(members.get(0).getCurrentMembers().get("m3")).equals("new"));
    members.get(3).close();
    waitUntil("the closed member leaves", () -> members.get(0).getCurrentMembers().size() == 3);
    clients.get(2).close();
    waitUntil(
        "the closed client's member leaves",
        () -> members.get(0).getCurrentMembers().keySet().equals(Set.of("m0", "m1")));
  }
}
