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
  public static void main(String[] args) throws Exception {
    // Disable logging: some recipes log errors if their client is closed first.
    LogManager.getLogManager().reset();
    Path fixturesDir = Path.of(args[0]).toRealPath();
    List<String> filters = Arrays.asList(args).subList(1, args.length);
    Registry registry = new Registry();
    ZnodeScenarios.register(registry);
    LimitScenarios.register(registry);
    WatchScenarios.register(registry);
    WatchOrderScenarios.register(registry);
    SessionScenarios.register(registry);
    RestartScenarios.register(registry);
    TransactionScenarios.register(registry);
    AclScenarios.register(registry);
    FrameworkScenarios.register(registry);
    ContainerScenarios.register(registry);
    EnsembleScenarios.register(registry);
    SecurityScenarios.register(registry);
    UseCaseScenarios.register(registry);
    LockScenarios.register(registry);
    SemaphoreScenarios.register(registry);
    LeaderElectionScenarios.register(registry);
    CuratorCacheScenarios.register(registry);
    CacheConvergenceScenarios.register(registry);
    LegacyCacheScenarios.register(registry);
    CounterScenarios.register(registry);
    QueueScenarios.register(registry);
    PersistentNodeScenarios.register(registry);
    DiscoveryScenarios.register(registry);
    ConnectionScenarios.register(registry);
    AsyncScenarios.register(registry);
    System.exit(new Runner(fixturesDir).run(registry, filters));
  }
}
