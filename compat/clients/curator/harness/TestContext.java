package harness;

import static harness.Assert.assertEquals;
import static java.nio.charset.StandardCharsets.UTF_8;

import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.retry.RetryForever;
import org.apache.zookeeper.Watcher;
import org.apache.zookeeper.ZooKeeper;

/**
 * Per-scenario resources: servers, clients, threads and a root znode path. The clients, threads and
 * dedicated servers are shut down when the scenario finishes.
 */
public final class TestContext {
  private final Deque<AutoCloseable> resources = new ArrayDeque<>();
  private final ExecutorService executor = Executors.newCachedThreadPool();
  private final SharedServers sharedServers;
  private final String root;
  private Server server;

  TestContext(String name, SharedServers sharedServers) {
    this.root = "/" + name.replace('.', '-');
    this.sharedServers = sharedServers;
  }

  /** Returns the path of the scenario's root znode. The scenario must create the znode. */
  public String root() {
    return root;
  }

  /** Returns the path of {@code name} under the root znode. */
  public String path(String name) {
    return root + "/" + name;
  }

  /** Returns the server that new clients connect to. Defaults to the shared server. */
  public synchronized Server server() throws Exception {
    if (server == null) server = sharedServers.getDefaultServer();
    return server;
  }

  /** Returns the shared server with TLS and SASL, and uses it for subsequent clients. */
  public synchronized Server useSecureServer() throws Exception {
    return server = sharedServers.getSecureServer();
  }

  /**
   * Returns the shared server that checks frequently for empty containers and expired TTL nodes,
   * and uses it for subsequent clients.
   */
  public synchronized Server useFastCleanupServer() throws Exception {
    return server = sharedServers.getFastCleanupServer();
  }

  /** Starts a dedicated server for this scenario and uses it for subsequent clients. */
  public synchronized Server startDedicatedServer(String extraConfig) throws Exception {
    Server dedicatedServer = new Server(extraConfig, "");
    resources.push(dedicatedServer::kill);
    return server = dedicatedServer.start();
  }

  /**
   * Starts a fault injection proxy for the server. To route a client through the proxy, use the
   * proxy's address as the connect string.
   */
  public Relay startRelay() throws Exception {
    return register(new Relay(server().port()));
  }

  /** Returns a connected client with the default settings. */
  public CuratorFramework newClient() throws Exception {
    return newClient(builder -> {});
  }

  /** Returns a connected client with the given session timeout. */
  public CuratorFramework newClient(int sessionTimeoutMs) throws Exception {
    return newClient(builder -> builder.sessionTimeoutMs(sessionTimeoutMs));
  }

  /** Returns a connected client with custom settings. */
  public CuratorFramework newClient(Consumer<CuratorFrameworkFactory.Builder> customizer)
      throws Exception {
    CuratorFramework client = newUnstartedClient(customizer);
    client.start();
    if (!client.blockUntilConnected(Assert.TIMEOUT_SECONDS, TimeUnit.SECONDS))
      throw new Assert.AssertionFailure("timed out connecting to " + server().address());
    return client;
  }

  /**
   * Returns a client that has not been started. The retry interval is short so that scenarios wait
   * only for the server.
   */
  public CuratorFramework newUnstartedClient(Consumer<CuratorFrameworkFactory.Builder> customizer)
      throws Exception {
    CuratorFrameworkFactory.Builder builder =
        CuratorFrameworkFactory.builder()
            .connectString(server().address())
            .sessionTimeoutMs(20_000)
            .connectionTimeoutMs(15_000)
            .retryPolicy(new RetryForever(50));
    customizer.accept(builder);
    return register(builder.build());
  }

  /** Registers a resource to close after the scenario, in reverse order of registration. */
  public synchronized <T extends AutoCloseable> T register(T closeable) {
    resources.push(closeable);
    return closeable;
  }

  /** Runs a task concurrently with the scenario. */
  public <T> Task<T> submit(Callable<T> task) {
    return new Task<>(executor.submit(task));
  }

  /**
   * Closes a client's session from a second connection that uses the same session ID and password.
   * The client discovers the expiration later.
   */
  public void killSession(CuratorFramework client) throws Exception {
    ZooKeeper zk = client.getZookeeperClient().getZooKeeper();
    EventQueue<Watcher.Event.KeeperState> states = new EventQueue<>();
    String address = server().address();
    try (ZooKeeper duplicate =
        new ZooKeeper(
            address,
            20_000,
            event -> states.add(event.getState()),
            zk.getSessionId(),
            zk.getSessionPasswd())) {
      states.expect(Watcher.Event.KeeperState.SyncConnected);
      assertEquals(
          "session ID of the second connection", zk.getSessionId(), duplicate.getSessionId());
    }
  }

  /** Returns the directory that contains the keys and certificates. */
  public Path fixturesDir() {
    return sharedServers.fixturesDir();
  }

  /** Encodes a string as UTF-8. */
  public static byte[] toBytes(String text) {
    return text.getBytes(UTF_8);
  }

  /** Decodes UTF-8 bytes. Returns null for null input. */
  public static String toText(byte[] bytes) {
    return bytes == null ? null : new String(bytes, UTF_8);
  }

  synchronized void close() {
    executor.shutdownNow();
    while (!resources.isEmpty()) closeQuietly(resources.pop());
  }

  /** Ignores errors: a resource may be in any state, even closed, without failing the scenario. */
  private static void closeQuietly(AutoCloseable closeable) {
    try {
      closeable.close();
    } catch (Exception ignored) {
      return;
    }
  }

  /** A background task and its result. */
  public static final class Task<T> {
    private final Future<T> future;

    Task(Future<T> future) {
      this.future = future;
    }

    /** Waits for the task to finish and returns its result or rethrows its exception. */
    public T get() throws Exception {
      try {
        return future.get(Assert.TIMEOUT_SECONDS, TimeUnit.SECONDS);
      } catch (java.util.concurrent.ExecutionException error) {
        if (error.getCause() instanceof Exception cause) throw cause;
        throw error;
      } catch (java.util.concurrent.TimeoutException timeout) {
        throw new Assert.AssertionFailure("timed out waiting for a background task");
      }
    }

    /** Returns whether the task has finished. */
    public boolean isDone() {
      return future.isDone();
    }
  }
}
