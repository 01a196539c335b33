package scenarios;

import static harness.Assert.assertEquals;
import static harness.Assert.assertThrows;
import static harness.Assert.assertTrue;
import static harness.TestContext.toBytes;
import static harness.TestContext.toText;

import harness.Assert;
import harness.Registry;
import harness.TestContext;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.schema.Schema;
import org.apache.curator.framework.schema.SchemaSet;
import org.apache.curator.framework.schema.SchemaViolation;
import org.apache.curator.x.async.AsyncCuratorFramework;
import org.apache.curator.x.async.AsyncStage;
import org.apache.curator.x.async.api.CreateOption;
import org.apache.curator.x.async.modeled.JacksonModelSerializer;
import org.apache.curator.x.async.modeled.ModelSpec;
import org.apache.curator.x.async.modeled.ModeledFramework;
import org.apache.curator.x.async.modeled.ZPath;
import org.apache.curator.x.async.modeled.versioned.Versioned;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.WatchedEvent;
import org.apache.zookeeper.Watcher.Event.EventType;

/**
 * Scenarios for Curator's newer APIs: the CompletionStage-based async DSL, typed models and
 * schemas.
 */
final class AsyncScenarios {
  private AsyncScenarios() {}

  static void register(Registry registry) {
    registry
        .add("async.operations", AsyncScenarios::testOperations)
        .add("async.watches", AsyncScenarios::testWatches)
        .add("async.transaction", AsyncScenarios::testTransaction)
        .add("async.modeled", AsyncScenarios::testModeled)
        .add("framework.schema", AsyncScenarios::testSchema);
  }

  private static <T> T await(CompletionStage<T> stage) throws Exception {
    return stage.toCompletableFuture().get(Assert.TIMEOUT_SECONDS, TimeUnit.SECONDS);
  }

  private static void assertFailsWith(
      String description, Class<? extends KeeperException> type, CompletionStage<?> stage)
      throws Exception {
    try {
      await(stage);
    } catch (ExecutionException error) {
      assertTrue(description + ": " + error.getCause(), type.isInstance(error.getCause()));
      return;
    }
    throw new Assert.AssertionFailure(description + ": no error, expected " + type.getSimpleName());
  }

  private static void testOperations(TestContext context) throws Exception {
    AsyncCuratorFramework client = AsyncCuratorFramework.wrap(context.newClient());
    String path = context.path("n");
    assertEquals(
        "path",
        path,
        await(
            client
                .create()
                .withOptions(java.util.Set.of(CreateOption.createParentsIfNeeded))
                .forPath(path, toBytes("1"))));
    CompletionStage<Integer> chain =
        client
            .getData()
            .forPath(path)
            .thenCompose(data -> client.setData().forPath(path, toBytes(toText(data) + "2")))
            .thenApply(stat -> stat.getVersion());
    assertEquals("version", 1, await(chain));
    assertEquals("data", "12", toText(await(client.getData().forPath(path))));
    List<CompletionStage<String>> stages = new ArrayList<>();
    for (int i = 0; i < 200; i++)
      stages.add(client.create().withMode(CreateMode.EPHEMERAL_SEQUENTIAL).forPath(path + "/s-"));
    for (int i = 0; i < 200; i++)
      assertEquals("path", String.format("%s/s-%010d", path, i), await(stages.get(i)));
    assertEquals("exists", null, await(client.checkExists().forPath(context.path("none"))));
    assertFailsWith(
        "duplicate create",
        KeeperException.NodeExistsException.class,
        client.create().forPath(path));
    assertFailsWith(
        "delete", KeeperException.NotEmptyException.class, client.delete().forPath(path));
    assertFailsWith(
        "version",
        KeeperException.BadVersionException.class,
        client.setData().withVersion(9).forPath(path, toBytes("x")));
  }

  private static void testWatches(TestContext context) throws Exception {
    AsyncCuratorFramework client = AsyncCuratorFramework.wrap(context.newClient());
    CuratorFramework otherClient = context.newClient();
    otherClient.create().forPath(context.root(), toBytes("1"));
    AsyncStage<byte[]> readStage = client.watched().getData().forPath(context.root());
    AsyncStage<org.apache.zookeeper.data.Stat> existsStage =
        client.watched().checkExists().forPath(context.path("n"));
    assertEquals("data", "1", toText(await(readStage)));
    assertEquals("stat of a nonexistent znode", null, await(existsStage));
    otherClient.setData().forPath(context.root(), toBytes("2"));
    otherClient.create().forPath(context.path("n"));
    WatchedEvent event = await(readStage.event());
    assertEquals(
        "event", EventType.NodeDataChanged + context.root(), event.getType() + event.getPath());
    assertEquals("second event", EventType.NodeCreated, await(existsStage.event()).getType());
  }

  private static void testTransaction(TestContext context) throws Exception {
    AsyncCuratorFramework client = AsyncCuratorFramework.wrap(context.newClient());
    await(client.create().forPath(context.root()));
    assertEquals(
        "results",
        2,
        await(
                client
                    .transaction()
                    .forOperations(
                        List.of(
                            client.transactionOp().create().forPath(context.path("a")),
                            client
                                .transactionOp()
                                .setData()
                                .forPath(context.path("a"), toBytes("x")))))
            .size());
    assertFailsWith(
        "second transaction",
        KeeperException.NoNodeException.class,
        client
            .transaction()
            .forOperations(
                List.of(
                    client.transactionOp().delete().forPath(context.path("a")),
                    client.transactionOp().check().forPath(context.path("none")))));
    assertEquals("data", "x", toText(await(client.getData().forPath(context.path("a")))));
  }

  private static void testModeled(TestContext context) throws Exception {
    AsyncCuratorFramework client = AsyncCuratorFramework.wrap(context.newClient());
    ModelSpec<String> spec =
        ModelSpec.builder(ZPath.parse(context.root()), JacksonModelSerializer.build(String.class))
            .build();
    ModeledFramework<String> models = ModeledFramework.wrap(client, spec);
    await(models.set("one"));
    assertEquals("model", "one", await(models.read()));
    assertEquals("bytes", "\"one\"", toText(await(client.getData().forPath(context.root()))));
    Versioned<String> staleModel = await(models.versioned().read());
    await(models.set("two"));
    assertFailsWith(
        "update with a stale version",
        KeeperException.BadVersionException.class,
        models.versioned().update(Versioned.from("three", staleModel.version())));
    for (String name : List.of("a", "b")) await(models.child(name).set("child " + name));
    assertEquals("children", 2, await(models.children()).size());
    assertEquals("child model", "child b", await(models.child("b").read()));
  }

  /** Operations that violate a schema are rejected before they reach the server. */
  private static void testSchema(TestContext context) throws Exception {
    Schema schema =
        Schema.builder(context.root())
            .name("root")
            .ephemeral(Schema.Allowance.CANNOT)
            .canBeDeleted(false)
            .dataValidator((violatedSchema, path, data, acl) -> data.length > 0)
            .build();
    CuratorFramework client =
        context.newClient(builder -> builder.schemaSet(new SchemaSet(List.of(schema), false)));
    assertThrows(
        "empty data",
        SchemaViolation.class,
        () -> client.create().forPath(context.root(), new byte[0]));
    assertThrows(
        "ephemeral",
        SchemaViolation.class,
        () -> client.create().withMode(CreateMode.EPHEMERAL).forPath(context.root(), toBytes("x")));
    client.create().forPath(context.root(), toBytes("x"));
    assertThrows("delete", SchemaViolation.class, () -> client.delete().forPath(context.root()));
    assertEquals("data", "x", toText(client.getData().forPath(context.root())));
  }
}
