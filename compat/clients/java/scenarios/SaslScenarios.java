package scenarios;

import static harness.Assert.assertEquals;
import static harness.Assert.assertErrorCode;
import static harness.TestContext.createNode;
import static harness.TestContext.readData;
import static java.nio.charset.StandardCharsets.UTF_8;

import harness.RecordingWatcher;
import harness.SecurityFixtures;
import harness.Server;
import harness.TestContext;
import java.util.Collections;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException.Code;
import org.apache.zookeeper.ZooDefs.Ids;
import org.apache.zookeeper.ZooDefs.Perms;
import org.apache.zookeeper.ZooKeeper;
import org.apache.zookeeper.data.ACL;
import org.apache.zookeeper.data.Id;

/** Tests SASL DIGEST-MD5 authentication. */
public final class SaslScenarios {
  private SaslScenarios() {}

  public static void testLogin(TestContext context) throws Exception {
    Server server = SecurityFixtures.startSaslServer(context, "");
    ZooKeeper anonymous = context.newClientWithRoot(server);
    String[][] logins = {{"Client", "bob", "secret"}};
    SecurityFixtures.runWithLogins(
        logins, () -> verifyAuthenticatedClient(context, server, anonymous));
  }

  private static void verifyAuthenticatedClient(
      TestContext context, Server server, ZooKeeper anonymous) throws Exception {
    RecordingWatcher states = RecordingWatcher.forConnectionStates();
    ZooKeeper bob = context.newClient(server.address(), TestContext.SESSION_TIMEOUT_MS, states);
    states.expect("SyncConnected", "SaslAuthenticated");
    String path =
        bob.create(
            context.root + "/p",
            "bob's".getBytes(UTF_8),
            Ids.CREATOR_ALL_ACL,
            CreateMode.PERSISTENT);
    assertEquals(
        Collections.singletonList(new ACL(Perms.ALL, new Id("sasl", "bob"))),
        bob.getACL(path, null),
        "ACL");
    assertEquals("bob's", readData(bob, path), "data");
    assertErrorCode(Code.NOAUTH, () -> readData(anonymous, path));
    ACL readOnlyAcl = new ACL(Perms.READ, new Id("sasl", "bob"));
    String sharedPath =
        anonymous.create(
            context.root + "/s",
            "shared".getBytes(UTF_8),
            Collections.singletonList(readOnlyAcl),
            CreateMode.PERSISTENT);
    assertEquals("shared", readData(bob, sharedPath), "data shared with bob");
    assertErrorCode(Code.NOAUTH, () -> readData(anonymous, sharedPath));
    String ephemeralPath = createNode(bob, context.root + "/e", "", CreateMode.EPHEMERAL);
    server.kill();
    states.expect("Disconnected");
    server.start();
    states.expect("SyncConnected", "SaslAuthenticated");
    assertEquals("bob's", readData(bob, path), "data after a restart and reauthentication");
    assertEquals(bob.getSessionId(), bob.exists(ephemeralPath, false).getEphemeralOwner(), "owner");
  }
}
