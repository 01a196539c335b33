package harness;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.Watcher;
import org.apache.zookeeper.ZooDefs.Ids;
import org.apache.zookeeper.ZooKeeper;

/**
 * Per-scenario fixture that provides servers, clients, threads and a dedicated root znode. Its
 * resources are released when the scenario ends.
 */
public final class TestContext {
  public static final int SESSION_TIMEOUT_MS = 20_000;
  private static Server sharedServer;

  /** Path of the scenario's root znode. */
  public final String root;

  private final List<Assert.ThrowingRunnable> cleanupActions =
      Collections.synchronizedList(new ArrayList<>());

  TestContext(String scenario) {
    root = "/" + scenario.replace('.', '-');
  }

  /** Returns the server shared by all scenarios. */
  public Server server() throws Exception {
    if (sharedServer == null) sharedServer = new Server("", "", false).start();
    return sharedServer;
  }

  /** Starts a dedicated server for this scenario. */
  public Server startDedicatedServer(String extraConfig, String properties, boolean secure)
      throws Exception {
    Server server = new Server(extraConfig, properties, secure);
    cleanupActions.add(server::kill);
    return server.start();
  }

  public Server startDedicatedServer(String extraConfig) throws Exception {
    return startDedicatedServer(extraConfig, "", false);
  }

  /** Creates a fault-injecting proxy in front of the server. */
  public Relay startRelay(Server server) throws Exception {
    return startRelay(server.port);
  }

  public Relay startRelay(int port) throws Exception {
    Relay relay = new Relay(port);
    cleanupActions.add(relay::close);
    return relay;
  }

  /** Connects a client to the shared server and ensures that the scenario's root znode exists. */
  public ZooKeeper newClientWithRoot() throws Exception {
    return newClientWithRoot(server());
  }

  public ZooKeeper newClientWithRoot(Server server) throws Exception {
    ZooKeeper client = newClient(server.address());
    if (client.exists(root, false) == null) createNode(client, root);
    return client;
  }

  /** Connects a new client to the shared server. */
  public ZooKeeper newClient() throws Exception {
    return newClient(server().address());
  }

  public ZooKeeper newClient(String address) throws Exception {
    return newClient(address, SESSION_TIMEOUT_MS, event -> {});
  }

  public ZooKeeper newClient(String address, int sessionTimeoutMs, Watcher watcher)
      throws Exception {
    return connect(
        watcher, connectionWatcher -> new ZooKeeper(address, sessionTimeoutMs, connectionWatcher));
  }

  /** Factory that creates a client with the given watcher. */
  public interface ClientFactory {
    ZooKeeper create(Watcher watcher) throws Exception;
  }

  /**
   * Creates a client and waits for its session to be established. All events are forwarded to the
   * watcher, including the initial connection event.
   */
  public ZooKeeper connect(Watcher watcher, ClientFactory factory) throws Exception {
    CountDownLatch connectedLatch = new CountDownLatch(1);
    ZooKeeper client =
        open(
            factory,
            event -> {
              watcher.process(event);
              if (event.getState() == Watcher.Event.KeeperState.SyncConnected)
                connectedLatch.countDown();
            });
    Assert.assertTrue(
        connectedLatch.await(Assert.TIMEOUT_SECONDS, TimeUnit.SECONDS),
        "timed out connecting; client state: " + client.getState());
    return client;
  }

  /**
   * Creates a client without waiting for it to connect. The client is closed when the scenario
   * ends.
   */
  public ZooKeeper open(ClientFactory factory, Watcher watcher) throws Exception {
    ZooKeeper client = factory.create(watcher);
    cleanupActions.add(client::close);
    return client;
  }

  /** Runs a task in a background thread. Use {@link #getResult} to get its result or exception. */
  public <T> CompletableFuture<T> submit(java.util.concurrent.Callable<T> task) {
    CompletableFuture<T> future = new CompletableFuture<>();
    Thread thread =
        new Thread(
            () -> {
              try {
                future.complete(task.call());
              } catch (Throwable error) {
                future.completeExceptionally(error);
              }
            },
            "scenario-task");
    thread.setDaemon(true);
    thread.start();
    cleanupActions.add(thread::interrupt);
    return future;
  }

  /** Waits for the task's result, and rethrows its exception if it failed. */
  public static <T> T getResult(CompletableFuture<T> future) throws Exception {
    try {
      return future.get(2L * Assert.TIMEOUT_SECONDS, TimeUnit.SECONDS);
    } catch (ExecutionException error) {
      if (error.getCause() instanceof Assert.AssertionFailure)
        throw (Assert.AssertionFailure) error.getCause();
      if (error.getCause() instanceof Exception) throw (Exception) error.getCause();
      throw error;
    }
  }

  /** Creates an empty persistent znode with an open ACL. */
  public static String createNode(ZooKeeper client, String path)
      throws KeeperException, InterruptedException {
    return createNode(client, path, "", CreateMode.PERSISTENT);
  }

  public static String createNode(ZooKeeper client, String path, String data, CreateMode mode)
      throws KeeperException, InterruptedException {
    return client.create(path, data.getBytes(UTF_8), Ids.OPEN_ACL_UNSAFE, mode);
  }

  public static String readData(ZooKeeper client, String path)
      throws KeeperException, InterruptedException {
    return new String(client.getData(path, false, null), UTF_8);
  }

  public static int writeData(ZooKeeper client, String path, String data)
      throws KeeperException, InterruptedException {
    return client.setData(path, data.getBytes(UTF_8), -1).getVersion();
  }

  /** Returns the children sorted by name. */
  public static List<String> getSortedChildren(ZooKeeper client, String path)
      throws KeeperException, InterruptedException {
    List<String> names = new ArrayList<>(client.getChildren(path, false));
    Collections.sort(names);
    return names;
  }

  /**
   * Waits until all events that the server has already sent are delivered to their watchers. This
   * works because a single thread dispatches both events and callbacks.
   */
  public static void flushEvents(ZooKeeper client) throws InterruptedException {
    CountDownLatch done = new CountDownLatch(1);
    client.sync("/", (code, path, ctx) -> done.countDown(), null);
    Assert.assertTrue(
        done.await(Assert.TIMEOUT_SECONDS, TimeUnit.SECONDS), "timed out waiting for sync");
  }

  void close() {
    Collections.reverse(cleanupActions);
    for (Assert.ThrowingRunnable action : cleanupActions) {
      try {
        action.run();
      } catch (Exception ignored) {
        // A client cannot close its session cleanly if the server is down.
      }
    }
  }

  static void stopSharedServer() throws InterruptedException {
    if (sharedServer != null) sharedServer.kill();
    sharedServer = null;
  }
}
