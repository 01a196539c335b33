package harness;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.apache.zookeeper.WatchedEvent;
import org.apache.zookeeper.Watcher;

/**
 * A watcher that records events in order: znode events as "NodeCreated /path", and connection
 * states as "Expired".
 */
public final class RecordingWatcher implements Watcher {
  private final BlockingQueue<String> queue = new LinkedBlockingQueue<>();
  private final boolean recordsConnectionStates;

  private RecordingWatcher(boolean recordsConnectionStates) {
    this.recordsConnectionStates = recordsConnectionStates;
  }

  /** Returns a watcher that records only znode events. */
  public static RecordingWatcher forNodeEvents() {
    return new RecordingWatcher(false);
  }

  /** Returns a watcher that records only connection state changes. */
  public static RecordingWatcher forConnectionStates() {
    return new RecordingWatcher(true);
  }

  @Override
  public void process(WatchedEvent event) {
    boolean isConnectionEvent = event.getType() == Event.EventType.None;
    if (isConnectionEvent != recordsConnectionStates) return;
    queue.add(
        isConnectionEvent ? event.getState().name() : event.getType() + " " + event.getPath());
  }

  /** Waits for the next event and returns it. */
  public String next() throws InterruptedException {
    String event = queue.poll(Assert.TIMEOUT_SECONDS, TimeUnit.SECONDS);
    if (event == null)
      throw new Assert.AssertionFailure("no event within " + Assert.TIMEOUT_SECONDS + " s");
    return event;
  }

  /** Asserts that the given events arrive next, in order. */
  public void expect(String... expected) throws InterruptedException {
    List<String> actual = new ArrayList<>();
    for (String event : expected) {
      String next = queue.poll(Assert.TIMEOUT_SECONDS, TimeUnit.SECONDS);
      actual.add(next == null ? "no event" : next);
      if (!event.equals(next))
        throw new Assert.AssertionFailure(
            "expected events " + List.of(expected) + ", got " + actual);
    }
  }

  /** Consumes events up to and including the first match. */
  public void skipUntil(String expected) throws InterruptedException {
    List<String> skipped = new ArrayList<>();
    for (; ; ) {
      String event = queue.poll(Assert.TIMEOUT_SECONDS, TimeUnit.SECONDS);
      if (expected.equals(event)) return;
      if (event == null)
        throw new Assert.AssertionFailure(
            "timed out waiting for " + expected + " after " + skipped);
      skipped.add(event);
    }
  }

  /**
   * Asserts that no events are queued. Call this only after receiving something that is ordered
   * after any unexpected event; see {@link TestContext#flushEvents}.
   */
  public void assertNoEvents() {
    String event = queue.poll();
    if (event != null) throw new Assert.AssertionFailure("unexpected event: " + event);
  }
}
