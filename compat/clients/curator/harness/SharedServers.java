package harness;

import java.nio.file.Files;
import java.nio.file.Path;

/** Servers shared between scenarios. Each is started on first use. */
final class SharedServers {
  private final Path fixturesDir;
  private Server defaultServer;
  private Server secureServer;
  private Server fastCleanupServer;

  /**
   * @param fixturesDir the directory that contains the keys and certificates
   */
  SharedServers(Path fixturesDir) {
    this.fixturesDir = fixturesDir;
  }

  Path fixturesDir() {
    return fixturesDir;
  }

  synchronized Server getDefaultServer() throws Exception {
    if (defaultServer == null) defaultServer = new Server("", "").start();
    return defaultServer;
  }

  /** Returns a server that checks containers and TTL nodes every 200 ms, not once a minute. */
  synchronized Server getFastCleanupServer() throws Exception {
    if (fastCleanupServer == null)
      fastCleanupServer = new Server("", "-Dznode.container.checkIntervalMs=200").start();
    return fastCleanupServer;
  }

  /** Returns a server with TLS on a second port and DIGEST-MD5 authentication for user bob. */
  synchronized Server getSecureServer() throws Exception {
    if (secureServer != null) return secureServer;
    Path jaasFile = Files.createTempFile("jaas-", ".conf");
    Files.writeString(
        jaasFile,
        "Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_bob=\"secret\";"
            + " };\n");
    String password = Files.readString(fixturesDir.resolve("password.txt")).trim();
    String extraConfig =
        String.join(
            "\n",
            "secureClientPort=SECURE_PORT",
            "secureClientPortAddress=127.0.0.1",
            "serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory",
            "ssl.keyStore.location=" + fixturesDir.resolve("server.jks"),
            "ssl.keyStore.password=" + password,
            "ssl.trustStore.location=" + fixturesDir.resolve("trust.jks"),
            "ssl.trustStore.password=" + password,
            "fips-mode=false",
            "authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider",
            "");
    secureServer = new Server(extraConfig, "-Djava.security.auth.login.config=" + jaasFile).start();
    return secureServer;
  }

  synchronized void close() {
    if (defaultServer != null) defaultServer.kill();
    if (secureServer != null) secureServer.kill();
    if (fastCleanupServer != null) fastCleanupServer.kill();
  }
}
