package scenarios;

import static harness.Assert.assertEquals;
import static harness.TestContext.createNode;
import static harness.TestContext.getResult;

import harness.TestContext;
import java.util.concurrent.CompletableFuture;
import org.apache.zookeeper.ZooKeeper;

/** Tests sync, which orders a read after other clients' writes. */
public final class SyncScenarios {
  private SyncScenarios() {}

  public static void testSync(TestContext context) throws Exception {
    ZooKeeper client = context.newClientWithRoot();
    ZooKeeper otherClient = context.newClient();
    createNode(otherClient, context.root + "/a");
    for (String path : new String[] {"/", context.root + "/a", context.root + "/none"}) {
      CompletableFuture<String> callbackResult = new CompletableFuture<>();
      client.sync(
          path,
          (code, replyPath, ctx) -> callbackResult.complete(code + " " + replyPath + " " + ctx),
          "context");
      assertEquals("0 " + path + " context", getResult(callbackResult), "callback arguments");
    }
    assertEquals("[a]", client.getChildren(context.root, false), "children");
  }
}
