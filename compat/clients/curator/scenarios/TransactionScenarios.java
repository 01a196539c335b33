package scenarios;

import static harness.Assert.assertEquals;
import static harness.Assert.assertErrorCode;
import static harness.Assert.assertTrue;
import static harness.TestContext.toBytes;
import static harness.TestContext.toText;

import harness.EventQueue;
import harness.Registry;
import harness.TestContext;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.stream.Collectors;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.api.CuratorEvent;
import org.apache.curator.framework.api.transaction.CuratorOp;
import org.apache.curator.framework.api.transaction.CuratorTransactionResult;
import org.apache.curator.framework.api.transaction.OperationType;
import org.apache.curator.framework.api.transaction.TransactionOp;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.KeeperException.Code;
import org.apache.zookeeper.OpResult;
import org.apache.zookeeper.ZooDefs.Ids;
import org.apache.zookeeper.ZooDefs.Perms;
import org.apache.zookeeper.data.ACL;

/** Transaction scenarios: atomicity and per-operation results. */
final class TransactionScenarios {
  /** The result code of every operation after the one that failed. */
  private static final int NOT_ATTEMPTED = Code.RUNTIMEINCONSISTENCY.intValue();

  private TransactionScenarios() {}

  static void register(Registry registry) {
    registry
        .add("multi.success", TransactionScenarios::testSuccess)
        .add("multi.failures", TransactionScenarios::testFailures)
        .add("multi.background", TransactionScenarios::testBackground)
        .add("multi.in-transaction", TransactionScenarios::testInTransaction)
        .add("multi.large", TransactionScenarios::testLargeTransaction)
        .skip("multi.read", "Curator does not support read-only multi");
  }

  private static void testSuccess(TestContext context) throws Exception {
    CuratorFramework client = context.newClient();
    client.create().creatingParentsIfNeeded().forPath(context.path("old"), toBytes("1"));
    TransactionOp op = client.transactionOp();
    List<CuratorTransactionResult> results =
        client
            .transaction()
            .forOperations(
                op.check().withVersion(0).forPath(context.root()),
                op.create().forPath(context.path("a"), toBytes("a")),
                op.create().withMode(CreateMode.EPHEMERAL).forPath(context.path("a/b")),
                op.create().withMode(CreateMode.PERSISTENT_SEQUENTIAL).forPath(context.path("s-")),
                op.create().withMode(CreateMode.CONTAINER).forPath(context.path("c")),
                op.setData().withVersion(0).forPath(context.path("old"), toBytes("2")),
                op.setData().withVersion(1).forPath(context.path("old"), toBytes("3")),
                op.create().compressed().forPath(context.path("gz"), toBytes("x".repeat(10_000))),
                op.delete().withVersion(2).forPath(context.path("old")),
                op.create().forPath(context.path("old"), toBytes("again")));
    assertEquals(
        "errors",
        List.of(0, 0, 0, 0, 0, 0, 0, 0, 0, 0),
        results.stream().map(CuratorTransactionResult::getError).collect(Collectors.toList()));
    assertEquals(
        "types",
        "[CHECK, CREATE, CREATE, CREATE, CREATE, SET_DATA, SET_DATA, CREATE, DELETE, CREATE]",
        results.stream()
            .map(CuratorTransactionResult::getType)
            .collect(Collectors.toList())
            .toString());
    assertEquals("created", context.path("s-0000000002"), results.get(3).getResultPath());
    assertEquals("requested path", context.path("s-"), results.get(3).getForPath());
    assertEquals("version", 2, results.get(6).getResultStat().getVersion());
    assertEquals("data", "again", toText(client.getData().forPath(context.path("old"))));
    assertEquals(
        "decompressed length",
        10_000,
        client.getData().decompressed().forPath(context.path("gz")).length);
    long czxid = client.checkExists().forPath(context.path("a")).getCzxid();
    for (String name : List.of("a/b", "s-0000000002", "c", "gz", "old"))
      assertEquals(
          "czxid of " + name, czxid, client.checkExists().forPath(context.path(name)).getCzxid());
  }

  private static void testFailures(TestContext context) throws Exception {
    CuratorFramework client = context.newClient();
    client.create().creatingParentsIfNeeded().forPath(context.path("parent/child"));
    client
        .create()
        .withACL(List.of(new ACL(Perms.READ, Ids.ANYONE_ID_UNSAFE)))
        .forPath(context.path("locked"), toBytes("x"));
    client.create().withMode(CreateMode.EPHEMERAL).forPath(context.path("ephemeral"));
    TransactionOp op = client.transactionOp();
    expectFailure(context, client, Code.NONODE, op.delete().forPath(context.path("none")));
    expectFailure(
        context, client, Code.NONODE, op.setData().forPath(context.path("none"), toBytes("x")));
    expectFailure(context, client, Code.NONODE, op.check().forPath(context.path("none")));
    expectFailure(context, client, Code.NONODE, op.create().forPath(context.path("none/child")));
    expectFailure(
        context,
        client,
        Code.BADVERSION,
        op.setData().withVersion(3).forPath(context.path("parent"), toBytes("x")));
    expectFailure(
        context,
        client,
        Code.BADVERSION,
        op.check().withVersion(3).forPath(context.path("parent")));
    expectFailure(
        context,
        client,
        Code.BADVERSION,
        op.delete().withVersion(3).forPath(context.path("parent/child")));
    expectFailure(context, client, Code.NODEEXISTS, op.create().forPath(context.path("parent")));
    expectFailure(context, client, Code.NOTEMPTY, op.delete().forPath(context.path("parent")));
    expectFailure(
        context, client, Code.NOAUTH, op.setData().forPath(context.path("locked"), toBytes("y")));
    expectFailure(context, client, Code.NOAUTH, op.create().forPath(context.path("locked/child")));
    expectFailure(
        context,
        client,
        Code.NOCHILDRENFOREPHEMERALS,
        op.create().forPath(context.path("ephemeral/child")));
    // The second operation sees the effect of the first operation in the same transaction.
    expectFailure(context, client, Code.NODEEXISTS, op.create().forPath(context.path("made")));
  }

  /**
   * Runs {@code failing} as the second of three operations. Asserts that nothing is applied and
   * that the results identify the failed operation.
   */
  private static void expectFailure(
      TestContext context, CuratorFramework client, Code code, CuratorOp failingOp)
      throws Exception {
    TransactionOp op = client.transactionOp();
    CuratorOp firstOp = op.create().forPath(context.path("made"));
    CuratorOp thirdOp = op.setData().forPath(context.root(), toBytes("changed"));
    String description =
        code
            + " of "
            + failingOp.getTypeAndPath().getType()
            + " "
            + failingOp.getTypeAndPath().getForPath();
    KeeperException error =
        assertErrorCode(
            description,
            code,
            () -> client.transaction().forOperations(firstOp, failingOp, thirdOp));
    assertEquals(
        "results of " + description,
        List.of(0, code.intValue(), NOT_ATTEMPTED),
        getErrorCodes(error.getResults()));
    assertEquals(
        "znode created despite " + description,
        null,
        client.checkExists().forPath(context.path("made")));
    assertEquals(
        "root version after " + description,
        0,
        client.checkExists().forPath(context.root()).getVersion());
  }

  private static List<Integer> getErrorCodes(List<OpResult> results) {
    List<Integer> codes = new ArrayList<>();
    for (OpResult result : results)
      codes.add(result instanceof OpResult.ErrorResult failure ? failure.getErr() : 0);
    return codes;
  }

  private static void testBackground(TestContext context) throws Exception {
    CuratorFramework client = context.newClient();
    client.create().forPath(context.root());
    TransactionOp op = client.transactionOp();
    EventQueue<CuratorEvent> events = new EventQueue<>();
    client
        .transaction()
        .inBackground((curator, event) -> events.add(event), "tag")
        .forOperations(
            op.create().forPath(context.path("a")),
            op.setData().forPath(context.root(), toBytes("1")));
    CuratorEvent successEvent = events.next("the transaction result");
    assertEquals(
        "event",
        "TRANSACTION 0 tag 2",
        successEvent.getType()
            + " "
            + successEvent.getResultCode()
            + " "
            + successEvent.getContext()
            + " "
            + successEvent.getOpResults().size());
    assertEquals(
        "result",
        OperationType.SET_DATA + " 1",
        successEvent.getOpResults().get(1).getType()
            + " "
            + successEvent.getOpResults().get(1).getResultStat().getVersion());
    client
        .transaction()
        .inBackground((curator, event) -> events.add(event))
        .forOperations(op.delete().forPath(context.path("a")), op.create().forPath(context.root()));
    CuratorEvent failure = events.next("the second transaction result");
    assertEquals("code", Code.NODEEXISTS.intValue(), failure.getResultCode());
    assertTrue(
        "the transaction is rolled back", client.checkExists().forPath(context.path("a")) != null);
  }

  /** Uses the deprecated inTransaction() API. */
  @SuppressWarnings("deprecation")
  private static void testInTransaction(TestContext context) throws Exception {
    CuratorFramework client = context.newClient();
    client.create().forPath(context.root());
    Collection<CuratorTransactionResult> results =
        client
            .inTransaction()
            .create()
            .forPath(context.path("a"), toBytes("1"))
            .and()
            .setData()
            .withVersion(0)
            .forPath(context.path("a"), toBytes("2"))
            .and()
            .check()
            .withVersion(1)
            .forPath(context.path("a"))
            .and()
            .create()
            .withMode(CreateMode.EPHEMERAL_SEQUENTIAL)
            .forPath(context.path("a/s-"))
            .and()
            .commit();
    assertEquals(
        "results",
        List.of(context.path("a"), "null", "null", context.path("a/s-0000000000")),
        results.stream().map(r -> "" + r.getResultPath()).collect(Collectors.toList()));
    assertErrorCode(
        "second transaction",
        Code.BADVERSION,
        () ->
            client
                .inTransaction()
                .delete()
                .forPath(context.path("a/s-0000000000"))
                .and()
                .check()
                .withVersion(0)
                .forPath(context.path("a"))
                .and()
                .commit());
    assertEquals("data", "2", toText(client.getData().forPath(context.path("a"))));
    assertEquals("children", 1, client.getChildren().forPath(context.path("a")).size());
  }

  private static void testLargeTransaction(TestContext context) throws Exception {
    CuratorFramework client = context.newClient();
    client.create().forPath(context.root());
    List<CuratorOp> operations = new ArrayList<>();
    for (int i = 0; i < 2_000; i++)
      operations.add(
          client.transactionOp().create().forPath(context.path("n" + i), toBytes("data " + i)));
    assertEquals("results", 2_000, client.transaction().forOperations(operations).size());
    assertEquals("children", 2_000, client.getChildren().forPath(context.root()).size());
    operations.clear();
    for (int i = 0; i < 2_000; i++)
      operations.add(client.transactionOp().delete().forPath(context.path("n" + i)));
    client.transaction().forOperations(operations);
    assertEquals("cversion", 4_000, client.checkExists().forPath(context.root()).getCversion());
  }
}
