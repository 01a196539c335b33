import java.net.InetSocketAddress;
import java.util.List;
import java.util.stream.IntStream;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.retry.RetryNTimes;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.Watcher;
import org.apache.zookeeper.Watcher.Event.KeeperState;
import org.apache.zookeeper.ZooDefs.Ids;
import org.apache.zookeeper.ZooKeeper;
import org.apache.zookeeper.client.ConnectStringParser;
import org.apache.zookeeper.client.StaticHostProvider;

/** Runs Curator clients and plain Java clients. realClients.ts describes the arguments and the output. */
public class CuratorClients {
    public static void main(String[] args) {
        int intervalMs = Integer.parseInt(args[0]);
        for (int i = 1; i < args.length; i++) {
            String[] fields = args[i].split(" ");
            new Thread(() -> {
                try {
                    int timeoutMs = Integer.parseInt(fields[2]);
                    if (fields[0].startsWith("java")) runPlainWriter(fields[0], timeoutMs, fields[3], intervalMs);
                    else run(fields[0], fields[1], connect(timeoutMs, fields[3]), intervalMs);
                } catch (Exception error) {
                    error.printStackTrace();
                    System.exit(1);
                }
            }).start();
        }
    }

    static CuratorFramework connect(int timeoutMs, String servers) {
        CuratorFramework client = CuratorFrameworkFactory.builder()
            .connectString(servers)
            .sessionTimeoutMs(timeoutMs)
            .connectionTimeoutMs(timeoutMs)
            .retryPolicy(new RetryNTimes(0, 0))
            .ensembleTracker(false)
            .zookeeperFactory((ignored, timeout, watcher, canBeReadOnly) ->
                new ZooKeeper(servers, timeout, watcher, canBeReadOnly, createHostProvider(servers)))
            .build();
        client.start();
        return client;
    }

    /** Returns the standard provider, with a seed whose shuffle keeps the order of the servers. */
    static StaticHostProvider createHostProvider(String servers) {
        List<InetSocketAddress> addresses = new ConnectStringParser(servers).getServerAddresses();
        for (long seed = 0; ; seed++) {
            StaticHostProvider provider = new StaticHostProvider(addresses, seed);
            if (IntStream.range(0, addresses.size()).allMatch(i -> provider.getServerAtIndex(i).equals(addresses.get(i)))) {
                return provider;
            }
        }
    }

    static void printStep(String name, long sessionId, long startMs) {
        System.out.println(name + " " + sessionId + " " + startMs + " " + System.nanoTime() / 1_000_000);
    }

    static void printDisconnect(String name) {
        System.out.println(name + " disconnected");
    }

    static void runPlainWriter(String name, int timeoutMs, String servers, int intervalMs) throws Exception {
        Watcher watcher = event -> {
            if (event.getState() == KeeperState.Disconnected || event.getState() == KeeperState.Expired) {
                printDisconnect(name);
            }
        };
        while (true) {
            ZooKeeper client = new ZooKeeper(servers, timeoutMs, watcher, false, createHostProvider(servers));
            for (boolean isOwner = false; client.getState().isAlive(); ) {
                Thread.sleep((long) (intervalMs * (0.5 + Math.random())));
                long startMs = System.nanoTime() / 1_000_000;
                try {
                    if (isOwner) client.setData("/register", new byte[0], -1);
                    else client.create("/owners/" + name, null, Ids.OPEN_ACL_UNSAFE, CreateMode.EPHEMERAL_SEQUENTIAL);
                    isOwner = true;
                    printStep(name, client.getSessionId(), startMs);
                } catch (KeeperException error) {
                    System.err.println(startMs + " " + name + " " + error.code());
                }
            }
        }
    }

    static void run(String name, String activity, CuratorFramework client, int intervalMs) throws Exception {
        client.getConnectionStateListenable().addListener((ignored, state) -> {
            if (!state.isConnected()) printDisconnect(name);
        });
        long ownerId = 0;
        for (int step = 0; ; step++) {
            Thread.sleep((long) (intervalMs * (0.5 + Math.random())));
            if (!client.getZookeeperClient().isConnected()) continue;
            long startMs = System.nanoTime() / 1_000_000;
            byte[] data = ("entry " + step).getBytes();
            try {
                long sessionId = client.getZookeeperClient().getZooKeeper().getSessionId();
                if (sessionId != ownerId) {
                    client.create().withMode(CreateMode.EPHEMERAL_SEQUENTIAL).forPath("/owners/" + name, data);
                    ownerId = sessionId;
                }
                if (activity.equals("reading")) {
                    client.getData().forPath("/register");
                } else if (activity.equals("writing") && step % 4 == 0) {
                    client.create().withMode(CreateMode.PERSISTENT_SEQUENTIAL).forPath("/entries/e", data);
                } else if (activity.equals("writing")) {
                    client.setData().forPath("/register", data);
                }
                printStep(name, sessionId, startMs);
            } catch (KeeperException error) {
                System.err.println(startMs + " " + name + " " + error.code());
            }
        }
    }
}
