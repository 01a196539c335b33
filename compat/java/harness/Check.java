package harness;

import org.apache.zookeeper.KeeperException;

/** Assertions for scenarios. */
public final class Check {
  /** Timeout for waits, long enough for any operation on a busy machine. Reaching it is a failure. */
  public static final int PATIENCE_SECONDS = 25;

  /** A failed assertion. Its message is printed as the failure reason. */
  public static final class Unmet extends AssertionError {
    public Unmet(String why) {
      super(why);
    }
  }

  /** A scenario step that may throw. */
  public interface Action {
    void run() throws Exception;
  }

  private Check() {}

  /** Fails with the given message unless the condition is true. */
  public static void holds(boolean condition, String what) {
    if (!condition) throw new Unmet(what);
  }

  /**
   * Asserts that both values have the same string representation, so that different numeric types and
   * different list classes can be compared.
   */
  public static void equal(Object expected, Object got, String what) {
    String wanted = String.valueOf(expected);
    String given = String.valueOf(got);
    if (!wanted.equals(given)) throw new Unmet(what + ": got " + brief(given) + ", expected " + brief(wanted));
  }

  /** Asserts that the action fails with the given error code, and returns the exception. */
  public static KeeperException refused(KeeperException.Code code, Action action) throws Exception {
    try {
      action.run();
    } catch (KeeperException error) {
      if (error.code() == code) return error;
      throw new Unmet("expected " + code + ", got " + error);
    }
    throw new Unmet("expected " + code + ", but it was done");
  }

  private static String brief(String text) {
    return text.length() > 300 ? text.substring(0, 300) + "…" : text;
  }
}
