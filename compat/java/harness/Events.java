package harness;

import java.util.List;
import java.util.ArrayList;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.apache.zookeeper.WatchedEvent;
import org.apache.zookeeper.Watcher;

/**
 * A watcher that records events in order: znode events as "NodeCreated /path", and connection states as
 * "Expired".
 */
public final class Events implements Watcher {
  private final BlockingQueue<String> queue = new LinkedBlockingQueue<>();
  private final boolean ofConnection;

  private Events(boolean ofConnection) {
    this.ofConnection = ofConnection;
  }

  /** Returns a watcher that records only znode events. */
  public static Events ofNodes() {
    return new Events(false);
  }

  /** Returns a watcher that records only connection state changes. */
  public static Events ofConnection() {
    return new Events(true);
  }

  @Override
  public void process(WatchedEvent event) {
    boolean connection = event.getType() == Event.EventType.None;
    if (connection != ofConnection) return;
    queue.add(connection ? event.getState().name() : event.getType() + " " + event.getPath());
  }

  /** Waits for the next event and returns it. */
  public String next() throws InterruptedException {
    String event = queue.poll(Check.PATIENCE_SECONDS, TimeUnit.SECONDS);
    if (event == null) throw new Check.Unmet("no event within " + Check.PATIENCE_SECONDS + " s");
    return event;
  }

  /** Asserts that the given events arrive next, in order. */
  public void expect(String... wanted) throws InterruptedException {
    List<String> got = new ArrayList<>();
    for (String event : wanted) {
      String next = queue.poll(Check.PATIENCE_SECONDS, TimeUnit.SECONDS);
      got.add(next == null ? "no event" : next);
      if (!event.equals(next)) throw new Check.Unmet("expected the events " + List.of(wanted) + ", got " + got);
    }
  }

  /** Consumes events up to and including the first match. */
  public void until(String wanted) throws InterruptedException {
    List<String> passed = new ArrayList<>();
    for (;;) {
      String event = queue.poll(Check.PATIENCE_SECONDS, TimeUnit.SECONDS);
      if (wanted.equals(event)) return;
      if (event == null) throw new Check.Unmet("no event " + wanted + " after " + passed);
      passed.add(event);
    }
  }

  /**
   * Asserts that no events are queued. Call this only after receiving something that is ordered after any
   * unexpected event; see {@link World#settle}.
   */
  public void none() {
    String event = queue.poll();
    if (event != null) throw new Check.Unmet("an unexpected event: " + event);
  }
}
