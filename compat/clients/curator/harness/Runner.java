package harness;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/**
 * Runs the scenarios that match the name filters and prints one line per scenario. A few scenarios
 * run concurrently because most spend their time waiting.
 */
public final class Runner {
  /** A scenario that runs longer than this is considered hung. */
  private static final int SCENARIO_TIMEOUT_SECONDS = 75;

  private static final int CONCURRENCY = 4;

  private final SharedServers sharedServers;
  private int passed;
  private int failed;

  /**
   * @param fixturesDir the directory that contains the keys and certificates
   */
  public Runner(Path fixturesDir) {
    this.sharedServers = new SharedServers(fixturesDir);
  }

  /** Returns the exit code. */
  public int run(Registry registry, List<String> filters) throws Exception {
    registry.skipReasons.forEach(
        (name, reason) -> {
          if (isSelected(name, filters)) System.out.println("skip " + name + ": " + reason);
        });
    ExecutorService pool = Executors.newFixedThreadPool(CONCURRENCY);
    Map<String, Future<String>> results = new LinkedHashMap<>();
    registry.scenarios.forEach(
        (name, scenario) -> {
          if (isSelected(name, filters))
            results.put(name, pool.submit((Callable<String>) () -> runScenario(name, scenario)));
        });
    for (Future<String> line : results.values()) report(line.get());
    pool.shutdown();
    sharedServers.close();
    System.out.println(passed + " passed, " + failed + " failed");
    return failed > 0 || passed == 0 ? 1 : 0;
  }

  private void report(String line) {
    System.out.println(line);
    if (line.startsWith("ok ")) passed++;
    else failed++;
  }

  private static boolean isSelected(String name, List<String> filters) {
    return filters.isEmpty() || filters.stream().anyMatch(name::contains);
  }

  private String runScenario(String name, Registry.Scenario scenario) throws InterruptedException {
    TestContext context = new TestContext(name, sharedServers);
    CompletableFuture<String> outcome = new CompletableFuture<>();
    Thread thread = new Thread(() -> outcome.complete(runAndGetFailure(scenario, context)), name);
    thread.setDaemon(true);
    long startNanos = System.nanoTime();
    thread.start();
    String reason;
    try {
      reason = outcome.get(SCENARIO_TIMEOUT_SECONDS, TimeUnit.SECONDS);
    } catch (TimeoutException timeout) {
      reason =
          "timed out after "
              + SCENARIO_TIMEOUT_SECONDS
              + " s"
              + formatLocation(thread.getStackTrace());
    } catch (java.util.concurrent.ExecutionException error) {
      throw new IllegalStateException(error);
    }
    long elapsedMs = TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - startNanos);
    context.close();
    return reason.isEmpty()
        ? "ok " + name + " " + elapsedMs
        : "FAIL " + name + " " + elapsedMs + ": " + reason.replaceAll("\\s+", " ");
  }

  /** Runs the scenario and returns the failure reason, or an empty string on success. */
  private static String runAndGetFailure(Registry.Scenario scenario, TestContext context) {
    try {
      scenario.run(context);
      return "";
    } catch (Assert.AssertionFailure failure) {
      return failure.getMessage() + formatLocation(failure.getStackTrace());
    } catch (Throwable error) {
      return error + formatLocation(error.getStackTrace());
    }
  }

  /** Formats the source locations of the top two scenario frames in a stack trace. */
  private static String formatLocation(StackTraceElement[] trace) {
    List<String> locations = new ArrayList<>();
    Arrays.stream(trace)
        .filter(element -> element.getClassName().startsWith("scenarios."))
        .limit(2)
        .forEach(element -> locations.add(element.getFileName() + ":" + element.getLineNumber()));
    return " at " + String.join(" < ", locations);
  }
}
