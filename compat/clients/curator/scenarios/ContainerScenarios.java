package scenarios;

import static harness.Assert.assertEquals;
import static harness.Assert.assertTrue;
import static harness.TestContext.toBytes;

import harness.EventQueue;
import harness.Registry;
import harness.TestContext;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.apache.curator.framework.CuratorFramework;
import org.apache.zookeeper.AddWatchMode;
import org.apache.zookeeper.CreateMode;

/** Scenarios for znodes that are deleted automatically: containers and TTL nodes. */
final class ContainerScenarios {
  private ContainerScenarios() {}

  static void register(Registry registry) {
    registry
        .add("znodes.ttl-container", ContainerScenarios::testTtlContainer)
        .add("framework.container-parents", ContainerScenarios::testContainerParents);
  }

  private static void testTtlContainer(TestContext context) throws Exception {
    context.useFastCleanupServer();
    CuratorFramework client = context.newClient();
    EventQueue<String> events = new EventQueue<>();
    client.create().forPath(context.root());
    client
        .watchers()
        .add()
        .withMode(AddWatchMode.PERSISTENT_RECURSIVE)
        .usingWatcher(WatchScenarios.recordingWatcher(events))
        .forPath(context.root());
    client.create().withMode(CreateMode.CONTAINER).forPath(context.path("c"));
    client.create().forPath(context.path("c/child"));
    client
        .create()
        .withTtl(400)
        .withMode(CreateMode.PERSISTENT_WITH_TTL)
        .forPath(context.path("t"), toBytes("x"));
    client
        .create()
        .withTtl(60_000)
        .withMode(CreateMode.PERSISTENT_WITH_TTL)
        .forPath(context.path("long"));
    String sequentialPath =
        client
            .create()
            .withTtl(400)
            .withMode(CreateMode.PERSISTENT_SEQUENTIAL_WITH_TTL)
            .forPath(context.path("s-"));
    Set<String> deletions = new HashSet<>();
    assertEquals("sequential path", context.path("s-0000000003"), sequentialPath);
    for (int i = 0; i < 2; i++)
      deletions.add(
          events.skipUntil("a TTL node to expire", event -> event.startsWith("NodeDeleted")));
    assertEquals(
        "deleted znodes",
        Set.of("NodeDeleted " + context.path("t"), "NodeDeleted " + sequentialPath),
        deletions);
    assertTrue(
        "a non-empty container is not deleted",
        client.checkExists().forPath(context.path("c")) != null);
    client.delete().forPath(context.path("c/child"));
    events.skipUntil(
        "the container to be deleted", event -> event.equals("NodeDeleted " + context.path("c")));
    assertEquals(
        "remaining children", List.of("long"), client.getChildren().forPath(context.root()));
  }

  /** Implicitly created parent containers are deleted after their last child is deleted. */
  private static void testContainerParents(TestContext context) throws Exception {
    context.useFastCleanupServer();
    CuratorFramework client = context.newClient();
    EventQueue<String> events = new EventQueue<>();
    client.create().creatingParentContainersIfNeeded().forPath(context.path("a/b/leaf"));
    client.createContainers(context.path("made"));
    assertEquals("children", 1, client.getChildren().forPath(context.path("a/b")).size());
    client
        .checkExists()
        .usingWatcher(WatchScenarios.recordingWatcher(events))
        .forPath(context.root());
    client.delete().forPath(context.path("a/b/leaf"));
    // A container that has never had a child is not deleted, so create and delete a child.
    client.create().forPath(context.path("made/child"));
    client.delete().forPath(context.path("made/child"));
    events.expect("NodeDeleted " + context.root());
  }
}
