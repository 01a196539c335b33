package harness;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.Paths;
import java.util.HashMap;
import java.util.Map;
import javax.security.auth.login.AppConfigurationEntry;
import javax.security.auth.login.AppConfigurationEntry.LoginModuleControlFlag;
import javax.security.auth.login.Configuration;

/** Authentication helpers for servers and clients: SASL passwords and TLS certificates. */
public final class SecurityFixtures {
  private static final String SERVER_JAAS_CONFIG =
      "Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_bob=\"secret\" user_ann=\"word\"; };\n";

  private SecurityFixtures() {}

  /** Starts a server with the SASL users bob and ann. */
  public static Server startSaslServer(TestContext context, String extraConfig) throws Exception {
    Path jaasFile = Files.createTempFile(Suite.getTempDir(), "jaas-", ".conf");
    Files.write(jaasFile, SERVER_JAAS_CONFIG.getBytes(UTF_8));
    // Since 3.9.6, the ZooKeeper server rejects DIGEST-MD5 unless fips-mode is disabled.
    String saslConfig =
        "fips-mode=false\nauthProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider\n";
    return context.startDedicatedServer(
        saslConfig + extraConfig, "-Djava.security.auth.login.config=" + jaasFile, false);
  }

  /** Starts a server with a TLS port in addition to the plaintext port. */
  public static Server startTlsServer(TestContext context, String extraConfig) throws Exception {
    String tlsConfig =
        "serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory\n"
            + "authProvider.x509=org.apache.zookeeper.server.auth.X509AuthenticationProvider\n"
            + ("ssl.keyStore.location="
                + getFixturePath("server.jks")
                + "\nssl.keyStore.password="
                + readStorePassword()
                + "\n")
            + ("ssl.trustStore.location="
                + getFixturePath("trust.jks")
                + "\nssl.trustStore.password="
                + readStorePassword()
                + "\n");
    return context.startDedicatedServer(tlsConfig + extraConfig, "", true);
  }

  public static Path getFixturePath(String name) {
    return Paths.get(System.getenv("TLS_FIXTURES"), name).toAbsolutePath().normalize();
  }

  public static String readStorePassword() throws Exception {
    return new String(Files.readAllBytes(getFixturePath("password.txt")), UTF_8).trim();
  }

  /**
   * Runs the action with a process-wide JAAS configuration for clients. Each entry in {@code
   * logins} consists of a JAAS section, a username and a password.
   */
  public static void runWithLogins(String[][] logins, Assert.ThrowingRunnable action)
      throws Exception {
    Map<String, AppConfigurationEntry> sections = new HashMap<>();
    for (String[] login : logins) sections.put(login[0], createJaasEntry(login[1], login[2]));
    Configuration.setConfiguration(
        new Configuration() {
          @Override
          public AppConfigurationEntry[] getAppConfigurationEntry(String section) {
            AppConfigurationEntry entry = sections.get(section);
            return entry == null ? null : new AppConfigurationEntry[] {entry};
          }
        });
    // Since 3.9, the client does not use MD5 unless FIPS mode is disabled.
    System.setProperty("zookeeper.fips-mode", "false");
    try {
      action.run();
    } finally {
      System.clearProperty("zookeeper.fips-mode");
      Configuration.setConfiguration(null);
    }
  }

  private static AppConfigurationEntry createJaasEntry(String name, String password) {
    Map<String, String> options = new HashMap<>();
    options.put("username", name);
    options.put("password", password);
    return new AppConfigurationEntry(
        "org.apache.zookeeper.server.auth.DigestLoginModule",
        LoginModuleControlFlag.REQUIRED,
        options);
  }
}
