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
    ServerSocket listener = new ServerSocket(Integer.parseInt(port), 8, InetAddress.getLoopbackAddress());
    Thread thread = new Thread(() -> {
      while (true) {
        try (Socket socket = listener.accept()) {
          byte[] command = new byte[4];
          new java.io.DataInputStream(socket.getInputStream()).readFully(command);
          if (new String(command).equals("tidy")) System.gc();
          socket.getOutputStream().write(collectStats().getBytes());
        } catch (Exception error) {
          error.printStackTrace();
        }
      }
    });
    thread.setDaemon(true);
    thread.start();
  }

  static String collectStats() throws Exception {
    long learnerCount = 0, queuedPackets = 0, queuedBytes = 0, heapBytes = 0;
    Thread[] threads = new Thread[4096];
    int count = Thread.enumerate(threads);
    for (int i = 0; i < count; i++) {
      Thread thread = threads[i];
      if (!thread.getClass().getSimpleName().equals("LearnerHandler") || (Long) readField(thread, "sid") <= 100) continue;
      learnerCount++;
      for (Object packet : (Collection<?>) readField(thread, "queuedPackets")) {
        byte[] data = (byte[]) packet.getClass().getMethod("getData").invoke(packet);
        queuedPackets++;
        queuedBytes += data == null ? 0 : data.length;
      }
    }
    for (MemoryPoolMXBean pool : ManagementFactory.getMemoryPoolMXBeans())
      if (pool.getType() == MemoryType.HEAP && !pool.getName().contains("Eden")) heapBytes += pool.getUsage().getUsed();
    return learnerCount + " " + queuedPackets + " " + queuedBytes + " " + heapBytes;
  }

  static Object readField(Object target, String name) throws Exception {
    Field field = target.getClass().getDeclaredField(name);
    field.setAccessible(true);
    return field.get(target);
  }
}
