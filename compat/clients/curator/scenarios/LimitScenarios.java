package scenarios;

import static harness.Assert.assertEquals;
import static harness.Assert.assertErrorCode;
import static harness.Assert.assertThrows;
import static harness.Assert.assertTrue;

import harness.EventQueue;
import harness.Registry;
import harness.TestContext;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.api.CuratorEvent;
import org.apache.curator.retry.RetryOneTime;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.KeeperException.Code;
import org.apache.zookeeper.client.ZKClientConfig;

/** Scenarios for znode limits: invalid paths, large data and many children. */
final class LimitScenarios {
  /**
   * The default maximum frame size. {@code SET_DATA_OVERHEAD} is the size of a setData request
   * excluding its path and data.
   */
  private static final int MAX_FRAME_BYTES = 0xfffff;

  private static final int SET_DATA_OVERHEAD = 20;
  private static final int CHILD_COUNT = 20_500;

  private LimitScenarios() {}

  static void register(Registry registry) {
    registry
        .add("znodes.bad-paths", LimitScenarios::testBadPaths)
        .add("znodes.big-data", LimitScenarios::testBigData)
        .add("znodes.many-children", LimitScenarios::testManyChildren);
  }

  private static void testBadPaths(TestContext context) throws Exception {
    CuratorFramework client = context.newClient();
    for (String path :
        List.of(
            "",
            "relative",
            context.path("a//b"),
            context.path("a/"),
            context.path("./a"),
            context.path("a/.."),
            context.path("nul\u0000"),
            context.path("😀")))
      assertThrows(
          "create " + path, IllegalArgumentException.class, () -> client.create().forPath(path));
    assertErrorCode("delete the root", Code.BADARGUMENTS, () -> client.delete().forPath("/"));
    assertErrorCode(
        "delete a system node", Code.BADARGUMENTS, () -> client.delete().forPath("/zookeeper"));
    assertErrorCode(
        "create under a nonexistent parent",
        Code.NONODE,
        () -> client.create().forPath(context.path("no/such/parent")));
    assertEquals(
        "non-ASCII path",
        context.path("Größe-大きさ"),
        client.create().creatingParentsIfNeeded().forPath(context.path("Größe-大きさ")));
    assertEquals(
        "non-ASCII child name", List.of("Größe-大きさ"), client.getChildren().forPath(context.root()));
  }

  private static void testBigData(TestContext context) throws Exception {
    ZKClientConfig config = new ZKClientConfig();
    config.setProperty("jute.maxbuffer", "4194304");
    // Retry only once: the server closes the connection on every oversized frame.
    CuratorFramework client =
        context.newClient(
            builder -> builder.zkClientConfig(config).retryPolicy(new RetryOneTime(50)));
    String path = context.root();
    client.create().forPath(path);
    int maxDataLength = MAX_FRAME_BYTES - SET_DATA_OVERHEAD - path.length();
    byte[] data = new byte[maxDataLength];
    for (int i = 0; i < maxDataLength; i++) data[i] = (byte) (i * 31 >> 3);
    assertEquals(
        "maximum data length", maxDataLength, client.setData().forPath(path, data).getDataLength());
    assertTrue("data round-trips unchanged", Arrays.equals(data, client.getData().forPath(path)));
    assertThrows(
        "one byte over the limit",
        KeeperException.ConnectionLossException.class,
        () -> client.setData().forPath(path, new byte[maxDataLength + 1]));
    assertEquals(
        "stored data length", maxDataLength, client.checkExists().forPath(path).getDataLength());
    client.setData().forPath(path, new byte[0]);
  }

  private static void testManyChildren(TestContext context) throws Exception {
    CuratorFramework client = context.newClient();
    client.create().forPath(context.root());
    EventQueue<CuratorEvent> responses = new EventQueue<>();
    for (int i = 0; i < CHILD_COUNT; i++)
      client
          .create()
          .inBackground((curator, event) -> responses.add(event))
          .forPath(context.path("child-" + i));
    for (int i = 0; i < CHILD_COUNT; i++)
      assertEquals("create", 0, responses.next("a create response").getResultCode());
    Set<String> names = new HashSet<>(client.getChildren().forPath(context.root()));
    assertEquals("names", CHILD_COUNT, names.size());
    assertTrue(
        "all children are listed",
        java.util.stream.IntStream.range(0, CHILD_COUNT)
            .allMatch(i -> names.contains("child-" + i)));
    assertEquals(
        "count", CHILD_COUNT, client.checkExists().forPath(context.root()).getNumChildren());
  }
}
