package scenarios;

import harness.TestContext;
import org.apache.jute.Record;
import org.apache.zookeeper.Watcher;
import org.apache.zookeeper.ZooKeeper;
import org.apache.zookeeper.proto.RequestHeader;

/**
 * A client that skips the official client's request validation, in order to test server-side
 * validation.
 */
final class RawClient extends ZooKeeper {
  private RawClient(String address, Watcher watcher) throws Exception {
    super(address, TestContext.SESSION_TIMEOUT_MS, watcher);
  }

  static RawClient connect(TestContext context) throws Exception {
    String address = context.server().address();
    return (RawClient) context.connect(event -> {}, watcher -> new RawClient(address, watcher));
  }

  /** Sends a raw request and returns the error code from the response. */
  int submit(int opcode, Record request, Record response) throws InterruptedException {
    RequestHeader header = new RequestHeader();
    header.setType(opcode);
    return cnxn.submitRequest(header, request, response, null).getErr();
  }
}
