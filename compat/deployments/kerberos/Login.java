import java.util.concurrent.CountDownLatch;
import org.apache.zookeeper.ZooKeeper;
import org.apache.zookeeper.client.ZKClientConfig;

/** Authenticates with the Java client: Login <host:port> <JAAS section> [server principal]. */
public class Login {
  public static void main(String[] args) throws Exception {
    ZKClientConfig config = new ZKClientConfig();
    config.setProperty("zookeeper.sasl.clientconfig", args[1]);
    if (args.length > 2) config.setProperty("zookeeper.server.principal", args[2]);
    CountDownLatch authLatch = new CountDownLatch(1);
    String[] state = new String[1];
    ZooKeeper client = new ZooKeeper(args[0], 10_000, event -> {
      switch (event.getState()) {
        case SaslAuthenticated, AuthFailed, Expired -> {
          if (state[0] == null) state[0] = event.getState().name();
          authLatch.countDown();
        }
        default -> { }
      }
    }, config);
    authLatch.await();
    System.out.println(state[0]);
    if (state[0].equals("SaslAuthenticated"))
      client.whoAmI().forEach(info -> System.out.println(info.getAuthScheme() + ":" + info.getUser()));
    System.out.flush();
    Runtime.getRuntime().halt(0);
  }
}
