import { createServer, type AddressInfo, type Socket } from "node:net";
import { once } from "node:events";
import { expect } from "chai";
import { ConnectionLossError } from "../../../src/client/zooKeeperErrors.ts";
import { emptyForm } from "../../../src/cli/connection/connectionForm.ts";
import { explainConnection } from "../../../src/cli/connection/explainConnection.ts";
import { openConnection } from "../../../src/cli/connection/openConnection.ts";

describe("the error message for a failed connection", () => {
  /** Returns the error message for connecting to a listener that is not a ZooKeeper server. */
  async function reasonAt(answer: (socket: Socket) => void, isTls = false): Promise<string> {
    const listener = createServer(answer).listen(0, "127.0.0.1");
    await once(listener, "listening");
    const { port } = listener.address() as AddressInfo;
    const form = { ...emptyForm(), server: `127.0.0.1:${port}`, timeoutMs: 1 };
    if (isTls) form.properties.set("zookeeper.client.secure", "true");
    const error: unknown = await openConnection(form).catch((thrown: unknown) => thrown);
    listener.close();
    return String(error);
  }

  it("identifies the kind of port", async () => {
    const http = (socket: Socket): void => void socket.end("HTTP/1.1 400 Bad Request\r\n\r\n");
    expect(await reasonAt(http)).to.include(
      "it answers in HTTP, as an AdminServer does; write the port of clients",
    );
    const tls = (socket: Socket): void => void socket.end(Buffer.from("15030300020246", "hex"));
    expect(await reasonAt(tls)).to.include("it answers in TLS; add --tls");
    const closes = (socket: Socket): void => void socket.destroy();
    expect(await reasonAt(closes)).to.include("has no leader, or wants TLS (--tls)");
    expect(await reasonAt(closes, true)).to.match(/it speaks no TLS there|ECONNRESET/);
  });

  it("reports an unknown hostname", () => {
    const error = new ConnectionLossError("", "no server of a lets the client in: getaddrinfo ENOTFOUND a");
    expect(explainConnection(error, false)).to.include({
      message: "no server of a lets the client in: there is no host named a",
      isMisspelt: true,
    });
  });
});
