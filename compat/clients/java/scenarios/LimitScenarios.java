package scenarios;

import static harness.Assert.assertEquals;
import static harness.Assert.assertErrorCode;
import static harness.Assert.assertTrue;
import static harness.TestContext.createNode;
import static java.nio.charset.StandardCharsets.UTF_8;

import harness.RecordingWatcher;
import harness.TestContext;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.zookeeper.AsyncCallback;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException.Code;
import org.apache.zookeeper.ZooDefs.Ids;
import org.apache.zookeeper.ZooKeeper;

/** Tests znodes with large data or many children. */
public final class LimitScenarios {
  /** The default jute.maxbuffer, which is the largest frame that the server accepts. */
  private static final int FRAME_BYTES_MAX = 0xfffff;

  private static final int CHILD_COUNT = 25_000;

  private LimitScenarios() {}

  public static void testBigData(TestContext context) throws Exception {
    context.newClientWithRoot();
    RecordingWatcher states = RecordingWatcher.forConnectionStates();
    ZooKeeper client =
        context.newClient(context.server().address(), TestContext.SESSION_TIMEOUT_MS, states);
    states.expect("SyncConnected");
    String path = createNode(client, context.root + "/big");
    // A setData request consists of the header, path, data and version. The getData response is
    // less than 100 bytes longer.
    int maxDataLength = FRAME_BYTES_MAX - 8 - 4 - path.getBytes(UTF_8).length - 4 - 4;
    byte[] readableData = generateData(maxDataLength - 100);
    assertEquals(1, client.setData(path, readableData, -1).getVersion(), "version");
    assertTrue(
        Arrays.equals(readableData, client.getData(path, false, null)),
        "the data read differs from the data written");
    client.setData(path, generateData(maxDataLength), -1);
    assertEquals(
        maxDataLength,
        client.exists(path, false).getDataLength(),
        "data length at the frame size limit");
    long sessionId = client.getSessionId();
    assertErrorCode(
        Code.CONNECTIONLOSS, () -> client.setData(path, generateData(maxDataLength + 1), -1));
    states.expect("Disconnected", "SyncConnected");
    assertEquals(sessionId, client.getSessionId(), "session ID after reconnecting");
    assertEquals(
        "[2, " + maxDataLength + "]",
        List.of(
            client.exists(path, false).getVersion(), client.exists(path, false).getDataLength()),
        "stored version and data length");
  }

  private static byte[] generateData(int length) {
    byte[] data = new byte[length];
    for (int index = 0; index < length; index++) data[index] = (byte) (index * 31 + index / 251);
    return data;
  }

  public static void testManyChildren(TestContext context) throws Exception {
    ZooKeeper client = context.newClientWithRoot();
    CountDownLatch createLatch = new CountDownLatch(CHILD_COUNT);
    AtomicInteger errorCount = new AtomicInteger();
    AsyncCallback.StringCallback callback =
        (code, path, ctx, name) -> {
          if (code != 0) errorCount.incrementAndGet();
          createLatch.countDown();
        };
    for (int index = 0; index < CHILD_COUNT; index++)
      client.create(
          childPath(context, index),
          null,
          Ids.OPEN_ACL_UNSAFE,
          CreateMode.PERSISTENT,
          callback,
          null);
    assertTrue(
        createLatch.await(60, TimeUnit.SECONDS),
        createLatch.getCount() + " creates did not complete");
    assertEquals(0, errorCount.get(), "failed creates");
    List<String> names = client.getChildren(context.root, false);
    assertEquals(CHILD_COUNT, names.size(), "children");
    Set<String> distinctNames = new HashSet<>(names);
    for (int index = 0; index < CHILD_COUNT; index++)
      assertTrue(
          distinctNames.contains(childPath(context, index).substring(context.root.length() + 1)),
          "child " + index + " is missing");
    assertEquals(
        "[25000, 25000]",
        List.of(
            client.exists(context.root, false).getNumChildren(),
            client.exists(context.root, false).getCversion()),
        "counts");

    CountDownLatch deleteLatch = new CountDownLatch(CHILD_COUNT);
    for (int index = 0; index < CHILD_COUNT; index++)
      client.delete(
          childPath(context, index),
          0,
          (code, path, ctx) -> {
            if (code != 0) errorCount.incrementAndGet();
            deleteLatch.countDown();
          },
          null);
    assertTrue(
        deleteLatch.await(60, TimeUnit.SECONDS),
        deleteLatch.getCount() + " deletes did not complete");
    assertEquals(0, errorCount.get(), "failed deletes");
    assertEquals(
        "[0, 50000]",
        List.of(
            client.exists(context.root, false).getNumChildren(),
            client.exists(context.root, false).getCversion()),
        "counts after the deletes");
  }

  private static String childPath(TestContext context, int index) {
    return String.format("%s/child-%05d", context.root, index);
  }
}
