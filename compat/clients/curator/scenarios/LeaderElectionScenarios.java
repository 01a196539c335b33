package scenarios;

import static harness.Assert.assertEquals;
import static harness.Assert.assertTrue;
import static harness.Assert.awaitLatch;
import static harness.Assert.waitUntil;
import static harness.TestContext.toBytes;

import harness.EventQueue;
import harness.Registry;
import harness.Relay;
import harness.TestContext;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Collectors;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.framework.recipes.leader.LeaderLatchListener;
import org.apache.curator.framework.recipes.leader.LeaderSelector;
import org.apache.curator.framework.recipes.leader.LeaderSelectorListenerAdapter;
import org.apache.curator.framework.recipes.leader.Participant;

/** Leader election with LeaderLatch and LeaderSelector. See use.leader for fencing. */
final class LeaderElectionScenarios {
  private LeaderElectionScenarios() {}

  static void register(Registry registry) {
    registry
        .add("leader.latch", LeaderElectionScenarios::testLatch)
        .add("leader.latch-session-killed", LeaderElectionScenarios::testLatchSessionKilled)
        .add("leader.latch-znode-deleted", LeaderElectionScenarios::testLatchZnodeDeleted)
        .add("leader.selector", LeaderElectionScenarios::testSelector)
        .add("leader.selector-session-killed", LeaderElectionScenarios::testSelectorSessionKilled)
        .add("leader.selector-suspended", LeaderElectionScenarios::testSelectorSuspended);
  }

  private static LeaderLatch startLatch(
      TestContext context, CuratorFramework client, String id, EventQueue<String> events)
      throws Exception {
    LeaderLatch latch =
        context.register(
            new LeaderLatch(
                client, context.path("latch"), id, LeaderLatch.CloseMode.NOTIFY_LEADER));
    latch.addListener(
        new LeaderLatchListener() {
          @Override
          public void isLeader() {
            events.add(id + " is leader");
          }

          @Override
          public void notLeader() {
            events.add(id + " lost leadership");
          }
        });
    latch.start();
    return latch;
  }

  private static void testLatch(TestContext context) throws Exception {
    EventQueue<String> events = new EventQueue<>();
    List<LeaderLatch> latches = new ArrayList<>();
    CuratorFramework verifier = context.newClient();
    for (int i = 0; i < 5; i++) {
      int expected = i + 1;
      latches.add(startLatch(context, context.newClient(), "l" + i, events));
      waitUntil(
          "the participant has joined", () -> latches.get(0).getParticipants().size() == expected);
    }
    for (int i = 0; i < 5; i++) {
      events.expect("l" + i + " is leader");
      LeaderLatch leader = latches.get(i);
      assertEquals(
          "leader reported to other participants",
          new Participant("l" + i, true),
          latches.get(4).getLeader());
      assertEquals(
          "latches with leadership",
          List.of(leader),
          latches.stream().filter(LeaderLatch::hasLeadership).collect(Collectors.toList()));
      assertEquals("participants", 5 - i, leader.getParticipants().size());
      leader.close();
      events.expect("l" + i + " lost leadership");
    }
    // Closing the last latch deletes its znode in the background.
    waitUntil(
        "all latch nodes are deleted",
        () -> Contention.getChildrenOrEmpty(verifier, context.path("latch")).isEmpty());
  }

  /** A leader whose session is killed steps down and rejoins at the end of the queue. */
  private static void testLatchSessionKilled(TestContext context) throws Exception {
    EventQueue<String> events = new EventQueue<>();
    CuratorFramework client = context.newClient(4_000);
    LeaderLatch first = startLatch(context, client, "first", events);
    events.expect("first is leader");
    LeaderLatch second = startLatch(context, context.newClient(), "second", events);
    waitUntil("both participants have joined", () -> second.getParticipants().size() == 2);
    context.killSession(client);
    List<String> changes =
        List.of(
            events.next("the first leadership change"),
            events.next("the second leadership change"));
    assertTrue(
        "both participants are notified: " + changes,
        changes.containsAll(List.of("first lost leadership", "second is leader")));
    waitUntil(
        "the first participant rejoins",
        () ->
            second
                .getParticipants()
                .equals(List.of(new Participant("second", true), new Participant("first", false))));
    second.close();
    events.skipUntil(
        "the first participant to regain leadership", event -> event.equals("first is leader"));
    assertTrue("the first participant has leadership", first.hasLeadership());
  }

  private static void testLatchZnodeDeleted(TestContext context) throws Exception {
    EventQueue<String> events = new EventQueue<>();
    CuratorFramework verifier = context.newClient();
    LeaderLatch first = startLatch(context, context.newClient(), "first", events);
    events.expect("first is leader");
    LeaderLatch second = startLatch(context, context.newClient(), "second", events);
    waitUntil("both participants have joined", () -> second.getParticipants().size() == 2);
    verifier.delete().forPath(first.getOurPath());
    events.skipUntil(
        "the second participant to take leadership", event -> event.equals("second is leader"));
  }

  /** Each of five selectors leads three times, and no two lead at the same time. */
  private static void testSelector(TestContext context) throws Exception {
    AtomicInteger activeLeaders = new AtomicInteger();
    AtomicInteger maxActiveLeaders = new AtomicInteger();
    Map<String, AtomicInteger> terms = new ConcurrentHashMap<>();
    CountDownLatch done = new CountDownLatch(15);
    for (int i = 0; i < 5; i++) {
      String id = "s" + i;
      LeaderSelector selector =
          context.register(
              new LeaderSelector(
                  context.newClient(),
                  context.path("selector"),
                  new LeaderSelectorListenerAdapter() {
                    @Override
                    public void takeLeadership(CuratorFramework client) throws Exception {
                      maxActiveLeaders.accumulateAndGet(activeLeaders.incrementAndGet(), Math::max);
                      client.create().orSetData().forPath(context.path("leader"), toBytes(id));
                      if (terms.computeIfAbsent(id, key -> new AtomicInteger()).incrementAndGet()
                          <= 3) done.countDown();
                      activeLeaders.decrementAndGet();
                    }
                  }));
      selector.setId(id);
      selector.autoRequeue();
      selector.start();
    }
    awaitLatch("each selector to lead three times: " + terms, done);
    assertEquals("maximum concurrent leaders", 1, maxActiveLeaders.get());
  }

  /** Holds leadership until it is interrupted. */
  private static final class BlockingLeaderListener extends LeaderSelectorListenerAdapter {
    private final String id;
    private final EventQueue<String> events;

    BlockingLeaderListener(String id, EventQueue<String> events) {
      this.id = id;
      this.events = events;
    }

    @Override
    public void takeLeadership(CuratorFramework client) {
      events.add(id + " is leader");
      try {
        new CountDownLatch(1).await();
      } catch (InterruptedException interrupted) {
        events.add(id + " lost leadership");
      }
    }
  }

  private static LeaderSelector startSelector(
      TestContext context, CuratorFramework client, String id, EventQueue<String> events) {
    LeaderSelector selector =
        context.register(
            new LeaderSelector(
                client, context.path("selector"), new BlockingLeaderListener(id, events)));
    selector.setId(id);
    selector.autoRequeue();
    selector.start();
    return selector;
  }

  private static void testSelectorSessionKilled(TestContext context) throws Exception {
    EventQueue<String> events = new EventQueue<>();
    CuratorFramework client = context.newClient(4_000);
    LeaderSelector first = startSelector(context, client, "first", events);
    events.expect("first is leader");
    LeaderSelector second = startSelector(context, context.newClient(), "second", events);
    waitUntil("both participants have joined", () -> second.getParticipants().size() == 2);
    assertEquals("leader", new Participant("first", true), second.getLeader());
    context.killSession(client);
    List<String> changes =
        List.of(
            events.next("the first leadership change"),
            events.next("the second leadership change"));
    assertTrue(
        "both participants are notified: " + changes,
        changes.containsAll(List.of("first lost leadership", "second is leader")));
    waitUntil("the first participant rejoins", () -> second.getParticipants().size() == 2);
    second.interruptLeadership();
    events.expectAll("second lost leadership", "first is leader");
    assertTrue(
        "only the first selector has leadership", first.hasLeadership() && !second.hasLeadership());
  }

  /** A leader that loses its connection steps down even though its session is still alive. */
  private static void testSelectorSuspended(TestContext context) throws Exception {
    EventQueue<String> events = new EventQueue<>();
    Relay relay = context.startRelay();
    CuratorFramework client = context.newClient(builder -> builder.connectString(relay.address()));
    startSelector(context, client, "first", events);
    events.expect("first is leader");
    long sessionId = SessionScenarios.getSessionId(client);
    relay.partition();
    events.expect("first lost leadership");
    relay.heal();
    events.expect("first is leader");
    assertEquals("session", sessionId, SessionScenarios.getSessionId(client));
  }
}
