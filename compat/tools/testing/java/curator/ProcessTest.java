import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.sun.security.auth.login.ConfigFile;
import java.io.BufferedReader;
import java.io.ByteArrayOutputStream;
import java.io.File;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.net.BindException;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.SocketException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.FutureTask;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import javax.security.auth.Subject;
import javax.security.auth.callback.CallbackHandler;
import javax.security.auth.kerberos.KerberosPrincipal;
import javax.security.auth.login.Configuration;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.ZooDefs.Ids;
import org.apache.zookeeper.ZooKeeper;
import org.apache.zookeeper.server.auth.DigestAuthenticationProvider;
import org.apache.zookeeper.server.auth.DigestLoginModule;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import zabra.DirectoryUtils;
import zabra.FailedServerStartException;
import zabra.InstanceSpec;
import zabra.KillSession;
import zabra.TestingCluster;
import zabra.TestingServer;
import zabra.TestingZooKeeperServer;

/** Tests what Curator's classes do not have: the isolation between servers, and the server process. */
class ProcessTest extends Clients {
  private static List<ProcessHandle> listChildren() {
    return ProcessHandle.current().children().collect(Collectors.toList());
  }

  private ByteArrayOutputStream captureStandardError() {
    PrintStream original = System.err;
    closeLater(() -> System.setErr(original));
    ByteArrayOutputStream output = new ByteArrayOutputStream();
    System.setErr(new PrintStream(output, true));
    return output;
  }

  private boolean hasSuperuser(TestingServer server) throws Exception {
    try (ZooKeeper client = connect(server.getConnectString())) {
      String path = client.create("/read-only", null, Ids.READ_ACL_UNSAFE, CreateMode.EPHEMERAL);
      client.addAuthInfo("digest", "super:secret".getBytes());
      client.setData(path, null, -1);
      return true;
    } catch (KeeperException.NoAuthException denied) {
      return false;
    }
  }

  @Test
  void readsPropertiesAtEachStartForThatServerOnly() throws Exception {
    String name = "zookeeper.DigestAuthenticationProvider.superDigest";
    TestingServer plain = closeLater(new TestingServer());
    setProperty(name, DigestAuthenticationProvider.generateDigest("super:secret"));
    setProperty("jute.maxbuffer", "1000");
    TestingServer special = closeLater(new TestingServer());
    setProperty(name, null);
    setProperty("jute.maxbuffer", null);
    assertEquals(1, listChildren().size());
    assertTrue(hasSuperuser(special));
    assertFalse(hasSuperuser(plain));
    connect(plain.getConnectString()).setData("/", new byte[5000], -1);
    ZooKeeper client = connect(special.getConnectString());
    assertEquals(0, client.exists("/", false).getDataLength());
    assertThrows(KeeperException.ConnectionLossException.class, () -> client.setData("/", new byte[5000], -1));
    special.restart();
    assertFalse(hasSuperuser(special));
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void keepsConnectionsThroughAnElectionOnRequest(boolean isSystemProperty) throws Throwable {
    if (isSystemProperty) setProperty("zookeeper.zabra.keepConnections", "true");
    Map<String, Object> properties = isSystemProperty ? Map.of() : Map.of("zabra.keepConnections", "true");
    Map<Integer, InstanceSpec> specs = IntStream.rangeClosed(1, 3)
        .mapToObj(id -> new InstanceSpec(null, -1, -1, -1, true, id, -1, -1, properties))
        .collect(Collectors.toMap(InstanceSpec::getPort, spec -> spec));
    TestingCluster cluster = closeLater(new TestingCluster(specs.values()));
    cluster.start();
    assertEquals(0, countDisconnectsInAnElection(specs.keySet(), port -> cluster.killServer(specs.get(port))));
  }

  /** Curator throws this exception with ZooKeeper 3.6. With ZooKeeper 3.9, it exits the JVM. */
  @Test
  void reportsAPortInUse() throws Exception {
    ServerSocket socket = closeLater(new ServerSocket(0));
    TestingServer server = closeLater(new TestingServer(socket.getLocalPort(), false));
    Exception error = assertThrows(FailedServerStartException.class, server::start);
    assertInstanceOf(BindException.class, error.getCause());
    socket.close();
    server.restart();
    assertThrows(FailedServerStartException.class, () -> new TestingServer(server.getPort()));
    assertEquals("imok", send(server.getPort(), "ruok"));
  }

  /** Curator 2 does this too. Curator 5.9.0 leaves the session to time out. */
  @Test
  void closesAKilledSessionOnTheServer() throws Exception {
    String address = closeLater(new TestingServer()).getConnectString();
    ZooKeeper client = connect(address);
    client.create("/mine", null, Ids.OPEN_ACL_UNSAFE, CreateMode.EPHEMERAL);
    KillSession.kill(client, address);
    assertNull(connect(address).exists("/mine", false));
  }

  @Test
  void knowsThePortBeforeTheStart() throws Exception {
    TestingServer server = closeLater(new TestingServer(false));
    int port = server.getPort();
    server.start();
    assertEquals("imok", send(port, "ruok"));
  }

  @ParameterizedTest
  @ValueSource(strings = {"authProvider.1", "serverCnxnFactory", "metricsProvider.className"})
  void rejectsACustomClass(String name) {
    InstanceSpec spec = new InstanceSpec(null, -1, -1, -1, true, -1, -1, -1, Map.of(name, "example.Custom"));
    String message = assertThrows(FailedServerStartException.class, () -> new TestingServer(spec, true)).getMessage();
    assertTrue(message.contains(name + "=example.Custom: Zabra cannot load Java classes"), message);
  }

  @Test
  void warnsOnlyAboutSettingsThatHaveNoEffect() throws Exception {
    ByteArrayOutputStream output = captureStandardError();
    setProperty("zookeeper.clientCnxnSocket", "org.apache.zookeeper.ClientCnxnSocketNetty");
    setProperty("zookeeper.connect", "localhost");
    setProperty("zookeeper.jmx.log4j.disable", "true");
    new TestingServer().close();
    try (TestingCluster cluster = new TestingCluster(3)) {
      cluster.start();
    }
    assertEquals("", output.toString());
    setProperty("zookeeper.pathStats.enabled", "true");
    new TestingServer().close();
    assertTrue(output.toString().contains("pathStats.enabled"), output.toString());
  }

  @Test
  void printsASettingsWarningOnce(@TempDir Path directory) throws Exception {
    ByteArrayOutputStream output = captureStandardError();
    setProperty("zookeeper.audit.enable", "true");
    setProperty("zookeeper.fips-mode", "true");
    useJaasFile(directory, "Server { " + DigestLoginModule.class.getName() + " required user_a=b User_once=c; };");
    for (int i = 0; i < 2; i++) new TestingServer().close();
    for (String text : List.of("warn: audit.enable", "fips-mode in the system properties", "user_once")) {
      assertEquals(1, output.toString().lines().filter(line -> line.contains(text)).count(), output.toString());
    }
    assertFalse(output.toString().contains("error:"), output.toString());
  }

  @Test
  void keepsSaslUsersApartInOneProcess(@TempDir Path directory) throws Exception {
    setProperty("zookeeper.fips-mode", "false");
    setProperty("zookeeper.authProvider.1", "org.apache.zookeeper.server.auth.SASLAuthenticationProvider");
    String module = DigestLoginModule.class.getName() + " required ";
    useJaasFile(directory, "Server { " + module + "user_ann=a; };");
    TestingServer first = closeLater(new TestingServer());
    useJaasFile(directory, "Server { " + module + "user_bob=b; }; Client { " + module + "username=ann password=a; };");
    TestingServer second = closeLater(new TestingServer());
    assertEquals(1, listChildren().size());
    long startedMs = first.getTempDirectory().lastModified() - 5000;
    assertEquals(0, new File(System.getProperty("java.io.tmpdir"))
        .listFiles(file -> file.getName().startsWith("zabra-jaas-") && file.lastModified() > startedMs).length);
    assertTrue(connect(first.getConnectString()).whoAmI().stream().anyMatch(info -> info.getUser().equals("ann")));
    ZooKeeper rejected = closeLater(new ZooKeeper(second.getConnectString(), 20_000, event -> {}));
    waitUntil(() -> rejected.getState() == ZooKeeper.States.AUTH_FAILED);
  }

  @Test
  void passesTheQuorumSections(@TempDir Path directory) throws Exception {
    String module = DigestLoginModule.class.getName() + " required ";
    Path file = Files.writeString(directory.resolve("jaas.conf"),
        "QuorumServer { " + module + "user_a=b; }; Learner { " + module + "username=a password=b; };");
    closeLater(() -> Configuration.setConfiguration(null));
    Configuration.setConfiguration(new ConfigFile(file.toUri()));
    Map<String, Object> settings = Map.of("quorum.auth.enableSasl", "true",
        "quorum.auth.learnerRequireSasl", "true", "quorum.auth.serverRequireSasl", "true",
        "quorum.auth.learner.saslLoginContext", "Learner");
    TestingCluster cluster = closeLater(new TestingCluster(
        new InstanceSpec(null, -1, -1, -1, true, 1, -1, -1, settings),
        new InstanceSpec(null, -1, -1, -1, true, 2, -1, -1, settings)));
    cluster.start();
    for (InstanceSpec spec : cluster.getInstances()) waitUntilServing(spec.getPort());
  }

  /** A login module that would make ZooKeeper use Kerberos. */
  public static class PrincipalLoginModule extends DigestLoginModule {
    @Override
    public void initialize(Subject subject, CallbackHandler handler, Map<String, ?> state, Map<String, ?> options) {
      subject.getPrincipals().add(new KerberosPrincipal("zookeeper/localhost@EXAMPLE.COM"));
    }
  }

  @Test
  void rejectsAJaasConfigurationThatItCannotHonor(@TempDir Path directory) throws Exception {
    Map<String, String> messageByText = Map.of(
        "Server {", directory.resolve("jaas.conf").toString(),
        "Server { example.Missing required user_a=b; };", "example.Missing",
        "Server { " + PrincipalLoginModule.class.getName() + " required user_a=b; };", "cannot use a principal");
    for (String text : messageByText.keySet()) {
      useJaasFile(directory, text);
      String message = assertThrows(FailedServerStartException.class, TestingServer::new).getMessage();
      assertTrue(message.contains(messageByText.get(text)), message);
    }
  }

  @Test
  void stopsARunningServerWhoseDirectoryANewServerUses() throws Exception {
    ByteArrayOutputStream output = captureStandardError();
    TestingServer first = closeLater(new TestingServer());
    first.restart();
    assertEquals("", output.toString());
    closeLater(new TestingServer(-1, first.getTempDirectory()));
    String expected = "a new server uses " + first.getTempDirectory().getCanonicalPath();
    assertThrows(java.net.ConnectException.class, () -> new java.net.Socket("127.0.0.1", first.getPort()).close());
    assertTrue(output.toString().contains(expected), output.toString());
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void explainsWhyAnEmptiedMemberDoesNotVote(boolean shouldOverride) throws Exception {
    ByteArrayOutputStream output = captureStandardError();
    // This member lacks a quorum for longer than the emptied member does, and must print nothing.
    closeLater(new TestingCluster(3)).getServers().get(0).start();
    TestingCluster cluster = closeLater(new TestingCluster(3));
    cluster.start();
    for (InstanceSpec spec : cluster.getInstances()) waitUntilServing(spec.getPort());
    List<TestingZooKeeperServer> members = cluster.getServers();
    InstanceSpec emptied = members.get(0).getInstanceSpec();
    try (ZooKeeper client = connect(members.get(2).getInstanceSpec().getConnectString())) {
      create(client, "/a");
    }
    members.get(0).stop();
    members.get(1).stop();
    DirectoryUtils.deleteDirectoryContents(emptied.getDataDirectory());
    members.get(0).restart();
    waitUntil(() -> output.toString().contains(emptied.getPort() + "): warn: no leader: this server is empty"));
    assertEquals(1, output.toString().lines().filter(line -> line.contains("no leader: ")).count(), output.toString());
    if (shouldOverride) Files.createFile(emptied.getDataDirectory().toPath().resolve("initialize"));
    members.get(shouldOverride ? 0 : 1).restart();
    waitUntilServing(emptied.getPort());
    assertNotNull(connect(emptied.getConnectString()).exists("/a", false));
  }

  @Test
  @EnabledOnOs(OS.LINUX)
  void retriesAStartIfTheProcessDies() throws Exception {
    captureStandardError();
    new TestingServer().close();
    ProcessHandle process = listChildren().get(0);
    closeLater(process::destroyForcibly);
    assertEquals(0, new ProcessBuilder("sh", "-c", "kill -STOP " + process.pid()).start().waitFor());
    FutureTask<TestingServer> start = new FutureTask<>(TestingServer::new);
    Thread thread = new Thread(start);
    thread.start();
    waitUntil(() -> thread.getState() == Thread.State.WAITING);
    process.destroyForcibly();
    assertEquals("imok", send(closeLater(start.get()).getPort(), "ruok"));
  }

  @Test
  void reportsAndReplacesADeadProcess() throws Exception {
    ByteArrayOutputStream output = captureStandardError();
    TestingServer restarted = closeLater(new TestingServer());
    TestingServer closed = new TestingServer();
    create(connect(restarted.getConnectString()), "/kept");
    ProcessHandle process = listChildren().get(0);
    process.destroyForcibly();
    waitUntil(() -> output.toString().contains("process " + process.pid() + " exited with code"));
    closed.close();
    assertFalse(closed.getTempDirectory().exists());
    restarted.restart();
    assertNotEquals(List.of(process), listChildren());
    assertNotNull(connect(restarted.getConnectString()).exists("/kept", false));
  }

  @Test
  void survivesTheLossOfAnotherServersDirectory() throws Exception {
    TestingServer healthy = closeLater(new TestingServer());
    ZooKeeper client = connect(healthy.getConnectString());
    captureStandardError();
    try (TestingServer broken = new TestingServer()) {
      DirectoryUtils.deleteRecursively(broken.getTempDirectory());
      // The server would create a missing directory again, but not in place of a file.
      Files.createFile(broken.getTempDirectory().toPath());
      // Creating a session needs a transaction log, which the server cannot create.
      closeLater(new ZooKeeper(broken.getConnectString(), 20_000, event -> {}));
      waitUntil(() -> !isListening(broken.getPort()));
    }
    create(client, "/a");
  }

  private static boolean isListening(int port) throws Exception {
    try {
      new Socket("127.0.0.1", port).close();
      return true;
    } catch (SocketException refusedOrReset) {
      return false;
    }
  }

  @Test
  void stopsAServerInAnInterruptedThread() throws Exception {
    TestingServer server = new TestingServer();
    Thread.currentThread().interrupt();
    server.close();
    assertTrue(Thread.interrupted());
    assertFalse(isListening(server.getPort()));
  }

  @Test
  @EnabledOnOs(OS.LINUX)
  void leaksNoFilesOverManyParallelStarts() throws Exception {
    new TestingServer().close();
    File descriptors = new File("/proc/" + listChildren().get(0).pid() + "/fd");
    File temporary = new File(System.getProperty("java.io.tmpdir"));
    int descriptorCount = descriptors.list().length;
    int fileCount = temporary.list().length;
    IntStream.range(0, 100).parallel().forEach(index -> assertDoesNotThrow(() -> new TestingServer().close()));
    waitUntil(() -> descriptors.list().length <= descriptorCount);
    assertEquals(fileCount, temporary.list().length);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void endsWithTheJvm(boolean isKilled) throws Exception {
    Process jvm = new ProcessBuilder(
            Path.of(System.getProperty("java.home"), "bin", "java").toString(), "-XX:TieredStopAtLevel=1",
            "-Djava.io.tmpdir=" + System.getProperty("java.io.tmpdir"),
            "-cp", System.getProperty("java.class.path"), AbandonedServer.class.getName())
        .redirectError(ProcessBuilder.Redirect.INHERIT).start();
    closeLater(() -> jvm.destroyForcibly().waitFor());
    BufferedReader output = new BufferedReader(new InputStreamReader(jvm.getInputStream()));
    int port = Integer.parseInt(output.readLine());
    ProcessHandle process = jvm.children().findFirst().orElseThrow();
    if (isKilled) {
      jvm.destroyForcibly();
    } else {
      jvm.getOutputStream().close();
      assertEquals("imok", output.readLine(), "a shutdown hook can use the server");
      assertEquals(0, jvm.waitFor());
    }
    // A zombie has no command. It remains if the container's first process does not reap orphans.
    waitUntil(() -> process.info().command().isEmpty() && !isListening(port));
  }

  /** Starts a server, and returns from main without closing it when standard input closes. */
  static class AbandonedServer {
    public static void main(String[] args) throws Exception {
      TestingServer server = new TestingServer();
      Runtime.getRuntime().addShutdownHook(new Thread(() -> {
        try {
          System.out.println(send(server.getPort(), "ruok"));
        } catch (IOException error) {
          System.out.println(error);
        }
      }));
      System.out.println(server.getPort());
      System.in.read();
    }
  }
}
