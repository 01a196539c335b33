import { once } from "node:events";
import { connect, createServer, type AddressInfo, type Socket } from "node:net";
import { connect as connectTls } from "node:tls";
import { fileURLToPath } from "node:url";
import { startServer } from "../../src/index.ts";
import { openRawWebSocketClient } from "../console/webSocketClient.ts";
import { waitFor } from "../harness/poll.ts";
import { CreateFlags, RawClient, requests } from "../harness/rawClient.ts";

const fixtureDir = fileURLToPath(new URL("../fixtures/tls/", import.meta.url));
export const transports = ["TCP", "TLS", "WebSocket"] as const;
export const pollOptions = { timeoutMs: 20_000, intervalMs: 10 };
export const valueBytes = 1_000_000;
const longTimeoutMs = 60_000;

/** A server, and a client behind a proxy that has stopped reading from the server. */
export interface SlowLink {
  readonly port: number;
  /** Owns the ephemeral znode /lock. */
  readonly client: RawClient;
  /** A client that is connected directly. */
  readonly observer: RawClient;
  /** The proxy's socket to the server. */
  readonly upstream: Socket;
  /** The proxy's socket to the client. */
  readonly downstream: Socket;
  close(): Promise<void>;
}

export async function openSlowLink(
  transport: (typeof transports)[number],
  timeoutMs = longTimeoutMs,
): Promise<SlowLink> {
  const server = await startServer({
    config: {
      tickTime: 50,
      maxSessionTimeout: longTimeoutMs,
      secureClientPort: 0,
      "ssl.keyStore.location": `${fixtureDir}server.pem`,
      "ssl.trustStore.location": `${fixtureDir}ca.pem`,
      "ssl.clientAuth": "none",
      "admin.enableServer": true,
      "admin.serverPort": 0,
      "zabra.console": true,
    },
  });
  const observer = await RawClient.openSession(server.port, longTimeoutMs);
  await observer.create("/large", Buffer.alloc(valueBytes));
  const ports = { TCP: server.port, TLS: server.securePort, WebSocket: server.adminPort };
  const upstream = connect({ port: Number(ports[transport]), host: "127.0.0.1", noDelay: true });
  const proxy = createServer({ noDelay: true }, (socket) => {
    proxy.close();
    socket
      .on("error", () => undefined)
      .pipe(upstream)
      .on("error", () => undefined)
      .pipe(socket);
  });
  const connectionPromise = once(proxy, "connection");
  let client: RawClient;
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  const { port } = proxy.address() as AddressInfo;
  if (transport === "WebSocket") ({ client } = await openRawWebSocketClient(port));
  else if (transport === "TCP") client = await RawClient.open(port);
  else client = new RawClient(connectTls({ port, host: "127.0.0.1", rejectUnauthorized: false }));
  if (transport !== "WebSocket") client.socket.setNoDelay();
  await client.connect(timeoutMs);
  await client.create("/lock", "", CreateFlags.ephemeral);
  upstream.unpipe();
  const [downstream] = (await connectionPromise) as [Socket];
  const close = (): Promise<void> => {
    for (const socket of [upstream, downstream, client.socket, observer.socket]) socket.destroy();
    return server.stop();
  };
  return { port: server.port, client, observer, upstream, downstream, close };
}

/** Requests more data than the kernel can buffer, followed by the creation of /last. */
export async function requestBacklog({ client, upstream }: SlowLink): Promise<void> {
  client.submit(requests.multiRead(Array.from({ length: 40 }, () => requests.getData("/large"))));
  await waitFor("the start of the reply", () => upstream.readableLength > 0, pollOptions);
  client.submit(requests.create("/last"));
}
