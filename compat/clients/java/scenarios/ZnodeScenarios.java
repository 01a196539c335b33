package scenarios;

import static harness.Assert.assertEquals;
import static harness.Assert.assertErrorCode;
import static harness.Assert.assertTrue;
import static harness.TestContext.createNode;
import static harness.TestContext.getSortedChildren;
import static harness.TestContext.readData;
import static harness.TestContext.writeData;
import static java.nio.charset.StandardCharsets.UTF_8;

import harness.Assert.AssertionFailure;
import harness.TestContext;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.apache.zookeeper.AsyncCallback;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.KeeperException.Code;
import org.apache.zookeeper.ZooDefs;
import org.apache.zookeeper.ZooDefs.Ids;
import org.apache.zookeeper.ZooKeeper;
import org.apache.zookeeper.data.Stat;
import org.apache.zookeeper.proto.CreateRequest;
import org.apache.zookeeper.proto.CreateResponse;

/** Tests znode data, naming and counters. */
public final class ZnodeScenarios {
  private ZnodeScenarios() {}

  public static void testCrud(TestContext context) throws Exception {
    ZooKeeper client = context.newClientWithRoot();
    String path = context.root + "/näme €";
    assertEquals(null, client.exists(path, false), "stat before create");
    assertEquals(path, createNode(client, path, "one", CreateMode.PERSISTENT), "create");
    assertErrorCode(Code.NODEEXISTS, () -> createNode(client, path));
    Stat stat = new Stat();
    assertEquals("one", new String(client.getData(path, false, stat), UTF_8), "data");
    assertEquals(stat, client.exists(path, false), "stat from getData");
    assertEquals(1, writeData(client, path, "two"), "version");
    assertEquals(
        2, client.setData(path, new byte[0], 1).getVersion(), "version after a conditional write");
    assertErrorCode(Code.BADVERSION, () -> client.setData(path, null, 1));
    assertEquals(0, client.getData(path, false, null).length, "empty data");
    client.setData(path, null, -1);
    assertEquals(null, client.getData(path, false, null), "null data");
    createNode(client, path + "/child");
    assertEquals("[child]", getSortedChildren(client, path), "children");
    assertEquals("[child]", client.getChildren(path, false, stat), "children with stat");
    assertEquals(client.exists(path, false), stat, "stat from getChildren");
    assertErrorCode(Code.NOTEMPTY, () -> client.delete(path, -1));
    assertErrorCode(Code.BADVERSION, () -> client.delete(path + "/child", 3));
    client.delete(path + "/child", 0);
    client.delete(path, -1);
    assertErrorCode(Code.NONODE, () -> client.delete(path, -1));
    assertErrorCode(Code.NONODE, () -> readData(client, path));
    assertErrorCode(Code.NONODE, () -> writeData(client, path, "x"));
    assertErrorCode(Code.NONODE, () -> client.getChildren(path, false));
    assertErrorCode(Code.NONODE, () -> client.getACL(path, stat));
    assertErrorCode(Code.NONODE, () -> createNode(client, context.root + "/no/parent"));
    assertEquals("[]", getSortedChildren(client, context.root), "remaining children");
  }

  public static void testCreateModes(TestContext context) throws Exception {
    ZooKeeper client = context.newClientWithRoot();
    for (CreateMode mode :
        parseModes("PERSISTENT", "PERSISTENT_SEQUENTIAL", "EPHEMERAL", "EPHEMERAL_SEQUENTIAL")) {
      String requestedPath = context.root + "/" + mode.name().toLowerCase() + "-";
      String createdPath = createNode(client, requestedPath, "x", mode);
      assertTrue(
          createdPath.startsWith(requestedPath), mode + " created unexpected path " + createdPath);
      assertEquals(
          mode.isSequential() ? 10 : 0,
          createdPath.length() - requestedPath.length(),
          mode + ": suffix length");
      Stat stat = client.exists(createdPath, false);
      assertEquals(
          mode.isEphemeral() ? client.getSessionId() : 0,
          stat.getEphemeralOwner(),
          mode + ": owner");
      if (mode.isEphemeral())
        assertErrorCode(
            Code.NOCHILDRENFOREPHEMERALS, () -> createNode(client, createdPath + "/child"));
      else
        assertEquals(
            createdPath + "/child",
            createNode(client, createdPath + "/child"),
            mode + ": child path");
    }
    assertErrorCode(
        Code.INVALIDACL,
        () ->
            client.create(
                context.root + "/no-acl", null, new ArrayList<>(), CreateMode.PERSISTENT));
  }

  private static List<CreateMode> parseModes(String... names) {
    List<CreateMode> modes = new ArrayList<>();
    for (String name : names) modes.add(CreateMode.valueOf(name));
    return modes;
  }

  public static void testSequence(TestContext context) throws Exception {
    ZooKeeper client = context.newClientWithRoot();
    String firstPath =
        createNode(client, context.root + "/a-", "", CreateMode.PERSISTENT_SEQUENTIAL);
    assertEquals(context.root + "/a-0000000000", firstPath, "first sequential path");
    assertEquals(
        1,
        parseSequence(
            createNode(client, context.root + "/b-", "", CreateMode.PERSISTENT_SEQUENTIAL)),
        "prefixes share a counter");
    client.delete(firstPath, -1);
    assertEquals(
        2,
        parseSequence(
            createNode(client, context.root + "/a-", "", CreateMode.EPHEMERAL_SEQUENTIAL)),
        "after a deletion");
    createNode(client, context.root + "/plain");
    assertEquals(
        4,
        parseSequence(createNode(client, context.root + "/", "", CreateMode.PERSISTENT_SEQUENTIAL)),
        "empty prefix after a non-sequential create");
    assertEquals(6, client.exists(context.root, false).getCversion(), "cversion");

    String contendedPath = createNode(client, context.root + "/contended");
    List<List<CompletableFuture<String>>> results = new ArrayList<>();
    for (int i = 0; i < 6; i++) {
      ZooKeeper writer = context.newClient();
      List<CompletableFuture<String>> futures = new ArrayList<>();
      for (int count = 0; count < 50; count++)
        futures.add(createSequentialAsync(writer, contendedPath + "/n-"));
      results.add(futures);
    }
    List<Integer> allSequences = new ArrayList<>();
    for (List<CompletableFuture<String>> clientFutures : results) {
      List<Integer> sequences = new ArrayList<>();
      for (CompletableFuture<String> future : clientFutures)
        sequences.add(parseSequence(TestContext.getResult(future)));
      List<Integer> sorted = new ArrayList<>(sequences);
      Collections.sort(sorted);
      assertEquals(sorted, sequences, "per-client sequence order");
      allSequences.addAll(sequences);
    }
    Collections.sort(allSequences);
    for (int index = 0; index < allSequences.size(); index++)
      assertEquals(index, allSequences.get(index), "sequence numbers across clients");
  }

  private static CompletableFuture<String> createSequentialAsync(ZooKeeper client, String path) {
    CompletableFuture<String> future = new CompletableFuture<>();
    AsyncCallback.StringCallback callback =
        (code, requestedPath, ctx, name) -> future.complete(code == 0 ? name : "error " + code);
    client.create(
        path, null, Ids.OPEN_ACL_UNSAFE, CreateMode.PERSISTENT_SEQUENTIAL, callback, null);
    return future;
  }

  private static int parseSequence(String path) {
    return Integer.parseInt(path.substring(path.length() - 10));
  }

  public static void testStat(TestContext context) throws Exception {
    ZooKeeper client = context.newClientWithRoot();
    String path = createNode(client, context.root + "/node", "12345", CreateMode.PERSISTENT);
    Stat createdStat = client.exists(path, false);
    assertEquals(
        List.of(createdStat.getCzxid(), createdStat.getCzxid()),
        List.of(createdStat.getMzxid(), createdStat.getPzxid()),
        "zxids of a new node");
    assertEquals(
        "[0, 0, 0]",
        List.of(createdStat.getVersion(), createdStat.getCversion(), createdStat.getAversion()),
        "versions of a new node");
    assertEquals(
        "[5, 0, 0]",
        List.of(
            createdStat.getDataLength(),
            createdStat.getNumChildren(),
            createdStat.getEphemeralOwner()),
        "sizes of a new node");
    assertTrue(
        Math.abs(createdStat.getCtime() - System.currentTimeMillis()) < 60_000,
        "ctime is not current: " + createdStat.getCtime());
    assertEquals(createdStat.getCtime(), createdStat.getMtime(), "mtime of a new node");

    Stat updatedStat = client.setData(path, null, -1);
    assertEquals(client.exists(path, false), updatedStat, "stat from setData");
    assertTrue(updatedStat.getMzxid() > createdStat.getMzxid(), "mzxid did not increase");
    assertEquals(
        List.of(createdStat.getCzxid(), createdStat.getCtime(), createdStat.getPzxid()),
        List.of(updatedStat.getCzxid(), updatedStat.getCtime(), updatedStat.getPzxid()),
        "fields that setData preserves");
    assertEquals(
        "[1, 0]",
        List.of(updatedStat.getVersion(), updatedStat.getDataLength()),
        "fields that setData changes");

    createNode(client, path + "/child");
    Stat parentStat = client.exists(path, false);
    assertEquals(client.exists(path + "/child", false).getCzxid(), parentStat.getPzxid(), "pzxid");
    assertEquals(
        "[1, 1, 1]",
        List.of(parentStat.getCversion(), parentStat.getNumChildren(), parentStat.getVersion()),
        "parent stat after creating a child");
    writeData(client, path + "/child", "x");
    assertEquals(parentStat, client.exists(path, false), "parent stat after updating a child");
    client.delete(path + "/child", -1);
    Stat statAfterDelete = client.exists(path, false);
    assertEquals(
        "[2, 0]",
        List.of(statAfterDelete.getCversion(), statAfterDelete.getNumChildren()),
        "parent stat after deleting a child");
    assertTrue(
        statAfterDelete.getPzxid() > parentStat.getPzxid(),
        "pzxid did not increase after deleting a child");

    Stat aclStat = client.setACL(path, Ids.OPEN_ACL_UNSAFE, 0);
    assertEquals("[1, 1]", List.of(aclStat.getAversion(), aclStat.getVersion()), "setACL");
    assertEquals(statAfterDelete.getMzxid(), aclStat.getMzxid(), "mzxid after setACL");
  }

  public static void testBadPaths(TestContext context) throws Exception {
    ZooKeeper client = context.newClientWithRoot();
    RawClient rawClient = RawClient.connect(context);
    createNode(client, context.root + "/a");
    // Paths that start with a slash are appended to the scenario's root.
    List<String> paths =
        Arrays.asList(
            "",
            "a",
            "/a/",
            "//a",
            "/a//b",
            "/.",
            "/a/..",
            "/a/./b",
            "/\u0000",
            "/\u0001",
            "/\u007f",
            "/\ud834\udd1e",
            "/\uf8ff",
            "/\ufff0");
    List<Integer> results = new ArrayList<>();
    for (String path : paths) {
      String fullPath = path.startsWith("/") ? context.root + path : path;
      try {
        createNode(client, fullPath);
        throw new AssertionFailure("the client accepted invalid path " + path);
      } catch (IllegalArgumentException clientError) {
        // The official client validates paths, so the server receives invalid paths only from other
        // clients.
        results.add(createRaw(rawClient, fullPath));
      } catch (KeeperException serverError) {
        // Older clients do not catch every invalid path.
        results.add(serverError.code().intValue());
      }
    }
    assertEquals(
        "[-8, -8, -8, -101, -101, -8, -8, -101, -8, -8, -8, -8, -8, -8]",
        results,
        "server error codes");
    assertEquals(0, createRaw(rawClient, context.root + "/..."), "create a znode named ...");
    assertEquals("[..., a]", getSortedChildren(client, context.root), "final children");
    assertErrorCode(Code.NODEEXISTS, () -> createNode(client, "/"));
    assertErrorCode(Code.BADARGUMENTS, () -> client.delete("/", -1));
    assertErrorCode(Code.BADARGUMENTS, () -> client.delete("/zookeeper", -1));
  }

  /**
   * Sends a create request without client-side path validation and returns the response's error
   * code.
   */
  private static int createRaw(RawClient client, String path) throws Exception {
    return client.submit(
        ZooDefs.OpCode.create,
        new CreateRequest(path, new byte[0], Ids.OPEN_ACL_UNSAFE, 0),
        new CreateResponse());
  }
}
