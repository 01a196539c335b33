package scenarios;

import static harness.Assert.assertEquals;
import static harness.Assert.assertTrue;
import static harness.TestContext.createNode;
import static harness.TestContext.flushEvents;
import static harness.TestContext.getResult;
import static java.nio.charset.StandardCharsets.UTF_8;

import harness.TestContext;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.Watcher;
import org.apache.zookeeper.ZooDefs.Ids;
import org.apache.zookeeper.ZooKeeper;
import org.apache.zookeeper.data.ACL;
import org.apache.zookeeper.data.Stat;

/** Tests the asynchronous, callback-based API. */
public final class AsyncScenarios {
  private static final int PIPELINED_REQUESTS = 9000;

  private AsyncScenarios() {}

  /** Checks the callback arguments of each operation on success and on failure. */
  public static void testCallbacks(TestContext context) throws Exception {
    ZooKeeper client = context.newClientWithRoot();
    String path = context.root + "/node";
    String missingPath = context.root + "/none";
    List<CompletableFuture<String>> callbacks = new ArrayList<>();
    client.create(
        path,
        "one".getBytes(UTF_8),
        Ids.OPEN_ACL_UNSAFE,
        CreateMode.PERSISTENT,
        (code, replyPath, ctx, name) -> recordCallback(callbacks, 0, code, replyPath, ctx, name),
        0);
    client.create(
        path,
        null,
        Ids.OPEN_ACL_UNSAFE,
        CreateMode.PERSISTENT,
        (code, replyPath, ctx, name) -> recordCallback(callbacks, 1, code, replyPath, ctx, name),
        1);
    client.getData(
        path,
        false,
        (code, replyPath, ctx, data, stat) ->
            recordCallback(
                callbacks, 2, code, replyPath, ctx, new String(data, UTF_8) + stat.getVersion()),
        2);
    client.getData(
        missingPath,
        false,
        (code, replyPath, ctx, data, stat) ->
            recordCallback(callbacks, 3, code, replyPath, ctx, data),
        3);
    client.setData(
        path,
        "two".getBytes(UTF_8),
        0,
        (code, replyPath, ctx, stat) ->
            recordCallback(callbacks, 4, code, replyPath, ctx, stat.getVersion()),
        4);
    client.setData(
        path,
        null,
        0,
        (code, replyPath, ctx, stat) -> recordCallback(callbacks, 5, code, replyPath, ctx, stat),
        5);
    client.exists(
        path,
        false,
        (code, replyPath, ctx, stat) ->
            recordCallback(callbacks, 6, code, replyPath, ctx, stat.getDataLength()),
        6);
    client.exists(
        missingPath,
        false,
        (code, replyPath, ctx, stat) -> recordCallback(callbacks, 7, code, replyPath, ctx, stat),
        7);
    client.getChildren(
        context.root,
        false,
        (int code, String replyPath, Object ctx, List<String> names) ->
            recordCallback(callbacks, 8, code, replyPath, ctx, names),
        8);
    client.getChildren(
        context.root,
        false,
        (int code, String replyPath, Object ctx, List<String> names, Stat stat) ->
            recordCallback(callbacks, 9, code, replyPath, ctx, names + " " + stat.getNumChildren()),
        9);
    client.getACL(
        path,
        new Stat(),
        (int code, String replyPath, Object ctx, List<ACL> acl, Stat stat) ->
            recordCallback(callbacks, 10, code, replyPath, ctx, acl.size()),
        10);
    client.setACL(
        path,
        Ids.READ_ACL_UNSAFE,
        0,
        (code, replyPath, ctx, stat) ->
            recordCallback(callbacks, 11, code, replyPath, ctx, stat.getAversion()),
        11);
    // ZooKeeper checks a write against the old ACL if it arrives while setACL is still in flight.
    flushEvents(client);
    client.setData(
        path,
        null,
        -1,
        (code, replyPath, ctx, stat) -> recordCallback(callbacks, 12, code, replyPath, ctx, stat),
        12);
    client.sync(
        path,
        (code, replyPath, ctx) -> recordCallback(callbacks, 13, code, replyPath, ctx, ""),
        13);
    client.delete(
        path,
        0,
        (code, replyPath, ctx) -> recordCallback(callbacks, 14, code, replyPath, ctx, ""),
        14);
    client.delete(
        path,
        1,
        (code, replyPath, ctx) -> recordCallback(callbacks, 15, code, replyPath, ctx, ""),
        15);
    CompletableFuture<String> lastResult = new CompletableFuture<>();
    client.delete(
        path, 1, (code, replyPath, ctx) -> lastResult.complete(code + " " + replyPath), null);
    assertEquals("-101 " + path, getResult(lastResult), "last callback");
    List<String> actual = new ArrayList<>();
    for (CompletableFuture<String> callback : callbacks)
      actual.add(getResult(callback).replace(context.root, ""));
    List<String> expected =
        List.of(
            "0 0 /node 0 " + context.root + "/node",
            "1 -110 /node 1 null",
            "2 0 /node 2 one0",
            "3 -101 /none 3 null",
            "4 0 /node 4 1",
            "5 -103 /node 5 null",
            "6 0 /node 6 3",
            "7 -101 /none 7 null",
            "8 0  8 [node]",
            "9 0  9 [node] 1",
            "10 0 /node 10 1",
            "11 0 /node 11 1",
            "12 -102 /node 12 null",
            "13 0 /node 13 ",
            "14 -103 /node 14 ",
            "15 0 /node 15 ");
    for (int index = 0; index < expected.size(); index++)
      assertEquals(
          expected.get(index).replace(context.root, ""), actual.get(index), "call " + index);
    assertEquals(expected.size(), actual.size(), "callbacks");
  }

  /** Records a callback's arguments. All callbacks run on one thread, in request order. */
  private static void recordCallback(
      List<CompletableFuture<String>> callbacks,
      int callIndex,
      int code,
      String path,
      Object ctx,
      Object result) {
    callbacks.add(
        CompletableFuture.completedFuture(
            callIndex + " " + code + " " + path + " " + ctx + " " + result));
  }

  /** Thousands of pipelined requests each receive their own response, in order. */
  public static void testPipeline(TestContext context) throws Exception {
    ZooKeeper client = context.newClientWithRoot();
    String path = createNode(client, context.root + "/counter");
    CountDownLatch done = new CountDownLatch(PIPELINED_REQUESTS);
    List<Integer> completionOrder = Collections.synchronizedList(new ArrayList<>());
    AtomicInteger errorCount = new AtomicInteger();
    for (int index = 0; index < PIPELINED_REQUESTS; index++) {
      int callIndex = index;
      int expectedVersion = index / 3 + 1;
      switch (index % 3) {
        case 0:
          client.setData(
              path,
              String.valueOf(index).getBytes(UTF_8),
              expectedVersion - 1,
              (code, replyPath, ctx, stat) -> {
                if (code != 0 || stat.getVersion() != expectedVersion) errorCount.incrementAndGet();
                completionOrder.add(callIndex);
                done.countDown();
              },
              null);
          break;
        case 1:
          client.getData(
              path,
              false,
              (code, replyPath, ctx, data, stat) -> {
                if (code != 0 || !new String(data, UTF_8).equals(String.valueOf(callIndex - 1)))
                  errorCount.incrementAndGet();
                completionOrder.add(callIndex);
                done.countDown();
              },
              null);
          break;
        default:
          client.delete(
              path,
              expectedVersion + 7,
              (code, replyPath, ctx) -> {
                if (code != -103) errorCount.incrementAndGet();
                completionOrder.add(callIndex);
                done.countDown();
              },
              null);
      }
    }
    assertTrue(done.await(60, TimeUnit.SECONDS), done.getCount() + " calls did not complete");
    assertEquals(0, errorCount.get(), "unexpected responses");
    for (int index = 0; index < PIPELINED_REQUESTS; index++)
      assertEquals(index, completionOrder.get(index), "order");
  }

  /**
   * When a client's write triggers its own watch, the event arrives before the response to the
   * write.
   */
  public static void testOrdering(TestContext context) throws Exception {
    ZooKeeper client = context.newClientWithRoot();
    ZooKeeper otherClient = context.newClient();
    List<String> received = Collections.synchronizedList(new ArrayList<>());
    Watcher watcher =
        event -> received.add("event " + event.getPath().substring(context.root.length() + 1));
    CountDownLatch done = new CountDownLatch(1000);
    for (int index = 0; index < 1000; index++) {
      String path = context.root + "/" + index;
      int callIndex = index;
      client.exists(
          path,
          watcher,
          (code, replyPath, ctx, stat) -> received.add("watched " + callIndex),
          null);
      client.create(
          path,
          null,
          Ids.OPEN_ACL_UNSAFE,
          CreateMode.PERSISTENT,
          (code, replyPath, ctx, name) -> {
            received.add("created " + callIndex);
            done.countDown();
          },
          null);
      // Interleave load from another client.
      otherClient.setData(context.root, null, -1, (code, replyPath, ctx, stat) -> {}, null);
    }
    assertTrue(done.await(60, TimeUnit.SECONDS), done.getCount() + " calls did not complete");
    List<String> expected = new ArrayList<>();
    for (int index = 0; index < 1000; index++)
      Collections.addAll(expected, "watched " + index, "event " + index, "created " + index);
    assertEquals(expected.size(), received.size(), "callbacks");
    for (int index = 0; index < expected.size(); index++)
      assertEquals(expected.get(index), received.get(index), "callback " + index);
  }
}
