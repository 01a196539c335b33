package harness;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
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
      "tickTime=500\nminSessionTimeout=1000\nmaxSessionTimeout=60000\nmaxClientCnxns=0\nclientPortAddress=127.0.0.1\nadmin.enableServer=false\n";
  private static final int STARTUP_TIMEOUT_SECONDS = 90;

  /** Running server processes, which a shutdown hook kills when the JVM exits. */
  private static final Set<Process> RUNNING_PROCESSES = ConcurrentHashMap.newKeySet();

  /** The results of findFreePort, because a port stays free until its server has started. */
  private static final Set<Integer> ALLOCATED_PORTS = ConcurrentHashMap.newKeySet();

  static {
    Runtime.getRuntime()
        .addShutdownHook(new Thread(() -> RUNNING_PROCESSES.forEach(Process::destroyForcibly)));
  }

  public final int port = findFreePort();
  public final int securePort;
  private final Path directory;
  private final String properties;
  private Process process;

  /**
   * Writes the configuration without starting the server.
   *
   * @param extraConfig additional zoo.cfg lines
   * @param properties -D options for the launcher
   * @param secure whether to add a TLS port
   */
  public Server(String extraConfig, String properties, boolean secure) throws IOException {
    this.properties = properties;
    securePort = secure ? findFreePort() : 0;
    directory = Files.createTempDirectory(Suite.getTempDir(), "server-");
    String config =
        BASE_CONFIG
            + "dataDir="
            + directory.resolve("data")
            + "\nclientPort="
            + port
            + "\n"
            + extraConfig;
    if (secure)
      config += "secureClientPort=" + securePort + "\nsecureClientPortAddress=127.0.0.1\n";
    Files.write(directory.resolve("zoo.cfg"), config.getBytes(UTF_8));
  }

  public String address() {
    return "127.0.0.1:" + port;
  }

  public String secureAddress() {
    return "127.0.0.1:" + securePort;
  }

  /** Starts the process with any existing data, and waits until the server is serving requests. */
  public Server start() throws Exception {
    File logFile = directory.resolve("log").toFile();
    ProcessBuilder builder =
        new ProcessBuilder(System.getenv("ZK_LAUNCH"), directory.resolve("zoo.cfg").toString())
            .redirectErrorStream(true)
            .redirectOutput(ProcessBuilder.Redirect.appendTo(logFile));
    builder
        .environment()
        .merge("ZK_PROPS", properties, (existing, added) -> existing + " " + added);
    process = builder.start();
    RUNNING_PROCESSES.add(process);
    process.getOutputStream().close();
    long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(STARTUP_TIMEOUT_SECONDS);
    while (process.isAlive() && System.nanoTime() < deadline) {
      if (sendCommand("srvr").contains("\nMode: ")) return this;
      Thread.sleep(30);
    }
    kill();
    String output = new String(Files.readAllBytes(logFile.toPath()), UTF_8);
    throw new Assert.AssertionFailure(
        "the server did not start: " + output.substring(Math.max(0, output.length() - 500)));
  }

  /** Simulates a crash by sending SIGKILL. */
  public void kill() throws InterruptedException {
    terminate(true);
  }

  /** Stops the server gracefully by sending SIGTERM. */
  public void stop() throws InterruptedException {
    terminate(false);
  }

  private void terminate(boolean forcibly) throws InterruptedException {
    if (process == null) return;
    if (forcibly) process.destroyForcibly();
    else process.destroy();
    if (!process.waitFor(Assert.TIMEOUT_SECONDS, TimeUnit.SECONDS))
      throw new Assert.AssertionFailure("timed out waiting for the server to exit");
    RUNNING_PROCESSES.remove(process);
    process = null;
  }

  /**
   * Sends a four-letter command and returns the response, or an empty string if the server is
   * unreachable.
   */
  public String sendCommand(String command) {
    try (Socket socket = new Socket()) {
      socket.connect(new InetSocketAddress("127.0.0.1", port), 5000);
      socket.setSoTimeout(5000);
      socket.getOutputStream().write(command.getBytes(UTF_8));
      try (InputStream response = socket.getInputStream()) {
        return new String(response.readAllBytes(), UTF_8);
      }
    } catch (IOException error) {
      return "";
    }
  }

  /**
   * Returns a free port below the ephemeral port range. A client that keeps retrying a port in that
   * range can end up connected to itself.
   */
  static int findFreePort() {
    for (int attempt = 0; attempt < 200; attempt++) {
      int port = ThreadLocalRandom.current().nextInt(12_000, 30_000);
      try (ServerSocket probe = new ServerSocket(port, 1, InetAddress.getByName("127.0.0.1"))) {
        if (ALLOCATED_PORTS.add(port)) return probe.getLocalPort();
      } catch (IOException error) {
        continue;
      }
    }
    throw new IllegalStateException("no free port");
  }
}
