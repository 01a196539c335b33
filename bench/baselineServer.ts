// A minimal server that sets the performance ceiling for a JavaScript implementation. It replies with canned
// frames, and appends writes to a file in batches, each followed by fdatasync. It has no data tree, sessions
// or validation.
//
// servers.ts runs it as a single bundled file: baselineServer.ts <zoo.cfg>
import { closeSync, fdatasync, openSync, readFileSync, write } from "node:fs";
import { createServer, type Socket } from "node:net";
import { join } from "node:path";
import { EventType } from "../protocol/flags.ts";
import { OpCode } from "../protocol/opcodes.ts";
import { ConnectResponse } from "../protocol/records/client.ts";

const config = new Map(
  readFileSync(process.argv.at(-1) ?? "", "utf8")
    .split("\n")
    .map((line) => line.split("=", 2) as [string, string]),
);
const logFd = openSync(join(config.get("dataDir") ?? ".", "floor.log"), "w");
const headerBytes = 20;
const statBytes = 68;
const multiOpCount = 10;
const multiResultBytes = 9 + statBytes;
const sequenceSuffix = Buffer.from("0000000001");
const preallocatedZeros = Buffer.alloc(64 * 1024 * 1024);

/** Builds a length-prefixed reply with the given body. The xid and zxid fields are left as zeros. */
function buildReply(body: Uint8Array): Buffer {
  const bytes = Buffer.concat([Buffer.alloc(headerBytes), body]);
  bytes.writeInt32BE(bytes.length - 4);
  return bytes;
}

/** Encodes bytes as a length-prefixed jute string or buffer. */
function addLengthPrefix(bytes: Uint8Array): Buffer {
  const length = Buffer.alloc(4);
  length.writeInt32BE(bytes.length);
  return Buffer.concat([length, bytes]);
}

const stat = Buffer.alloc(statBytes);
const statReply = buildReply(stat);
const emptyReply = buildReply(Buffer.alloc(0));
const multiReply = buildReply(Buffer.alloc(multiOpCount * multiResultBytes + 9));
for (let i = 0; i < multiOpCount; i++)
  multiReply.writeInt32BE(OpCode.setData, headerBytes + i * multiResultBytes);
/**
 * Canned child names that match, in count and length, the znodes created by 64 load generator connections.
 */
const childNames = Array.from({ length: 64 }, (_, index) => addLengthPrefix(Buffer.from(`c${index}`)));
const childrenReply = buildReply(Buffer.concat([Buffer.from([0, 0, 0, childNames.length]), ...childNames]));

/**
 * The data length of the most recently created znode. The canned getData reply uses that znode's data for
 * every path.
 */
let dataBytes = -1;
let dataReply = emptyReply;

/** Clients that have set a watch. The next write to any path notifies all of these clients. */
let watchers: ClientConnection[] = [];
/** The canned event sent to `watchers`: a header, type and state, with an empty path. */
const watchEvent = Buffer.concat([Buffer.from([0, 0, 0, 28]), Buffer.alloc(12, 0xff), Buffer.alloc(16)]);
watchEvent.writeInt32BE(EventType.NodeDataChanged, headerBytes);

/**
 * Size of the reply buffer. A new buffer is allocated when the free space drops below `maxChunkReplyBytes`.
 */
const outputBufferBytes = 8 * 1024 * 1024;
const maxChunkReplyBytes = 2 * 1024 * 1024;
let outputBuffer = Buffer.allocUnsafeSlow(outputBufferBytes);
let outputOffset = 0;

interface PendingReplies {
  readonly client: ClientConnection;
  readonly replies: Buffer;
}

/** Writes requests to disk in batches and holds their replies until the batch is synced. */
class TxnLog {
  #position = 0;
  #chunks: Buffer[] = [];
  #pendingReplies: PendingReplies[] = [];
  #isFlushing = false;

  append(bytes: Buffer, pending: PendingReplies): void {
    this.#chunks.push(bytes);
    this.#pendingReplies.push(pending);
    pending.client.pendingBatches++;
    if (this.#chunks.length === 1) setImmediate(() => this.#flush());
  }

  #flush(): void {
    if (this.#isFlushing || this.#chunks.length === 0) return;
    const block = Buffer.concat(this.#chunks);
    const pending = this.#pendingReplies;
    this.#chunks = [];
    this.#pendingReplies = [];
    this.#isFlushing = true;
    if (this.#position + block.length > preallocatedZeros.length) this.#position = 0;
    write(logFd, block, 0, block.length, this.#position, (error) => {
      if (error !== null) throw error;
      fdatasync(logFd, (syncError) => {
        if (syncError !== null) throw syncError;
        this.#isFlushing = false;
        this.#flush();
        for (const { client, replies } of pending) {
          client.pendingBatches--;
          client.send(replies);
        }
        const triggeredWatchers = watchers;
        watchers = [];
        for (const watcher of triggeredWatchers) watcher.send(watchEvent);
      });
    });
    this.#position += block.length;
  }
}

const txnLog = new TxnLog();

class ClientConnection {
  /** Number of reply batches that are waiting for a disk sync. */
  pendingBatches = 0;
  readonly #socket: Socket;
  #remainder: Buffer = Buffer.alloc(0);
  #isConnected = false;
  #zxid = 0;

  constructor(socket: Socket) {
    this.#socket = socket;
    socket.setNoDelay(true);
    socket.on("data", (chunk: Buffer) => this.#onData(chunk));
    socket.on("error", () => socket.destroy());
  }

  send(replies: Buffer): void {
    this.#socket.write(replies);
  }

  #onData(chunk: Buffer): void {
    const bytes = this.#remainder.length === 0 ? chunk : Buffer.concat([this.#remainder, chunk]);
    if (outputOffset + maxChunkReplyBytes > outputBufferBytes) {
      outputBuffer = Buffer.allocUnsafeSlow(outputBufferBytes);
      outputOffset = 0;
    }
    let start = outputOffset;
    /** Offset of the first request that must wait for a disk sync, or -1 if there is none. */
    let firstDeferredOffset = this.pendingBatches > 0 ? 0 : -1;
    let offset = 0;
    while (bytes.length - offset >= 4) {
      const end = offset + 4 + bytes.readInt32BE(offset);
      if (end > bytes.length) break;
      if (!this.#isConnected) this.#handleConnect();
      else {
        const type = bytes.readInt32BE(offset + 8);
        if (firstDeferredOffset < 0 && isWrite(type)) {
          firstDeferredOffset = offset;
          // Reply immediately to the requests that precede this write.
          if (outputOffset > start) this.send(outputBuffer.subarray(start, outputOffset));
          start = outputOffset;
        }
        this.#appendReply(type, bytes, offset, end);
      }
      offset = end;
    }
    this.#remainder = bytes.subarray(offset);
    if (outputOffset === start) return;
    const replies = outputBuffer.subarray(start, outputOffset);
    if (firstDeferredOffset < 0) this.send(replies);
    else txnLog.append(bytes.subarray(firstDeferredOffset, offset), { client: this, replies });
  }

  #handleConnect(): void {
    this.#isConnected = true;
    const body = ConnectResponse.encode({
      protocolVersion: 0,
      timeOut: 60_000,
      sessionId: 1n,
      passwd: Buffer.alloc(16),
    });
    this.send(addLengthPrefix(body));
  }

  /** Appends the reply to the request between `offset` and `end` to the output buffer. */
  #appendReply(type: number, bytes: Buffer, offset: number, end: number): void {
    const size =
      type === OpCode.create
        ? appendCreateReply(bytes, offset, end)
        : appendCannedReply(this.#getCannedReply(type, bytes, end));
    for (let i = 4; i < 8; i++) outputBuffer[outputOffset + i] = bytes[offset + i];
    outputBuffer.writeInt32BE(++this.#zxid, outputOffset + 12);
    outputOffset += size;
  }

  #getCannedReply(type: number, bytes: Buffer, end: number): Buffer {
    switch (type) {
      case OpCode.getData:
        if (bytes[end - 1] === 1) watchers.push(this);
        return dataReply;
      case OpCode.exists:
      case OpCode.setData:
        return statReply;
      case OpCode.multi:
        return multiReply;
      case OpCode.getChildren:
        return childrenReply;
      default:
        return emptyReply;
    }
  }
}

function appendCannedReply(reply: Buffer): number {
  outputBuffer.set(reply, outputOffset);
  return reply.length;
}

/** Writes a create reply, which echoes the path and appends a sequence number for a sequential znode. */
function appendCreateReply(bytes: Buffer, offset: number, end: number): number {
  const pathEnd = offset + 16 + bytes.readInt32BE(offset + 12);
  const length = bytes.readInt32BE(pathEnd);
  if (length !== dataBytes) {
    dataBytes = length;
    dataReply = buildReply(Buffer.concat([bytes.subarray(pathEnd, pathEnd + 4 + length), stat]));
  }
  outputBuffer.set(emptyReply, outputOffset);
  bytes.copy(outputBuffer, outputOffset + headerBytes, offset + 12, pathEnd);
  let size = headerBytes + pathEnd - offset - 12;
  if (isSequential(bytes, end)) {
    outputBuffer.set(sequenceSuffix, outputOffset + size);
    size += sequenceSuffix.length;
  }
  outputBuffer.writeInt32BE(size - 4, outputOffset);
  outputBuffer.writeInt32BE(size - headerBytes - 4, outputOffset + headerBytes);
  return size;
}

function isWrite(type: number): boolean {
  return (
    type === OpCode.setData ||
    type === OpCode.create ||
    type === OpCode.multi ||
    type === OpCode.delete ||
    type === OpCode.closeSession
  );
}

/**
 * Returns whether the create flags, which are the last four bytes of the request, specify a sequential znode.
 */
function isSequential(bytes: Buffer, end: number): boolean {
  return bytes.readInt32BE(end - 4) === 2;
}

write(logFd, preallocatedZeros, 0, preallocatedZeros.length, 0, (error) => {
  if (error !== null) throw error;
  createServer((socket) => new ClientConnection(socket)).listen(
    Number(config.get("clientPort")),
    "127.0.0.1",
  );
});
process.on("exit", () => closeSync(logFd));
