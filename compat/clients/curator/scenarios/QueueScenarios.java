package scenarios;

import static harness.Assert.assertEquals;
import static harness.Assert.assertThrows;
import static harness.Assert.assertTrue;
import static harness.Assert.awaitLatch;
import static harness.TestContext.toBytes;
import static harness.TestContext.toText;

import harness.EventQueue;
import harness.Registry;
import harness.TestContext;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.NoSuchElementException;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.recipes.queue.DistributedDelayQueue;
import org.apache.curator.framework.recipes.queue.DistributedIdQueue;
import org.apache.curator.framework.recipes.queue.DistributedPriorityQueue;
import org.apache.curator.framework.recipes.queue.DistributedQueue;
import org.apache.curator.framework.recipes.queue.QueueBuilder;
import org.apache.curator.framework.recipes.queue.QueueConsumer;
import org.apache.curator.framework.recipes.queue.QueueSerializer;
import org.apache.curator.framework.recipes.queue.SimpleDistributedQueue;
import org.apache.curator.framework.state.ConnectionState;

/** Queue scenarios: items are delivered in queue order, with no losses or duplicates. */
final class QueueScenarios {
  private QueueScenarios() {}

  static void register(Registry registry) {
    registry
        .add("queue.distributed", QueueScenarios::testDistributed)
        .add("queue.contended", QueueScenarios::testContended)
        .add("queue.lock-safe", QueueScenarios::testLockSafe)
        .add("queue.id", QueueScenarios::testIdQueue)
        .add("queue.priority", QueueScenarios::testPriority)
        .add("queue.delay", QueueScenarios::testDelay)
        .add("queue.simple", QueueScenarios::testSimple);
  }

  private static final QueueSerializer<String> STRING_SERIALIZER =
      new QueueSerializer<>() {
        @Override
        public byte[] serialize(String item) {
          return toBytes(item);
        }

        @Override
        public String deserialize(byte[] bytes) {
          return toText(bytes);
        }
      };

  /** Processes a queue item. */
  private interface ItemHandler {
    void handle(String item) throws Exception;
  }

  private static QueueConsumer<String> newConsumer(ItemHandler handler) {
    return new QueueConsumer<>() {
      @Override
      public void consumeMessage(String item) throws Exception {
        handler.handle(item);
      }

      @Override
      public void stateChanged(CuratorFramework client, ConnectionState state) {}
    };
  }

  private static QueueBuilder<String> newQueueBuilder(TestContext context, ItemHandler handler)
      throws Exception {
    return QueueBuilder.builder(
        context.newClient(),
        handler == null ? null : newConsumer(handler),
        STRING_SERIALIZER,
        context.path("queue"));
  }

  private static List<String> generateNames(String prefix, int count) {
    return IntStream.range(0, count).mapToObj(i -> prefix + i).collect(Collectors.toList());
  }

  private static void testDistributed(TestContext context) throws Exception {
    EventQueue<String> items = new EventQueue<>();
    DistributedQueue<String> producer =
        context.register(newQueueBuilder(context, null).buildQueue());
    producer.start();
    for (String name : generateNames("n", 50)) producer.put(name);
    assertTrue("puts are flushed", producer.flushPuts(20, TimeUnit.SECONDS));
    DistributedQueue<String> consumer =
        context.register(newQueueBuilder(context, items::add).buildQueue());
    consumer.start();
    for (String name : generateNames("n", 50)) items.expect(name);
    for (String name : generateNames("m", 50)) producer.put(name);
    for (String name : generateNames("m", 50)) items.expect(name);
  }

  private static void testContended(TestContext context) throws Exception {
    EventQueue<String> items = new EventQueue<>();
    CountDownLatch consumedLatch = new CountDownLatch(300);
    for (int i = 0; i < 4; i++) {
      DistributedQueue<String> consumer =
          context.register(
              newQueueBuilder(
                      context,
                      item -> {
                        items.add(item);
                        consumedLatch.countDown();
                      })
                  .buildQueue());
      consumer.start();
    }
    List<String> expected = new ArrayList<>();
    for (int i = 0; i < 3; i++) {
      DistributedQueue<String> producer =
          context.register(newQueueBuilder(context, null).buildQueue());
      producer.start();
      List<String> batch = generateNames("from" + i + "-", 100);
      expected.addAll(batch);
      context.submit(
          () -> {
            for (String item : batch) producer.put(item);
            return null;
          });
    }
    awaitLatch("all items to be consumed", consumedLatch);
    List<String> actual = items.drain();
    Collections.sort(actual);
    Collections.sort(expected);
    assertEquals("items", expected, actual);
  }

  /** An item is redelivered if its consumer throws. */
  private static void testLockSafe(TestContext context) throws Exception {
    EventQueue<String> items = new EventQueue<>();
    AtomicInteger deliveries = new AtomicInteger();
    DistributedQueue<String> queue =
        context.register(
            newQueueBuilder(
                    context,
                    item -> {
                      items.add(item);
                      if (deliveries.incrementAndGet() == 1)
                        throw new IllegalStateException("simulated consumer failure");
                      items.add("done " + item);
                    })
                .lockPath(context.path("locks"))
                .buildQueue());
    queue.start();
    queue.put("x");
    items.skipUntil("the item to be redelivered", item -> item.equals("done x"));
  }

  private static void testIdQueue(TestContext context) throws Exception {
    EventQueue<String> items = new EventQueue<>();
    DistributedIdQueue<String> producer =
        context.register(newQueueBuilder(context, null).buildIdQueue());
    producer.start();
    for (String name : List.of("a", "b", "c", "b")) producer.put("item " + name, name);
    assertTrue("puts are flushed", producer.flushPuts(20, TimeUnit.SECONDS));
    assertEquals("removed", 2, producer.remove("b"));
    DistributedIdQueue<String> consumer =
        context.register(newQueueBuilder(context, items::add).buildIdQueue());
    consumer.start();
    items.expectAll("item a", "item c");
  }

  private static void testPriority(TestContext context) throws Exception {
    EventQueue<String> items = new EventQueue<>();
    DistributedPriorityQueue<String> producer =
        context.register(newQueueBuilder(context, null).buildPriorityQueue(0));
    producer.start();
    for (int priority : List.of(5, -3, 100, 0, 7, -1000)) producer.put("p" + priority, priority);
    assertTrue("puts are flushed", producer.flushPuts(20, TimeUnit.SECONDS));
    DistributedPriorityQueue<String> consumer =
        context.register(newQueueBuilder(context, items::add).buildPriorityQueue(0));
    consumer.start();
    items.expectAll("p-1000", "p-3", "p0", "p5", "p7", "p100");
  }

  private static void testDelay(TestContext context) throws Exception {
    EventQueue<String> items = new EventQueue<>();
    DistributedDelayQueue<String> queue =
        context.register(
            newQueueBuilder(
                    context,
                    item ->
                        items.add(
                            item
                                + (System.currentTimeMillis() >= Long.parseLong(item.split("@")[1])
                                    ? ""
                                    : " early")))
                .buildDelayQueue());
    queue.start();
    long now = System.currentTimeMillis();
    for (int delay : List.of(900, 0, 300))
      queue.put("after " + delay + "@" + (now + delay), now + delay);
    for (int delay : List.of(0, 300, 900)) items.expect("after " + delay + "@" + (now + delay));
  }

  private static void testSimple(TestContext context) throws Exception {
    SimpleDistributedQueue queue =
        new SimpleDistributedQueue(context.newClient(), context.path("queue"));
    SimpleDistributedQueue otherQueue =
        new SimpleDistributedQueue(context.newClient(), context.path("queue"));
    assertEquals("peek on an empty queue", null, queue.peek());
    assertEquals("poll on an empty queue", null, queue.poll(50, TimeUnit.MILLISECONDS));
    assertThrows("remove on an empty queue", NoSuchElementException.class, queue::remove);
    TestContext.Task<String> waiter = context.submit(() -> toText(otherQueue.take()));
    queue.offer(toBytes("first"));
    assertEquals("take", "first", waiter.get());
    for (String name : generateNames("n", 20)) queue.offer(toBytes(name));
    assertEquals("peek", "n0", toText(otherQueue.peek()));
    List<TestContext.Task<List<String>>> tasks = new ArrayList<>();
    for (int i = 0; i < 4; i++) {
      SimpleDistributedQueue consumer =
          new SimpleDistributedQueue(context.newClient(), context.path("queue"));
      tasks.add(
          context.submit(
              () -> {
                List<String> consumed = new ArrayList<>();
                for (int round = 0; round < 5; round++) consumed.add(toText(consumer.take()));
                return consumed;
              }));
    }
    List<String> actual = new ArrayList<>();
    for (TestContext.Task<List<String>> task : tasks) actual.addAll(task.get());
    Collections.sort(actual);
    List<String> expected = generateNames("n", 20);
    Collections.sort(expected);
    assertEquals("consumed items", expected, actual);
  }
}
