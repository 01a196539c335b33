package harness;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Runs the scenarios whose names contain any of the arguments, or all scenarios if there are no
 * arguments. Prints one line per scenario, then the totals.
 */
public final class Suite {
  /** A scenario that exceeds this limit is considered hung. */
  private static final int SCENARIO_TIMEOUT_SECONDS = 75;

  private static Path tempDir;

  private Suite() {}

  /**
   * Returns the temporary directory for this run, which is deleted afterward unless a scenario
   * failed.
   */
  static synchronized Path getTempDir() {
    try {
      if (tempDir == null) tempDir = Files.createTempDirectory("zabra-java-");
      return tempDir;
    } catch (IOException error) {
      throw new UncheckedIOException(error);
    }
  }

  public static void main(String[] filters) throws Exception {
    int passed = 0;
    int failed = 0;
    for (Catalogue.Entry entry : Catalogue.ENTRIES) {
      if (filters.length > 0 && Arrays.stream(filters).noneMatch(entry.name::contains)) continue;
      String skipReason = Catalogue.getSkipReason(entry);
      if (skipReason != null) {
        System.out.println("skip " + entry.name + ": " + skipReason);
        continue;
      }
      long startNanos = System.nanoTime();
      String reason = runScenario(entry);
      long elapsedMs = TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - startNanos);
      System.out.println(
          (reason == null ? "ok " : "FAIL ")
              + entry.name
              + " "
              + elapsedMs
              + (reason == null ? "" : ": " + reason));
      if (reason == null) passed++;
      else failed++;
    }
    TestContext.stopSharedServer();
    if (failed > 0) System.err.println("logs are in " + getTempDir());
    else deleteRecursively(getTempDir());
    System.out.println(passed + " passed, " + failed + " failed");
    // Exit explicitly so that threads from a hung scenario cannot keep the process alive.
    System.exit(failed == 0 && passed > 0 ? 0 : 1);
  }

  /** Runs one scenario. Returns a single-line failure reason, or null if the scenario passed. */
  private static String runScenario(Catalogue.Entry entry) throws Exception {
    Method method = Catalogue.findMethod(entry);
    TestContext context = new TestContext(entry.name);
    Throwable[] failure = {
      new Assert.AssertionFailure("timed out after " + SCENARIO_TIMEOUT_SECONDS + " s")
    };
    Thread thread =
        new Thread(
            () -> {
              try {
                method.invoke(null, context);
                failure[0] = null;
              } catch (InvocationTargetException error) {
                failure[0] = error.getCause();
              } catch (ReflectiveOperationException error) {
                failure[0] = error;
              }
            },
            entry.name);
    thread.setDaemon(true);
    thread.start();
    thread.join(TimeUnit.SECONDS.toMillis(SCENARIO_TIMEOUT_SECONDS));
    Throwable reason = failure[0];
    if (thread.isAlive())
      System.err.println(entry.name + " is stuck at " + formatLocation(thread.getStackTrace()));
    context.close();
    if (reason == null) return null;
    String message =
        reason instanceof Assert.AssertionFailure ? reason.getMessage() : reason.toString();
    return message.replaceAll("\\s+", " ") + " (" + formatLocation(reason.getStackTrace()) + ")";
  }

  /** Formats the stack frames that belong to scenario code. */
  private static String formatLocation(StackTraceElement[] stack) {
    return Arrays.stream(stack)
        .filter(frame -> frame.getClassName().startsWith("scenarios."))
        .map(frame -> frame.getFileName() + ":" + frame.getLineNumber())
        .collect(Collectors.joining(" < "));
  }

  private static void deleteRecursively(Path tempDir) throws IOException {
    List<Path> paths;
    try (Stream<Path> walk = Files.walk(tempDir)) {
      paths = walk.sorted(Comparator.reverseOrder()).collect(Collectors.toList());
    }
    for (Path path : paths) Files.deleteIfExists(path);
  }
}
