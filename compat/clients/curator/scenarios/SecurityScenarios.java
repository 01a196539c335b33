package scenarios;

import static harness.Assert.assertEquals;
import static harness.Assert.assertErrorCode;
import static harness.Assert.assertThrows;
import static harness.Assert.assertTrue;
import static harness.TestContext.toBytes;
import static harness.TestContext.toText;

import harness.Assert;
import harness.Registry;
import harness.TestContext;
import java.io.IOException;
import java.nio.file.Files;
import java.util.List;
import java.util.Map;
import javax.security.auth.login.AppConfigurationEntry;
import javax.security.auth.login.AppConfigurationEntry.LoginModuleControlFlag;
import javax.security.auth.login.Configuration;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.retry.RetryNTimes;
import org.apache.zookeeper.ClientCnxnSocketNetty;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.KeeperException.Code;
import org.apache.zookeeper.ZooDefs.Ids;
import org.apache.zookeeper.ZooDefs.Perms;
import org.apache.zookeeper.client.ZKClientConfig;
import org.apache.zookeeper.data.ACL;
import org.apache.zookeeper.data.ClientInfo;
import org.apache.zookeeper.data.Id;

/** TLS and SASL scenarios, run against a server that has both enabled. */
final class SecurityScenarios {
  private SecurityScenarios() {}

  static void register(Registry registry) {
    Configuration.setConfiguration(new JaasConfiguration());
    registry
        .add("auth.sasl", SecurityScenarios::testSasl)
        .add("auth.sasl-wrong-password", SecurityScenarios::testSaslWrongPassword)
        .add("tls.server", SecurityScenarios::testTlsServer)
        .add("tls.client-cert", SecurityScenarios::testTlsClientCertificate);
  }

  /** The clients' JAAS configuration, with one section per set of credentials. */
  private static final class JaasConfiguration extends Configuration {
    @Override
    public AppConfigurationEntry[] getAppConfigurationEntry(String name) {
      String password = Map.of("Bob", "secret", "WrongBob", "wrong").get(name);
      if (password == null) return null;
      String loginModule = "org.apache.zookeeper.server.auth.DigestLoginModule";
      Map<String, String> options = Map.of("username", "bob", "password", password);
      return new AppConfigurationEntry[] {
        new AppConfigurationEntry(loginModule, LoginModuleControlFlag.REQUIRED, options)
      };
    }
  }

  private static ZKClientConfig createSaslConfig(String section) {
    ZKClientConfig config = new ZKClientConfig();
    config.setProperty(ZKClientConfig.ENABLE_CLIENT_SASL_KEY, "true");
    config.setProperty(ZKClientConfig.LOGIN_CONTEXT_NAME_KEY, section);
    // By default, the client runs in FIPS mode and rejects DIGEST-MD5.
    config.setProperty("zookeeper.fips-mode", "false");
    return config;
  }

  private static void testSasl(TestContext context) throws Exception {
    context.useSecureServer();
    CuratorFramework bob =
        context.newClient(builder -> builder.zkClientConfig(createSaslConfig("Bob")));
    CuratorFramework anonymous = context.newClient();
    anonymous.create().forPath(context.root());
    bob.create().withACL(Ids.CREATOR_ALL_ACL).forPath(context.path("private"), toBytes("x"));
    assertEquals(
        "acl",
        List.of(new ACL(Perms.ALL, new Id("sasl", "bob"))),
        bob.getACL().forPath(context.path("private")));
    assertEquals("read", "x", toText(bob.getData().forPath(context.path("private"))));
    assertErrorCode(
        "unauthenticated read",
        Code.NOAUTH,
        () -> anonymous.getData().forPath(context.path("private")));
    List<ClientInfo> identities = bob.getZookeeperClient().getZooKeeper().whoAmI();
    assertTrue(
        "whoAmI includes bob: " + identities, identities.contains(new ClientInfo("sasl", "bob")));
  }

  private static void testSaslWrongPassword(TestContext context) throws Exception {
    context.useSecureServer();
    CuratorFramework client =
        context.newUnstartedClient(
            builder ->
                builder
                    .zkClientConfig(createSaslConfig("WrongBob"))
                    .retryPolicy(new RetryNTimes(0, 0))
                    .connectionTimeoutMs(3_000));
    client.start();
    assertThrows(
        "create with a wrong password",
        KeeperException.AuthFailedException.class,
        () -> client.create().withACL(Ids.CREATOR_ALL_ACL).forPath(context.root()));
  }

  private static ZKClientConfig loadTlsConfig(
      TestContext context, String keyStore, String trustStore) throws IOException {
    String password = Files.readString(context.fixturesDir().resolve("password.txt")).trim();
    ZKClientConfig config = new ZKClientConfig();
    config.setProperty(ZKClientConfig.SECURE_CLIENT, "true");
    config.setProperty(
        ZKClientConfig.ZOOKEEPER_CLIENT_CNXN_SOCKET, ClientCnxnSocketNetty.class.getName());
    if (keyStore != null) {
      config.setProperty(
          "zookeeper.ssl.keyStore.location", context.fixturesDir().resolve(keyStore).toString());
      config.setProperty(
          "zookeeper.ssl.keyStore.password", keyStore.endsWith(".pem") ? "" : password);
    }
    config.setProperty(
        "zookeeper.ssl.trustStore.location", context.fixturesDir().resolve(trustStore).toString());
    config.setProperty(
        "zookeeper.ssl.trustStore.password", trustStore.endsWith(".pem") ? "" : password);
    return config;
  }

  private static void testTlsServer(TestContext context) throws Exception {
    String address = context.useSecureServer().secureAddress();
    CuratorFramework client =
        context.newClient(
            builder ->
                builder
                    .connectString(address)
                    .zkClientConfig(createTlsConfig(context, "client.pem", "ca.pem")));
    CuratorFramework plainClient = context.newClient();
    client
        .create()
        .creatingParentsIfNeeded()
        .forPath(context.path("n"), toBytes("x".repeat(300_000)));
    assertEquals(
        "read without TLS", 300_000, plainClient.getData().forPath(context.path("n")).length);
    assertEquals("read", 300_000, client.getData().forPath(context.path("n")).length);
    List<TestContext.Task<Void>> rejections =
        List.of(
            expectRejected(context, "untrusted server certificate", "client.pem", "elsewhere.pem"),
            expectRejected(context, "missing client certificate", null, "ca.pem"),
            expectRejected(context, "untrusted client certificate", "stranger.pem", "ca.pem"));
    for (TestContext.Task<Void> rejection : rejections) rejection.get();
  }

  private static ZKClientConfig createTlsConfig(
      TestContext context, String keyStore, String trustStore) {
    try {
      return loadTlsConfig(context, keyStore, trustStore);
    } catch (IOException error) {
      throw new java.io.UncheckedIOException(error);
    }
  }

  private static TestContext.Task<Void> expectRejected(
      TestContext context, String description, String keyStore, String trustStore)
      throws Exception {
    String address = context.useSecureServer().secureAddress();
    CuratorFramework client =
        context.newUnstartedClient(
            builder ->
                builder
                    .connectString(address)
                    .zkClientConfig(createTlsConfig(context, keyStore, trustStore))
                    .retryPolicy(new RetryNTimes(0, 0))
                    .connectionTimeoutMs(3_000));
    client.start();
    return context.submit(
        () -> {
          // On a heavily loaded machine, Curator may have given up on the session by this point and
          // throw SessionExpiredException instead.
          try {
            client.checkExists().forPath("/");
          } catch (KeeperException.ConnectionLossException
              | KeeperException.SessionExpiredException expected) {
            return null;
          }
          throw new Assert.AssertionFailure(description + ": connection was not rejected");
        });
  }

  private static void testTlsClientCertificate(TestContext context) throws Exception {
    String address = context.useSecureServer().secureAddress();
    CuratorFramework client =
        context.newClient(
            builder ->
                builder
                    .connectString(address)
                    .zkClientConfig(createTlsConfig(context, "client.pem", "trust.jks")));
    CuratorFramework plainClient = context.newClient();
    client
        .create()
        .creatingParentsIfNeeded()
        .withACL(Ids.CREATOR_ALL_ACL)
        .forPath(context.path("n"), toBytes("x"));
    Id id = client.getACL().forPath(context.path("n")).get(0).getId();
    assertEquals("scheme", "x509", id.getScheme());
    assertTrue(
        "certificate subject: " + id.getId(),
        id.getId().contains("CN=zk client") && id.getId().contains("O=Zabra"));
    assertEquals("read", "x", toText(client.getData().forPath(context.path("n"))));
    assertErrorCode(
        "read without TLS", Code.NOAUTH, () -> plainClient.getData().forPath(context.path("n")));
    assertTrue(
        "whoAmI",
        client
            .getZookeeperClient()
            .getZooKeeper()
            .whoAmI()
            .contains(new ClientInfo("x509", id.getId())));
  }
}
