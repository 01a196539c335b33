package scenarios;

import static harness.Assert.assertEquals;
import static harness.Assert.assertErrorCode;
import static harness.TestContext.createNode;
import static harness.TestContext.getSortedChildren;
import static harness.TestContext.readData;
import static harness.TestContext.writeData;
import static java.nio.charset.StandardCharsets.UTF_8;

import harness.RecordingWatcher;
import harness.Relay;
import harness.Server;
import harness.TestContext;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException.Code;
import org.apache.zookeeper.ZooDefs.Ids;
import org.apache.zookeeper.ZooDefs.Perms;
import org.apache.zookeeper.ZooKeeper;
import org.apache.zookeeper.data.ACL;
import org.apache.zookeeper.data.Id;
import org.apache.zookeeper.data.Stat;
import org.apache.zookeeper.server.auth.DigestAuthenticationProvider;

/** Tests authentication and ACL enforcement. */
public final class AclScenarios {
  private AclScenarios() {}

  public static void testDigest(TestContext context) throws Exception {
    ZooKeeper anonymous = context.newClientWithRoot();
    Relay relay = context.startRelay(context.server());
    RecordingWatcher states = RecordingWatcher.forConnectionStates();
    ZooKeeper ann = context.newClient(relay.address(), TestContext.SESSION_TIMEOUT_MS, states);
    assertErrorCode(
        Code.INVALIDACL,
        () -> ann.create(context.root + "/p", null, Ids.CREATOR_ALL_ACL, CreateMode.PERSISTENT));
    ann.addAuthInfo("digest", "ann:secret".getBytes(UTF_8));
    String path =
        ann.create(
            context.root + "/p",
            "private".getBytes(UTF_8),
            Ids.CREATOR_ALL_ACL,
            CreateMode.PERSISTENT);
    Id id = new Id("digest", DigestAuthenticationProvider.generateDigest("ann:secret"));
    assertEquals(Arrays.asList(new ACL(Perms.ALL, id)), ann.getACL(path, null), "ACL");
    assertEquals("private", readData(ann, path), "data");
    assertErrorCode(Code.NOAUTH, () -> readData(anonymous, path));
    // getACL requires READ or ADMIN permission. Without ADMIN, the digest is redacted.
    assertErrorCode(Code.NOAUTH, () -> anonymous.getACL(path, null));
    anonymous.addAuthInfo("digest", "ann:wrong".getBytes(UTF_8));
    assertErrorCode(Code.NOAUTH, () -> readData(anonymous, path));
    anonymous.addAuthInfo("digest", "ann:secret".getBytes(UTF_8));
    assertEquals(
        "private", readData(anonymous, path), "data for a second client with the same credentials");
    relay.closeConnections();
    states.expect("SyncConnected", "Disconnected", "SyncConnected");
    assertEquals("private", readData(ann, path), "data after reconnecting and reauthenticating");

    ACL readOnlyAcl =
        new ACL(
            Perms.READ, new Id("digest", DigestAuthenticationProvider.generateDigest("bob:word")));
    assertEquals(
        1,
        ann.setACL(path, Arrays.asList(new ACL(Perms.ALL, id), readOnlyAcl), 0).getAversion(),
        "aversion");
    assertErrorCode(Code.BADVERSION, () -> ann.setACL(path, Ids.OPEN_ACL_UNSAFE, 0));
    ZooKeeper bob = context.newClient();
    bob.addAuthInfo("digest", "bob:word".getBytes(UTF_8));
    assertEquals("private", readData(bob, path), "data with READ permission");
    assertErrorCode(Code.NOAUTH, () -> writeData(bob, path, "x"));
    Stat stat = new Stat();
    List<ACL> visibleAcl = bob.getACL(path, stat);
    assertEquals(
        "[ann:x, bob:x]",
        Arrays.asList(visibleAcl.get(0).getId().getId(), visibleAcl.get(1).getId().getId()),
        "redacted digests without ADMIN permission");
    assertEquals(1, stat.getAversion(), "aversion returned by getACL");
  }

  public static void testIpAndWorld(TestContext context) throws Exception {
    ZooKeeper client = context.newClientWithRoot();
    for (String id : Arrays.asList("127.0.0.1", "127.0.0.0/8", "126.0.0.0/7"))
      assertEquals(
          "x",
          readData(
              client, createWithIpAcl(client, context.root + "/in-" + id.replace('/', '-'), id)),
          id);
    for (String id : Arrays.asList("127.0.0.2", "10.0.0.0/8", "128.0.0.0/1")) {
      String path = createWithIpAcl(client, context.root + "/out-" + id.replace('/', '-'), id);
      assertErrorCode(Code.NOAUTH, () -> readData(client, path));
    }
    for (String id : Arrays.asList("127.0.0.300", "here", "127.0.0.1/33", "", "127.0.0.1/-1"))
      assertErrorCode(Code.INVALIDACL, () -> createWithIpAcl(client, context.root + "/bad", id));
    for (Id id :
        Arrays.asList(
            new Id("world", "someone"), new Id("none", "x"), new Id("digest", "no colon")))
      assertErrorCode(
          Code.INVALIDACL,
          () ->
              client.create(
                  context.root + "/bad",
                  null,
                  Arrays.asList(new ACL(Perms.ALL, id)),
                  CreateMode.PERSISTENT));
    String readOnlyPath =
        client.create(context.root + "/open", null, Ids.READ_ACL_UNSAFE, CreateMode.PERSISTENT);
    assertEquals(Ids.READ_ACL_UNSAFE, client.getACL(readOnlyPath, null), "world-readable ACL");
    assertErrorCode(Code.NOAUTH, () -> writeData(client, readOnlyPath, "x"));
  }

  private static String createWithIpAcl(ZooKeeper client, String path, String id) throws Exception {
    return client.create(
        path,
        "x".getBytes(UTF_8),
        Arrays.asList(new ACL(Perms.ALL, new Id("ip", id))),
        CreateMode.PERSISTENT);
  }

  /** Checks what each individual permission allows and denies. */
  public static void testNoAuth(TestContext context) throws Exception {
    ZooKeeper client = context.newClientWithRoot();
    String readOnlyPath = createWithPerms(client, context.root + "/r", Perms.READ);
    assertEquals("", readData(client, readOnlyPath), "data with READ");
    assertEquals("[child]", getSortedChildren(client, readOnlyPath), "children with READ");
    assertErrorCode(Code.NOAUTH, () -> writeData(client, readOnlyPath, "x"));
    assertErrorCode(Code.NOAUTH, () -> createNode(client, readOnlyPath + "/c"));
    assertErrorCode(Code.NOAUTH, () -> client.delete(readOnlyPath + "/child", -1));
    assertErrorCode(Code.NOAUTH, () -> client.setACL(readOnlyPath, Ids.OPEN_ACL_UNSAFE, -1));
    client.exists(readOnlyPath, false);
    // Without permission to create or delete children, the error does not reveal whether a child
    // exists.
    assertErrorCode(Code.NOAUTH, () -> createNode(client, readOnlyPath + "/child"));
    assertErrorCode(Code.NOAUTH, () -> client.delete(readOnlyPath + "/none", -1));
    assertErrorCode(Code.NONODE, () -> writeData(client, readOnlyPath + "/none", "x"));
    assertErrorCode(Code.NONODE, () -> createNode(client, readOnlyPath + "/none/child"));
    String writeOnlyPath = createWithPerms(client, context.root + "/w", Perms.WRITE);
    assertEquals(1, writeData(client, writeOnlyPath, "x"), "version with WRITE");
    assertErrorCode(Code.NOAUTH, () -> readData(client, writeOnlyPath));
    assertErrorCode(Code.NOAUTH, () -> client.exists(writeOnlyPath, false));
    assertErrorCode(Code.NOAUTH, () -> getSortedChildren(client, writeOnlyPath));
    String createOnlyPath = createWithPerms(client, context.root + "/c", Perms.CREATE);
    createNode(client, createOnlyPath + "/new");
    assertErrorCode(Code.NOAUTH, () -> client.delete(createOnlyPath + "/new", -1));
    String deleteOnlyPath = createWithPerms(client, context.root + "/d", Perms.DELETE);
    client.delete(deleteOnlyPath + "/child", -1);
    assertErrorCode(Code.NOAUTH, () -> createNode(client, deleteOnlyPath + "/child"));
    client.delete(deleteOnlyPath, -1);
    String adminOnlyPath = createWithPerms(client, context.root + "/a", Perms.ADMIN);
    assertEquals(1, client.getACL(adminOnlyPath, null).size(), "ACL with ADMIN");
    client.setACL(adminOnlyPath, Ids.OPEN_ACL_UNSAFE, -1);
    assertEquals("", readData(client, adminOnlyPath), "data with an open ACL");
    String noPermsPath = createWithPerms(client, context.root + "/n", 0);
    assertErrorCode(Code.NOAUTH, () -> client.getACL(noPermsPath, null));
    // Setting a watch requires READ permission.
    assertErrorCode(Code.NOAUTH, () -> client.getData(writeOnlyPath, event -> {}, null));
  }

  /** Creates a znode with one child and grants the given permissions to everyone. */
  private static String createWithPerms(ZooKeeper client, String path, int perms) throws Exception {
    createNode(client, path);
    createNode(client, path + "/child");
    client.setACL(path, Collections.singletonList(new ACL(perms, Ids.ANYONE_ID_UNSAFE)), -1);
    return path;
  }

  /** Failed authentication closes the connection and ends the session. */
  public static void testUnknownScheme(TestContext context) throws Exception {
    context.newClientWithRoot();
    RecordingWatcher states = RecordingWatcher.forConnectionStates();
    ZooKeeper client =
        context.newClient(context.server().address(), TestContext.SESSION_TIMEOUT_MS, states);
    client.addAuthInfo("nosuch", "x".getBytes(UTF_8));
    states.expect("SyncConnected", "AuthFailed");
    assertErrorCode(Code.AUTHFAILED, () -> readData(client, context.root));
  }

  /** The superuser configured on the command line bypasses all ACLs. */
  public static void testSuperUser(TestContext context) throws Exception {
    String digest = DigestAuthenticationProvider.generateDigest("super:admin");
    Server server =
        context.startDedicatedServer(
            "", "-Dzookeeper.DigestAuthenticationProvider.superDigest=" + digest, false);
    ZooKeeper client = context.newClientWithRoot(server);
    String path = createWithPerms(client, context.root + "/n", 0);
    assertErrorCode(Code.NOAUTH, () -> readData(client, path));
    ZooKeeper admin = context.newClient(server.address());
    admin.addAuthInfo("digest", "super:admin".getBytes(UTF_8));
    assertEquals("", readData(admin, path), "data");
    admin.setACL(path, Ids.OPEN_ACL_UNSAFE, -1);
    assertEquals("", readData(client, path), "data for an unauthenticated client");
  }
}
