package scenarios;

import harness.Registry;
import harness.Runner;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.logging.LogManager;

/**
 * Entry point. The first argument is the directory of keys and certificates. Any further arguments
 * select scenarios by name.
 */
public final class Main {
  private Main() {}

  /** Runs the selected scenarios and exits with the runner's exit code. */
  public static void main(String[] arguments) throws Exception {
    // Disable logging: some recipes log errors if their client is closed first.
    LogManager.getLogManager().reset();
    Path fixtures = Path.of(arguments[0]).toRealPath();
    List<String> words = Arrays.asList(arguments).subList(1, arguments.length);
    Registry registry = new Registry();
    Znodes.register(registry);
    Limits.register(registry);
    Watches.register(registry);
    WatchOrder.register(registry);
    Sessions.register(registry);
    Restarts.register(registry);
    Transactions.register(registry);
    Acls.register(registry);
    Frameworks.register(registry);
    Containers.register(registry);
    Ensembles.register(registry);
    Secure.register(registry);
    Uses.register(registry);
    Locks.register(registry);
    Semaphores.register(registry);
    Leaders.register(registry);
    Caches.register(registry);
    CacheContents.register(registry);
    OldCaches.register(registry);
    Counters.register(registry);
    Queues.register(registry);
    Nodes.register(registry);
    Discovery.register(registry);
    Connections.register(registry);
    AsyncDsl.register(registry);
    System.exit(new Runner(fixtures).run(registry, words));
  }
}
