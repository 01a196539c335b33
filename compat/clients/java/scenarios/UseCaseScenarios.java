package scenarios;

import static harness.Assert.assertEquals;
import static harness.Assert.assertTrue;
import static harness.TestContext.createNode;
import static harness.TestContext.getResult;
import static harness.TestContext.readData;
import static harness.TestContext.writeData;
import static java.nio.charset.StandardCharsets.UTF_8;

import harness.Assert;
import harness.TestContext;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.Op;
import org.apache.zookeeper.Watcher;
import org.apache.zookeeper.ZooDefs.Ids;
import org.apache.zookeeper.ZooKeeper;

/**
 * Tests two use cases: locking and shared configuration. See {@link LeaderElectionScenarios} for
 * leader election.
 */
public final class UseCaseScenarios {
  private static final int LOCK_CLIENTS = 10;
  private static final int ROUNDS = 15;
  private static final int READERS = 15;
  private static final int CHANGES = 200;

  private UseCaseScenarios() {}

  /** The lock protects a counter in ZooKeeper that is read and written without version checks. */
  public static void testLock(TestContext context) throws Exception {
    ZooKeeper client = context.newClientWithRoot();
    String lockPath = createNode(client, context.root + "/lock");
    String counterPath = createNode(client, context.root + "/counter", "0", CreateMode.PERSISTENT);
    // The lock holders' fencing tokens, in write order. A fenced resource would reject a token
    // lower than the previous one.
    List<Long> fencingTokens = Collections.synchronizedList(new ArrayList<>());
    List<CompletableFuture<Integer>> workers = new ArrayList<>();
    for (int index = 0; index < LOCK_CLIENTS; index++) {
      boolean closesSession = index % 5 == 0;
      workers.add(
          context.submit(
              () -> runLockRounds(context, lockPath, counterPath, fencingTokens, closesSession)));
    }
    int total = 0;
    for (CompletableFuture<Integer> worker : workers) total += getResult(worker);
    assertEquals(LOCK_CLIENTS * ROUNDS, total, "rounds");
    assertEquals(total, readData(client, counterPath), "counter");
    assertEquals(total, client.exists(counterPath, false).getVersion(), "counter version");
    List<Long> sortedTokens = new ArrayList<>(fencingTokens);
    Collections.sort(sortedTokens);
    assertEquals(sortedTokens, fencingTokens, "fencing token order");
    assertEquals(total, sortedTokens.stream().distinct().count(), "distinct fencing tokens");
    assertEquals("[]", TestContext.getSortedChildren(client, lockPath), "remaining lock nodes");
  }

  private static int runLockRounds(
      TestContext context,
      String lockPath,
      String counterPath,
      List<Long> fencingTokens,
      boolean closesSession)
      throws Exception {
    ZooKeeper client = context.newClient();
    for (int round = 0; round < ROUNDS; round++) {
      String nodePath = Recipes.enqueue(client, lockPath, "");
      Recipes.awaitFirst(client, lockPath, nodePath);
      int value = Integer.parseInt(readData(client, counterPath));
      fencingTokens.add(client.exists(nodePath, false).getCzxid());
      writeData(client, counterPath, String.valueOf(value + 1));
      if (!closesSession || round % 4 != 3) {
        client.delete(nodePath, -1);
        continue;
      }
      // Close the session while holding the lock, which releases the lock.
      client.close();
      client = context.newClient();
    }
    return ROUNDS;
  }

  /**
   * One writer updates the configuration and logs each change in the same transaction. Every reader
   * sees all log entries in order, and never reads a configuration older than an entry it has
   * already seen.
   */
  public static void testConfig(TestContext context) throws Exception {
    ZooKeeper client = context.newClientWithRoot();
    String configPath = createNode(client, context.root + "/current", "0", CreateMode.PERSISTENT);
    String changeLogPath = createNode(client, context.root + "/notes");
    List<CompletableFuture<Integer>> readers = new ArrayList<>();
    for (int index = 0; index < READERS; index++)
      readers.add(context.submit(() -> readChanges(context, configPath, changeLogPath)));
    for (int change = 1; change <= CHANGES; change++) {
      byte[] data = String.valueOf(change).getBytes(UTF_8);
      client.multi(
          Arrays.asList(
              Op.setData(configPath, data, change - 1),
              Op.create(
                  changeLogPath + "/n-",
                  data,
                  Ids.OPEN_ACL_UNSAFE,
                  CreateMode.PERSISTENT_SEQUENTIAL)));
    }
    for (CompletableFuture<Integer> reader : readers)
      assertEquals(CHANGES, getResult(reader), "changes seen by a reader");
  }

  private static int readChanges(TestContext context, String configPath, String changeLogPath)
      throws Exception {
    ZooKeeper client = context.newClient();
    BlockingQueue<String> notifications = new LinkedBlockingQueue<>();
    Watcher watcher = event -> notifications.add(event.getType().name());
    int lastChange = 0;
    int lastConfig = 0;
    while (lastChange < CHANGES) {
      List<String> names = client.getChildren(changeLogPath, watcher);
      Collections.sort(names);
      assertTrue(names.size() >= lastChange, "change log entries disappeared");
      for (String name : names.subList(lastChange, names.size())) {
        int change = Integer.parseInt(readData(client, changeLogPath + "/" + name));
        assertEquals(lastChange + 1, change, "next change");
        lastChange = change;
      }
      int currentConfig = Integer.parseInt(readData(client, configPath));
      assertTrue(
          currentConfig >= lastChange && currentConfig >= lastConfig,
          "stale configuration "
              + currentConfig
              + " after change "
              + lastChange
              + " and configuration "
              + lastConfig);
      lastConfig = currentConfig;
      if (lastChange == CHANGES) break;
      if (notifications.poll(Assert.TIMEOUT_SECONDS, TimeUnit.SECONDS) == null)
        throw new Assert.AssertionFailure("no event after change " + lastChange);
    }
    return lastChange;
  }
}
