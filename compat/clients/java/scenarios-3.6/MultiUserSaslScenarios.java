package scenarios;

import static harness.Assert.assertEquals;
import static harness.Assert.assertErrorCode;
import static harness.TestContext.readData;
import static java.nio.charset.StandardCharsets.UTF_8;

import harness.RecordingWatcher;
import harness.SecurityFixtures;
import harness.Server;
import harness.TestContext;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException.Code;
import org.apache.zookeeper.Watcher;
import org.apache.zookeeper.ZooDefs.Ids;
import org.apache.zookeeper.ZooKeeper;
import org.apache.zookeeper.client.ZKClientConfig;

/** Tests multiple SASL users in one process. Each client selects its own JAAS section. */
public final class MultiUserSaslScenarios {
  private static final String[][] LOGINS = {
    {"Bob", "bob", "secret"},
    {"Ann", "ann", "word"},
    {"Wrong", "bob", "guess"},
    {"Nobody", "eve", "x"}
  };

  private MultiUserSaslScenarios() {}

  private static ZooKeeper newSaslClient(String section, String address, Watcher watcher)
      throws Exception {
    ZKClientConfig config = new ZKClientConfig();
    config.setProperty(ZKClientConfig.LOGIN_CONTEXT_NAME_KEY, section);
    return new ZooKeeper(address, TestContext.SESSION_TIMEOUT_MS, watcher, config);
  }

  public static void testMultipleUsers(TestContext context) throws Exception {
    Server server = SecurityFixtures.startSaslServer(context, "");
    context.newClientWithRoot(server);
    SecurityFixtures.runWithLogins(
        LOGINS,
        () -> {
          ZooKeeper bob =
              context.connect(
                  event -> {}, watcher -> newSaslClient("Bob", server.address(), watcher));
          ZooKeeper ann =
              context.connect(
                  event -> {}, watcher -> newSaslClient("Ann", server.address(), watcher));
          String path =
              bob.create(
                  context.root + "/bob",
                  "b".getBytes(UTF_8),
                  Ids.CREATOR_ALL_ACL,
                  CreateMode.PERSISTENT);
          assertEquals("b", readData(bob, path), "data read by the owner");
          assertErrorCode(Code.NOAUTH, () -> readData(ann, path));
          ann.create(context.root + "/ann", null, Ids.CREATOR_ALL_ACL, CreateMode.PERSISTENT);
          for (String section : new String[] {"Wrong", "Nobody"}) {
            RecordingWatcher states = RecordingWatcher.forConnectionStates();
            ZooKeeper rejectedClient =
                context.open(watcher -> newSaslClient(section, server.address(), watcher), states);
            states.skipUntil("AuthFailed");
            assertErrorCode(Code.AUTHFAILED, () -> readData(rejectedClient, path));
          }
        });
  }

  /** A server that requires SASL rejects unauthenticated clients. */
  public static void testSaslRequired(TestContext context) throws Exception {
    Server server =
        SecurityFixtures.startSaslServer(context, "sessionRequireClientSASLAuth=true\n");
    ZooKeeper anonymous = context.newClient(server.address());
    assertErrorCode(Code.SESSIONCLOSEDREQUIRESASLAUTH, () -> readData(anonymous, "/"));
    SecurityFixtures.runWithLogins(
        LOGINS,
        () -> {
          ZooKeeper bob =
              context.connect(
                  event -> {}, watcher -> newSaslClient("Bob", server.address(), watcher));
          assertEquals("", readData(bob, "/"), "root data");
        });
  }
}
