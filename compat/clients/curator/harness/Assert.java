package harness;

import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import org.apache.zookeeper.KeeperException;

/** Assertions for scenarios. */
public final class Assert {
  /** Maximum time to wait for an expected event. */
  public static final int TIMEOUT_SECONDS = 30;

  private Assert() {}

  /** An assertion failure. The runner prints the message as the failure reason. */
  public static final class AssertionFailure extends RuntimeException {
    public AssertionFailure(String message) {
      super(message);
    }
  }

  /** An action that may throw. */
  public interface ThrowingRunnable {
    void run() throws Exception;
  }

  /** Asserts that two values are equal. */
  public static void assertEquals(String description, Object expected, Object actual) {
    if (!Objects.equals(expected, actual))
      throw new AssertionFailure(description + ": got " + actual + ", expected " + expected);
  }

  /** Asserts that a condition is true. */
  public static void assertTrue(String description, boolean condition) {
    if (!condition) throw new AssertionFailure("assertion failed: " + description);
  }

  /** Asserts that the action throws a KeeperException with the given code, and returns it. */
  public static KeeperException assertErrorCode(
      String description, KeeperException.Code code, ThrowingRunnable action) throws Exception {
    try {
      action.run();
    } catch (KeeperException error) {
      assertEquals(description, code, error.code());
      return error;
    }
    throw new AssertionFailure(description + ": no error, expected " + code);
  }

  /** Asserts that the action throws an exception of the given class. */
  public static void assertThrows(
      String description, Class<? extends Throwable> type, ThrowingRunnable action) {
    try {
      action.run();
    } catch (Throwable error) {
      if (type.isInstance(error)) return;
      throw new AssertionFailure(
          description + ": got " + error + ", expected " + type.getSimpleName());
    }
    throw new AssertionFailure(description + ": no exception, expected " + type.getSimpleName());
  }

  /** Waits for the latch. */
  public static void awaitLatch(String description, CountDownLatch latch)
      throws InterruptedException {
    if (!latch.await(TIMEOUT_SECONDS, TimeUnit.SECONDS))
      throw new AssertionFailure("timed out waiting for " + description);
  }

  /** Polls until the condition is true. Use this for Curator state that no listener reports. */
  public static void waitUntil(String description, Callable<Boolean> condition) throws Exception {
    long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(TIMEOUT_SECONDS);
    while (!condition.call()) {
      if (System.nanoTime() > deadline)
        throw new AssertionFailure("timed out waiting until " + description);
      Thread.sleep(10);
    }
  }

  /**
   * Polls until the map equals {@code expected}. On timeout, the error shows the last difference.
   */
  public static <K, V> void waitUntilEqual(
      String description, Map<K, V> expected, Callable<Map<K, V>> actual) throws Exception {
    AtomicReference<Map<K, V>> lastValue = new AtomicReference<>();
    try {
      waitUntil(
          description,
          () -> {
            lastValue.set(actual.call());
            return expected.equals(lastValue.get());
          });
    } catch (AssertionFailure timeout) {
      Map<K, V> missing = new HashMap<>(expected);
      Map<K, V> unexpected = new HashMap<>(lastValue.get());
      missing.entrySet().removeAll(lastValue.get().entrySet());
      unexpected.entrySet().removeAll(expected.entrySet());
      throw new AssertionFailure(
          timeout.getMessage() + ": missing " + missing + ", unexpected " + unexpected);
    }
  }
}
