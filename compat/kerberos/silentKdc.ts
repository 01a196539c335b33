import { once } from "node:events";
import { connect, createServer, type AddressInfo, type Socket } from "node:net";
import { join } from "node:path";
import { openQuorumKerberos } from "../../src/server/peers/openQuorumKerberos.ts";
import { QuorumSasl } from "../../src/server/peers/quorumSasl.ts";
import { startServer } from "../../src/index.ts";
import { createBody, RawClient } from "../../test/support/rawClient.ts";

const createType = 1;
const pingType = 11;
const writesCount = 200;
/**
 * Maximum latency. A write waits for fdatasync, which took up to 60 ms on a busy machine, whereas a KDC
 * request blocks for more than 20 s.
 */
const waitMsMax = 2000;

interface Options {
  readonly folder: string;
  /** A krb5.conf whose KDC never responds. */
  readonly krb5Config: string;
  readonly keyTab: string;
  readonly loginsCount: number;
}

/**
 * Starts quorum authentication attempts that block on the KDC, in the same process as a server. Throws if
 * they delay a client's writes or pings.
 */
export async function loginsDoNotDelay({ folder, krb5Config, keyTab, loginsCount }: Options): Promise<void> {
  const server = await startServer({ dataDir: join(folder, "durable") });
  const isRequired = true;
  const patienceMs = 60_000;
  const warn = (): void => undefined;
  const login = { principal: "zkquorum/localhost", usesKeyTab: true, keyTab };
  const kerberos = await openQuorumKerberos(
    {
      krb5Config,
      authToLocal: "DEFAULT",
      removesHost: false,
      removesRealm: false,
      needsRealm: false,
      server: null,
      learner: { ...login, usesTicketCache: false, ticketCache: null },
      servicePrincipal: "zkquorum/_HOST",
      serverRealm: null,
      canonicalizes: false,
      kinit: "kinit",
      renewalMsMin: 60_000,
    },
    { memoryOnly: false, dataDir: folder },
    {
      passwords: new QuorumSasl({ learner: null, users: new Map(), isRequired, patienceMs, warn }),
      isRequired,
      patienceMs,
      warn,
      knownHosts: () => [],
    },
  );
  const others = createServer(() => undefined).listen(0, "127.0.0.1");
  await once(others, "listening");
  const { port } = others.address() as AddressInfo;
  const sockets: Socket[] = [];
  let settledCount = 0;
  const settled = (): void => void settledCount++;
  try {
    for (let i = 0; i < loginsCount; i++) {
      const socket = connect(port, "127.0.0.1");
      sockets.push(socket);
      await once(socket, "connect");
      kerberos.prove(socket, { ready: settled, failed: settled }, "localhost");
    }
    const longestMs = await longestWait(server.port);
    if (settledCount > 0) throw new Error(`${settledCount} logins have ended`);
    process.stdout.write(`${writesCount} writes, ${loginsCount} logins: ${longestMs} ms at most\n`);
    if (longestMs > waitMsMax) throw new Error(`a client has waited for ${longestMs} ms`);
  } finally {
    kerberos.close();
    for (const socket of sockets) socket.destroy();
    others.close();
    await server.stop();
  }
}

/** Returns the highest latency of a durable write followed by a ping, in ms. */
async function longestWait(port: number): Promise<number> {
  const client = await RawClient.open(port);
  let longestMs = 0;
  try {
    if (!(await client.connect(30_000))) throw new Error("no session");
    for (let i = 1; i <= writesCount; i++) {
      const sinceMs = performance.now();
      const { err } = await client.ask(i, createType, createBody(`/n${i}`));
      if (err !== 0) throw new Error(`a write was refused with ${err}`);
      await client.ask(-2, pingType);
      longestMs = Math.max(longestMs, Math.ceil(performance.now() - sinceMs));
    }
  } finally {
    client.close();
  }
  return longestMs;
}
