package scenarios;

import static harness.Assert.assertEquals;
import static harness.Assert.assertTrue;
import static harness.TestContext.createNode;
import static harness.TestContext.getResult;
import static harness.TestContext.readData;
import static harness.TestContext.writeData;

import harness.TestContext;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.Op;
import org.apache.zookeeper.ZooKeeper;
import org.apache.zookeeper.data.Stat;

/** Tests many concurrent clients. */
public final class ConcurrencyScenarios {
  private static final int CLIENTS = 60;
  private static final int STEPS = 60;

  private ConcurrencyScenarios() {}

  public static void testManyClients(TestContext context) throws Exception {
    ZooKeeper client = context.newClientWithRoot();
    String counterPath = createNode(client, context.root + "/shared", "0", CreateMode.PERSISTENT);
    String membersPath = createNode(client, context.root + "/alive");
    CountDownLatch readyLatch = new CountDownLatch(CLIENTS);
    CountDownLatch closeLatch = new CountDownLatch(1);
    List<CompletableFuture<Long>> tasks = new ArrayList<>();
    for (int clientIndex = 0; clientIndex < CLIENTS; clientIndex++) {
      int clientId = clientIndex;
      tasks.add(
          context.submit(
              () ->
                  runWorkload(
                      context, clientId, counterPath, membersPath, readyLatch, closeLatch)));
    }
    readyLatch.await();
    assertEquals(
        CLIENTS,
        client.getChildren(membersPath, false).size(),
        "ephemeral nodes while all clients are connected");
    closeLatch.countDown();
    Set<Long> sessionIds = new HashSet<>();
    for (CompletableFuture<Long> task : tasks) sessionIds.add(getResult(task));
    assertEquals(CLIENTS, sessionIds.size(), "sessions");
    assertEquals(
        0,
        client.getChildren(membersPath, false).size(),
        "ephemeral nodes after all clients close");
    assertEquals(CLIENTS * STEPS / 4, readData(client, counterPath), "shared counter");
    for (int clientIndex = 0; clientIndex < CLIENTS; clientIndex++) {
      String clientPath = context.root + "/own-" + clientIndex;
      assertEquals(
          STEPS / 4, client.getChildren(clientPath, false).size(), "children of " + clientPath);
      assertEquals(STEPS / 4, readData(client, clientPath), "data of " + clientPath);
    }
  }

  private static Long runWorkload(
      TestContext context,
      int clientIndex,
      String counterPath,
      String membersPath,
      CountDownLatch readyLatch,
      CountDownLatch closeLatch)
      throws Exception {
    ZooKeeper client = context.newClient();
    Random random = new Random(clientIndex);
    String clientPath =
        createNode(client, context.root + "/own-" + clientIndex, "0", CreateMode.PERSISTENT);
    createNode(client, membersPath + "/" + clientIndex, "", CreateMode.EPHEMERAL);
    readyLatch.countDown();
    for (int step = 0; step < STEPS; step++) {
      if (step % 4 == 0) increment(client, counterPath);
      else if (step % 4 == 1)
        createNode(client, clientPath + "/n-", "x", CreateMode.PERSISTENT_SEQUENTIAL);
      else if (step % 4 == 2)
        client.multi(
            Arrays.asList(
                Op.check(clientPath, step / 4),
                Op.setData(clientPath, String.valueOf(step / 4 + 1).getBytes(), step / 4)));
      else readIfExists(client, context.root + "/own-" + random.nextInt(CLIENTS));
    }
    assertEquals(STEPS / 4, readData(client, clientPath), "data of the client's znode");
    closeLatch.await();
    client.close();
    return client.getSessionId();
  }

  /** Increments the counter, retrying on version conflicts. */
  private static void increment(ZooKeeper client, String counterPath) throws Exception {
    for (; ; ) {
      Stat stat = new Stat();
      int value = Integer.parseInt(new String(client.getData(counterPath, false, stat)));
      assertEquals(value, stat.getVersion(), "counter version");
      try {
        client.setData(counterPath, String.valueOf(value + 1).getBytes(), stat.getVersion());
        return;
      } catch (KeeperException.BadVersionException conflict) {
        continue;
      }
    }
  }

  private static void readIfExists(ZooKeeper client, String path) throws Exception {
    try {
      client.getChildren(path, false);
      assertTrue(readData(client, path).length() > 0, "znode data is empty");
    } catch (KeeperException.NoNodeException ignored) {
      // The other client has not created its znode yet.
    }
  }

  /** Opens and closes sessions repeatedly from many threads. */
  public static void testChurn(TestContext context) throws Exception {
    ZooKeeper client = context.newClientWithRoot();
    List<CompletableFuture<Integer>> tasks = new ArrayList<>();
    for (int clientIndex = 0; clientIndex < 10; clientIndex++) {
      int clientId = clientIndex;
      tasks.add(
          context.submit(
              () -> {
                for (int round = 0; round < 15; round++) {
                  ZooKeeper shortLivedClient = context.newClient();
                  createNode(
                      shortLivedClient,
                      context.root + "/" + clientId,
                      String.valueOf(round),
                      CreateMode.EPHEMERAL);
                  writeData(shortLivedClient, context.root + "/" + clientId, "x");
                  shortLivedClient.close();
                }
                return clientId;
              }));
    }
    for (CompletableFuture<Integer> task : tasks) getResult(task);
    assertEquals("[]", TestContext.getSortedChildren(client, context.root), "remaining children");
    assertEquals(300, client.exists(context.root, false).getCversion(), "cversion");
  }
}
