package scenarios;

import static harness.Context.bytes;
import static harness.Context.text;

import harness.Context;
import harness.Expect;
import java.util.ArrayList;
import java.util.List;
import org.apache.curator.framework.CuratorFramework;
import org.apache.zookeeper.KeeperException;

/**
 * Helpers for concurrent clients that increment a counter without version checks. The total is
 * correct only if the recipe provides mutual exclusion.
 */
final class Contention {
  static final int CLIENTS = 8;
  static final int ROUNDS = 15;

  private Contention() {}

  /** One round of work that runs under a lock. */
  interface Guarded {
    void run(int round) throws Exception;
  }

  /**
   * Runs {@code CLIENTS} clients concurrently. Each runs {@code ROUNDS} rounds of the task that
   * {@code make} returns for it.
   */
  static void contend(Context context, java.util.function.Function<CuratorFramework, Guarded> make)
      throws Exception {
    List<Context.Job<Void>> jobs = new ArrayList<>();
    for (int i = 0; i < CLIENTS; i++) {
      CuratorFramework client = context.client();
      jobs.add(
          context.spawn(
              () -> {
                Guarded guarded = make.apply(client);
                for (int round = 0; round < ROUNDS; round++) guarded.run(round);
                return null;
              }));
    }
    for (Context.Job<Void> job : jobs) job.result();
  }

  static void add(CuratorFramework client, String path) throws Exception {
    int value = Integer.parseInt(text(client.getData().forPath(path)));
    client.setData().forPath(path, bytes("" + (value + 1)));
  }

  static CuratorFramework counter(Context context) throws Exception {
    CuratorFramework witness = context.client();
    witness.create().creatingParentsIfNeeded().forPath(context.at("counter"), bytes("0"));
    return witness;
  }

  static void expectCounted(Context context, CuratorFramework witness) throws Exception {
    Expect.same(
        "counter", "" + CLIENTS * ROUNDS, text(witness.getData().forPath(context.at("counter"))));
  }

  /**
   * Returns the children of a recipe's znode, or an empty list if the znode does not exist. The
   * znode is a container, so it is deleted some time after its last child.
   */
  static List<String> left(CuratorFramework client, String path) throws Exception {
    try {
      return client.getChildren().forPath(path);
    } catch (KeeperException.NoNodeException gone) {
      return List.of();
    }
  }
}
