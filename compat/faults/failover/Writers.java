import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.framework.recipes.leader.LeaderLatchListener;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException.Code;
import org.apache.zookeeper.Watcher;
import org.apache.zookeeper.Watcher.Event.EventType;

/** Runs Curator writers, each of which holds a LeaderLatch. See writerPool.ts for the commands and the output. */
public class Writers {
  private static final Map<String, CuratorFramework> clients = new ConcurrentHashMap<>();
  private static int batchSize;
  private static int pauseMs;

  public static void main(String[] args) throws Exception {
    batchSize = Integer.parseInt(args[0]);
    pauseMs = Integer.parseInt(args[1]);
    BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
    for (String line; (line = input.readLine()) != null; ) {
      String[] fields = line.split(" ");
      new Thread(() -> execute(fields)).start();
    }
    System.exit(0);
  }

  private static void execute(String[] fields) {
    String mode = fields.length > 4 ? fields[4] : "";
    try {
      if (fields[0].equals("open")) write(fields[1], Integer.parseInt(fields[2]), fields[3], mode);
      else if (fields[0].equals("watch")) watch(fields[1], fields[2]);
      else clients.remove(fields[1]);
    } catch (Exception error) {
      error.printStackTrace();
      System.exit(1);
    }
  }

  private static void emit(String path, String event) {
    System.out.println(path + " " + event);
  }

  private static void write(String path, int timeoutMs, String servers, String mode) throws Exception {
    // The client does not retry, so every failed request is visible.
    CuratorFramework client = CuratorClients.connect(timeoutMs, servers);
    client.blockUntilConnected();
    client
        .getConnectionStateListenable()
        .addListener(
            (ignored, state) -> {
              if (!state.isConnected()) emit(path, "disconnected");
            });
    acquireLatch(client, path);
    clients.put(path, client);
    if (mode.equals("busy")) new Thread(() -> readContinuously(client, path)).start();
    for (int first = 0; clients.containsKey(path); first += batchSize) {
      client.blockUntilConnected();
      if (!mode.equals("idle")) writeBatch(client, path, first);
      Thread.sleep(pauseMs);
    }
    client.close();
    emit(path, "closed");
  }

  private static void acquireLatch(CuratorFramework client, String path) throws Exception {
    LeaderLatch latch = new LeaderLatch(client, path + "/latch");
    latch.addListener(
        new LeaderLatchListener() {
          @Override
          public void isLeader() {}

          @Override
          public void notLeader() {
            emit(path, "revoked");
          }
        });
    latch.start();
    latch.await();
  }

  private static void writeBatch(CuratorFramework client, String path, int first) throws Exception {
    CountDownLatch pending = new CountDownLatch(batchSize);
    for (int i = 0; i < batchSize; i++) {
      int number = first + i;
      client
          .create()
          .withMode(CreateMode.PERSISTENT_SEQUENTIAL)
          .inBackground(
              (ignored, event) -> {
                Code code = Code.get(event.getResultCode());
                emit(path, code == Code.OK ? "ok " + number + " " + event.getName() : "failed " + number + " " + code);
                pending.countDown();
              })
          .forPath(path + "/writes/" + number + "-", new byte[0]);
    }
    pending.await();
  }

  private static void readContinuously(CuratorFramework client, String path) {
    while (clients.containsKey(path)) {
      try {
        Thread.sleep(pauseMs);
        client.getData().forPath(path);
        emit(path, "read");
      } catch (Exception error) {
        if (clients.containsKey(path)) emit(path, "readFailed " + error.getClass().getSimpleName());
      }
    }
  }

  private static void watch(String path, String child) throws Exception {
    CuratorFramework client = clients.get(path);
    client.getData().usingWatcher(createWatcher(path, "data")).forPath(path + "/watched");
    client.getChildren().usingWatcher(createWatcher(path, "children")).forPath(path + "/watched");
    client.checkExists().usingWatcher(createWatcher(path, "exists")).forPath(path + "/watched/" + child);
    emit(path, "watching");
  }

  private static Watcher createWatcher(String path, String kind) {
    return event -> {
      if (event.getType() != EventType.None) emit(path, "fired " + kind);
    };
  }
}
