import java.lang.management.*;
import java.lang.reflect.Field;
import java.net.*;
import java.util.Collection;

/**
 * A Java agent for a ZooKeeper server that reports state that no metric exposes during a snapshot transfer.
 * It responds to any four-letter command with the number of learners whose ID is above 100, the packets and
 * bytes queued for them, and the heap bytes that have survived a garbage collection. The command "tidy" runs
 * a garbage collection first.
 */
public class LeaderProbe {
  public static void premain(String port) throws Exception {
    ServerSocket door = new ServerSocket(Integer.parseInt(port), 8, InetAddress.getLoopbackAddress());
    Thread thread = new Thread(() -> {
      while (true) {
        try (Socket socket = door.accept()) {
          byte[] word = new byte[4];
          new java.io.DataInputStream(socket.getInputStream()).readFully(word);
          if (new String(word).equals("tidy")) System.gc();
          socket.getOutputStream().write(look().getBytes());
        } catch (Exception error) {
          error.printStackTrace();
        }
      }
    });
    thread.setDaemon(true);
    thread.start();
  }

  static String look() throws Exception {
    long learners = 0, packets = 0, bytes = 0, heap = 0;
    Thread[] threads = new Thread[4096];
    int count = Thread.enumerate(threads);
    for (int i = 0; i < count; i++) {
      Thread thread = threads[i];
      if (!thread.getClass().getSimpleName().equals("LearnerHandler") || (Long) field(thread, "sid") <= 100) continue;
      learners++;
      for (Object packet : (Collection<?>) field(thread, "queuedPackets")) {
        byte[] data = (byte[]) packet.getClass().getMethod("getData").invoke(packet);
        packets++;
        bytes += data == null ? 0 : data.length;
      }
    }
    for (MemoryPoolMXBean pool : ManagementFactory.getMemoryPoolMXBeans())
      if (pool.getType() == MemoryType.HEAP && !pool.getName().contains("Eden")) heap += pool.getUsage().getUsed();
    return learners + " " + packets + " " + bytes + " " + heap;
  }

  static Object field(Object owner, String name) throws Exception {
    Field field = owner.getClass().getDeclaredField(name);
    field.setAccessible(true);
    return field.get(owner);
  }
}
