package scenarios;

import static harness.Assert.assertEquals;
import static harness.Assert.assertErrorCode;
import static harness.TestContext.toBytes;
import static harness.TestContext.toText;

import harness.Registry;
import harness.TestContext;
import java.util.List;
import java.util.function.Consumer;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.api.ACLProvider;
import org.apache.zookeeper.KeeperException.Code;
import org.apache.zookeeper.ZooDefs.Ids;
import org.apache.zookeeper.ZooDefs.Perms;
import org.apache.zookeeper.data.ACL;
import org.apache.zookeeper.data.Id;
import org.apache.zookeeper.data.Stat;
import org.apache.zookeeper.server.auth.DigestAuthenticationProvider;

/** ACL and permission scenarios. */
final class AclScenarios {
  private static final String ANN_CREDENTIALS = "ann:secret";

  private AclScenarios() {}

  static void register(Registry registry) {
    registry
        .add("acl.digest", AclScenarios::testDigest)
        .add("acl.ip-world", AclScenarios::testIpWorld)
        .add("acl.noauth", AclScenarios::testNoAuth)
        .add("acl.provider", AclScenarios::testProvider)
        .add("acl.set-versions", AclScenarios::testSetVersions);
  }

  private static Consumer<CuratorFrameworkFactory.Builder> withDigestAuth(String credentials) {
    return builder -> builder.authorization("digest", toBytes(credentials));
  }

  private static void testDigest(TestContext context) throws Exception {
    CuratorFramework ann = context.newClient(withDigestAuth(ANN_CREDENTIALS));
    CuratorFramework bob = context.newClient(withDigestAuth("bob:secret"));
    CuratorFramework anonymous = context.newClient();
    anonymous.create().forPath(context.root());
    ann.create().withACL(Ids.CREATOR_ALL_ACL).forPath(context.path("private"), toBytes("x"));
    Id id = new Id("digest", DigestAuthenticationProvider.generateDigest(ANN_CREDENTIALS));
    assertEquals(
        "acl", List.of(new ACL(Perms.ALL, id)), ann.getACL().forPath(context.path("private")));
    assertEquals("read", "x", toText(ann.getData().forPath(context.path("private"))));
    assertErrorCode(
        "read as bob", Code.NOAUTH, () -> bob.getData().forPath(context.path("private")));
    assertErrorCode(
        "unauthenticated read",
        Code.NOAUTH,
        () -> anonymous.getData().forPath(context.path("private")));
    // Deleting a znode requires only the DELETE permission on its parent.
    bob.delete().forPath(context.path("private"));
    bob.create()
        .withACL(
            List.of(
                new ACL(Perms.READ | Perms.WRITE, id), new ACL(Perms.READ, Ids.ANYONE_ID_UNSAFE)))
        .forPath(context.path("shared"));
    ann.setData().forPath(context.path("shared"), toBytes("by ann"));
    assertEquals(
        "world-readable data",
        "by ann",
        toText(anonymous.getData().forPath(context.path("shared"))));
    assertErrorCode(
        "write by the creator",
        Code.NOAUTH,
        () -> bob.setData().forPath(context.path("shared"), toBytes("by bob")));
    assertErrorCode(
        "CREATOR_ALL_ACL without authentication",
        Code.INVALIDACL,
        () -> anonymous.create().withACL(Ids.CREATOR_ALL_ACL).forPath(context.path("no")));
    ann.getZookeeperClient().getZooKeeper().addAuthInfo("digest", toBytes("bob:secret"));
    ann.create().withACL(Ids.CREATOR_ALL_ACL).forPath(context.path("both"));
    assertEquals(
        "ACL entries for two identities", 2, bob.getACL().forPath(context.path("both")).size());
    bob.setData().forPath(context.path("both"), toBytes("by bob"));
  }

  private static void testIpWorld(TestContext context) throws Exception {
    CuratorFramework client = context.newClient();
    client.create().forPath(context.root());
    assertIpAccess(context, client, "127.0.0.1", true);
    assertIpAccess(context, client, "127.0.0.0/8", true);
    assertIpAccess(context, client, "10.0.0.0/8", false);
    assertIpAccess(context, client, "127.0.0.2", false);
    client.create().withACL(Ids.READ_ACL_UNSAFE).forPath(context.path("world"), toBytes("x"));
    assertEquals("read", "x", toText(client.getData().forPath(context.path("world"))));
    assertErrorCode(
        "write", Code.NOAUTH, () -> client.setData().forPath(context.path("world"), toBytes("y")));
    for (ACL invalidAcl :
        List.of(
            new ACL(Perms.ALL, new Id("ip", "not an address")),
            new ACL(Perms.ALL, new Id("world", "someone")),
            new ACL(Perms.ALL, new Id("unknown", "x")),
            new ACL(Perms.ALL, new Id("digest", "no colon"))))
      assertErrorCode(
          "acl " + invalidAcl.getId(),
          Code.INVALIDACL,
          () -> client.create().withACL(List.of(invalidAcl)).forPath(context.path("no")));
  }

  private static void assertIpAccess(
      TestContext context, CuratorFramework client, String address, boolean allowed)
      throws Exception {
    String path = context.path(address.replace('/', '-'));
    client
        .create()
        .withACL(List.of(new ACL(Perms.ALL, new Id("ip", address))))
        .forPath(path, toBytes("x"));
    if (allowed) assertEquals("read", "x", toText(client.getData().forPath(path)));
    else
      assertErrorCode(
          "read with an ACL for " + address, Code.NOAUTH, () -> client.getData().forPath(path));
  }

  /** Checks each permission and the operations that are rejected without it. */
  private static void testNoAuth(TestContext context) throws Exception {
    CuratorFramework owner = context.newClient(withDigestAuth(ANN_CREDENTIALS));
    CuratorFramework client = context.newClient();
    String path = context.path("n");
    owner.create().creatingParentsIfNeeded().forPath(path);
    owner.create().forPath(path + "/child");
    ACL ownerAcl =
        new ACL(
            Perms.ALL,
            new Id("digest", DigestAuthenticationProvider.generateDigest(ANN_CREDENTIALS)));
    owner.setACL().withACL(List.of(ownerAcl)).forPath(path);
    assertErrorCode("getData", Code.NOAUTH, () -> client.getData().forPath(path));
    assertErrorCode("getChildren", Code.NOAUTH, () -> client.getChildren().forPath(path));
    assertErrorCode("setData", Code.NOAUTH, () -> client.setData().forPath(path, toBytes("x")));
    assertErrorCode("create", Code.NOAUTH, () -> client.create().forPath(path + "/new"));
    assertErrorCode("delete", Code.NOAUTH, () -> client.delete().forPath(path + "/child"));
    assertErrorCode(
        "delete a nonexistent child", Code.NOAUTH, () -> client.delete().forPath(path + "/none"));
    assertErrorCode("getACL", Code.NOAUTH, () -> client.getACL().forPath(path));
    assertErrorCode(
        "setACL", Code.NOAUTH, () -> client.setACL().withACL(Ids.OPEN_ACL_UNSAFE).forPath(path));
    assertErrorCode("exists", Code.NOAUTH, () -> client.checkExists().forPath(path));
    owner
        .setACL()
        .withACL(List.of(ownerAcl, new ACL(Perms.CREATE | Perms.READ, Ids.ANYONE_ID_UNSAFE)))
        .forPath(path);
    client.create().forPath(path + "/new");
    assertEquals("children", 2, client.getChildren().forPath(path).size());
    assertErrorCode(
        "setData without WRITE", Code.NOAUTH, () -> client.setData().forPath(path, toBytes("x")));
    assertErrorCode(
        "delete without DELETE", Code.NOAUTH, () -> client.delete().forPath(path + "/new"));
    owner
        .setACL()
        .withACL(
            List.of(
                ownerAcl, new ACL(Perms.DELETE | Perms.WRITE | Perms.ADMIN, Ids.ANYONE_ID_UNSAFE)))
        .forPath(path);
    client.delete().forPath(path + "/new");
    client.setData().forPath(path, toBytes("x"));
    assertErrorCode("getData without READ", Code.NOAUTH, () -> client.getData().forPath(path));
    client.setACL().withACL(Ids.OPEN_ACL_UNSAFE).forPath(path);
    assertEquals("read with an open ACL", "x", toText(client.getData().forPath(path)));
  }

  /** An ACLProvider assigns ACLs by path, including to implicitly created parents. */
  private static void testProvider(TestContext context) throws Exception {
    ACLProvider provider =
        new ACLProvider() {
          @Override
          public List<ACL> getDefaultAcl() {
            return Ids.OPEN_ACL_UNSAFE;
          }

          @Override
          public List<ACL> getAclForPath(String path) {
            return path.contains("private") ? Ids.CREATOR_ALL_ACL : Ids.OPEN_ACL_UNSAFE;
          }
        };
    CuratorFramework ann =
        context.newClient(
            builder ->
                builder.authorization("digest", toBytes(ANN_CREDENTIALS)).aclProvider(provider));
    CuratorFramework anonymous = context.newClient();
    ann.create()
        .creatingParentsIfNeeded()
        .forPath(context.path("public/private/leaf"), toBytes("x"));
    assertEquals("leaf", "x", toText(ann.getData().forPath(context.path("public/private/leaf"))));
    assertEquals(
        "public", List.of("private"), anonymous.getChildren().forPath(context.path("public")));
    assertErrorCode(
        "private",
        Code.NOAUTH,
        () -> anonymous.getChildren().forPath(context.path("public/private")));
    ann.create()
        .creatingParentsIfNeeded()
        .withACL(Ids.CREATOR_ALL_ACL, true)
        .forPath(context.path("given/leaf"));
    assertErrorCode(
        "ACL applied to parents",
        Code.NOAUTH,
        () -> anonymous.getChildren().forPath(context.path("given")));
    ann.transaction().forOperations(ann.transactionOp().create().forPath(context.path("private")));
    assertErrorCode(
        "znode created in a transaction",
        Code.NOAUTH,
        () -> anonymous.getData().forPath(context.path("private")));
  }

  private static void testSetVersions(TestContext context) throws Exception {
    CuratorFramework client = context.newClient();
    client.create().forPath(context.root());
    assertEquals(
        "aversion",
        1,
        client
            .setACL()
            .withVersion(0)
            .withACL(Ids.OPEN_ACL_UNSAFE)
            .forPath(context.root())
            .getAversion());
    assertErrorCode(
        "stale version",
        Code.BADVERSION,
        () -> client.setACL().withVersion(0).withACL(Ids.OPEN_ACL_UNSAFE).forPath(context.root()));
    Stat stat = new Stat();
    assertEquals(
        "acl", Ids.OPEN_ACL_UNSAFE, client.getACL().storingStatIn(stat).forPath(context.root()));
    assertEquals("versions", "1 0", stat.getAversion() + " " + stat.getVersion());
    assertErrorCode(
        "empty ACL",
        Code.INVALIDACL,
        () -> client.setACL().withACL(List.of()).forPath(context.root()));
  }
}
