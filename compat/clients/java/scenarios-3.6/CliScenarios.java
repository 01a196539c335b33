package scenarios;

import static harness.Assert.assertTrue;
import static java.nio.charset.StandardCharsets.UTF_8;

import harness.Assert;
import harness.TestContext;
import java.io.OutputStream;
import java.util.Arrays;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.apache.zookeeper.ZooKeeper;

/** Tests the client's interactive command-line interface. */
public final class CliScenarios {
  private CliScenarios() {}

  public static void testCommands(TestContext context) throws Exception {
    ZooKeeper client = context.newClientWithRoot();
    String root = context.root;
    // Each entry is a command and a line expected in its output.
    String[][] script = {
      {"create " + root + "/a one", "Created " + root + "/a"},
      {"create -s " + root + "/n- x", "Created " + root + "/n-0000000001"},
      {"create -e " + root + "/e x", "Created " + root + "/e"},
      {"create " + root + "/a one", "Node already exists: " + root + "/a"},
      {"ls " + root, "[a, e, n-0000000001]"},
      {"get " + root + "/a", "one"},
      {"set -v 0 " + root + "/a two", ""},
      {"set -v 0 " + root + "/a three", "version No is not valid : " + root + "/a"},
      {"stat " + root + "/a", "dataVersion = 1"},
      {"getAcl " + root + "/a", "'world,'anyone"},
      {"addauth digest ann:secret", ""},
      {"setAcl " + root + "/n-0000000001 auth::cdrwa", ""},
      {"getAcl " + root + "/n-0000000001", "'digest,'ann:"},
      {"setquota -n 2 " + root + "/a", ""},
      {"create " + root + "/a/b x", "Created " + root + "/a/b"},
      {"listquota " + root + "/a", "Output quota for " + root + "/a count=2,"},
      {"listquota " + root + "/a", "Output stat for " + root + "/a count=2,"},
      {"delquota " + root + "/a", ""},
      {"getAllChildrenNumber " + root, "4"},
      {"getEphemerals " + root, "[" + root + "/e]"},
      {"delete " + root + "/a", "Node not empty: " + root + "/a"},
      {"addWatch -m PERSISTENT " + root + "/a", ""},
      {
        "create " + root + "/a/c x",
        "WatchedEvent state:SyncConnected type:NodeChildrenChanged path:" + root + "/a"
      },
      {
        "removewatches " + root + "/a",
        "WatchedEvent state:SyncConnected type:PersistentWatchRemoved path:" + root + "/a"
      },
      {"deleteall " + root + "/a", ""},
      {"ls -R " + root, root + "/n-0000000001"},
      {"sync " + root, "Sync is OK"},
    };
    StringBuilder input = new StringBuilder();
    for (String[] step : script) input.append(step[0]).append('\n');
    String output = runCli(context, input.append("quit\n").toString());
    int offset = 0;
    for (String[] step : script) {
      int matchIndex = output.indexOf(step[1], offset);
      assertTrue(
          matchIndex >= 0,
          "output of \""
              + step[0]
              + "\" does not contain \""
              + step[1]
              + "\": "
              + output.substring(Math.min(offset, output.length())));
      // Watch events are printed asynchronously, so do not advance the search position when
      // matching one.
      if (!step[1].startsWith("WatchedEvent")) offset = matchIndex;
    }
    Assert.assertEquals(
        "[n-0000000001]", TestContext.getSortedChildren(client, root), "remaining children");
  }

  private static String runCli(TestContext context, String input) throws Exception {
    Process process =
        new ProcessBuilder(
                Arrays.asList(
                    "java",
                    "-XX:TieredStopAtLevel=1",
                    "-Dorg.slf4j.simpleLogger.defaultLogLevel=off",
                    "-cp",
                    System.getProperty("java.class.path"),
                    "org.apache.zookeeper.ZooKeeperMain",
                    "-server",
                    context.server().address()))
            .redirectErrorStream(true)
            .start();
    CompletableFuture<String> output =
        context.submit(() -> new String(process.getInputStream().readAllBytes(), UTF_8));
    try (OutputStream stdin = process.getOutputStream()) {
      stdin.write(input.getBytes(UTF_8));
    }
    if (!process.waitFor(2L * Assert.TIMEOUT_SECONDS, TimeUnit.SECONDS)) process.destroyForcibly();
    return TestContext.getResult(output);
  }
}
