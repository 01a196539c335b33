package harness;

import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;

/**
 * A TCP proxy that injects network faults between client and server. While down, it closes existing
 * connections and rejects new ones.
 */
public final class Relay implements Closeable {
  private final ServerSocket listener;
  private final int targetPort;
  private final Set<Socket> sockets = ConcurrentHashMap.newKeySet();
  private final Semaphore disconnects = new Semaphore(0);
  private volatile boolean accepting = true;
  private volatile boolean droppingTraffic;

  public Relay(int targetPort) throws IOException {
    this.targetPort = targetPort;
    listener = new ServerSocket(Server.findFreePort(), 50, InetAddress.getByName("127.0.0.1"));
    startDaemon(this::acceptLoop);
  }

  public String address() {
    return "127.0.0.1:" + listener.getLocalPort();
  }

  /** Closes all connections and rejects new ones. */
  public void partition() {
    accepting = false;
    closeConnections();
  }

  /** Rejects new connections but leaves existing ones open. */
  public void rejectNewConnections() {
    accepting = false;
  }

  /** Closes all connections but continues to accept new ones. */
  public void closeConnections() {
    for (Socket socket : sockets) close(socket);
  }

  /** Waits until the given number of connections have closed since the last call. */
  public void awaitDisconnects(int count) throws InterruptedException {
    if (!disconnects.tryAcquire(count, Assert.TIMEOUT_SECONDS, TimeUnit.SECONDS))
      throw new Assert.AssertionFailure("timed out waiting for the connection to close");
  }

  /** Silently drops all traffic in both directions without closing any connections. */
  public void dropTraffic() {
    droppingTraffic = true;
  }

  /**
   * Resumes forwarding. Closes any connections whose traffic was dropped, because they have lost
   * bytes.
   */
  public void heal() {
    if (droppingTraffic) closeConnections();
    droppingTraffic = false;
    accepting = true;
  }

  @Override
  public void close() throws IOException {
    listener.close();
    partition();
  }

  private void acceptLoop() {
    for (; ; ) {
      Socket clientSocket;
      try {
        clientSocket = listener.accept();
      } catch (IOException error) {
        return;
      }
      // Forward nothing while the relay is down, because a ConnectRequest would keep the session
      // alive.
      if (!accepting) {
        close(clientSocket);
        continue;
      }
      sockets.add(clientSocket);
      try {
        Socket serverSocket = new Socket("127.0.0.1", targetPort);
        sockets.add(serverSocket);
        startDaemon(() -> pump(clientSocket, serverSocket));
        startDaemon(
            () -> {
              pump(serverSocket, clientSocket);
              disconnects.release();
            });
        // The relay may have gone down since the check above. Closing one socket makes `pump` close
        // the other.
        if (!accepting) close(clientSocket);
      } catch (IOException error) {
        close(clientSocket);
      }
    }
  }

  private void pump(Socket from, Socket to) {
    byte[] buffer = new byte[65_536];
    try (InputStream source = from.getInputStream();
        OutputStream sink = to.getOutputStream()) {
      for (int count; (count = source.read(buffer)) >= 0; )
        if (!droppingTraffic) sink.write(buffer, 0, count);
    } catch (IOException ignored) {
      // Both sockets are closed below.
    }
    close(from);
    close(to);
  }

  private void close(Socket socket) {
    sockets.remove(socket);
    try {
      socket.close();
    } catch (IOException ignored) {
      // Ignored, because the socket is being discarded.
    }
  }

  private static void startDaemon(Runnable task) {
    Thread thread = new Thread(task, "relay");
    thread.setDaemon(true);
    thread.start();
  }
}
