import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import javax.security.auth.login.Configuration;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.Watcher.Event.KeeperState;
import org.apache.zookeeper.ZooDefs.Ids;
import org.apache.zookeeper.ZooKeeper;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.function.ThrowingConsumer;

/** The base class of the tests. After each test, it closes their resources and restores system properties. */
abstract class Clients {
  private final List<AutoCloseable> resources = new ArrayList<>();
  private final Map<String, String> originalProperties = new HashMap<>();

  <T extends AutoCloseable> T closeLater(T resource) {
    resources.add(0, resource);
    return resource;
  }

  void setProperty(String name, String value) {
    if (!originalProperties.containsKey(name)) originalProperties.put(name, System.getProperty(name));
    if (value == null) System.clearProperty(name);
    else System.setProperty(name, value);
  }

  /** Writes a JAAS file, and makes the JVM load it on its next use of JAAS. */
  Path useJaasFile(Path directory, String text) throws IOException {
    Path file = Files.writeString(directory.resolve("jaas.conf"), text);
    setProperty("java.security.auth.login.config", file.toString());
    Configuration.setConfiguration(null);
    closeLater(() -> Configuration.setConfiguration(null));
    return file;
  }

  @AfterEach
  void cleanUp() throws Exception {
    new HashMap<>(originalProperties).forEach(this::setProperty);
    for (AutoCloseable resource : resources) resource.close();
  }

  ZooKeeper connect(String address) throws Exception {
    return connect(address, 20_000);
  }

  ZooKeeper connect(String address, int timeoutMs) throws Exception {
    ZooKeeper client = closeLater(new ZooKeeper(address, timeoutMs, event -> {}));
    waitUntil(() -> client.getState().isConnected());
    return client;
  }

  static void create(ZooKeeper client, String path) throws Exception {
    client.create(path, new byte[0], Ids.OPEN_ACL_UNSAFE, CreateMode.PERSISTENT);
  }

  /**
   * Connects a client to each follower of the members on these ports, runs `stopLeader` with the leader's port, and
   * returns how many of the clients were disconnected before they could write again.
   */
  int countDisconnectsInAnElection(Set<Integer> ports, ThrowingConsumer<Integer> stopLeader) throws Throwable {
    int leaderPort = -1;
    List<ZooKeeper> clients = new ArrayList<>();
    Set<ZooKeeper> disconnectedClients = ConcurrentHashMap.newKeySet();
    for (int port : ports) {
      waitUntilServing(port);
      if (send(port, "srvr").contains("Mode: leader")) leaderPort = port;
      else clients.add(connect("127.0.0.1:" + port));
    }
    for (ZooKeeper client : clients) {
      client.register(event -> {
        if (event.getState() == KeeperState.Disconnected) disconnectedClients.add(client);
      });
    }
    stopLeader.accept(leaderPort);
    for (ZooKeeper client : clients) {
      // A client delivers events and callbacks in order, so a disconnect is recorded before a later write succeeds.
      waitUntil(() -> {
        CompletableFuture<Integer> code = new CompletableFuture<>();
        client.setData("/", null, -1, (result, path, context, stat) -> code.complete(result), null);
        return code.get() == 0;
      });
    }
    return disconnectedClients.size();
  }

  /** Sends a four-letter command. */
  static String send(int port, String command) throws IOException {
    try (Socket socket = new Socket("127.0.0.1", port)) {
      socket.getOutputStream().write(command.getBytes(UTF_8));
      return new String(socket.getInputStream().readAllBytes(), UTF_8);
    }
  }

  static void waitUntilServing(int port) throws Exception {
    waitUntil(() -> send(port, "srvr").contains("Mode: "));
  }

  /** Polls until the condition holds, or until the test's timeout interrupts the thread. */
  static void waitUntil(Callable<Boolean> condition) throws Exception {
    while (!condition.call()) Thread.sleep(5);
  }
}
