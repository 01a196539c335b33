import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.retry.RetryForever;

/** Holds a Curator lock while a second client waits for it. See check.ts for arguments and output. */
public class Holder {
  public static void main(String[] args) throws Exception {
    String path = args[2];
    CuratorFramework holder = connect(args[0], Integer.parseInt(args[3]));
    new InterProcessMutex(holder, path).acquire();
    holder
        .getConnectionStateListenable()
        .addListener((client, state) -> System.out.println(state.isConnected() ? "resumed" : "suspended"));
    if (args[4].equals("reads")) new Thread(() -> readContinuously(holder, path)).start();
    CuratorFramework contender = connect(args[1], 30_000);
    System.out.println("ready");
    new InterProcessMutex(contender, path).acquire();
    System.out.println("taken");
    System.in.read();
    System.exit(0);
  }

  private static CuratorFramework connect(String connectString, int timeoutMs) throws InterruptedException {
    CuratorFramework client =
        CuratorFrameworkFactory.builder()
            .connectString(connectString)
            .ensembleTracker(false)
            .sessionTimeoutMs(timeoutMs)
            .retryPolicy(new RetryForever(100))
            .build();
    client.start();
    client.blockUntilConnected();
    return client;
  }

  private static void readContinuously(CuratorFramework holder, String path) {
    try {
      while (true) {
        holder.checkExists().forPath(path);
        Thread.sleep(50);
      }
    } catch (Exception ignored) {
      // The connection state listener reports the cause.
    }
  }
}
