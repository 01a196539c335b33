import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.*;
import java.util.concurrent.*;
import org.apache.curator.framework.*;
import org.apache.curator.framework.recipes.atomic.DistributedAtomicLong;
import org.apache.curator.framework.recipes.barriers.*;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.framework.recipes.locks.*;
import org.apache.curator.framework.recipes.nodes.GroupMember;
import org.apache.curator.framework.recipes.queue.*;
import org.apache.curator.framework.state.ConnectionState;
import org.apache.curator.retry.RetryNTimes;
import org.apache.curator.x.discovery.*;

/**
 * Runs Curator operations on behalf of curator.ts. Each input line "number actor verb path argument" gets the
 * response "number ok result" or "number failed reason". Each actor runs in its own thread, because Curator
 * locks are owned by a thread.
 */
public final class CuratorPuppet {
  private static volatile CuratorFramework client;
  private static final ThreadLocal<AutoCloseable> heldResource = new ThreadLocal<>();
  private static final Queue<String> consumedMessages = new ConcurrentLinkedQueue<>();

  public static void main(String[] args) throws Exception {
    Map<String, ExecutorService> actors = new HashMap<>();
    BufferedReader reader = new BufferedReader(new InputStreamReader(System.in, UTF_8));
    for (String line; (line = reader.readLine()) != null; ) {
      String[] fields = Arrays.copyOf(line.split(" "), 5);
      actors
          .computeIfAbsent(fields[1], name -> Executors.newSingleThreadExecutor())
          .execute(() -> System.out.println(fields[0] + " " + handleCommand(fields[2], fields[3], fields[4])));
    }
    System.exit(0);
  }

  private static String handleCommand(String command, String path, String argument) {
    try {
      return "ok " + execute(command, path, argument);
    } catch (Exception error) {
      return "failed " + error;
    }
  }

  private static Object execute(String command, String path, String argument) throws Exception {
    switch (command) {
      case "connect" -> {
        if (client != null) client.close();
        client = CuratorFrameworkFactory.newClient(path, new RetryNTimes(3, 100));
        client.start();
        client.blockUntilConnected();
      }
      case "release" -> heldResource.get().close();
      case "lock" -> acquire(new InterProcessMutex(client, path));
      case "read" -> acquire(new InterProcessReadWriteLock(client, path).readLock());
      case "write" -> acquire(new InterProcessReadWriteLock(client, path).writeLock());
      case "lease" -> heldResource.set(new InterProcessSemaphoreV2(client, path, 2).acquire());
      case "raise" -> new DistributedBarrier(client, path).setBarrier();
      case "lift" -> new DistributedBarrier(client, path).removeBarrier();
      case "wait" -> new DistributedBarrier(client, path).waitOnBarrier();
      case "enter" -> {
        DistributedDoubleBarrier barrier = new DistributedDoubleBarrier(client, path, 3);
        barrier.enter();
        heldResource.set(barrier::leave);
      }
      case "add" -> {
        DistributedAtomicLong counter =
            new DistributedAtomicLong(client, path, new RetryNTimes(1000, 1));
        return counter.add(Long.valueOf(argument)).postValue();
      }
      case "lead" -> {
        LeaderLatch latch = new LeaderLatch(client, path, argument);
        latch.start();
        latch.await();
        heldResource.set(latch);
      }
      case "leader" -> {
        return new LeaderLatch(client, path).getLeader().getId();
      }
      case "join" -> {
        GroupMember member = new GroupMember(client, path, argument, argument.getBytes(UTF_8));
        member.start();
        heldResource.set(member);
      }
      case "members" -> {
        Set<String> members = new TreeSet<>();
        ((GroupMember) heldResource.get())
            .getCurrentMembers()
            .forEach((id, data) -> members.add(id + "=" + new String(data, UTF_8)));
        return String.join(",", members);
      }
      case "discover" -> {
        ServiceInstance<Void> instance =
            ServiceDiscoveryBuilder.builder(Void.class)
                .client(client)
                .basePath(path)
                .build()
                .queryForInstances(argument)
                .iterator()
                .next();
        return instance.getAddress() + ":" + instance.getPort();
      }
      case "put" -> {
        try (DistributedQueue<String> queue = startQueue(path, null)) {
          Iterator<String> messages = List.of(argument.split(",")).iterator();
          queue.putMulti(() -> messages.hasNext() ? messages.next() : null);
        }
      }
      case "consume" -> heldResource.set(startQueue(path, new RecordingConsumer()));
      case "consumed" -> {
        List<String> messages = new ArrayList<>();
        while (!consumedMessages.isEmpty()) messages.add(consumedMessages.remove());
        return String.join(",", messages);
      }
      default -> throw new IllegalArgumentException(command);
    }
    return "";
  }

  private static void acquire(InterProcessLock lock) throws Exception {
    lock.acquire();
    heldResource.set(lock::release);
  }

  private static DistributedQueue<String> startQueue(String path, RecordingConsumer consumer) throws Exception {
    DistributedQueue<String> queue =
        QueueBuilder.builder(client, consumer, new StringSerializer(), path)
            .lockPath(path + "-locks")
            .putInBackground(false)
            .buildQueue();
    queue.start();
    return queue;
  }

  private static final class RecordingConsumer implements QueueConsumer<String> {
    public void consumeMessage(String message) {
      consumedMessages.add(message);
    }

    public void stateChanged(CuratorFramework client, ConnectionState state) {}
  }

  private static final class StringSerializer implements QueueSerializer<String> {
    public byte[] serialize(String item) {
      return item.getBytes(UTF_8);
    }

    public String deserialize(byte[] bytes) {
      return new String(bytes, UTF_8);
    }
  }
}
