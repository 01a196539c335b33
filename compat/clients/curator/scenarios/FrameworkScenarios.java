package scenarios;

import static harness.Assert.assertEquals;
import static harness.Assert.assertTrue;
import static harness.TestContext.toBytes;
import static harness.TestContext.toText;

import harness.EventQueue;
import harness.Registry;
import harness.Relay;
import harness.TestContext;
import java.util.List;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.api.CuratorEvent;
import org.apache.curator.framework.api.CuratorEventType;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException.Code;

/** Scenarios for CuratorFramework features: background operations, protection and namespaces. */
final class FrameworkScenarios {
  private FrameworkScenarios() {}

  static void register(Registry registry) {
    registry
        .add("framework.background", FrameworkScenarios::testBackground)
        .add("framework.background-order", FrameworkScenarios::testBackgroundOrder)
        .add("framework.protection", FrameworkScenarios::testProtection)
        .add("framework.protection-lost-reply", FrameworkScenarios::testProtectionLostReply)
        .add("framework.guaranteed-delete", FrameworkScenarios::testGuaranteedDelete)
        .add("framework.namespace", FrameworkScenarios::testNamespace)
        .add("framework.chroot", FrameworkScenarios::testChroot);
  }

  private static void testBackground(TestContext context) throws Exception {
    CuratorFramework client = context.newClient();
    EventQueue<CuratorEvent> events = new EventQueue<>();
    EventQueue<CuratorEventType> listenerEvents = new EventQueue<>();
    client
        .getCuratorListenable()
        .addListener((curator, event) -> listenerEvents.add(event.getType()));
    client
        .create()
        .inBackground((curator, event) -> events.add(event))
        .forPath(context.root(), toBytes("one"));
    client.getData().inBackground((curator, event) -> events.add(event)).forPath(context.root());
    client.create().inBackground((curator, event) -> events.add(event)).forPath(context.root());
    client
        .getChildren()
        .inBackground((curator, event) -> events.add(event), "tag")
        .forPath(context.path("none"));
    client
        .checkExists()
        .inBackground((curator, event) -> events.add(event))
        .forPath(context.path("none"));
    client
        .delete()
        .withVersion(7)
        .inBackground((curator, event) -> events.add(event))
        .forPath(context.root());
    client.getACL().inBackground((curator, event) -> events.add(event)).forPath(context.root());
    expectEvent(events, CuratorEventType.CREATE, Code.OK);
    assertEquals(
        "data", "one", toText(expectEvent(events, CuratorEventType.GET_DATA, Code.OK).getData()));
    expectEvent(events, CuratorEventType.CREATE, Code.NODEEXISTS);
    assertEquals(
        "context", "tag", expectEvent(events, CuratorEventType.CHILDREN, Code.NONODE).getContext());
    expectEvent(events, CuratorEventType.EXISTS, Code.NONODE);
    expectEvent(events, CuratorEventType.DELETE, Code.BADVERSION);
    assertEquals(
        "acl", 1, expectEvent(events, CuratorEventType.GET_ACL, Code.OK).getACLList().size());
    client.setData().inBackground().forPath(context.root(), toBytes("two"));
    listenerEvents.skipUntil(
        "the listener to receive the SET_DATA event", type -> type == CuratorEventType.SET_DATA);
    assertEquals("data", "two", toText(client.getData().forPath(context.root())));
    client
        .create()
        .creatingParentsIfNeeded()
        .inBackground((curator, event) -> events.add(event))
        .forPath(context.path("a/b/c"));
    expectEvent(events, CuratorEventType.CREATE, Code.OK);
    client
        .delete()
        .deletingChildrenIfNeeded()
        .inBackground((curator, event) -> events.add(event))
        .forPath(context.path("a"));
    expectEvent(events, CuratorEventType.DELETE, Code.OK);
    assertEquals("remaining children", 0, client.getChildren().forPath(context.root()).size());
  }

  private static CuratorEvent expectEvent(
      EventQueue<CuratorEvent> events, CuratorEventType type, Code code) throws Exception {
    CuratorEvent event = events.next(type.name());
    assertEquals(
        "event", type + " " + code, event.getType() + " " + Code.get(event.getResultCode()));
    return event;
  }

  /**
   * Pipelines 1,000 writes and checks that the replies arrive in request order, each with the
   * expected version.
   */
  private static void testBackgroundOrder(TestContext context) throws Exception {
    CuratorFramework client = context.newClient();
    EventQueue<Integer> versions = new EventQueue<>();
    client.create().forPath(context.root());
    for (int i = 0; i < 1_000; i++)
      client
          .setData()
          .inBackground((curator, event) -> versions.add(event.getStat().getVersion()))
          .forPath(context.root(), toBytes("" + i));
    for (int i = 1; i <= 1_000; i++) versions.expect(i);
    assertEquals("final value", "999", toText(client.getData().forPath(context.root())));
  }

  private static void testProtection(TestContext context) throws Exception {
    CuratorFramework client = context.newClient();
    client.create().forPath(context.root());
    String createdPath =
        client
            .create()
            .withProtection()
            .withMode(CreateMode.EPHEMERAL_SEQUENTIAL)
            .forPath(context.path("n-"));
    assertTrue(
        "protected name format: " + createdPath,
        createdPath.matches(context.root() + "/_c_[-0-9a-f]{36}-n-0000000000"));
    assertTrue("the znode exists", client.checkExists().forPath(createdPath) != null);
  }

  /**
   * The create succeeds but its reply is lost. The client finds the existing znode instead of
   * creating a duplicate.
   */
  private static void testProtectionLostReply(TestContext context) throws Exception {
    CuratorFramework verifier = context.newClient();
    Relay relay = context.startRelay();
    CuratorFramework client = context.newClient(builder -> builder.connectString(relay.address()));
    EventQueue<String> events = new EventQueue<>();
    verifier.create().forPath(context.root());
    verifier
        .getChildren()
        .usingWatcher(WatchScenarios.recordingWatcher(events))
        .forPath(context.root());
    relay.dropResponses();
    TestContext.Task<String> task =
        context.submit(
            () ->
                client
                    .create()
                    .withProtection()
                    .withMode(CreateMode.EPHEMERAL_SEQUENTIAL)
                    .forPath(context.path("n-")));
    events.expect("NodeChildrenChanged " + context.root());
    relay.partition();
    relay.heal();
    String createdPath = task.get();
    assertEquals(
        "children",
        List.of(createdPath.substring(context.root().length() + 1)),
        verifier.getChildren().forPath(context.root()));
    assertEquals("cversion", 1, verifier.checkExists().forPath(context.root()).getCversion());
  }

  /** A guaranteed delete issued while disconnected completes after the client reconnects. */
  private static void testGuaranteedDelete(TestContext context) throws Exception {
    CuratorFramework verifier = context.newClient();
    Relay relay = context.startRelay();
    CuratorFramework client = context.newClient(builder -> builder.connectString(relay.address()));
    EventQueue<String> events = new EventQueue<>();
    client.create().forPath(context.root());
    verifier
        .checkExists()
        .usingWatcher(WatchScenarios.recordingWatcher(events))
        .forPath(context.root());
    relay.partition();
    client.delete().guaranteed().inBackground().forPath(context.root());
    relay.heal();
    events.expect("NodeDeleted " + context.root());
  }

  private static void testNamespace(TestContext context) throws Exception {
    CuratorFramework plainClient = context.newClient();
    String name = context.root().substring(1) + "/space";
    CuratorFramework client = context.newClient(builder -> builder.namespace(name));
    EventQueue<String> events = new EventQueue<>();
    client.checkExists().usingWatcher(WatchScenarios.recordingWatcher(events)).forPath("/n");
    assertEquals("path", "/n", client.create().forPath("/n", toBytes("x")));
    events.expect("NodeCreated /n");
    assertEquals(
        "data read without the namespace",
        "x",
        toText(plainClient.getData().forPath("/" + name + "/n")));
    assertEquals("children of the namespace root", List.of("n"), client.getChildren().forPath("/"));
    String sequentialPath =
        client.create().withMode(CreateMode.EPHEMERAL_SEQUENTIAL).forPath("/s-");
    assertEquals("sequential path", "/s-0000000001", sequentialPath);
    assertEquals(
        "children in the parent namespace",
        List.of("space"),
        client.usingNamespace(context.root().substring(1)).getChildren().forPath("/"));
    assertEquals(
        "transaction result path",
        "/t",
        client
            .transaction()
            .forOperations(client.transactionOp().create().forPath("/t"))
            .get(0)
            .getResultPath());
    assertTrue(
        "the znode is created under the namespace",
        plainClient.checkExists().forPath("/" + name + "/t") != null);
  }

  private static void testChroot(TestContext context) throws Exception {
    CuratorFramework plainClient = context.newClient();
    plainClient.create().forPath(context.root());
    String address = context.server().address() + context.root();
    CuratorFramework client = context.newClient(builder -> builder.connectString(address));
    client.create().creatingParentsIfNeeded().forPath("/a/b", toBytes("x"));
    assertEquals(
        "data read without the chroot",
        "x",
        toText(plainClient.getData().forPath(context.path("a/b"))));
    assertEquals("children", List.of("a"), client.getChildren().forPath("/"));
    client
        .transaction()
        .forOperations(
            client.transactionOp().check().withVersion(0).forPath("/"),
            client.transactionOp().delete().forPath("/a/b"));
    assertEquals(
        "remaining children", List.of(), plainClient.getChildren().forPath(context.path("a")));
  }
}
