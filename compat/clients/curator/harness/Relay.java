package harness;

import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.HashSet;
import java.util.Set;

/** A TCP proxy between clients and a server that can simulate and heal a network partition. */
public final class Relay implements Closeable {
  private final ServerSocket listener = new ServerSocket();
  private final int targetPort;
  private final Set<Socket> sockets = new HashSet<>();
  private boolean partitioned;
  private volatile boolean droppingResponses;

  Relay(int targetPort) throws IOException {
    this.targetPort = targetPort;
    listener.setReuseAddress(true);
    listener.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), Server.findFreePort()));
    startDaemon(this::acceptLoop);
  }

  /** Returns the address that clients connect to. */
  public String address() {
    return "127.0.0.1:" + listener.getLocalPort();
  }

  /** Closes all connections and starts closing new connections immediately. */
  public synchronized void partition() {
    partitioned = true;
    sockets.forEach(Relay::closeQuietly);
    sockets.clear();
  }

  /** Starts dropping server-to-client traffic. The server still receives client requests. */
  public void dropResponses() {
    droppingResponses = true;
  }

  /**
   * Restores traffic. Call {@code partition} first to close any connections that have lost data.
   */
  public synchronized void heal() {
    partitioned = false;
    droppingResponses = false;
  }

  @Override
  public void close() throws IOException {
    listener.close();
    partition();
  }

  private void acceptLoop() {
    while (!listener.isClosed()) {
      try {
        connectUpstream(listener.accept());
      } catch (IOException ignored) {
        continue;
      }
    }
  }

  private synchronized void connectUpstream(Socket client) throws IOException {
    if (partitioned) {
      closeQuietly(client);
      return;
    }
    Socket server;
    try {
      server = new Socket(InetAddress.getLoopbackAddress(), targetPort);
    } catch (IOException error) {
      closeQuietly(client);
      return;
    }
    sockets.add(client);
    sockets.add(server);
    startDaemon(() -> copy(client, server, false));
    startDaemon(() -> copy(server, client, true));
  }

  private void copy(Socket from, Socket to, boolean toClient) {
    byte[] buffer = new byte[65_536];
    try {
      InputStream in = from.getInputStream();
      OutputStream out = to.getOutputStream();
      for (int size = in.read(buffer); size >= 0; size = in.read(buffer))
        if (!toClient || !droppingResponses) out.write(buffer, 0, size);
    } catch (IOException ignored) {
      // One side has disconnected, so close the other side too.
    }
    closeQuietly(from);
    closeQuietly(to);
    synchronized (this) {
      sockets.remove(from);
      sockets.remove(to);
    }
  }

  private static void closeQuietly(Socket socket) {
    try {
      socket.close();
    } catch (IOException ignored) {
      return;
    }
  }

  private static void startDaemon(Runnable task) {
    Thread thread = new Thread(task, "relay");
    thread.setDaemon(true);
    thread.start();
  }
}
