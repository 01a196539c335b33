package harness;

import org.apache.zookeeper.KeeperException;

/** Assertions for scenarios. */
public final class Assert {
  /**
   * Timeout for waits, long enough for any operation on a busy machine. Reaching it is a failure.
   */
  public static final int TIMEOUT_SECONDS = 25;

  /** A failed assertion. Its message is printed as the failure reason. */
  public static final class AssertionFailure extends AssertionError {
    public AssertionFailure(String message) {
      super(message);
    }
  }

  /** A scenario step that may throw. */
  public interface ThrowingRunnable {
    void run() throws Exception;
  }

  private Assert() {}

  /** Fails with the given message unless the condition is true. */
  public static void assertTrue(boolean condition, String message) {
    if (!condition) throw new AssertionFailure(message);
  }

  /**
   * Asserts that both values have the same string representation, so that different numeric types
   * and different list classes can be compared.
   */
  public static void assertEquals(Object expected, Object actual, String message) {
    String expectedText = String.valueOf(expected);
    String actualText = String.valueOf(actual);
    if (!expectedText.equals(actualText))
      throw new AssertionFailure(
          message + ": got " + abbreviate(actualText) + ", expected " + abbreviate(expectedText));
  }

  /** Asserts that the action fails with the given error code, and returns the exception. */
  public static KeeperException assertErrorCode(KeeperException.Code code, ThrowingRunnable action)
      throws Exception {
    try {
      action.run();
    } catch (KeeperException error) {
      if (error.code() == code) return error;
      throw new AssertionFailure("expected " + code + ", got " + error);
    }
    throw new AssertionFailure("expected " + code + ", but the operation succeeded");
  }

  private static String abbreviate(String text) {
    return text.length() > 300 ? text.substring(0, 300) + "…" : text;
  }
}
