package harness;

import java.lang.reflect.Method;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.apache.zookeeper.Version;

/** Lists all scenarios in execution order, each with the minimum client version it requires. */
final class Catalogue {
  static final List<Entry> ENTRIES = new ArrayList<>();

  static final class Entry {
    final String name;
    final String methodName;
    final String minVersion;

    private Entry(String name, String methodName, String minVersion) {
      this.name = name;
      this.methodName = methodName;
      this.minVersion = minVersion;
    }
  }

  static {
    register(
        "3.4",
        "ZnodeScenarios",
        "znodes.crud=testCrud znodes.create-modes=testCreateModes znodes.sequence=testSequence"
            + " znodes.stat=testStat znodes.bad-paths=testBadPaths");
    register(
        "3.6",
        "ExtendedZnodeScenarios",
        "znodes.ttl-container=testTtlAndContainers znodes.ttl-off=testTtlDisabled"
            + " znodes.create-with-stat=testCreateWithStat"
            + " znodes.counts=testChildCountsAndEphemerals multi.read=testMultiRead");
    register(
        "3.4",
        "WatchScenarios",
        "watches.data=testData watches.exists=testExists watches.children=testChildren"
            + " watches.kinds=testMultipleWatchTypes watches.away=testRestoredOnReconnect"
            + " watches.order=testOrder watches.many=testManyWatches");
    register(
        "3.6",
        "PersistentWatchScenarios",
        "watches.persistent=testPersistent watches.persistent-recursive=testPersistentRecursive"
            + " watches.persistent-away=testPersistentRestoredOnReconnect"
            + " watches.remove=testRemove");
    register(
        "3.4",
        "SessionScenarios",
        "sessions.ephemerals=testEphemerals sessions.expiry=testExpiry"
            + " sessions.silence=testSilentPartition"
            + " sessions.reconnect-restart=testReconnectAfterRestart sessions.close=testClose"
            + " sessions.reuse=testSessionTakeover sessions.wrong-password=testWrongPassword"
            + " sessions.timeouts=testTimeouts");
    register(
        "3.4",
        "MultiScenarios",
        "multi.success=testSuccess multi.failures=testFailures multi.builder=testBuilder"
            + " multi.large=testLargeTransaction");
    register(
        "3.4",
        "AclScenarios",
        "acl.digest=testDigest acl.ip-world=testIpAndWorld acl.noauth=testNoAuth"
            + " acl.unknown-scheme=testUnknownScheme acl.super=testSuperUser");
    register("3.4", "SaslScenarios", "auth.sasl=testLogin");
    register(
        "3.6",
        "MultiUserSaslScenarios",
        "auth.sasl-users=testMultipleUsers auth.sasl-required=testSaslRequired");
    register(
        "3.6",
        "TlsScenarios",
        "tls.server=testServer tls.client-cert=testClientCertificate"
            + " tls.stranger=testUntrustedServer tls.system-properties=testSystemProperties"
            + " connect.netty=testNetty");
    register("3.4", "SyncScenarios", "sync=testSync");
    register("3.8", "WhoAmIScenarios", "sync-whoami=testWhoAmI");
    register(
        "3.4",
        "AsyncScenarios",
        "async.calls=testCallbacks async.pipeline=testPipeline async.ordering=testOrdering");
    register(
        "3.4",
        "ConnectionScenarios",
        "connect.chroot=testChroot connect.host-list=testHostList"
            + " connect.read-only-allowed=testReadOnlyAllowed"
            + " connect.words=testFourLetterCommands");
    register(
        "3.6", "AdminScenarios", "config-node=testConfigNode admin.reconfigure=testReconfigure");
    register("3.6", "CliScenarios", "cli.commands=testCommands");
    register("3.4", "ConcurrencyScenarios", "clients.many=testManyClients clients.churn=testChurn");
    register("3.4", "UseCaseScenarios", "use.lock=testLock use.config=testConfig");
    register("3.4", "LeaderElectionScenarios", "use.leader=testElection");
    register(
        "3.4",
        "LimitScenarios",
        "znodes.big-data=testBigData znodes.many-children=testManyChildren");
  }

  private Catalogue() {}

  /** Registers the scenarios of one class, given as space-separated name=method pairs. */
  private static void register(String version, String className, String scenarios) {
    for (String scenario : scenarios.split(" ")) {
      String[] parts = scenario.split("=");
      ENTRIES.add(new Entry(parts[0], className + "." + parts[1], version));
    }
  }

  /** Returns the reason why the client under test cannot run the scenario, or null if it can. */
  static String getSkipReason(Entry entry) {
    return isClientOlderThan(entry.minVersion)
        ? "client " + getClientVersion() + " is too old; requires " + entry.minVersion + " or later"
        : null;
  }

  /** Returns whether the client under test is older than the given version. */
  static boolean isClientOlderThan(String version) {
    int[] required = Arrays.stream(version.split("\\.")).mapToInt(Integer::parseInt).toArray();
    int[] actual =
        Arrays.stream(getClientVersion().split("\\."))
            .mapToInt(Integer::parseInt)
            .limit(required.length)
            .toArray();
    return Arrays.compare(actual, required) < 0;
  }

  private static String getClientVersion() {
    return Version.getVersion().split("-")[0];
  }

  static Method findMethod(Entry entry) throws ReflectiveOperationException {
    String[] parts = entry.methodName.split("\\.");
    return Class.forName("scenarios." + parts[0]).getMethod(parts[1], TestContext.class);
  }
}
