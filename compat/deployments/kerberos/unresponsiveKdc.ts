import { once } from "node:events";
import { connect, createServer, type AddressInfo, type Socket } from "node:net";
import { join } from "node:path";
import { startServer } from "../../../src/index.ts";
import { QuorumSasl } from "../../../src/server/peers/quorumDigestMd5.ts";
import { createQuorumKerberos } from "../../../src/server/peers/quorumKerberos.ts";
import { RawClient } from "../../../test/harness/rawClient.ts";

const writeCount = 200;
/**
 * Maximum write latency. fdatasync takes up to 60 ms on a busy machine, whereas a write stuck behind a KDC
 * request would take over 20 s.
 */
const maxAllowedLatencyMs = 2000;

interface BlockedAuthOptions {
  readonly dir: string;
  /** A krb5.conf whose KDC never responds. */
  readonly krb5Config: string;
  readonly keyTab: string;
  readonly attemptCount: number;
}

/**
 * Starts quorum authentication attempts that block on the KDC, in the same process as a server. Throws if the
 * blocked attempts delay a client's writes or pings.
 */
export async function checkBlockedAuthDoesNotDelayClients({
  dir,
  krb5Config,
  keyTab,
  attemptCount,
}: BlockedAuthOptions): Promise<void> {
  const server = await startServer({ dataDir: join(dir, "durable") });
  const isRequired = true;
  const timeoutMs = 60_000;
  const warn = (): void => undefined;
  const credentials = { principal: "zkquorum/localhost", useKeyTab: true, keyTab };
  const quorumAuth = await createQuorumKerberos(
    {
      krb5Config,
      authToLocal: "DEFAULT",
      shouldRemoveHost: false,
      shouldRemoveRealm: false,
      isRealmRequired: false,
      server: null,
      learner: { ...credentials, useTicketCache: false, ticketCache: null },
      servicePrincipal: "zkquorum/_HOST",
      serverRealm: null,
      canonicalizeHostNames: false,
      kinit: "kinit",
      minRenewalMs: 60_000,
    },
    { memoryOnly: false, dataDir: dir },
    {
      passwordAuth: new QuorumSasl({ learner: null, users: new Map(), isRequired, timeoutMs, warn }),
      isRequired,
      timeoutMs,
      warn,
      knownHosts: () => [],
    },
  );
  const peerServer = createServer(() => undefined).listen(0, "127.0.0.1");
  await once(peerServer, "listening");
  const { port } = peerServer.address() as AddressInfo;
  const sockets: Socket[] = [];
  let settledCount = 0;
  const onSettled = (): void => void settledCount++;
  try {
    for (let i = 0; i < attemptCount; i++) {
      const socket = connect(port, "127.0.0.1");
      sockets.push(socket);
      await once(socket, "connect");
      quorumAuth.authenticate(socket, { onReady: onSettled, onError: onSettled }, "localhost");
    }
    const maxLatencyMs = await measureMaxLatency(server.port);
    if (settledCount > 0)
      throw new Error(`${settledCount} authentication attempts finished instead of blocking`);
    process.stdout.write(
      `${writeCount} writes during ${attemptCount} blocked authentication attempts: max latency ` +
        `${maxLatencyMs} ms\n`,
    );
    if (maxLatencyMs > maxAllowedLatencyMs) throw new Error(`a client request took ${maxLatencyMs} ms`);
  } finally {
    quorumAuth.close();
    for (const socket of sockets) socket.destroy();
    peerServer.close();
    await server.stop();
  }
}

/** Returns the highest latency of a durable write followed by a ping, in ms. */
async function measureMaxLatency(port: number): Promise<number> {
  const client = await RawClient.open(port);
  let maxLatencyMs = 0;
  try {
    if (!(await client.connect(30_000))) throw new Error("failed to establish a session");
    for (let i = 1; i <= writeCount; i++) {
      const startMs = performance.now();
      await client.create(`/n${i}`);
      await client.ping();
      maxLatencyMs = Math.max(maxLatencyMs, Math.ceil(performance.now() - startMs));
    }
  } finally {
    client.close();
  }
  return maxLatencyMs;
}
