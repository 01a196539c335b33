package zabra;

import java.io.File;
import java.io.IOException;
import java.net.BindException;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.Set;

/** A running server in a ServerProcess. It has the JVM's system properties as they were at its start. */
final class ManagedServer {
  private static final Set<ManagedServer> RUNNING_SERVERS = new LinkedHashSet<>();

  private final Set<String> directories = new LinkedHashSet<>();
  private ServerProcess process;
  /** A copy of the JAAS sections. It has passwords, so it exists only during the start. */
  private File jaasFile;
  private String id;
  private int port;
  private boolean isStopped;

  private ManagedServer() {}

  /** Starts a server with these zoo.cfg settings. Throws a BindException if one of its ports is in use. */
  static ManagedServer start(Properties config) throws IOException {
    ManagedServer server = new ManagedServer();
    try {
      server.launch(config);
      return server;
    } finally {
      if (server.jaasFile != null) server.jaasFile.delete();
      if (server.id == null) server.release();
    }
  }

  private void launch(Properties config) throws IOException {
    Map<String, String> fields = new LinkedHashMap<>();
    config.forEach((name, value) -> fields.put("config:" + name, value.toString()));
    for (String name : System.getProperties().stringPropertyNames()) {
      String value = System.getProperty(name);
      if (value != null) fields.put("property:" + name, value);
    }
    for (String name : new String[] {"config:dataDir", "config:dataLogDir"}) {
      if (fields.containsKey(name)) directories.add(new File(fields.get(name).trim()).getCanonicalPath());
    }
    stopServersInSameDirectory(config.getProperty("clientPort", ""));
    JaasSections jaas = new JaasSections(config);
    replaceJaasFields(fields, jaas);
    String[] reply = requestStart(fields, jaas.hasKerberos()).split(" ");
    id = reply[0];
    port = Integer.parseInt(reply[1]);
    synchronized (RUNNING_SERVERS) {
      RUNNING_SERVERS.add(this);
    }
  }

  /** Makes the server read a copy of the sections, and no other JAAS file. */
  private void replaceJaasFields(Map<String, String> fields, JaasSections jaas) throws IOException {
    fields.keySet().removeIf(name -> name.endsWith(JaasSections.FILE_PROPERTY)
        // ZooKeeper starts without SASL if the section does not exist.
        || (name.endsWith("sasl.serverconfig") && !jaas.hasServerSection()));
    String text = jaas.format();
    if (text.isEmpty() && System.getProperty(JaasSections.FILE_PROPERTY) == null) return;
    jaasFile = Files.createTempFile("zabra-jaas-", ".conf").toFile();
    Files.writeString(jaasFile.toPath(), text);
    fields.put("property:" + JaasSections.FILE_PROPERTY, jaasFile.getPath());
    fields.put("property:" + JaasSections.DOLLAR_PROPERTY, "$");
    // The ZooKeeper version of Curator 5.9.0 accepts DIGEST-MD5 by default.
    if (!fields.containsKey("config:fips-mode")) fields.putIfAbsent("property:zookeeper.fips-mode", "false");
  }

  /** Retries once if the process exits, because a process that was just killed still appears to be alive. */
  private String requestStart(Map<String, String> fields, boolean hasKerberos) throws IOException {
    for (boolean isRetry = false; ; isRetry = true) {
      // The native Kerberos library has one configuration for each process.
      process = hasKerberos ? ServerProcess.acquireExclusive() : ServerProcess.acquireShared();
      try {
        return process.call("start", fields);
      } catch (IOException error) {
        if (isRetry || !process.hasExited()) throw error;
        process.release();
        process = null;
      }
    }
  }

  /**
   * A suite may reuse the directory of a server that it never closed. ZooKeeper then runs both servers, which
   * overwrite each other's transactions.
   */
  private void stopServersInSameDirectory(String clientPort) throws BindException {
    List<ManagedServer> others;
    synchronized (RUNNING_SERVERS) {
      others = new ArrayList<>(RUNNING_SERVERS);
    }
    for (ManagedServer other : others) {
      Set<String> shared = new LinkedHashSet<>(directories);
      shared.retainAll(other.directories);
      if (other.process.hasExited() || shared.isEmpty()) continue;
      if (clientPort.equals(String.valueOf(other.port))) {
        throw new BindException("port " + other.port + " is in use by a server that is still running");
      }
      System.err.println("zabra (port " + other.port + "): warn: stopping this server, because a new server "
          + "uses " + String.join(" and ", shared) + "; close the first server, or use another directory");
      other.stop();
    }
  }

  int getPort() {
    return port;
  }

  /** Returns once the ports and the data directory are free. Has no effect on a stopped server. */
  synchronized void stop() {
    if (isStopped) return;
    isStopped = true;
    try {
      process.call("stop", Map.of("server", id));
    } catch (IOException exited) {
      // The server has ended with its process, which ServerProcess reports.
    } finally {
      release();
    }
  }

  private void release() {
    synchronized (RUNNING_SERVERS) {
      RUNNING_SERVERS.remove(this);
    }
    if (process != null) process.release();
  }
}
