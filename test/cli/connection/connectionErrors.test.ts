import { once } from "node:events";
import { createServer, type AddressInfo, type Socket } from "node:net";
import { expect } from "chai";
import { explainConnectionError, openConnection } from "../../../src/cli/connection/openConnection.ts";
import { createDefaultConnectionArgs } from "../../../src/cli/connection/options.ts";
import { createConnectError } from "../../../src/client/session/connectErrors.ts";

describe("connection error reporting", () => {
  /** Returns the error message for connecting to a listener that is not a ZooKeeper server. */
  async function getConnectError(onConnection: (socket: Socket) => void, isTls = false): Promise<string> {
    const listener = createServer(onConnection).listen(0, "127.0.0.1");
    await once(listener, "listening");
    const { port } = listener.address() as AddressInfo;
    const options = { ...createDefaultConnectionArgs(), server: `127.0.0.1:${port}`, timeoutMs: 1 };
    if (isTls) options.properties.set("zookeeper.client.secure", "true");
    const error: unknown = await openConnection(options).catch((rejection: unknown) => rejection);
    listener.close();
    return String(error);
  }

  it("explains a protocol mismatch, such as connecting to an HTTP or TLS port", async () => {
    const respondWithHttp = (socket: Socket): void => void socket.end("HTTP/1.1 400 Bad Request\r\n\r\n");
    expect(await getConnectError(respondWithHttp)).to.include(
      "the server responded with HTTP, so this may be the AdminServer port; use the client port",
    );
    const respondWithTls = (socket: Socket): void => void socket.end(Buffer.from("15030300020246", "hex"));
    expect(await getConnectError(respondWithTls)).to.include("the server requires TLS; add --tls");
    const closeImmediately = (socket: Socket): void => void socket.destroy();
    expect(await getConnectError(closeImmediately)).to.include("may have no leader or require TLS (--tls)");
    expect(await getConnectError(closeImmediately, true)).to.match(
      /the server does not use TLS on this port|ECONNRESET/,
    );
  });

  it("keeps retrying a host whose name resembles a permanent error", () => {
    const fields = { code: "EAI_AGAIN", syscall: "getaddrinfo", hostname: "certificates" };
    const error = createConnectError({
      reasons: [Object.assign(new Error("getaddrinfo EAI_AGAIN certificates"), fields)],
    });
    expect(explainConnectionError(error, false)).to.include({
      message: "no server is available: DNS lookup failed for certificates",
      isPermanent: false,
    });
  });

  it("reports ENOTFOUND as an unknown host", () => {
    const fields = { code: "ENOTFOUND", syscall: "getaddrinfo", hostname: "a" };
    const error = createConnectError({
      connectString: "a",
      reasons: [Object.assign(new Error("getaddrinfo ENOTFOUND a"), fields)],
    });
    expect(explainConnectionError(error, false)).to.include({
      message: "no server in a is available: unknown host a",
      isUnknownHost: true,
    });
  });
});
