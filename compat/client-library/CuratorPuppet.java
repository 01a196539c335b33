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
  private static final ThreadLocal<AutoCloseable> held = new ThreadLocal<>();
  private static final Queue<String> consumed = new ConcurrentLinkedQueue<>();

  public static void main(String[] args) throws Exception {
    Map<String, ExecutorService> actors = new HashMap<>();
    BufferedReader lines = new BufferedReader(new InputStreamReader(System.in, UTF_8));
    for (String line; (line = lines.readLine()) != null; ) {
      String[] words = Arrays.copyOf(line.split(" "), 5);
      actors
          .computeIfAbsent(words[1], name -> Executors.newSingleThreadExecutor())
          .execute(() -> System.out.println(words[0] + " " + answer(words[2], words[3], words[4])));
    }
    System.exit(0);
  }

  private static String answer(String verb, String path, String word) {
    try {
      return "ok " + act(verb, path, word);
    } catch (Exception error) {
      return "failed " + error;
    }
  }

  private static Object act(String verb, String path, String word) throws Exception {
    switch (verb) {
      case "connect" -> {
        if (client != null) client.close();
        client = CuratorFrameworkFactory.newClient(path, new RetryNTimes(3, 100));
        client.start();
        client.blockUntilConnected();
      }
      case "release" -> held.get().close();
      case "lock" -> hold(new InterProcessMutex(client, path));
      case "read" -> hold(new InterProcessReadWriteLock(client, path).readLock());
      case "write" -> hold(new InterProcessReadWriteLock(client, path).writeLock());
      case "lease" -> held.set(new InterProcessSemaphoreV2(client, path, 2).acquire());
      case "raise" -> new DistributedBarrier(client, path).setBarrier();
      case "lift" -> new DistributedBarrier(client, path).removeBarrier();
      case "wait" -> new DistributedBarrier(client, path).waitOnBarrier();
      case "enter" -> {
        DistributedDoubleBarrier barrier = new DistributedDoubleBarrier(client, path, 3);
        barrier.enter();
        held.set(barrier::leave);
      }
      case "add" -> {
        DistributedAtomicLong counter =
            new DistributedAtomicLong(client, path, new RetryNTimes(1000, 1));
        return counter.add(Long.valueOf(word)).postValue();
      }
      case "lead" -> {
        LeaderLatch latch = new LeaderLatch(client, path, word);
        latch.start();
        latch.await();
        held.set(latch);
      }
      case "leader" -> {
        return new LeaderLatch(client, path).getLeader().getId();
      }
      case "join" -> {
        GroupMember member = new GroupMember(client, path, word, word.getBytes(UTF_8));
        member.start();
        held.set(member);
      }
      case "members" -> {
        Set<String> members = new TreeSet<>();
        ((GroupMember) held.get())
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
                .queryForInstances(word)
                .iterator()
                .next();
        return instance.getAddress() + ":" + instance.getPort();
      }
      case "put" -> {
        try (DistributedQueue<String> queue = queue(path, null)) {
          Iterator<String> messages = List.of(word.split(",")).iterator();
          queue.putMulti(() -> messages.hasNext() ? messages.next() : null);
        }
      }
      case "consume" -> held.set(queue(path, new Consumer()));
      case "consumed" -> {
        List<String> all = new ArrayList<>();
        while (!consumed.isEmpty()) all.add(consumed.remove());
        return String.join(",", all);
      }
      default -> throw new IllegalArgumentException(verb);
    }
    return "";
  }

  private static void hold(InterProcessLock lock) throws Exception {
    lock.acquire();
    held.set(lock::release);
  }

  private static DistributedQueue<String> queue(String path, Consumer consumer) throws Exception {
    DistributedQueue<String> queue =
        QueueBuilder.builder(client, consumer, new Texts(), path)
            .lockPath(path + "-locks")
            .putInBackground(false)
            .buildQueue();
    queue.start();
    return queue;
  }

  private static final class Consumer implements QueueConsumer<String> {
    public void consumeMessage(String message) {
      consumed.add(message);
    }

    public void stateChanged(CuratorFramework client, ConnectionState state) {}
  }

  private static final class Texts implements QueueSerializer<String> {
    public byte[] serialize(String item) {
      return item.getBytes(UTF_8);
    }

    public String deserialize(byte[] bytes) {
      return new String(bytes, UTF_8);
    }
  }
}
