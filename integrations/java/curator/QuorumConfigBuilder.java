package zabra;

import java.io.Closeable;
import java.nio.file.Files;
import java.util.Collection;
import java.util.List;
import java.util.Properties;

/** Derives the zoo.cfg settings of each member, with the interface and the defaults of Curator's class. */
public class QuorumConfigBuilder implements Closeable {
  private final List<InstanceSpec> specs;
  private final boolean isFromRandom;

  public QuorumConfigBuilder(Collection<InstanceSpec> specs) {
    this(specs.toArray(new InstanceSpec[0]));
  }

  /** Without specs, describes a standalone server with a free port and a temporary directory. */
  public QuorumConfigBuilder(InstanceSpec... specs) {
    isFromRandom = specs == null || specs.length == 0;
    this.specs = isFromRandom ? List.of(InstanceSpec.newInstanceSpec()) : List.of(specs);
  }

  public boolean isFromRandom() {
    return isFromRandom;
  }

  public int size() {
    return specs.size();
  }

  public InstanceSpec getInstanceSpec(int index) {
    return specs.get(index);
  }

  public List<InstanceSpec> getInstanceSpecs() {
    return specs;
  }

  public Properties buildConfigProperties(int instanceIndex) throws Exception {
    return buildConfigProperties(instanceIndex, specs.get(instanceIndex).getPort());
  }

  /** Returns a member's settings with the given client port. In an ensemble, also writes its myid file. */
  public Properties buildConfigProperties(int instanceIndex, int instancePort) throws Exception {
    InstanceSpec spec = specs.get(instanceIndex);
    Properties config = new Properties();
    config.put("dataDir", spec.getDataDirectory().getCanonicalPath());
    config.put("clientPort", String.valueOf(instancePort));
    int defaultTickTimeMs = Math.max(1, new Timing().milliseconds() / 10);
    config.put("tickTime", String.valueOf(spec.getTickTime() < 0 ? defaultTickTimeMs : spec.getTickTime()));
    config.put("minSessionTimeout", config.get("tickTime"));
    config.put("initLimit", "10");
    config.put("syncLimit", "5");
    if (spec.getMaxClientCnxns() >= 0) config.put("maxClientCnxns", String.valueOf(spec.getMaxClientCnxns()));
    // A read-only server has no leader that could create a global session.
    config.put("localSessionsEnabled", System.getProperty("readonlymode.enabled", "false"));
    config.put("localSessionsUpgradingEnabled", config.get("localSessionsEnabled"));
    if (specs.size() > 1) {
      Files.writeString(spec.getDataDirectory().toPath().resolve("myid"), String.valueOf(spec.getServerId()));
      for (InstanceSpec member : specs) {
        config.put("server." + member.getServerId(),
            formatMember(member, member == spec ? instancePort : member.getPort()));
      }
    }
    config.putAll(spec.getCustomProperties());
    return config;
  }

  private static String formatMember(InstanceSpec member, int clientPort) {
    String host = member.getHostname();
    return host + ":" + member.getQuorumPort() + ":" + member.getElectionPort() + ";" + host + ":" + clientPort;
  }

  @Override
  public void close() {
    // Unlike Curator's builder, this one creates no temporary file.
  }
}
