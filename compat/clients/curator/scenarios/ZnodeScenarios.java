package scenarios;

import static harness.Assert.assertEquals;
import static harness.Assert.assertErrorCode;
import static harness.Assert.assertTrue;
import static harness.TestContext.toBytes;
import static harness.TestContext.toText;

import harness.Registry;
import harness.TestContext;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import org.apache.curator.framework.CuratorFramework;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException.Code;
import org.apache.zookeeper.data.Stat;

/** Scenarios for creating, reading, updating and deleting znodes. */
final class ZnodeScenarios {
  private ZnodeScenarios() {}

  static void register(Registry registry) {
    registry
        .add("znodes.crud", ZnodeScenarios::testCrud)
        .add("znodes.create-modes", ZnodeScenarios::testCreateModes)
        .add("znodes.create-or-set", ZnodeScenarios::testCreateOrSet)
        .add("znodes.delete-children", ZnodeScenarios::testDeleteChildren)
        .add("znodes.compressed", ZnodeScenarios::testCompressed)
        .add("znodes.sequence", ZnodeScenarios::testSequence)
        .add("znodes.stat", ZnodeScenarios::testStat)
        .add("znodes.zxid-of-refusals", ZnodeScenarios::testRejectedWritesConsumeZxids);
  }

  private static void testCrud(TestContext context) throws Exception {
    CuratorFramework client = context.newClient();
    String path = context.path("a/b/c");
    assertErrorCode("create without parents", Code.NONODE, () -> client.create().forPath(path));
    assertEquals(
        "path", path, client.create().creatingParentsIfNeeded().forPath(path, toBytes("one")));
    assertErrorCode("duplicate create", Code.NODEEXISTS, () -> client.create().forPath(path));
    assertEquals("data", "one", toText(client.getData().forPath(path)));
    assertEquals(
        "version", 1, client.setData().withVersion(0).forPath(path, toBytes("two")).getVersion());
    assertErrorCode(
        "stale version",
        Code.BADVERSION,
        () -> client.setData().withVersion(0).forPath(path, toBytes("no")));
    assertErrorCode(
        "delete with a stale version",
        Code.BADVERSION,
        () -> client.delete().withVersion(0).forPath(path));
    assertEquals("children", List.of("c"), client.getChildren().forPath(context.path("a/b")));
    assertErrorCode(
        "delete a parent", Code.NOTEMPTY, () -> client.delete().forPath(context.path("a")));
    client.delete().withVersion(1).forPath(path);
    assertEquals("exists", null, client.checkExists().forPath(path));
    assertErrorCode("read a deleted znode", Code.NONODE, () -> client.getData().forPath(path));
    assertErrorCode(
        "update a deleted znode", Code.NONODE, () -> client.setData().forPath(path, toBytes("x")));
    assertErrorCode("delete a deleted znode", Code.NONODE, () -> client.delete().forPath(path));
    assertErrorCode(
        "list children of a deleted znode", Code.NONODE, () -> client.getChildren().forPath(path));
    client.delete().quietly().forPath(path);
    client.create().forPath(path, new byte[0]);
    assertEquals("empty data", 0, client.getData().forPath(path).length);
  }

  private static void testCreateModes(TestContext context) throws Exception {
    CuratorFramework client = context.newClient();
    CuratorFramework owner = context.newClient();
    client.create().forPath(context.root());
    long sessionId = owner.getZookeeperClient().getZooKeeper().getSessionId();
    for (CreateMode mode :
        List.of(
            CreateMode.PERSISTENT,
            CreateMode.EPHEMERAL,
            CreateMode.PERSISTENT_SEQUENTIAL,
            CreateMode.EPHEMERAL_SEQUENTIAL)) {
      String requestedPath = context.path(mode.name() + "-");
      String createdPath =
          owner.create().withMode(mode).forPath(requestedPath, toBytes(mode.name()));
      assertTrue(
          "sequence suffix of " + createdPath,
          createdPath.matches(requestedPath + (mode.isSequential() ? "\\d{10}" : "")));
      assertEquals(
          "data of " + createdPath, mode.name(), toText(client.getData().forPath(createdPath)));
      assertEquals(
          "owner of " + createdPath,
          mode.isEphemeral() ? sessionId : 0L,
          client.checkExists().forPath(createdPath).getEphemeralOwner());
      if (mode.isEphemeral())
        assertErrorCode(
            "child of an ephemeral",
            Code.NOCHILDRENFOREPHEMERALS,
            () -> owner.create().forPath(createdPath + "/child"));
    }
    owner.close();
    Set<String> remaining = new TreeSet<>(client.getChildren().forPath(context.root()));
    assertEquals(
        "children after the session closes",
        new TreeSet<>(Set.of("PERSISTENT-", "PERSISTENT_SEQUENTIAL-0000000002")),
        remaining);
  }

  private static void testCreateOrSet(TestContext context) throws Exception {
    CuratorFramework client = context.newClient();
    Stat stat = new Stat();
    client
        .create()
        .orSetData()
        .creatingParentsIfNeeded()
        .forPath(context.path("x"), toBytes("one"));
    client.create().orSetData().storingStatIn(stat).forPath(context.path("x"), toBytes("two"));
    assertEquals("data", "two", toText(client.getData().forPath(context.path("x"))));
    client.create().idempotent().forPath(context.path("y"), toBytes("one"));
    client.create().idempotent().forPath(context.path("y"), toBytes("one"));
    assertErrorCode(
        "idempotent create with different data",
        Code.NODEEXISTS,
        () -> client.create().idempotent().forPath(context.path("y"), toBytes("two")));
    client.setData().idempotent().withVersion(0).forPath(context.path("y"), toBytes("two"));
    client.setData().idempotent().withVersion(0).forPath(context.path("y"), toBytes("two"));
    assertErrorCode(
        "idempotent setData with different data",
        Code.BADVERSION,
        () ->
            client
                .setData()
                .idempotent()
                .withVersion(0)
                .forPath(context.path("y"), toBytes("three")));
    client.delete().idempotent().withVersion(1).forPath(context.path("y"));
    client.delete().idempotent().withVersion(1).forPath(context.path("y"));
  }

  private static void testDeleteChildren(TestContext context) throws Exception {
    CuratorFramework client = context.newClient();
    for (int i = 0; i < 40; i++)
      client
          .create()
          .creatingParentsIfNeeded()
          .forPath(context.path("top/" + i % 4 + "/" + i % 8 + "/" + i), toBytes("x"));
    client.delete().guaranteed().deletingChildrenIfNeeded().forPath(context.path("top"));
    assertEquals("remaining children", List.of(), client.getChildren().forPath(context.root()));
  }

  private static void testCompressed(TestContext context) throws Exception {
    CuratorFramework client = context.newClient();
    String data = "a long text ".repeat(10_000);
    client
        .create()
        .compressed()
        .creatingParentsIfNeeded()
        .forPath(context.path("gz"), toBytes(data));
    assertTrue(
        "data is stored compressed",
        client.checkExists().forPath(context.path("gz")).getDataLength() < 5_000);
    assertEquals("data", data, toText(client.getData().decompressed().forPath(context.path("gz"))));
  }

  private static void testSequence(TestContext context) throws Exception {
    CuratorFramework client = context.newClient();
    client.create().forPath(context.root());
    String prefix = context.path("s-");
    for (int i = 0; i < 3; i++)
      assertEquals(
          "path",
          prefix + "000000000" + i,
          client.create().withMode(CreateMode.PERSISTENT_SEQUENTIAL).forPath(prefix));
    client.delete().forPath(prefix + "0000000002");
    client.create().forPath(context.path("plain"));
    // The sequence number counts all children ever created, so it is never reused.
    assertEquals(
        "after a delete and a create",
        context.path("0000000004"),
        client.create().withMode(CreateMode.EPHEMERAL_SEQUENTIAL).forPath(context.path("")));
  }

  private static void testStat(TestContext context) throws Exception {
    CuratorFramework client = context.newClient();
    client.create().forPath(context.root());
    Stat createdStat = new Stat();
    long startMs = System.currentTimeMillis();
    client.create().storingStatIn(createdStat).forPath(context.path("n"), toBytes("12345"));
    assertEquals("length", 5, createdStat.getDataLength());
    assertTrue(
        "czxid, mzxid and pzxid are equal",
        createdStat.getCzxid() == createdStat.getMzxid()
            && createdStat.getCzxid() == createdStat.getPzxid());
    assertTrue(
        "ctime and mtime are current",
        Math.abs(createdStat.getCtime() - startMs) < 60_000
            && createdStat.getCtime() == createdStat.getMtime());
    Stat updatedStat = client.setData().forPath(context.path("n"), toBytes("1"));
    assertTrue(
        "setData advances only mzxid",
        updatedStat.getMzxid() > createdStat.getMzxid()
            && updatedStat.getCzxid() == createdStat.getCzxid()
            && updatedStat.getPzxid() == createdStat.getPzxid());
    client.create().forPath(context.path("n/child"));
    client.create().forPath(context.path("n/child2"));
    long pzxid = client.checkExists().forPath(context.path("n")).getPzxid();
    client.delete().forPath(context.path("n/child"));
    Stat finalStat = new Stat();
    client.getData().storingStatIn(finalStat).forPath(context.path("n"));
    assertEquals(
        "version, cversion, aversion, children",
        "1 3 0 1",
        finalStat.getVersion()
            + " "
            + finalStat.getCversion()
            + " "
            + finalStat.getAversion()
            + " "
            + finalStat.getNumChildren());
    assertTrue(
        "child changes advance pzxid",
        pzxid > updatedStat.getMzxid()
            && finalStat.getPzxid() > pzxid
            && finalStat.getMzxid() == updatedStat.getMzxid());
    assertEquals(
        "aversion",
        1,
        client
            .setACL()
            .withACL(org.apache.zookeeper.ZooDefs.Ids.OPEN_ACL_UNSAFE)
            .forPath(context.path("n"))
            .getAversion());
    Stat childrenStat = new Stat();
    client.getChildren().storingStatIn(childrenStat).forPath(context.path("n"));
    assertEquals(
        "stat from getChildren", client.checkExists().forPath(context.path("n")), childrenStat);
  }

  /** A rejected write also consumes a zxid. Uses a dedicated server to exclude other writers. */
  private static void testRejectedWritesConsumeZxids(TestContext context) throws Exception {
    context.startDedicatedServer("");
    CuratorFramework client = context.newClient();
    client.create().forPath(context.root());
    long czxid = client.checkExists().forPath(context.root()).getCzxid();
    assertErrorCode(
        "duplicate create", Code.NODEEXISTS, () -> client.create().forPath(context.root()));
    assertErrorCode("delete", Code.NONODE, () -> client.delete().forPath(context.path("none")));
    assertEquals(
        "the next zxid",
        czxid + 3,
        client.setData().forPath(context.root(), toBytes("1")).getMzxid());
  }
}
