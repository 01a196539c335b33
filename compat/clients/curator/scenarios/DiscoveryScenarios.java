package scenarios;

import static harness.Assert.assertEquals;
import static harness.Assert.assertTrue;
import static harness.Assert.awaitLatch;
import static harness.Assert.waitUntil;

import harness.EventQueue;
import harness.Registry;
import harness.TestContext;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CountDownLatch;
import java.util.stream.Collectors;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.state.ConnectionState;
import org.apache.curator.x.discovery.ServiceCache;
import org.apache.curator.x.discovery.ServiceDiscovery;
import org.apache.curator.x.discovery.ServiceDiscoveryBuilder;
import org.apache.curator.x.discovery.ServiceInstance;
import org.apache.curator.x.discovery.ServiceProvider;
import org.apache.curator.x.discovery.details.ServiceCacheListener;
import org.apache.curator.x.discovery.strategies.RoundRobinStrategy;

/** Service discovery scenarios. */
final class DiscoveryScenarios {
  private DiscoveryScenarios() {}

  static void register(Registry registry) {
    registry
        .add("discovery.register", DiscoveryScenarios::testRegistration)
        .add("discovery.cache", DiscoveryScenarios::testServiceCache)
        .add("discovery.provider", DiscoveryScenarios::testProvider)
        .add("discovery.session-killed", DiscoveryScenarios::testDiscoverySessionKilled);
  }

  private static ServiceInstance<String> newInstance(String name, String id, int port)
      throws Exception {
    return ServiceInstance.<String>builder()
        .name(name)
        .id(id)
        .address("10.0.0.1")
        .port(port)
        .payload("payload of " + id)
        .build();
  }

  private static ServiceDiscovery<String> startDiscovery(
      TestContext context, CuratorFramework client, boolean watchInstances) throws Exception {
    ServiceDiscovery<String> discovery =
        context.register(
            ServiceDiscoveryBuilder.builder(String.class)
                .client(client)
                .basePath(context.path("services"))
                .watchInstances(watchInstances)
                .build());
    discovery.start();
    return discovery;
  }

  private static Set<String> queryInstanceIds(ServiceDiscovery<String> discovery) throws Exception {
    return discovery.queryForInstances("web").stream()
        .map(ServiceInstance::getId)
        .collect(Collectors.toSet());
  }

  private static void testServiceCache(TestContext context) throws Exception {
    ServiceDiscovery<String> publisher = startDiscovery(context, context.newClient(), false);
    ServiceDiscovery<String> consumer = startDiscovery(context, context.newClient(), false);
    EventQueue<Integer> sizes = new EventQueue<>();
    ServiceInstance<String> firstInstance = newInstance("web", "one", 80);
    publisher.registerService(firstInstance);
    ServiceCache<String> cache =
        context.register(consumer.serviceCacheBuilder().name("web").build());
    cache.start();
    assertEquals("initial instances", List.of(firstInstance), cache.getInstances());
    cache.addListener(
        new ServiceCacheListener() {
          @Override
          public void cacheChanged() {
            sizes.add(cache.getInstances().size());
          }

          @Override
          public void stateChanged(CuratorFramework client, ConnectionState state) {}
        });
    publisher.registerService(newInstance("web", "two", 81));
    sizes.expect(2);
    publisher.unregisterService(firstInstance);
    sizes.expect(1);
    assertEquals("remaining instance", "two", cache.getInstances().get(0).getId());
  }

  private static void testProvider(TestContext context) throws Exception {
    ServiceDiscovery<String> discovery = startDiscovery(context, context.newClient(), false);
    for (int i = 0; i < 3; i++) discovery.registerService(newInstance("web", "n" + i, 80 + i));
    ServiceProvider<String> provider =
        context.register(
            discovery
                .serviceProviderBuilder()
                .serviceName("web")
                .providerStrategy(new RoundRobinStrategy<>())
                .build());
    provider.start();
    waitUntil("all instances are discovered", () -> provider.getAllInstances().size() == 3);
    Set<String> selectedIds =
        Set.of(
            provider.getInstance().getId(),
            provider.getInstance().getId(),
            provider.getInstance().getId());
    assertEquals("round-robin selection", Set.of("n0", "n1", "n2"), selectedIds);
  }

  /** A client re-registers its service after its session is killed. */
  private static void testDiscoverySessionKilled(TestContext context) throws Exception {
    CuratorFramework verifier = context.newClient();
    CuratorFramework client = context.newClient(4_000);
    startDiscovery(context, client, false).registerService(newInstance("web", "one", 80));
    String path = context.path("services/web/one");
    long owner = verifier.checkExists().forPath(path).getEphemeralOwner();
    CountDownLatch deletionLatch = new CountDownLatch(1);
    verifier
        .checkExists()
        .usingWatcher((org.apache.zookeeper.Watcher) event -> deletionLatch.countDown())
        .forPath(path);
    context.killSession(client);
    awaitLatch("the registration to be deleted", deletionLatch);
    EventQueue<String> events = new EventQueue<>();
    if (verifier.checkExists().usingWatcher(WatchScenarios.recordingWatcher(events)).forPath(path)
        == null) events.expect("NodeCreated " + path);
    assertTrue(
        "ephemeral owner changed",
        verifier.checkExists().forPath(path).getEphemeralOwner() != owner);
  }

  private static void testRegistration(TestContext context) throws Exception {
    ServiceDiscovery<String> publisher = startDiscovery(context, context.newClient(), true);
    ServiceDiscovery<String> consumer = startDiscovery(context, context.newClient(), false);
    ServiceInstance<String> webInstance = newInstance("web", "one", 80);
    publisher.registerService(webInstance);
    publisher.registerService(newInstance("web", "two", 81));
    publisher.registerService(newInstance("db", "three", 82));
    assertEquals("names", Set.of("web", "db"), Set.copyOf(consumer.queryForNames()));
    assertEquals("instances", Set.of("one", "two"), queryInstanceIds(consumer));
    assertEquals("payload", "payload of one", consumer.queryForInstance("web", "one").getPayload());
    publisher.updateService(newInstance("web", "one", 8080));
    assertEquals("port", 8080, consumer.queryForInstance("web", "one").getPort());
    publisher.unregisterService(webInstance);
    assertEquals("remaining instances", Set.of("two"), queryInstanceIds(consumer));
    assertEquals("unregistered instance", null, consumer.queryForInstance("web", "one"));
    assertEquals("unknown", 0, consumer.queryForInstances("unknown").size());
    publisher.close();
    assertEquals("after close", Set.of(), queryInstanceIds(consumer));
  }
}
