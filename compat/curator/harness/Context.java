package harness;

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
public final class Context {
  private final Deque<AutoCloseable> opened = new ArrayDeque<>();
  private final ExecutorService threads = Executors.newCachedThreadPool();
  private final SharedServers shared;
  private final String root;
  private Server server;

  Context(String name, SharedServers shared) {
    this.root = "/" + name.replace('.', '-');
    this.shared = shared;
  }

  /** Returns the path of the scenario's root znode. The scenario must create the znode. */
  public String root() {
    return root;
  }

  /** Returns the path of {@code name} under the root znode. */
  public String at(String name) {
    return root + "/" + name;
  }

  /** Returns the server that new clients connect to. Defaults to the shared server. */
  public synchronized Server server() throws Exception {
    if (server == null) server = shared.common();
    return server;
  }

  /** Returns the shared server with TLS and SASL, and uses it for subsequent clients. */
  public synchronized Server secured() throws Exception {
    return server = shared.secured();
  }

  /**
   * Returns the shared server that checks frequently for empty containers and expired TTL nodes,
   * and uses it for subsequent clients.
   */
  public synchronized Server tidy() throws Exception {
    return server = shared.tidy();
  }

  /** Starts a dedicated server for this scenario and uses it for subsequent clients. */
  public synchronized Server ownServer(String lines) throws Exception {
    Server own = new Server(lines, "");
    opened.push(own::kill);
    return server = own.start();
  }

  /**
   * Starts a fault injection proxy for the server. To route a client through the proxy, use the
   * proxy's address as the connect string.
   */
  public Relay relay() throws Exception {
    return keep(new Relay(server().port()));
  }

  /** Returns a connected client with the default settings. */
  public CuratorFramework client() throws Exception {
    return client(builder -> {});
  }

  /** Returns a connected client with the given session timeout. */
  public CuratorFramework client(int sessionTimeoutMs) throws Exception {
    return client(builder -> builder.sessionTimeoutMs(sessionTimeoutMs));
  }

  /** Returns a connected client with custom settings. */
  public CuratorFramework client(Consumer<CuratorFrameworkFactory.Builder> change)
      throws Exception {
    CuratorFramework client = unstarted(change);
    client.start();
    if (!client.blockUntilConnected(Expect.PATIENCE_SECONDS, TimeUnit.SECONDS))
      throw new Expect.Unmet("no session with " + server().address());
    return client;
  }

  /**
   * Returns a client that has not been started. The retry interval is short so that scenarios wait
   * only for the server.
   */
  public CuratorFramework unstarted(Consumer<CuratorFrameworkFactory.Builder> change)
      throws Exception {
    CuratorFrameworkFactory.Builder builder =
        CuratorFrameworkFactory.builder()
            .connectString(server().address())
            .sessionTimeoutMs(20_000)
            .connectionTimeoutMs(15_000)
            .retryPolicy(new RetryForever(50));
    change.accept(builder);
    return keep(builder.build());
  }

  /** Registers a resource to close after the scenario, in reverse order of registration. */
  public synchronized <T extends AutoCloseable> T keep(T closeable) {
    opened.push(closeable);
    return closeable;
  }

  /** Runs a task concurrently with the scenario. */
  public <T> Job<T> spawn(Callable<T> work) {
    return new Job<>(threads.submit(work));
  }

  /**
   * Closes a client's session from a second connection that uses the same session ID and password.
   * The client discovers the expiration later.
   */
  public void killSession(CuratorFramework client) throws Exception {
    ZooKeeper handle = client.getZookeeperClient().getZooKeeper();
    Events<Watcher.Event.KeeperState> states = new Events<>();
    String address = server().address();
    try (ZooKeeper twin =
        new ZooKeeper(
            address,
            20_000,
            event -> states.add(event.getState()),
            handle.getSessionId(),
            handle.getSessionPasswd())) {
      states.expect(Watcher.Event.KeeperState.SyncConnected);
      Expect.same("session taken over", handle.getSessionId(), twin.getSessionId());
    }
  }

  /** Returns the directory that contains the keys and certificates. */
  public Path fixtures() {
    return shared.fixtures();
  }

  /** Encodes a string as UTF-8. */
  public static byte[] bytes(String text) {
    return text.getBytes(UTF_8);
  }

  /** Decodes UTF-8 bytes. Returns null for null input. */
  public static String text(byte[] bytes) {
    return bytes == null ? null : new String(bytes, UTF_8);
  }

  synchronized void close() {
    threads.shutdownNow();
    while (!opened.isEmpty()) closeQuietly(opened.pop());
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
  public static final class Job<T> {
    private final Future<T> future;

    Job(Future<T> future) {
      this.future = future;
    }

    /** Waits for the task to finish and returns its result or rethrows its exception. */
    public T result() throws Exception {
      try {
        return future.get(Expect.PATIENCE_SECONDS, TimeUnit.SECONDS);
      } catch (java.util.concurrent.ExecutionException error) {
        if (error.getCause() instanceof Exception cause) throw cause;
        throw error;
      } catch (java.util.concurrent.TimeoutException late) {
        throw new Expect.Unmet("a thread did not end");
      }
    }

    /** Returns whether the task has finished. */
    public boolean isDone() {
      return future.isDone();
    }
  }
}
