package scenarios;

import static harness.Assert.assertEquals;
import static harness.Assert.assertErrorCode;
import static harness.Assert.assertTrue;
import static harness.TestContext.createNode;
import static harness.TestContext.flushEvents;
import static harness.TestContext.getSortedChildren;
import static harness.TestContext.readData;
import static java.nio.charset.StandardCharsets.UTF_8;

import harness.RecordingWatcher;
import harness.TestContext;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.KeeperException.Code;
import org.apache.zookeeper.Op;
import org.apache.zookeeper.OpResult;
import org.apache.zookeeper.ZooDefs.Ids;
import org.apache.zookeeper.ZooKeeper;
import org.apache.zookeeper.data.Stat;

/** Tests atomic multi transactions. */
public final class MultiScenarios {
  private static final byte[] NEW_DATA = "new".getBytes(UTF_8);

  private MultiScenarios() {}

  static Op createOp(String path) {
    return Op.create(path, NEW_DATA, Ids.OPEN_ACL_UNSAFE, CreateMode.PERSISTENT);
  }

  public static void testSuccess(TestContext context) throws Exception {
    ZooKeeper client = context.newClientWithRoot();
    String root = context.root;
    RecordingWatcher events = RecordingWatcher.forNodeEvents();
    client.exists(root + "/a", events);
    client.getChildren(root, events);
    List<OpResult> results =
        client.multi(
            Arrays.asList(
                Op.check(root, 0),
                createOp(root + "/a"),
                Op.create(
                    root + "/a/n-",
                    NEW_DATA,
                    Ids.OPEN_ACL_UNSAFE,
                    CreateMode.PERSISTENT_SEQUENTIAL),
                Op.create(root + "/e", null, Ids.OPEN_ACL_UNSAFE, CreateMode.EPHEMERAL),
                Op.setData(root + "/a", "two".getBytes(UTF_8), 0),
                Op.setData(root + "/a", "three".getBytes(UTF_8), 1),
                Op.delete(root + "/e", 0),
                Op.check(root + "/a", 2)));
    assertEquals("[13, 1, 1, 1, 5, 5, 2, 13]", getResultTypes(results), "result types");
    assertEquals(
        root + "/a/n-0000000000",
        ((OpResult.CreateResult) results.get(2)).getPath(),
        "sequential name");
    Stat stat = ((OpResult.SetDataResult) results.get(5)).getStat();
    assertEquals("[2, 1]", Arrays.asList(stat.getVersion(), stat.getCversion()), "versions");
    assertEquals("three", readData(client, root + "/a"), "data");
    assertEquals("[a]", getSortedChildren(client, root), "children");
    Stat parentStat = client.exists(root, false);
    assertEquals(
        parentStat.getPzxid(),
        client.exists(root + "/a", false).getCzxid(),
        "czxid equals the transaction's zxid");
    assertEquals(stat.getMzxid(), parentStat.getPzxid(), "mzxid equals the transaction's zxid");
    // The root's children changed three times, but the watch fires only once.
    flushEvents(client);
    List<String> received = new ArrayList<>(Arrays.asList(events.next(), events.next()));
    Collections.sort(received);
    assertEquals(
        "[NodeChildrenChanged " + root + ", NodeCreated " + root + "/a]", received, "events");
    events.assertNoEvents();
    assertEquals("[]", client.multi(new ArrayList<>()), "results of an empty transaction");
  }

  static List<Integer> getResultTypes(List<OpResult> results) {
    List<Integer> types = new ArrayList<>();
    for (OpResult result : results) types.add(result.getType());
    return types;
  }

  public static void testFailures(TestContext context) throws Exception {
    ZooKeeper client = context.newClientWithRoot();
    String root = context.root;
    createNode(client, root + "/full");
    createNode(client, root + "/full/child");
    client.create(root + "/closed", null, Ids.READ_ACL_UNSAFE, CreateMode.PERSISTENT);
    createNode(client, root + "/e", "", CreateMode.EPHEMERAL);
    Stat statBefore = client.exists(root, false);
    assertMultiFails(
        client,
        Code.NONODE,
        "[0, -101, -2]",
        createOp(root + "/a"),
        Op.delete(root + "/none", -1),
        createOp(root + "/b"));
    assertMultiFails(
        client, Code.NONODE, "[-101, -2]", createOp(root + "/none/child"), createOp(root + "/b"));
    assertMultiFails(
        client,
        Code.BADVERSION,
        "[0, 0, -103]",
        createOp(root + "/a"),
        Op.setData(root + "/a", NEW_DATA, 0),
        Op.check(root + "/a", 0));
    assertMultiFails(client, Code.BADVERSION, "[-103]", Op.delete(root + "/full", 7));
    assertMultiFails(
        client,
        Code.BADVERSION,
        "[0, -103, -2, -2]",
        createOp(root + "/a"),
        Op.setData(root, NEW_DATA, 7),
        createOp(root + "/b"),
        createOp(root + "/c"));
    assertMultiFails(
        client, Code.NODEEXISTS, "[0, -110]", createOp(root + "/a"), createOp(root + "/a"));
    assertMultiFails(
        client, Code.NODEEXISTS, "[-110, -2]", createOp(root + "/full"), createOp(root + "/a"));
    assertMultiFails(
        client, Code.NOTEMPTY, "[0, -111]", createOp(root + "/a"), Op.delete(root + "/full", -1));
    assertMultiFails(
        client,
        Code.NOAUTH,
        "[0, -102, -2]",
        createOp(root + "/a"),
        Op.setData(root + "/closed", NEW_DATA, -1),
        createOp(root + "/b"));
    assertMultiFails(
        client, Code.NOAUTH, "[0, -102]", createOp(root + "/a"), createOp(root + "/closed/child"));
    assertMultiFails(
        client,
        Code.NOCHILDRENFOREPHEMERALS,
        "[0, -108]",
        createOp(root + "/a"),
        createOp(root + "/e/child"));
    assertMultiFails(
        client,
        Code.INVALIDACL,
        "[0, -114]",
        createOp(root + "/a"),
        Op.create(root + "/b", NEW_DATA, new ArrayList<>(), CreateMode.PERSISTENT));
    assertEquals(statBefore, client.exists(root, false), "root stat after the failed transactions");
    assertEquals("[closed, e, full]", getSortedChildren(client, root), "children");
    assertEquals(
        "[a]",
        replaceChildren(client, root),
        "children after reusing a path from a failed transaction");
  }

  private static List<String> replaceChildren(ZooKeeper client, String root) throws Exception {
    client.multi(
        Arrays.asList(
            Op.delete(root + "/full/child", -1),
            Op.delete(root + "/full", -1),
            Op.delete(root + "/closed", -1),
            Op.delete(root + "/e", -1),
            createOp(root + "/a")));
    return getSortedChildren(client, root);
  }

  private static void assertMultiFails(ZooKeeper client, Code code, String expectedCodes, Op... ops)
      throws Exception {
    KeeperException error = assertErrorCode(code, () -> client.multi(Arrays.asList(ops)));
    List<Integer> actualCodes = new ArrayList<>();
    for (OpResult result : error.getResults())
      actualCodes.add(((OpResult.ErrorResult) result).getErr());
    assertEquals(expectedCodes, actualCodes, code + ": per-operation error codes");
  }

  /** Tests the Transaction builder and the asynchronous multi API. */
  public static void testBuilder(TestContext context) throws Exception {
    ZooKeeper client = context.newClientWithRoot();
    String root = context.root;
    List<OpResult> results =
        client
            .transaction()
            .create(root + "/t", NEW_DATA, Ids.OPEN_ACL_UNSAFE, CreateMode.PERSISTENT)
            .setData(root + "/t", NEW_DATA, 0)
            .check(root + "/t", 1)
            .commit();
    assertEquals("[1, 5, 13]", getResultTypes(results), "result types");
    CompletableFuture<String> successResult = new CompletableFuture<>();
    client
        .transaction()
        .delete(root + "/t", 1)
        .create(root + "/u", NEW_DATA, Ids.OPEN_ACL_UNSAFE, CreateMode.PERSISTENT)
        .commit(
            (code, path, ctx, opResults) ->
                successResult.complete(
                    code + " " + path + " " + ctx + " " + getResultTypes(opResults)),
            "context");
    assertEquals(
        "0 null context [2, 1]", TestContext.getResult(successResult), "callback arguments");
    CompletableFuture<String> failureResult = new CompletableFuture<>();
    client.multi(
        Arrays.asList(Op.check(root + "/u", 0), Op.delete(root + "/none", -1)),
        (code, path, ctx, opResults) ->
            failureResult.complete(code + " " + getResultTypes(opResults)),
        null);
    assertEquals(
        "-101 [-1, -1]",
        TestContext.getResult(failureResult),
        "callback arguments of a failed transaction");
    assertEquals("[u]", getSortedChildren(client, root), "children");
  }

  /** A concurrent reader sees either all or none of a transaction with hundreds of operations. */
  public static void testLargeTransaction(TestContext context) throws Exception {
    ZooKeeper client = context.newClientWithRoot();
    ZooKeeper reader = context.newClient();
    String root = context.root;
    CompletableFuture<Integer> readerTask =
        context.submit(
            () -> {
              int readCount = 0;
              for (int transactionsSeen = 0; transactionsSeen < 10; readCount++) {
                int size = reader.getChildren(root, false).size();
                assertTrue(size % 500 == 0, "observed a partial transaction: " + size);
                transactionsSeen = Math.max(transactionsSeen, size / 500);
              }
              return readCount;
            });
    for (int round = 0; round < 10; round++) {
      List<Op> ops = new ArrayList<>();
      for (int index = 0; index < 500; index++) ops.add(createOp(root + "/" + round + "-" + index));
      assertEquals(500, client.multi(ops).size(), "results");
    }
    assertTrue(TestContext.getResult(readerTask) > 0, "the reader performed no reads");
    List<Op> ops = new ArrayList<>();
    for (String name : getSortedChildren(client, root)) ops.add(Op.delete(root + "/" + name, 0));
    assertEquals(5000, client.multi(ops).size(), "deletes");
    assertEquals(10_000, client.exists(root, false).getCversion(), "cversion");
  }
}
