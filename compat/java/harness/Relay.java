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
  private final int target;
  private final Set<Socket> sockets = ConcurrentHashMap.newKeySet();
  private final Semaphore ended = new Semaphore(0);
  private volatile boolean up = true;
  private volatile boolean silent;

  public Relay(int target) throws IOException {
    this.target = target;
    listener = new ServerSocket(Server.freePort(), 50, InetAddress.getByName("127.0.0.1"));
    spawn(this::accept);
  }

  public String address() {
    return "127.0.0.1:" + listener.getLocalPort();
  }

  /** Closes all connections and rejects new ones. */
  public void down() {
    up = false;
    cut();
  }

  /** Rejects new connections but leaves existing ones open. */
  public void refuseNew() {
    up = false;
  }

  /** Closes all connections but continues to accept new ones. */
  public void cut() {
    for (Socket socket : sockets) close(socket);
  }

  /** Waits until the given number of connections have closed since the last call. */
  public void awaitEnds(int count) throws InterruptedException {
    if (!ended.tryAcquire(count, Check.PATIENCE_SECONDS, TimeUnit.SECONDS)) throw new Check.Unmet("the connection does not end");
  }

  /** Silently drops all traffic in both directions without closing any connections. */
  public void silence() {
    silent = true;
  }

  /** Resumes forwarding. Closes any connections whose traffic was dropped, because they have lost bytes. */
  public void restore() {
    if (silent) cut();
    silent = false;
    up = true;
  }

  @Override
  public void close() throws IOException {
    listener.close();
    down();
  }

  private void accept() {
    for (;;) {
      Socket near;
      try {
        near = listener.accept();
      } catch (IOException closed) {
        return;
      }
      // Forward nothing while the relay is down, because a ConnectRequest would keep the session alive.
      if (!up) {
        close(near);
        continue;
      }
      sockets.add(near);
      try {
        Socket far = new Socket("127.0.0.1", target);
        sockets.add(far);
        spawn(() -> pump(near, far));
        spawn(
            () -> {
              pump(far, near);
              ended.release();
            });
        // The relay may have gone down since the check above. Closing one socket makes `pump` close the
        // other.
        if (!up) close(near);
      } catch (IOException refused) {
        close(near);
      }
    }
  }

  private void pump(Socket from, Socket to) {
    byte[] buffer = new byte[65_536];
    try (InputStream source = from.getInputStream();
        OutputStream sink = to.getOutputStream()) {
      for (int count; (count = source.read(buffer)) >= 0; ) if (!silent) sink.write(buffer, 0, count);
    } catch (IOException ended) {
      // Both sockets are closed below.
    }
    close(from);
    close(to);
  }

  private void close(Socket socket) {
    sockets.remove(socket);
    try {
      socket.close();
    } catch (IOException gone) {
      // Ignored, because the socket is being discarded.
    }
  }

  private static void spawn(Runnable work) {
    Thread thread = new Thread(work, "relay");
    thread.setDaemon(true);
    thread.start();
  }
}
