package scenarios;

import static harness.Assert.assertEquals;
import static harness.Assert.assertTrue;
import static harness.TestContext.createNode;
import static harness.TestContext.getResult;

import harness.Assert;
import harness.RecordingWatcher;
import harness.Relay;
import harness.TestContext;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.apache.zookeeper.Watcher;
import org.apache.zookeeper.ZooKeeper;

/** Tests leader election among clients whose sessions either close or expire. */
public final class LeaderElectionScenarios {
  private static final int CANDIDATES = 5;
  private static final int SESSION_TIMEOUT_MS = 3000;

  private LeaderElectionScenarios() {}

  private static final class Candidate {
    final int id;
    final Relay relay;
    final ZooKeeper client;

    Candidate(int id, Relay relay, ZooKeeper client) {
      this.id = id;
      this.relay = relay;
      this.client = client;
    }
  }

  public static void testElection(TestContext context) throws Exception {
    ZooKeeper observer = context.newClientWithRoot();
    String queuePath = createNode(observer, context.root + "/line");
    // Candidates that consider themselves the leader. A candidate steps down when it is notified of
    // a disconnect, and before it closes its session.
    Set<Integer> activeLeaders = ConcurrentHashMap.newKeySet();
    BlockingQueue<Integer> electedIds = new LinkedBlockingQueue<>();
    Map<Integer, Candidate> candidates = new HashMap<>();
    List<String> nodePaths = new ArrayList<>();
    for (int id = 0; id < CANDIDATES; id++) {
      Candidate candidate = createCandidate(context, id, activeLeaders);
      candidates.put(id, candidate);
      nodePaths.add(Recipes.enqueue(candidate.client, queuePath, String.valueOf(id)));
    }
    List<CompletableFuture<Void>> campaigns = new ArrayList<>();
    for (int id = 0; id < CANDIDATES; id++) {
      Candidate candidate = candidates.get(id);
      String nodePath = nodePaths.get(id);
      campaigns.add(
          context.submit(
              () -> campaign(candidate, queuePath, nodePath, activeLeaders, electedIds)));
    }
    List<Integer> leaders = new ArrayList<>();
    for (int term = 0; term < CANDIDATES; term++) {
      Integer leader = electedIds.poll(Assert.TIMEOUT_SECONDS, TimeUnit.SECONDS);
      assertTrue(leader != null && leader >= 0, "invalid leader in term " + term + ": " + leader);
      leaders.add(leader);
      assertTrue(
          activeLeaders.equals(Collections.singleton(leader)),
          "leaders in term " + term + ": " + activeLeaders);
      RecordingWatcher childWatcher = RecordingWatcher.forNodeEvents();
      assertEquals(
          CANDIDATES - term,
          observer.getChildren(queuePath, childWatcher).size(),
          "candidates in term " + term);
      endTerm(candidates.get(leader), term, activeLeaders);
      childWatcher.expect("NodeChildrenChanged " + queuePath);
    }
    for (CompletableFuture<Void> campaign : campaigns) getResult(campaign);
    assertEquals(CANDIDATES, leaders.stream().distinct().count(), "distinct leaders: " + leaders);
    assertTrue(electedIds.isEmpty(), "unexpected extra leader");
  }

  /**
   * Closes the leader's session gracefully, or partitions the leader so that its session expires.
   */
  private static void endTerm(Candidate leader, int term, Set<Integer> activeLeaders)
      throws Exception {
    if (term % 2 == 1) {
      leader.relay.partition();
      return;
    }
    activeLeaders.remove(leader.id);
    leader.client.close();
  }

  private static Candidate createCandidate(TestContext context, int id, Set<Integer> activeLeaders)
      throws Exception {
    Relay relay = context.startRelay(context.server());
    Watcher stepDownWatcher =
        event -> {
          if (event.getState() == Watcher.Event.KeeperState.Disconnected) activeLeaders.remove(id);
        };
    return new Candidate(
        id, relay, context.newClient(relay.address(), SESSION_TIMEOUT_MS, stepDownWatcher));
  }

  private static Void campaign(
      Candidate candidate,
      String queuePath,
      String nodePath,
      Set<Integer> activeLeaders,
      BlockingQueue<Integer> electedIds)
      throws Exception {
    Recipes.awaitFirst(candidate.client, queuePath, nodePath);
    activeLeaders.add(candidate.id);
    // If there were two leaders, both would be in the set at this point.
    electedIds.add(activeLeaders.size() == 1 ? candidate.id : -activeLeaders.size());
    return null;
  }
}
