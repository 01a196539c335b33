package harness;

import static harness.Assert.assertEquals;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;

/** A FIFO queue of callback events that a scenario can wait on. */
public final class EventQueue<T> {
  private final BlockingQueue<T> queue = new LinkedBlockingQueue<>();

  /** Records an event. Called from the callback. */
  public void add(T event) {
    queue.add(event);
  }

  /** Waits for the next event and returns it. */
  public T next(String description) throws InterruptedException {
    T event = queue.poll(Assert.TIMEOUT_SECONDS, TimeUnit.SECONDS);
    if (event == null) throw new Assert.AssertionFailure("timed out waiting for " + description);
    return event;
  }

  /** Asserts that the next event equals the expected event. */
  public void expect(T expected) throws InterruptedException {
    assertEquals("event", expected, next("event " + expected));
  }

  /** Asserts that the next events equal the expected events, in order. */
  @SafeVarargs
  public final void expectAll(T... expected) throws InterruptedException {
    for (T event : expected) expect(event);
  }

  /** Returns the first matching event. On timeout, the error lists the skipped events. */
  public T skipUntil(String description, Predicate<T> predicate) throws InterruptedException {
    List<T> skipped = new ArrayList<>();
    long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(Assert.TIMEOUT_SECONDS);
    while (true) {
      T event = queue.poll(Math.max(0, deadline - System.nanoTime()), TimeUnit.NANOSECONDS);
      if (event == null)
        throw new Assert.AssertionFailure(
            "timed out waiting for " + description + ", got " + skipped);
      if (predicate.test(event)) return event;
      skipped.add(event);
    }
  }

  /** Removes and returns all queued events without waiting. */
  public List<T> drain() {
    List<T> events = new ArrayList<>();
    queue.drainTo(events);
    return events;
  }
}
