import static org.apache.zookeeper.CreateMode.EPHEMERAL;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.state.ConnectionState;
import org.apache.curator.retry.RetryNTimes;
import org.apache.zookeeper.KeeperException.ConnectionLossException;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import zabra.ZabraServer;

/** Tests the operations of integrations/java/ZabraServer.java with a Curator client. */
class HelperTest {
  @RegisterExtension static final ZabraServer zookeeper = new ZabraServer();
  private static String classAddress;

  private final BlockingQueue<ConnectionState> states = new LinkedBlockingQueue<>();
  private CuratorFramework client;

  private CuratorFramework connect(ZabraServer server, int retries) throws Exception {
    client = CuratorFrameworkFactory.newClient(server.connectString(), new RetryNTimes(retries, 100));
    client.getConnectionStateListenable().addListener((curator, state) -> states.add(state));
    client.start();
    awaitState(ConnectionState.CONNECTED);
    return client;
  }

  private void awaitState(ConnectionState state) throws Exception {
    assertEquals(state, states.poll(20, TimeUnit.SECONDS));
  }

  @AfterEach
  void close() {
    if (client != null) client.close();
  }

  @BeforeAll
  static void recordAddress() {
    classAddress = zookeeper.connectString();
  }

  @AfterAll
  static void keepsServerAfterNestedClass() {
    assertEquals(classAddress, zookeeper.servers().get(0).get("connectString"));
  }

  @Nested
  class NestedClass {
    @Test
    void usesServerOfEnclosingClass() {
      assertEquals(classAddress, zookeeper.connectString());
    }
  }

  @Nested
  class InstanceField {
    @RegisterExtension final ZabraServer own = new ZabraServer().start();
    private final String address = own.connectString();

    @Test
    void keepsServerThatWasAlreadyStarted() {
      assertEquals(address, own.connectString());
    }
  }

  @Test
  void dropsReplyButAppliesWrite() throws Exception {
    connect(zookeeper, 0);
    var fault = zookeeper.fault("lose-reply", "create", "/a");
    assertThrows(ConnectionLossException.class, () -> client.create().forPath("/a", "\"one\"\n".getBytes()));
    assertEquals(Map.of("/a", "\"one\"\n"), zookeeper.tree("/"));
    assertEquals("/a", fault.hits().get(0).get("path"));
    fault.lift();
    assertEquals(List.of(), zookeeper.faults());
  }

  @Test
  void disconnectsAndExpiresSessions() throws Exception {
    connect(zookeeper, 1);
    client.create().withMode(EPHEMERAL).forPath("/here");
    long sessionId = client.getZookeeperClient().getZooKeeper().getSessionId();
    zookeeper.disconnect(sessionId);
    awaitState(ConnectionState.SUSPENDED);
    awaitState(ConnectionState.RECONNECTED);
    assertTrue(zookeeper.sessions().stream().anyMatch(entry -> entry.get("ephemerals").equals(List.of("/here"))));
    zookeeper.expire(sessionId);
    awaitState(ConnectionState.SUSPENDED);
    awaitState(ConnectionState.LOST);
    awaitState(ConnectionState.RECONNECTED);
    assertNull(client.checkExists().forPath("/here"));
  }

  @Test
  void loadsAndRollsBackZnodes() throws Exception {
    connect(zookeeper, 1);
    Map<String, Object> tree = Map.of("/config/name", "blau \u00e4\t", "/config/bytes", Map.of("base64", "AP8="));
    zookeeper.load(tree);
    String checkpoint = zookeeper.checkpoint();
    client.delete().forPath("/config/bytes");
    zookeeper.rollback(checkpoint);
    assertEquals(tree, zookeeper.tree("/config"));
    var events = zookeeper.events(0);
    assertEquals("/config/bytes", events.get(events.size() - 1).get("path"));
  }

  @Test
  void suggestsValidNameForUnknownFault() {
    var error = assertThrows(IllegalStateException.class, () -> zookeeper.fault("loose-reply", "create", "/a"));
    assertTrue(error.getMessage().contains("lose-reply"));
  }

  @Test
  void advancesVirtualClock() throws Exception {
    try (var server = new ZabraServer("--clock", "virtual", "--token", "secret").start()) {
      connect(server, 0).create().withMode(EPHEMERAL).forPath("/here");
      server.fault(Map.of("do", "silence"));
      server.advance(60_000);
      assertEquals(Map.of(), server.tree("/"));
      server.liftFaults();
    }
  }

  @Test
  void stopsAndRestartsLeader() throws Exception {
    try (var server = new ZabraServer("--servers", "3").start()) {
      var leader = server.servers().stream().filter(entry -> entry.get("leader").equals(true)).findFirst().get();
      long id = (Long) leader.get("id");
      server.server(id, "stop");
      assertFalse((Boolean) server.servers().get((int) id - 1).get("serving"));
      connect(server, 20).create().forPath("/a");
      server.server(id, "start");
      assertTrue((Boolean) server.servers().get((int) id - 1).get("serving"));
    }
  }

  @Test
  void isolatesSpaces() throws Exception {
    try (var firstSpace = zookeeper.space(); var secondSpace = zookeeper.space()) {
      firstSpace.fault(Map.of("do", "silence", "times", 0));
      long sessionId = connect(secondSpace, 0).getZookeeperClient().getZooKeeper().getSessionId();
      var delayFault = secondSpace.fault(Map.of("do", "delay", "ms", 1, "on", Map.of("op", "create", "session", sessionId)));
      client.create().withMode(EPHEMERAL).forPath("/here");
      firstSpace.expire("all");
      assertEquals(List.of("/here"), secondSpace.sessions(sessionId).get(0).get("ephemerals"));
      assertEquals("/here", delayFault.hits().get(0).get("path"));
      client.close();
    }
  }

  /** A JVM cannot change its environment, so tests of ZABRA run this class in a second JVM. */
  static class StartAndStop {
    public static void main(String[] args) throws Exception {
      // The JDK reads this property when it starts its first process.
      new ProcessBuilder("true").start().waitFor();
      System.setProperty("os.name", args[0]);
      new ZabraServer().start().close();
    }
  }

  private static void startAndStop(String command, String osName) throws Exception {
    startAndStop(command, osName, "");
  }

  private static void startAndStop(String command, String osName, String nodeOptions) throws Exception {
    var builder = new ProcessBuilder("java", "-cp", System.getProperty("java.class.path"), StartAndStop.class.getName(), osName);
    builder.environment().put("ZABRA", command);
    builder.environment().put("NODE_OPTIONS", nodeOptions);
    Process jvm = builder.inheritIO().start();
    try {
      assertTrue(jvm.waitFor(60, TimeUnit.SECONDS));
      assertEquals(0, jvm.exitValue());
    } finally {
      jvm.destroyForcibly();
    }
  }

  private static Path writeScript(Path file, String lastLine) throws Exception {
    Files.writeString(file, "#!/bin/sh\n" + System.getenv("ZABRA") + " \"$@\"\n" + lastLine + "\n");
    assertTrue(file.toFile().setExecutable(true));
    return file;
  }

  @Test
  void preservesSpacesAndBackslashesInCommand(@TempDir Path directory) throws Exception {
    Path script = writeScript(directory.resolve("My Tools\\new\\zabra"), "");
    startAndStop(script.toString(), "Linux");
    startAndStop("sh \"" + script + "\"", "Linux");
  }

  @Test
  void passesOnlyDocumentedNodeOptions(@TempDir Path directory) throws Exception {
    Path script = writeScript(directory.resolve("zabra"), "");
    String guard = "\n[ \"$NODE_OPTIONS\" = --max-old-space-size=900 ] || exit\n";
    Files.writeString(script, Files.readString(script).replace("sh\n", "sh" + guard));
    startAndStop(script.toString(), "Linux", "--require /missing.js --max-old-space-size=900");
  }

  @Test
  void findsCmdFileOnWindows(@TempDir Path directory) throws Exception {
    writeScript(directory.resolve("zabra.cmd"), "");
    startAndStop("\"" + directory.resolve("zabra") + "\"", "Windows 11");
  }

  @Test
  void killsUnresponsiveServer(@TempDir Path directory) throws Exception {
    startAndStop(writeScript(directory.resolve("zabra"), "kill -STOP $$").toString(), "Linux");
  }

  @Test
  void keepsServingRightAfterSilentPartition() throws Exception {
    try (var server = new ZabraServer("--servers", "3").start()) {
      server.isolate(1, true);
      server.cut(2, 3, true);
      assertTrue(server.servers().stream().allMatch(entry -> entry.get("serving").equals(true)));
    }
  }
}
