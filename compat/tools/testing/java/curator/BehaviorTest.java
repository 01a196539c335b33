import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.sun.security.auth.login.ConfigFile;
import java.io.File;
import java.net.ConnectException;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import javax.security.auth.login.AppConfigurationEntry;
import javax.security.auth.login.AppConfigurationEntry.LoginModuleControlFlag;
import javax.security.auth.login.Configuration;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.ZooDefs.Ids;
import org.apache.zookeeper.ZooKeeper;
import org.apache.zookeeper.admin.ZooKeeperAdmin;
import org.apache.zookeeper.server.ZKDatabase;
import org.apache.zookeeper.server.auth.DigestLoginModule;
import org.apache.zookeeper.server.persistence.FileTxnSnapLog;
import org.apache.zookeeper.server.quorum.QuorumPeerConfig;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import zabra.FailedServerStartException;
import zabra.InstanceSpec;
import zabra.KillSession;
import zabra.TestingCluster;
import zabra.TestingServer;
import zabra.TestingZooKeeperServer;
import zabra.Timing;

/** The behavior that Zabra's classes share with Curator's. `run --control` runs these tests on Curator. */
class BehaviorTest extends Clients {
  private static void assertContainsLines(String text, String... lines) {
    for (String line : lines) assertTrue(text.lines().anyMatch(line::equals), line + " is missing from " + text);
  }

  @Test
  void hasCuratorsDefaults() throws Exception {
    setProperty("zookeeper.4lw.commands.whitelist", "srvr");
    int adminPort = InstanceSpec.getRandomPort();
    setProperty("zookeeper.admin.serverPort", "" + adminPort);
    TestingServer server = closeLater(new TestingServer());
    assertEquals("127.0.0.1:" + server.getPort(), server.getConnectString());
    assertContainsLines(send(server.getPort(), "conf"),
        "tickTime=1000", "minSessionTimeout=1000", "maxSessionTimeout=20000", "maxClientCnxns=60");
    assertEquals(20_000, connect(server.getConnectString(), 60_000).getSessionTimeout());
    assertThrows(ConnectException.class, () -> send(adminPort, "GET "));
  }

  @Test
  @EnabledOnOs(OS.LINUX)
  void listensOnAllInterfacesUnlessItIsAMember() throws Exception {
    new Socket("127.0.0.2", closeLater(new TestingServer()).getPort()).close();
    TestingCluster cluster = closeLater(new TestingCluster(2));
    cluster.start();
    int port = cluster.getInstances().iterator().next().getPort();
    waitUntilServing(port);
    assertThrows(ConnectException.class, () -> new Socket("127.0.0.2", port));
  }

  @Test
  void appliesTheSpec() throws Exception {
    Map<String, Object> settings = Map.of("maxSessionTimeout", "9000", "myOwnPassword", "x");
    InstanceSpec spec = new InstanceSpec(null, -1, -1, -1, true, 7, 100, 5, settings, "localhost");
    TestingServer server = closeLater(new TestingServer(spec, false));
    assertEquals("localhost:" + spec.getPort(), server.getConnectString());
    assertThrows(ConnectException.class, () -> send(spec.getPort(), "ruok"));
    server.start();
    assertContainsLines(send(spec.getPort(), "conf"),
        "tickTime=100", "minSessionTimeout=100", "maxSessionTimeout=9000", "maxClientCnxns=5");
  }

  @Test
  void keepsThePortDataAndSessionsAcrossRestarts() throws Exception {
    TestingServer server = closeLater(new TestingServer());
    int port = server.getPort();
    ZooKeeper client = connect(server.getConnectString());
    client.create("/mine", null, Ids.OPEN_ACL_UNSAFE, CreateMode.EPHEMERAL);
    server.stop();
    server.start();
    assertThrows(ConnectException.class, () -> send(port, "ruok"), "start() has no effect after stop()");
    server.restart();
    server.restart();
    assertEquals(port, server.getPort());
    assertEquals(client.getSessionId(), connect("127.0.0.1:" + port).exists("/mine", false).getEphemeralOwner());
  }

  @Test
  void leavesDataThatANewServerAndZooKeeperCanRead(@TempDir File parent) throws Exception {
    File directory = new File(parent, "new dir & =%");
    try (TestingServer server = new TestingServer(new InstanceSpec(directory, -1, -1, -1, false, -1), true)) {
      ZooKeeper client = connect(server.getConnectString());
      create(client, "/kept");
      client.close();
    }
    ZKDatabase database = new ZKDatabase(new FileTxnSnapLog(directory, directory));
    database.loadDataBase();
    assertNotNull(database.getNode("/kept"));
    database.close();
    try (TestingServer server = new TestingServer(-1, directory);
        ZooKeeper client = connect(server.getConnectString())) {
      assertEquals(directory, server.getTempDirectory());
      assertNotNull(client.exists("/kept", false));
    }
    assertFalse(directory.exists());
  }

  @Test
  void reusesTheDirectoryOfAServerThatWasNotClosed() throws Exception {
    File directory = closeLater(new TestingServer()).getTempDirectory();
    create(connect(closeLater(new TestingServer(-1, directory)).getConnectString()), "/a");
  }

  @Test
  void rejectsARestartAfterClose() throws Exception {
    TestingServer server = new TestingServer();
    server.close();
    server.close();
    assertThrows(IllegalStateException.class, server::restart);
  }

  @Test
  void ignoresCloseBeforeTheFirstStart() throws Exception {
    TestingServer server = closeLater(new TestingServer(false));
    server.close();
    assertTrue(server.getTempDirectory().exists());
    server.start();
    assertEquals("imok", send(server.getPort(), "ruok"));
  }

  @Test
  void reportsAnInvalidSetting() {
    InstanceSpec spec = new InstanceSpec(null, -1, -1, -1, true, -1, -1, -1, Map.of("tickTime", "often"));
    assertThrows(FailedServerStartException.class, () -> new TestingServer(spec, true));
  }

  @Test
  void scalesTheTickWithTimingMultiple() throws Exception {
    setProperty("timing-multiple", "3");
    assertContainsLines(send(closeLater(new TestingServer()).getPort(), "conf"), "tickTime=3000");
  }

  @ParameterizedTest
  @ValueSource(strings = {"zookeeper.ssl.crl", "zookeeper.ssl.ocsp"})
  void startsWithoutTlsDespiteAClientsRevocationCheck(String name) throws Exception {
    setProperty(name, "true");
    create(connect(closeLater(new TestingServer()).getConnectString()), "/a");
  }

  @Test
  void readsServerPropertiesAndIgnoresOthers() throws Exception {
    setProperty("zookeeper.extendedTypesEnabled", "true");
    setProperty("zookeeper.sasl.client", "false");
    setProperty("zookeeper.myApplication.password", "x");
    ZooKeeper client = connect(closeLater(new TestingServer()).getConnectString());
    client.create("/ttl", null, Ids.OPEN_ACL_UNSAFE, CreateMode.PERSISTENT_WITH_TTL, null, 60_000);
  }

  @Test
  void usesAJaasConfigurationThatIsSetInCode() throws Exception {
    setProperty("zookeeper.fips-mode", "false");
    setProperty("zookeeper.authProvider.1", "org.apache.zookeeper.server.auth.SASLAuthenticationProvider");
    String password = "a \"b\" \\c ${d}";
    Map<String, Map<String, String>> optionsBySection = Map.of(
        "Server", Map.of("user_bob", password), "Client", Map.of("username", "bob", "password", password));
    closeLater(() -> Configuration.setConfiguration(null));
    Configuration.setConfiguration(new Configuration() {
      @Override
      public AppConfigurationEntry[] getAppConfigurationEntry(String name) {
        String module = "org.apache.zookeeper.server.auth.DigestLoginModule";
        return new AppConfigurationEntry[] {
          new AppConfigurationEntry(module, LoginModuleControlFlag.REQUIRED, optionsBySection.get(name))};
      }
    });
    ZooKeeper client = connect(closeLater(new TestingServer()).getConnectString());
    assertTrue(client.whoAmI().stream().anyMatch(info -> info.getUser().equals("bob")));
  }

  @Test
  void rejectsAUserWhosePasswordIsNull() throws Exception {
    setProperty("zookeeper.authProvider.1", "org.apache.zookeeper.server.auth.SASLAuthenticationProvider");
    Map<String, Map<String, String>> optionsBySection = Map.of("Server", Collections.singletonMap("user_bob", null),
        "Client", Map.of("username", "bob", "password", "null"));
    closeLater(() -> Configuration.setConfiguration(null));
    Configuration.setConfiguration(new Configuration() {
      @Override
      public AppConfigurationEntry[] getAppConfigurationEntry(String name) {
        return new AppConfigurationEntry[] {new AppConfigurationEntry(
            DigestLoginModule.class.getName(), LoginModuleControlFlag.REQUIRED, optionsBySection.get(name))};
      }
    });
    String connectString = closeLater(new TestingServer()).getConnectString();
    ZooKeeper client = closeLater(new ZooKeeper(connectString, 20_000, event -> {}));
    waitUntil(() -> client.getState() == ZooKeeper.States.AUTH_FAILED);
  }

  /** Like Kafka's PlainLoginModule, accepts the login and adds no principal. */
  public static class CustomLoginModule extends DigestLoginModule {}

  @ParameterizedTest
  @ValueSource(strings = {"ConfigFile", "deleted file", "custom module"})
  void usesTheJaasSectionThatTheJvmResolves(String source, @TempDir Path directory) throws Exception {
    setProperty("zookeeper.fips-mode", "false");
    setProperty("zookeeper.authProvider.1", "org.apache.zookeeper.server.auth.SASLAuthenticationProvider");
    String module = (source.equals("custom module") ? CustomLoginModule.class : DigestLoginModule.class).getName();
    Path file = useJaasFile(directory, "Server { " + module + " required user_bob=pw; };"
        + "Client { " + module + " required username=bob password=pw; };");
    Configuration.getConfiguration();
    if (source.equals("deleted file")) Files.delete(file);
    if (source.equals("ConfigFile")) {
      setProperty("java.security.auth.login.config", null);
      Configuration.setConfiguration(new ConfigFile(file.toUri()));
    }
    try (TestingServer server = new TestingServer(); ZooKeeper client = connect(server.getConnectString())) {
      assertTrue(client.whoAmI().stream().anyMatch(info -> info.getUser().equals("bob")));
    }
  }

  @Test
  void readsTheStaticSettingsOfQuorumPeerConfig() throws Exception {
    QuorumPeerConfig.setReconfigEnabled(true);
    closeLater(() -> QuorumPeerConfig.setReconfigEnabled(false));
    assertEquals("imok", send(closeLater(new TestingServer()).getPort(), "ruok"));
    QuorumPeerConfig.setStandaloneEnabled(false);
    closeLater(() -> QuorumPeerConfig.setStandaloneEnabled(true));
    TestingCluster cluster = closeLater(new TestingCluster(2));
    cluster.start();
    for (InstanceSpec spec : cluster.getInstances()) waitUntilServing(spec.getPort());
    ZooKeeperAdmin admin = closeLater(new ZooKeeperAdmin(cluster.getConnectString(), 20_000, event -> {}));
    // A server checks the permission only if reconfiguration is enabled.
    assertThrows(KeeperException.NoAuthException.class, () -> admin.reconfigure(null, "2", null, -1, null));
  }

  @Test
  void failsOverInACluster() throws Exception {
    TestingCluster cluster = closeLater(new TestingCluster(3));
    String address = cluster.getConnectString();
    cluster.start();
    for (InstanceSpec spec : cluster.getInstances()) waitUntilServing(spec.getPort());
    ZooKeeper client = connect(address);
    create(client, "/a");
    InstanceSpec first = cluster.findConnectionInstance(client);
    assertTrue(cluster.killServer(first));
    assertThrows(ConnectException.class, () -> send(first.getPort(), "ruok"));
    waitUntil(() -> {
      try {
        return client.exists("/a", false) != null;
      } catch (KeeperException.ConnectionLossException reconnecting) {
        return false;
      }
    });
    assertNotEquals(first, cluster.findConnectionInstance(client));
    create(client, "/b");
    assertTrue(cluster.restartServer(first));
    waitUntilServing(first.getPort());
    assertNotNull(connect(first.getConnectString()).exists("/b", false));
    InstanceSpec stranger = InstanceSpec.newInstanceSpec();
    assertFalse(cluster.killServer(stranger) || cluster.restartServer(stranger));
    assertNull(new TestingCluster(stranger).findConnectionInstance(client));
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void electsALeaderWithAMemberThatHasNotSynchronized(boolean wasKilledAfterItsStart) throws Exception {
    List<TestingZooKeeperServer> members = closeLater(new TestingCluster(3)).getServers();
    if (wasKilledAfterItsStart) {
      members.get(2).start();
      members.get(2).kill();
    }
    members.get(0).start();
    members.get(1).start();
    create(connect(members.get(0).getInstanceSpec().getConnectString()), "/a");
    members.get(1).kill();
    if (wasKilledAfterItsStart) members.get(2).restart();
    else members.get(2).start();
    assertNotNull(connect(members.get(2).getInstanceSpec().getConnectString()).exists("/a", false));
  }

  @Test
  void disconnectsTheClientsOfFollowersInAnElection() throws Throwable {
    TestingCluster cluster = closeLater(new TestingCluster(3));
    cluster.start();
    Map<Integer, InstanceSpec> specs =
        cluster.getInstances().stream().collect(Collectors.toMap(InstanceSpec::getPort, spec -> spec));
    assertEquals(2, countDisconnectsInAnElection(specs.keySet(), port -> cluster.killServer(specs.get(port))));
  }

  @Test
  void servesWithAMajorityAndRejectsReconfigurationByDefault() throws Exception {
    TestingCluster cluster = closeLater(new TestingCluster(3));
    cluster.getServers().get(0).start();
    cluster.getServers().get(1).start();
    InstanceSpec spec = cluster.getServers().get(0).getInstanceSpec();
    waitUntilServing(spec.getPort());
    ZooKeeperAdmin admin = closeLater(new ZooKeeperAdmin(spec.getConnectString(), 20_000, event -> {}));
    assertThrows(KeeperException.ReconfigDisabledException.class, () -> admin.reconfigure(null, "3", null, -1, null));
  }

  @Test
  void describesAnEnsemble() {
    List<InstanceSpec> specs = new ArrayList<>(TestingCluster.makeSpecs(2).keySet());
    specs.addAll(TestingCluster.makeSpecs(1, false).keySet());
    assertEquals(List.of(1, 2, 3), specs.stream().map(InstanceSpec::getServerId).collect(Collectors.toList()));
    InstanceSpec first = specs.get(0);
    InstanceSpec samePort = new InstanceSpec(null, first.getPort(), -1, -1, false, 9, 0, -5);
    assertEquals(first, samePort);
    assertEquals(first.hashCode(), samePort.hashCode());
    assertEquals(List.of(-1, -1), List.of(samePort.getTickTime(), samePort.getMaxClientCnxns()));
    assertThrows(IllegalArgumentException.class, () -> new TestingCluster(first, samePort));
    assertThrows(IllegalStateException.class, () -> new TestingCluster(Map.of(first, specs.subList(1, 3))));
    assertThrows(UnsupportedOperationException.class, () -> first.getCustomProperties().put("a", "b"));
  }

  @Test
  void killsASession() throws Exception {
    TestingServer server = closeLater(new TestingServer());
    ZooKeeper client = connect(server.getConnectString());
    KillSession.kill(client, server.getConnectString());
    assertFalse(client.getState().isAlive());
  }

  @Test
  void derivesTimeouts() {
    Timing timing = new Timing();
    assertEquals(List.of(10_000, 15_000, 50, 2), List.of(
        timing.connection(), timing.session(), timing.forWaiting().seconds(), timing.multiple(0.25).seconds()));
  }
}
