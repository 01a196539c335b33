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
public final class Expect {
  /** Maximum time to wait for an expected event. */
  public static final int PATIENCE_SECONDS = 30;

  private Expect() {}

  /** An assertion failure. The runner prints the message as the failure reason. */
  public static final class Unmet extends RuntimeException {
    public Unmet(String message) {
      super(message);
    }
  }

  /** An action that may throw. */
  public interface Action {
    void run() throws Exception;
  }

  /** Asserts that two values are equal. */
  public static void same(String what, Object expected, Object actual) {
    if (!Objects.equals(expected, actual))
      throw new Unmet(what + ": " + actual + ", expected " + expected);
  }

  /** Asserts that a condition is true. */
  public static void that(String what, boolean holds) {
    if (!holds) throw new Unmet("not so: " + what);
  }

  /** Asserts that the action throws a KeeperException with the given code, and returns it. */
  public static KeeperException fails(String what, KeeperException.Code code, Action action)
      throws Exception {
    try {
      action.run();
    } catch (KeeperException error) {
      same(what, code, error.code());
      return error;
    }
    throw new Unmet(what + ": no error, expected " + code);
  }

  /** Asserts that the action throws an exception of the given class. */
  public static void raises(String what, Class<? extends Throwable> kind, Action action) {
    try {
      action.run();
    } catch (Throwable error) {
      if (kind.isInstance(error)) return;
      throw new Unmet(what + ": " + error + ", expected " + kind.getSimpleName());
    }
    throw new Unmet(what + ": no exception, expected " + kind.getSimpleName());
  }

  /** Waits for the latch. */
  public static void reached(String what, CountDownLatch latch) throws InterruptedException {
    if (!latch.await(PATIENCE_SECONDS, TimeUnit.SECONDS))
      throw new Unmet("waited in vain for " + what);
  }

  /** Polls until the condition is true. Use this for Curator state that no listener reports. */
  public static void until(String what, Callable<Boolean> holds) throws Exception {
    long end = System.nanoTime() + TimeUnit.SECONDS.toNanos(PATIENCE_SECONDS);
    while (!holds.call()) {
      if (System.nanoTime() > end) throw new Unmet("waited in vain until " + what);
      Thread.sleep(10);
    }
  }

  /**
   * Polls until the map equals {@code expected}. On timeout, the error shows the last difference.
   */
  public static <K, V> void untilSame(String what, Map<K, V> expected, Callable<Map<K, V>> actual)
      throws Exception {
    AtomicReference<Map<K, V>> last = new AtomicReference<>();
    try {
      until(
          what,
          () -> {
            last.set(actual.call());
            return expected.equals(last.get());
          });
    } catch (Unmet late) {
      Map<K, V> missing = new HashMap<>(expected);
      Map<K, V> excess = new HashMap<>(last.get());
      missing.entrySet().removeAll(last.get().entrySet());
      excess.entrySet().removeAll(expected.entrySet());
      throw new Unmet(late.getMessage() + ": lacks " + missing + ", has " + excess);
    }
  }
}
