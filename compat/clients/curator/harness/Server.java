package harness;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.File;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;

/**
 * A server under test: a dedicated directory with a zoo.cfg, and the process that $ZK_LAUNCH starts
 * from that file.
 */
public final class Server {
  private static final String BASE_CONFIG =
      "tickTime=500\nminSessionTimeout=1000\nmaxSessionTimeout=60000\nmaxClientCnxns=0\n"
          + "clientPortAddress=127.0.0.1\nadmin.enableServer=false\n";

  /** Superuser credentials. {@code DEFAULT_PROPERTIES} contains the corresponding digest. */
  public static final String SUPERUSER_CREDENTIALS = "super:admin";

  /** System properties for every server. TTL nodes are disabled by default. */
  private static final String DEFAULT_PROPERTIES =
      "-Dzookeeper.extendedTypesEnabled=true"
          + " -Dzookeeper.DigestAuthenticationProvider.superDigest=super:xQJmxLMiHGwaqBvst5y6rkB6HQs=";

  private static final Set<Server> runningServers = ConcurrentHashMap.newKeySet();
  private static final Set<Integer> allocatedPorts = new HashSet<>();

  static {
    Runtime.getRuntime().addShutdownHook(new Thread(() -> runningServers.forEach(Server::kill)));
  }

  private final Path directory;
  private final int port = findFreePort();
  private final int securePort = findFreePort();
  private final String properties;
  private Process process;

  /**
   * @param extraConfig extra zoo.cfg lines; the placeholder SECURE_PORT is replaced with a free
   *     port
   * @param properties -D options in addition to those that every server gets
   */
  public Server(String extraConfig, String properties) throws IOException {
    this.directory = Files.createTempDirectory("server-");
    this.properties = properties;
    String config =
        BASE_CONFIG + "dataDir=" + directory.resolve("data") + "\nclientPort=" + port + "\n";
    Files.createDirectory(directory.resolve("data"));
    Files.write(
        configFile(),
        (config + extraConfig.replace("SECURE_PORT", "" + securePort)).getBytes(UTF_8));
  }

  /** Returns the address for plaintext connections. */
  public String address() {
    return "127.0.0.1:" + port;
  }

  /** Returns the port for plaintext connections. */
  public int port() {
    return port;
  }

  /** Returns the address for TLS connections. Only valid if TLS is configured. */
  public String secureAddress() {
    return "127.0.0.1:" + securePort;
  }

  /** Starts the process and waits until it is serving requests. */
  public synchronized Server start() throws IOException, InterruptedException {
    ProcessBuilder builder =
        new ProcessBuilder(System.getenv("ZK_LAUNCH"), configFile().toString());
    builder
        .environment()
        .merge(
            "ZK_PROPS",
            DEFAULT_PROPERTIES + " " + properties,
            (existing, added) -> existing + " " + added);
    File logFile = directory.resolve("log").toFile();
    builder.redirectErrorStream(true).redirectOutput(ProcessBuilder.Redirect.appendTo(logFile));
    process = builder.start();
    runningServers.add(this);
    long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(90);
    while (System.nanoTime() < deadline && process.isAlive()) {
      if (isServing()) return this;
      Thread.sleep(50);
    }
    kill();
    throw new IllegalStateException("the server did not start, see " + logFile);
  }

  /** Kills the process to simulate a crash. The server can be restarted with the same data. */
  public synchronized void kill() {
    if (process == null) return;
    // Kill descendants too: a launcher that does not exec the server would leave it orphaned.
    process.descendants().forEach(ProcessHandle::destroyForcibly);
    process.destroyForcibly();
    try {
      process.waitFor(30, TimeUnit.SECONDS);
    } catch (InterruptedException interrupted) {
      Thread.currentThread().interrupt();
    }
    process = null;
    runningServers.remove(this);
  }

  private Path configFile() {
    return directory.resolve("zoo.cfg");
  }

  private boolean isServing() {
    try (Socket socket = new Socket()) {
      socket.connect(new InetSocketAddress("127.0.0.1", port), 5_000);
      socket.setSoTimeout(5_000);
      socket.getOutputStream().write("srvr".getBytes(US_ASCII));
      return new String(socket.getInputStream().readAllBytes(), UTF_8).contains("\nMode: ");
    } catch (IOException error) {
      return false;
    }
  }

  /**
   * Returns a free port below the ephemeral port range. A client that keeps retrying a port in that
   * range can end up connected to itself.
   */
  static synchronized int findFreePort() {
    for (int attempt = 0; attempt < 200; attempt++) {
      int port = ThreadLocalRandom.current().nextInt(12_000, 30_000);
      try (ServerSocket probe = new ServerSocket()) {
        probe.setReuseAddress(true);
        probe.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), port));
        if (allocatedPorts.add(port)) return port;
      } catch (IOException error) {
        continue;
      }
    }
    throw new IllegalStateException("no free port");
  }
}
