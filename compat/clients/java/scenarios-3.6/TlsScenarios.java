package scenarios;

import static harness.Assert.assertEquals;
import static harness.Assert.assertErrorCode;
import static harness.Assert.assertTrue;
import static harness.TestContext.createNode;
import static harness.TestContext.readData;
import static java.nio.charset.StandardCharsets.UTF_8;

import harness.RecordingWatcher;
import harness.Relay;
import harness.SecurityFixtures;
import harness.Server;
import harness.TestContext;
import java.util.LinkedHashMap;
import java.util.Map;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException.Code;
import org.apache.zookeeper.Watcher;
import org.apache.zookeeper.ZooDefs.Ids;
import org.apache.zookeeper.ZooKeeper;
import org.apache.zookeeper.client.ZKClientConfig;
import org.apache.zookeeper.data.Id;

/** Tests the client's Netty transport, with and without TLS. */
public final class TlsScenarios {
  private static final String SUBJECT =
      "CN=zk client,1.2.840.113549.1.9.1=#1603614062,OU=Ops+UID=u1,O=Zabra\\, Inc.,C=DE";

  private TlsScenarios() {}

  /**
   * Returns the properties for a client that trusts the test CA. Includes a client certificate
   * unless {@code certificate} is null.
   */
  private static Map<String, String> createTlsProperties(String certificate) throws Exception {
    Map<String, String> properties = new LinkedHashMap<>();
    properties.put("zookeeper.clientCnxnSocket", "org.apache.zookeeper.ClientCnxnSocketNetty");
    properties.put("zookeeper.client.secure", "true");
    properties.put(
        "zookeeper.ssl.trustStore.location",
        SecurityFixtures.getFixturePath("trust.jks").toString());
    properties.put("zookeeper.ssl.trustStore.password", SecurityFixtures.readStorePassword());
    if (certificate != null)
      properties.put(
          "zookeeper.ssl.keyStore.location",
          SecurityFixtures.getFixturePath(certificate).toString());
    return properties;
  }

  private static ZooKeeper createClient(
      Map<String, String> properties, String address, Watcher watcher) throws Exception {
    ZKClientConfig config = new ZKClientConfig();
    properties.forEach(config::setProperty);
    return new ZooKeeper(address, TestContext.SESSION_TIMEOUT_MS, watcher, config);
  }

  public static void testServer(TestContext context) throws Exception {
    Server server = SecurityFixtures.startTlsServer(context, "ssl.clientAuth=none\n");
    RecordingWatcher states = RecordingWatcher.forConnectionStates();
    ZooKeeper client =
        context.connect(
            states,
            watcher -> createClient(createTlsProperties(null), server.secureAddress(), watcher));
    states.expect("SyncConnected");
    verifyBasicOperations(context, client, context.newClient(server.address()));
    createNode(client, context.root + "/e", "", CreateMode.EPHEMERAL);
    server.kill();
    states.expect("Disconnected");
    server.start();
    states.expect("SyncConnected");
    assertEquals(
        client.getSessionId(),
        client.exists(context.root + "/e", false).getEphemeralOwner(),
        "owner after a restart");
  }

  /** Checks basic operations on a connection, including large responses and watch events. */
  private static void verifyBasicOperations(
      TestContext context, ZooKeeper client, ZooKeeper otherClient) throws Exception {
    createNode(client, context.root);
    byte[] largeData = new byte[900_000];
    largeData[largeData.length - 1] = 7;
    String path =
        client.create(
            context.root + "/large", largeData, Ids.OPEN_ACL_UNSAFE, CreateMode.PERSISTENT);
    RecordingWatcher events = RecordingWatcher.forNodeEvents();
    assertEquals(7, client.getData(path, events, null)[largeData.length - 1], "last byte");
    TestContext.writeData(otherClient, path, "small");
    events.expect("NodeDataChanged " + path);
    assertEquals("small", readData(client, path), "data");
    for (int index = 0; index < 500; index++)
      client.create(
          context.root + "/n" + index,
          null,
          Ids.OPEN_ACL_UNSAFE,
          CreateMode.PERSISTENT,
          (code, replyPath, ctx, name) -> {},
          null);
    assertEquals(501, client.getChildren(context.root, false).size(), "children");
  }

  public static void testClientCertificate(TestContext context) throws Exception {
    Server server = SecurityFixtures.startTlsServer(context, "");
    ZooKeeper plaintextClient = context.newClientWithRoot(server);
    ZooKeeper client =
        context.connect(
            event -> {},
            watcher ->
                createClient(createTlsProperties("client.pem"), server.secureAddress(), watcher));
    String path =
        client.create(
            context.root + "/p", "x".getBytes(UTF_8), Ids.CREATOR_ALL_ACL, CreateMode.PERSISTENT);
    assertEquals(new Id("x509", SUBJECT), client.getACL(path, null).get(0).getId(), "identity");
    assertEquals("x", readData(client, path), "data");
    assertErrorCode(Code.NOAUTH, () -> readData(plaintextClient, path));
    Relay relay = context.startRelay(server.securePort);
    for (String certificate : new String[] {null, "stranger.pem"}) {
      RecordingWatcher states = RecordingWatcher.forConnectionStates();
      ZooKeeper rejectedClient =
          context.open(
              watcher -> createClient(createTlsProperties(certificate), relay.address(), watcher),
              states);
      relay.awaitDisconnects(2);
      assertTrue(
          rejectedClient.getSessionId() == 0,
          "a session was established with certificate " + certificate);
      rejectedClient.close();
    }
  }

  /** The client rejects an untrusted server certificate. */
  public static void testUntrustedServer(TestContext context) throws Exception {
    Server server = SecurityFixtures.startTlsServer(context, "ssl.clientAuth=none\n");
    Relay relay = context.startRelay(server.securePort);
    Map<String, String> properties = createTlsProperties(null);
    properties.put(
        "zookeeper.ssl.trustStore.location",
        SecurityFixtures.getFixturePath("stranger.pem").toString());
    properties.put("zookeeper.ssl.trustStore.password", "");
    ZooKeeper client =
        context.open(watcher -> createClient(properties, relay.address(), watcher), event -> {});
    relay.awaitDisconnects(2);
    assertEquals(0, client.getSessionId(), "session");
  }

  /** Configures TLS through process-wide system properties, as operators do with -D options. */
  public static void testSystemProperties(TestContext context) throws Exception {
    Server server = SecurityFixtures.startTlsServer(context, "");
    Map<String, String> properties = createTlsProperties("client.pem");
    properties.forEach(System::setProperty);
    try {
      ZooKeeper client = context.newClient(server.secureAddress());
      assertEquals("[]", client.getChildren("/zookeeper/config", false), "children");
      client.close();
    } finally {
      properties.keySet().forEach(System::clearProperty);
    }
  }

  /** Tests the client's Netty transport without TLS. */
  public static void testNetty(TestContext context) throws Exception {
    Map<String, String> properties = new LinkedHashMap<>();
    properties.put("zookeeper.clientCnxnSocket", "org.apache.zookeeper.ClientCnxnSocketNetty");
    String address = context.server().address();
    verifyBasicOperations(
        context,
        context.connect(event -> {}, watcher -> createClient(properties, address, watcher)),
        context.newClient());
  }
}
