// Exchanges ZooKeeper packets over each transport of the server.
import { once } from "node:events";
import { connect as connectTcp } from "node:net";
import { connect as connectTls } from "node:tls";
import { WebSocket } from "ws";
import { encodeFrame } from "../../../test/harness/rawClient.ts";
import type { Member } from "../../harness/ensemble.ts";
import { ca, maxValueBytes, type Tenant } from "./model.ts";

export const transports = ["tcp", "tls", "ws", "wss"] as const;
export type Transport = (typeof transports)[number];

export interface Connection {
  /** Sends a packet, which has no length prefix. */
  send(packet: Buffer): void;
}

export interface ConnectionListener {
  onPacket(packet: Buffer): void;
  /** Called if the server's output violates the framing of the transport. */
  onCorruption(error: Error): void;
  onClose(): void;
}

const maxPacketBytes = maxValueBytes + 1024;

export function getServerPort(member: Member, transport: Transport): number {
  if (transport === "tcp") return member.port;
  return transport === "tls" ? Number(member.settings["secureClientPort"]) : member.adminPort;
}

export async function openConnection(
  transport: Transport,
  port: number,
  { certificate }: Tenant,
  listener: ConnectionListener,
): Promise<Connection> {
  const tlsOptions = { ca: ca.certPem, ...(certificate && { key: certificate.pem, cert: certificate.pem }) };
  // Any other error only ends the connection.
  const onError = (error: NodeJS.ErrnoException): void => {
    if (/^(WS_ERR|ERR_SSL)_/.test(error.code ?? "")) listener.onCorruption(error);
  };
  if (transport === "ws" || transport === "wss") {
    const options = { ...tlsOptions, maxPayload: maxPacketBytes };
    const webSocket = new WebSocket(`${transport}://127.0.0.1:${port}/zk`, options).on("error", onError);
    await once(webSocket, "open");
    webSocket.on("message", (packet: Buffer) => listener.onPacket(packet));
    webSocket.on("close", () => listener.onClose());
    return { send: (packet) => webSocket.send(packet) };
  }
  const address = { host: "127.0.0.1", port };
  const socket = transport === "tls" ? connectTls({ ...address, ...tlsOptions }) : connectTcp(address);
  await once(socket.on("error", onError), transport === "tls" ? "secureConnect" : "connect");
  socket.setNoDelay(true).on("data", createSplitter(listener));
  socket.on("close", () => listener.onClose());
  return { send: (packet) => void socket.write(encodeFrame(packet)) };
}

/** Unlike `RawClient`, reports an invalid length instead of waiting, and copies a large frame only once. */
function createSplitter(listener: ConnectionListener): (chunk: Buffer) => void {
  let chunks: Buffer[] = [];
  let missingBytes = 4;
  return (chunk) => {
    chunks.push(chunk);
    missingBytes -= chunk.length;
    if (missingBytes > 0) return;
    let bytes = Buffer.concat(chunks);
    for (;;) {
      const length = bytes.length < 4 ? 0 : bytes.readUInt32BE(0);
      if (length > maxPacketBytes) return listener.onCorruption(new Error(`invalid frame length ${length}`));
      chunks = [bytes];
      missingBytes = 4 + length - bytes.length;
      if (missingBytes > 0) return;
      listener.onPacket(bytes.subarray(4, 4 + length));
      bytes = bytes.subarray(4 + length);
    }
  };
}
