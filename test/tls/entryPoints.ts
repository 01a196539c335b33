import { once } from "node:events";
import { connect, type TLSSocket } from "node:tls";
import { OpCode } from "../../protocol/opcodes.ts";
import { openRawWebSocketClient, openWebSocket } from "../console/webSocketClient.ts";
import { sendHttpRequest } from "../harness/httpClient.ts";
import { encodeFrame, encodeInt, encodeLong, encodeString, RawClient } from "../harness/rawClient.ts";

export const superUserName = "admin";

/** Resolves to whether the server treats the connection as the superuser's or, on a quorum port, a member's. */
type Probe = (socket: TLSSocket, port: number) => Promise<boolean>;

async function hasIdentity(client: RawClient): Promise<boolean> {
  if (!(await client.connect())) return false;
  return (await client.request(1, OpCode.whoAmI)).body.includes(`CN=${superUserName}`);
}

const canDownloadSnapshot: Probe = async (socket, port) => {
  const options = { agent: undefined, createConnection: () => socket, headers: { authorization: "x509" } };
  const { status } = await sendHttpRequest(port, "/commands/snapshot?streaming=true", options);
  return status === 200;
};

function getsReply(socket: TLSSocket, ...fields: Buffer[]): Promise<boolean> {
  socket.write(Buffer.concat(fields));
  return new Promise((resolve) =>
    socket.once("data", () => resolve(true)).once("close", () => resolve(false)),
  );
}

let lastSid = 100n;
const OBSERVERINFO = 16;

const probes = {
  client: (socket) => hasIdentity(new RawClient(socket)),
  admin: canDownloadSnapshot,
  observer: canDownloadSnapshot,
  webSocket: async (socket, port) =>
    hasIdentity((await openRawWebSocketClient(port, { createConnection: () => socket })).client),
  console: async (socket, port) => {
    // A local console needs no authentication.
    const options = { createConnection: () => socket, headers: { forwarded: "for=unknown" } };
    const feed = await openWebSocket(`ws://127.0.0.1:${port}/console/feed`, options);
    feed.send(JSON.stringify({ visit: true, login: "x509" }));
    return String(await once(feed, "message")).includes('"login":"given"');
  },
  // A member replies to the vote of a server that is not a voter.
  election: (socket) => {
    const sid = encodeLong(++lastSid);
    const vote = encodeFrame(encodeInt(0), sid, Buffer.alloc(24), encodeInt(1));
    return getsReply(socket, sid, vote);
  },
  quorum: (socket) => {
    const learnerInfo = Buffer.concat([encodeLong(++lastSid), encodeInt(0x10000), encodeLong(0n)]);
    return getsReply(
      socket,
      encodeInt(OBSERVERINFO),
      encodeLong(0n),
      encodeString(learnerInfo),
      encodeInt(-1),
    );
  },
} satisfies Record<string, Probe>;

export type EntryPoint = keyof typeof probes;

export interface Attempt {
  readonly outcome: "accepted" | "resumed" | "rejected";
  readonly session: Buffer | undefined;
}

/** Presents a PEM key store to an entry point, and offers to resume `session`. Throws if the port is closed. */
export async function presentCertificate(
  entryPoint: EntryPoint,
  port: number,
  pem: string,
  session?: Buffer,
): Promise<Attempt> {
  // With `ca: []`, OpenSSL does not add certificates to the chain.
  const socket = connect({
    host: "127.0.0.1",
    port,
    key: pem,
    cert: pem,
    ca: [],
    rejectUnauthorized: false,
    ...(session && { session }),
  });
  let newSession: Buffer | undefined;
  socket.on("session", (ticket) => (newSession = ticket)).on("error", () => undefined);
  try {
    await once(socket, "connect");
    if (!(await once(socket, "secureConnect").catch(() => false)))
      return { outcome: "rejected", session: undefined };
    const success = socket.isSessionReused() ? "resumed" : "accepted";
    const isAccepted = await probes[entryPoint](socket, port).catch(() => false);
    return { outcome: isAccepted ? success : "rejected", session: newSession };
  } finally {
    socket.destroy();
  }
}
