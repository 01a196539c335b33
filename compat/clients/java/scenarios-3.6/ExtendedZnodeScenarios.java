package scenarios;

import static harness.Assert.assertEquals;
import static harness.Assert.assertErrorCode;
import static harness.Assert.assertTrue;
import static harness.TestContext.createNode;
import static harness.TestContext.getSortedChildren;
import static harness.TestContext.readData;
import static java.nio.charset.StandardCharsets.UTF_8;

import harness.RecordingWatcher;
import harness.Server;
import harness.TestContext;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException.Code;
import org.apache.zookeeper.Op;
import org.apache.zookeeper.OpResult;
import org.apache.zookeeper.ZKUtil;
import org.apache.zookeeper.ZooDefs.Ids;
import org.apache.zookeeper.ZooDefs.Perms;
import org.apache.zookeeper.ZooKeeper;
import org.apache.zookeeper.data.ACL;
import org.apache.zookeeper.data.Stat;

/** Tests the znode types and APIs added in clients 3.5 and 3.6. */
public final class ExtendedZnodeScenarios {
  private ExtendedZnodeScenarios() {}

  public static void testTtlAndContainers(TestContext context) throws Exception {
    Server server =
        context.startDedicatedServer(
            "extendedTypesEnabled=true\n",
            "-Dzookeeper.extendedTypesEnabled=true -Dznode.container.checkIntervalMs=200",
            false);
    ZooKeeper client = context.newClientWithRoot(server);
    String containerPath =
        createNode(client, context.root + "/container", "", CreateMode.CONTAINER);
    String unusedContainerPath =
        createNode(client, context.root + "/unused", "", CreateMode.CONTAINER);
    String persistentPath = createNode(client, context.root + "/plain");
    for (String parent : Arrays.asList(containerPath, persistentPath))
      client.delete(createNode(client, parent + "/child"), -1);
    awaitDeletion(client, containerPath);

    Stat stat = new Stat();
    byte[] data = "x".getBytes(UTF_8);
    String ttlPath =
        client.create(
            context.root + "/passing",
            data,
            Ids.OPEN_ACL_UNSAFE,
            CreateMode.PERSISTENT_WITH_TTL,
            stat,
            500);
    String sequentialPath =
        client.create(
            context.root + "/n-",
            data,
            Ids.OPEN_ACL_UNSAFE,
            CreateMode.PERSISTENT_SEQUENTIAL_WITH_TTL,
            stat,
            1000);
    String ttlParentPath =
        client.create(
            context.root + "/kept",
            data,
            Ids.OPEN_ACL_UNSAFE,
            CreateMode.PERSISTENT_WITH_TTL,
            stat,
            1500);
    createNode(client, ttlParentPath + "/child");
    assertEquals(context.root + "/n-0000000004", sequentialPath, "name");
    awaitDeletion(client, ttlPath);
    awaitDeletion(client, sequentialPath);
    assertEquals(
        "[kept, plain, unused]", getSortedChildren(client, context.root), "remaining children");
    client.delete(ttlParentPath + "/child", -1);
    awaitDeletion(client, ttlParentPath);
    assertTrue(
        client.exists(unusedContainerPath, false) != null,
        "a container that never had a child was deleted");
    verifyWritesRefreshTtl(context, client);
  }

  /** A continuously updated znode outlives an idle znode with twice its TTL. */
  private static void verifyWritesRefreshTtl(TestContext context, ZooKeeper client)
      throws Exception {
    String idlePath =
        client.create(
            context.root + "/quiet",
            null,
            Ids.OPEN_ACL_UNSAFE,
            CreateMode.PERSISTENT_WITH_TTL,
            null,
            3000);
    String busyPath =
        client.create(
            context.root + "/busy",
            null,
            Ids.OPEN_ACL_UNSAFE,
            CreateMode.PERSISTENT_WITH_TTL,
            null,
            1500);
    while (client.exists(idlePath, false) != null) client.setData(busyPath, null, -1);
    awaitDeletion(client, busyPath);
  }

  private static void awaitDeletion(ZooKeeper client, String path) throws Exception {
    RecordingWatcher events = RecordingWatcher.forNodeEvents();
    if (client.exists(path, events) != null) events.expect("NodeDeleted " + path);
  }

  /** The server rejects TTL znodes unless they are enabled. */
  public static void testTtlDisabled(TestContext context) throws Exception {
    ZooKeeper client = context.newClientWithRoot();
    assertErrorCode(
        Code.UNIMPLEMENTED,
        () ->
            client.create(
                context.root + "/t",
                null,
                Ids.OPEN_ACL_UNSAFE,
                CreateMode.PERSISTENT_WITH_TTL,
                null,
                1000));
    assertEquals("[]", getSortedChildren(client, context.root), "children");
  }

  /** Tests the create variant that returns the new znode's stat. */
  public static void testCreateWithStat(TestContext context) throws Exception {
    ZooKeeper client = context.newClientWithRoot();
    for (CreateMode mode :
        Arrays.asList(
            CreateMode.PERSISTENT, CreateMode.EPHEMERAL_SEQUENTIAL, CreateMode.CONTAINER)) {
      Stat stat = new Stat();
      String path =
          client.create(
              context.root + "/" + mode + "-",
              "abc".getBytes(UTF_8),
              Ids.OPEN_ACL_UNSAFE,
              mode,
              stat);
      assertEquals(client.exists(path, false), stat, mode + ": stat");
      CompletableFuture<String> callbackResult = new CompletableFuture<>();
      client.create(
          path + "x",
          null,
          Ids.OPEN_ACL_UNSAFE,
          mode,
          (code, requestedPath, ctx, name, createdStat) ->
              callbackResult.complete(name + " " + createdStat),
          null);
      String[] fields = TestContext.getResult(callbackResult).split(" ", 2);
      assertEquals(
          client.exists(fields[0], false), fields[1], mode + ": stat passed to the callback");
    }
    List<OpResult> results =
        client.multi(
            Arrays.asList(
                Op.create(context.root + "/m", null, Ids.OPEN_ACL_UNSAFE, CreateMode.CONTAINER)));
    OpResult.CreateResult result = (OpResult.CreateResult) results.get(0);
    assertEquals(
        context.root + "/m", result.getPath(), "path of a container created in a transaction");
    if (result.getStat() != null)
      assertEquals(
          client.exists(context.root + "/m", false), result.getStat(), "stat of the container");
  }

  public static void testChildCountsAndEphemerals(TestContext context) throws Exception {
    ZooKeeper client = context.newClientWithRoot();
    ZooKeeper otherClient = context.newClient();
    for (String name : Arrays.asList("/a", "/a/b", "/a/b/c", "/ab", "/a/d"))
      createNode(client, context.root + name);
    for (String name : Arrays.asList("/a/e1", "/a/e2", "/ab/e3"))
      createNode(client, context.root + name, "", CreateMode.EPHEMERAL);
    createNode(otherClient, context.root + "/a/theirs", "", CreateMode.EPHEMERAL);
    assertEquals(9, client.getAllChildrenNumber(context.root), "descendants of the root");
    assertEquals(6, client.getAllChildrenNumber(context.root + "/a"), "descendants of /a");
    assertEquals(0, client.getAllChildrenNumber(context.root + "/a/d"), "descendants of a leaf");
    assertErrorCode(Code.NONODE, () -> client.getAllChildrenNumber(context.root + "/none"));
    List<String> ephemerals = new ArrayList<>(client.getEphemerals());
    Collections.sort(ephemerals);
    assertEquals(
        Arrays.asList(context.root + "/a/e1", context.root + "/a/e2", context.root + "/ab/e3"),
        ephemerals,
        "session's ephemeral nodes");
    assertEquals(
        3, client.getEphemerals(context.root + "/a").size(), "ephemeral nodes with prefix /a");
    assertEquals(
        0,
        client.getEphemerals(context.root + "/b").size(),
        "ephemeral nodes with an unmatched prefix");
    CompletableFuture<String> callbackResult = new CompletableFuture<>();
    otherClient.getEphemerals(
        (code, ctx, paths) -> callbackResult.complete(code + " " + paths), null);
    assertEquals(
        "0 [" + context.root + "/a/theirs]",
        TestContext.getResult(callbackResult),
        "callback arguments");
    ZKUtil.deleteRecursive(client, context.root + "/a", 100);
    assertEquals(
        "[ab]", getSortedChildren(client, context.root), "children after a recursive delete");
  }

  /** A read-only multi performs several reads atomically. */
  public static void testMultiRead(TestContext context) throws Exception {
    ZooKeeper client = context.newClientWithRoot();
    String path = createNode(client, context.root + "/a", "one", CreateMode.PERSISTENT);
    createNode(client, path + "/child");
    String writeOnlyPath =
        client.create(
            context.root + "/closed",
            null,
            Collections.singletonList(new ACL(Perms.WRITE, Ids.ANYONE_ID_UNSAFE)),
            CreateMode.PERSISTENT);
    List<OpResult> results =
        client.multi(
            Arrays.asList(
                Op.getData(path),
                Op.getChildren(path),
                Op.getData(path + "/none"),
                Op.getChildren(writeOnlyPath),
                Op.getChildren(context.root)));
    assertEquals("[4, 8, -1, -1, 8]", MultiScenarios.getResultTypes(results), "result types");
    OpResult.GetDataResult data = (OpResult.GetDataResult) results.get(0);
    assertEquals("one", new String(data.getData(), UTF_8), "data");
    assertEquals(client.exists(path, false), data.getStat(), "stat");
    assertEquals(
        "[child]", ((OpResult.GetChildrenResult) results.get(1)).getChildren(), "children");
    assertEquals(
        Code.NONODE.intValue(),
        ((OpResult.ErrorResult) results.get(2)).getErr(),
        "error for a nonexistent znode");
    assertEquals(
        Code.NOAUTH.intValue(),
        ((OpResult.ErrorResult) results.get(3)).getErr(),
        "error without READ permission");
    CompletableFuture<String> callbackResult = new CompletableFuture<>();
    client.multi(
        Arrays.asList(Op.getData(path), Op.getData(path)),
        (code, replyPath, ctx, opResults) ->
            callbackResult.complete(code + " " + MultiScenarios.getResultTypes(opResults)),
        null);
    assertEquals("0 [4, 4]", TestContext.getResult(callbackResult), "callback arguments");
    try {
      client.multi(Arrays.asList(Op.getData(path), MultiScenarios.createOp(context.root + "/new")));
      assertTrue(false, "a multi that mixes reads and writes was accepted");
    } catch (IllegalArgumentException expected) {
      assertEquals("[a, closed]", getSortedChildren(client, context.root), "children");
    }
    verifyAtomicReads(context, client);
  }

  /**
   * A read-only multi always sees matching values in two znodes that are updated in one
   * transaction.
   */
  private static void verifyAtomicReads(TestContext context, ZooKeeper client) throws Exception {
    ZooKeeper writer = context.newClient();
    String leftPath = createNode(client, context.root + "/left");
    String rightPath = createNode(client, context.root + "/right");
    CompletableFuture<String> writerTask =
        context.submit(
            () -> {
              for (int round = 0; round < 200; round++) {
                byte[] data = String.valueOf(round).getBytes(UTF_8);
                writer.multi(
                    Arrays.asList(Op.setData(leftPath, data, -1), Op.setData(rightPath, data, -1)));
              }
              return "done";
            });
    while (!writerTask.isDone()) {
      List<OpResult> results =
          client.multi(Arrays.asList(Op.getData(leftPath), Op.getData(rightPath)));
      String leftData = new String(((OpResult.GetDataResult) results.get(0)).getData(), UTF_8);
      assertEquals(
          leftData,
          new String(((OpResult.GetDataResult) results.get(1)).getData(), UTF_8),
          "data of both znodes");
    }
    TestContext.getResult(writerTask);
    assertEquals("199", readData(client, leftPath), "final data");
  }
}
