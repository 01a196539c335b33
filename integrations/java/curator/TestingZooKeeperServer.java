package zabra;

import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collection;
import java.util.Properties;

/** A standalone server or one member of an ensemble, with the interface of Curator's class. */
public class TestingZooKeeperServer implements Closeable {
  private enum State { NEW, STARTED, CLOSED }

  private final QuorumConfigBuilder configBuilder;
  private final int index;
  /** Remains STARTED after a stop or a failed start, because only `restart` starts such a server again. */
  private State state = State.NEW;
  /** Null unless the server is running. */
  private ManagedServer server;
  private int port;
  /** The data directory of the latest start, or null before the first start and for a standalone server. */
  private Path memberDirectory;
  private boolean hasSynchronized;

  public TestingZooKeeperServer(QuorumConfigBuilder configBuilder) {
    this(configBuilder, 0);
  }

  public TestingZooKeeperServer(QuorumConfigBuilder configBuilder, int thisInstanceIndex) {
    this.configBuilder = configBuilder;
    index = thisInstanceIndex;
    port = configBuilder.getInstanceSpec(index).getPort();
  }

  public InstanceSpec getInstanceSpec() {
    return configBuilder.getInstanceSpec(index);
  }

  /** Returns all members in this server's configuration. */
  public Collection<InstanceSpec> getInstanceSpecs() {
    return configBuilder.getInstanceSpecs();
  }

  /** Returns the client port. If the spec has port 0 and the server has not started, selects the port now. */
  public synchronized int getLocalPort() {
    if (port == 0) port = InstanceSpec.getRandomPort();
    return port;
  }

  /** Starts the server for the first time. Has no effect after that; use `restart` after `stop`. */
  public synchronized void start() throws Exception {
    if (state != State.NEW) return;
    state = State.STARTED;
    try {
      Properties config = configBuilder.buildConfigProperties(index, port);
      // Curator does not let custom properties or system properties change these two settings.
      config.put("admin.enableServer", "false");
      config.put("4lw.commands.whitelist", "*");
      // As in Curator, an election disconnects all clients. Tests of connection state listeners wait for that.
      config.putIfAbsent("zabra.keepConnections", System.getProperty("zookeeper.zabra.keepConnections", "false"));
      addStaticSettings(config);
      if (configBuilder.size() > 1) memberDirectory = Path.of(config.get("dataDir").toString().trim());
      recordSynchronization();
      if (memberDirectory != null && !hasSynchronized) {
        // Without this file, a new member looks like one with a replaced disk, and waits for all other voters.
        Files.write(Files.createDirectories(memberDirectory).resolve("initialize"), new byte[0]);
      }
      server = ManagedServer.start(config);
    } catch (IOException error) {
      throw new FailedServerStartException(error);
    }
    port = server.getPort();
  }

  /** Remembers whether the member has ever synchronized with a leader. Until then, it has no data to lose. */
  private void recordSynchronization() {
    if (memberDirectory == null) return;
    try {
      hasSynchronized |= !Files.readString(memberDirectory.resolve("version-2/currentEpoch")).trim().equals("0");
    } catch (IOException missing) {
      // The member is new, or the test has emptied its directory.
    }
  }

  /**
   * Adds the static settings of ZooKeeper's QuorumPeerConfig. Other classes with static setters read system
   * properties when they are initialized, so reading them here would freeze those values for the whole JVM.
   */
  private void addStaticSettings(Properties config) {
    try {
      Class<?> statics = Class.forName("org.apache.zookeeper.server.quorum.QuorumPeerConfig");
      if ((Boolean) statics.getMethod("isReconfigEnabled").invoke(null)) config.putIfAbsent("reconfigEnabled", "true");
      if (configBuilder.size() > 1 && !(Boolean) statics.getMethod("isStandaloneEnabled").invoke(null)) {
        config.putIfAbsent("standaloneEnabled", "false");
      }
    } catch (ReflectiveOperationException | LinkageError missing) {
      // ZooKeeper is not on the class path, or its version does not have these settings.
    }
  }

  /** Stops the server if it is running, and starts it with the same port and data. */
  public synchronized void restart() throws Exception {
    if (state == State.CLOSED) {
      throw new IllegalStateException("cannot restart a closed server; call stop() instead of close()");
    }
    stop();
    state = State.NEW;
    start();
  }

  /** Stops the server and keeps its data. */
  public synchronized void stop() throws IOException {
    stopServer();
  }

  /** Stops the server and keeps its data. As in Curator, this is a graceful shutdown. */
  public synchronized void kill() {
    stopServer();
    if (state == State.NEW) state = State.STARTED;
  }

  private void stopServer() {
    if (server != null) server.stop();
    server = null;
    recordSynchronization();
  }

  /** Stops the server, and deletes its data if the spec says so. Has no effect before the first start. */
  @Override
  public synchronized void close() throws IOException {
    stop();
    if (state != State.STARTED) return;
    state = State.CLOSED;
    InstanceSpec spec = getInstanceSpec();
    if (spec.deleteDataDirectoryOnClose()) DirectoryUtils.deleteRecursively(spec.getDataDirectory());
  }
}
