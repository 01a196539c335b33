import type { Socket } from "node:net";
import { JuteWriter } from "../../../protocol/jute/writer.ts";
import { QuorumPacket } from "../../../protocol/records/quorum.ts";
import { RestoreOutcome, restorePacketType, RestoreRequest } from "../../../protocol/records/restore.ts";
import { getErrorCode, getErrorMessage } from "../../util/errorInspection.ts";
import { tryOr } from "../../util/tryOr.ts";
import { ZabraError } from "../../util/zabraError.ts";
import type { RestoreResult } from "../disk/snapshotAndRestore.ts";
import type { Log } from "../log/logger.ts";
import { ChunkQueue, PacketSocket, type PacketSocketListener } from "./packetSocket.ts";
import type { DialTarget, PeerTransport } from "./transport.ts";

/** Maximum payload of the leader's response, which contains a message for operators. */
const maxResponseBytes = 64 * 1024;
/** Maximum size of a snapshot chunk in one packet. */
const maxRestoreChunkBytes = 64 * 1024;

/** The member callbacks that a restore connection needs. */
type RestoreSocketDeps = Pick<PacketSocketListener, "updateClock" | "dispatch">;

/** Encodes a `QuorumPacket` of type `restorePacketType`. */
export function encodeRestorePacket(data: Uint8Array | null): Uint8Array {
  const writer = new JuteWriter(32 + (data?.length ?? 0));
  QuorumPacket.write(writer, { type: restorePacketType, zxid: 0n, data, authinfo: null });
  return writer.copy();
}

/** The learner's side of a connection that forwards a snapshot to the leader. */
class RestoreSender {
  readonly #socket: PacketSocket;
  readonly #leaderSid: bigint;
  /** Resolves to whether the leader accepts the snapshot. */
  readonly #acceptancePromise: Promise<boolean>;
  /** Resolves to the result of the restore, or to null if the connection is lost. */
  readonly #outcomePromise: Promise<RestoreOutcome | null>;
  #isDone = false;

  /** @param socket An authenticated connection to the leader's quorum port. */
  constructor(socket: Socket, leaderSid: bigint, deps: RestoreSocketDeps) {
    this.#leaderSid = leaderSid;
    let resolveAcceptance: (isAccepted: boolean) => void = () => undefined;
    let resolveOutcome: (outcome: RestoreOutcome | null) => void = () => undefined;
    this.#acceptancePromise = new Promise((resolve) => (resolveAcceptance = resolve));
    this.#outcomePromise = new Promise((resolve) => (resolveOutcome = resolve));
    const finish = (outcome: RestoreOutcome | null): void => {
      this.#isDone = true;
      resolveAcceptance(outcome !== null);
      resolveOutcome(outcome);
    };
    this.#socket = new PacketSocket(socket, maxResponseBytes, {
      ...deps,
      onData: () => undefined,
      isFull: () => false,
      onPauseChange: () => undefined,
      onDrain: () => undefined,
      onPacket: ({ data }) => (data === null ? resolveAcceptance(true) : finish(decodeOutcome(data))),
      onConnectionLost: () => finish(null),
    });
    this.#socket.enableKeepAlive();
  }

  close(): void {
    this.#socket.fail("the server is stopping");
  }

  /**
   * Sends the snapshot and waits for the restore to finish. Resolves to null, without reading from `chunks`,
   * if the leader closes the connection without responding. Rejects with ZabraError.
   *
   * @param sid The member that forwards the snapshot.
   */
  async forward(
    sid: bigint,
    chunks: AsyncIterable<Uint8Array>,
    sizeBytes: number,
  ): Promise<RestoreResult | null> {
    await this.#socket
      .write(encodeRestorePacket(RestoreRequest.encode({ sid, bytes: BigInt(sizeBytes) })))
      .catch(() => undefined);
    if (!(await this.#acceptancePromise)) return null;
    const isFullySent = await this.#send(chunks);
    const outcome = await this.#outcomePromise;
    this.#socket.destroy();
    if (outcome === null) throw this.#createDisconnectError(isFullySent);
    const { problem, isSnapshotError, zxid, nodeCount, isRepeated } = outcome;
    if (problem === null) return { zxid, nodeCount, isRepeated };
    throw new ZabraError(problem, "", { code: isSnapshotError ? "BAD_SNAPSHOT" : "NOT_NOW" });
  }

  /**
   * Sends the snapshot and returns whether all of it was sent. The leader may respond early, for example if
   * the data is not a snapshot.
   */
  async #send(chunks: AsyncIterable<Uint8Array>): Promise<boolean> {
    try {
      for await (const chunk of chunks)
        for (let offset = 0; offset < chunk.length; offset += maxRestoreChunkBytes)
          if (this.#isDone || !(await this.#write(chunk.subarray(offset, offset + maxRestoreChunkBytes))))
            return false;
    } catch (error) {
      this.#socket.destroy();
      throw new ZabraError(
        `the snapshot stream was interrupted: ${getErrorMessage(error)}`,
        "No data was changed",
        {
          code: "BAD_SNAPSHOT",
        },
      );
    }
    return this.#write(null);
  }

  async #write(chunk: Uint8Array | null): Promise<boolean> {
    return this.#socket.write(encodeRestorePacket(chunk)).then(
      () => true,
      () => false,
    );
  }

  #createDisconnectError(isFullySent: boolean): ZabraError {
    const detail = isFullySent
      ? "before the leader responded, so the ensemble has either the old data or the restored data. " +
        "Check the data, and send the snapshot again if necessary"
      : "during the transfer. No data was changed; send the snapshot again";
    return new ZabraError(`lost the connection to the leader (server ${this.#leaderSid}) ${detail}`, "", {
      code: "NOT_NOW",
    });
  }
}

function decodeOutcome(data: Uint8Array): RestoreOutcome | null {
  return tryOr(() => RestoreOutcome.decode(data), null);
}

/** Restores a snapshot forwarded by the member `sid`. Rejects with ZabraError. */
export type RestoreHandler = (
  chunks: AsyncIterable<Uint8Array>,
  sizeBytes: number,
  sid: bigint,
) => Promise<RestoreResult>;

/**
 * Takes over a quorum port connection that started with a `RestoreRequest`, and restores the snapshot that
 * follows. The sender has passed the same authentication as a learner, whose requests can also modify any
 * data. Resolves once the response is sent. Rejects with JuteError if the request is malformed.
 */
async function receiveRestore(
  socket: PacketSocket,
  { data }: QuorumPacket,
  deps: RestoreSocketDeps,
  restore: RestoreHandler,
): Promise<void> {
  const { sid, bytes } = RestoreRequest.decode(data ?? new Uint8Array(0));
  let isFull = false;
  const chunks = new ChunkQueue(
    () => (isFull = true),
    () => {
      isFull = false;
      socket.updateBackpressure();
    },
  );
  let isDisconnected = false;
  socket.setMaxDataBytes(maxRestoreChunkBytes);
  socket.setListener({
    ...deps,
    onData: () => undefined,
    isFull: () => isFull,
    onPauseChange: () => undefined,
    onDrain: () => undefined,
    // The last packet has no data and becomes an empty chunk.
    onPacket: (packet) => void chunks.push(packet.data ?? new Uint8Array(0), 0, packet.data?.length ?? 0),
    onConnectionLost: () => {
      isDisconnected = true;
      chunks.abort();
    },
  });
  socket.enableKeepAlive();
  const send = (response: Uint8Array | null): Promise<void> =>
    socket.write(encodeRestorePacket(response)).catch(() => undefined);
  async function* readChunks(): AsyncGenerator<Uint8Array, undefined> {
    // Tell the learner to start sending. This runs only after any earlier restore has finished.
    await send(null);
    for (;;) {
      const chunk = await chunks.next();
      if (chunk === null) throw new Error(`lost the connection to server ${sid}`);
      if (chunk.length === 0) return;
      yield chunk;
    }
  }
  const outcome = await restore(readChunks(), Number(bytes), sid).then(toSuccessOutcome, toFailureOutcome);
  if (isDisconnected) return;
  await send(RestoreOutcome.encode(outcome));
  socket.end();
}

function toSuccessOutcome({ zxid, nodeCount, isRepeated = false }: RestoreResult): RestoreOutcome {
  return { problem: null, isSnapshotError: false, zxid, nodeCount, isRepeated };
}

function toFailureOutcome(error: unknown): RestoreOutcome {
  const isSnapshotError = getErrorCode(error) === "BAD_SNAPSHOT";
  return { problem: getErrorMessage(error), isSnapshotError, zxid: 0n, nodeCount: 0, isRepeated: false };
}

/** The explanation and hint given when the leader closes the connection instead of accepting a snapshot. */
const unsupportedLeaderMessage =
  "the leader closed the connection, so it may be an Apache ZooKeeper server. Either stop the leader " +
  "so that a Zabra server takes over and then send the snapshot again, or stop all servers and restore " +
  "from the file (docs/reference/backups.md#restoring-from-a-snapshot-file)";

/** The member services that a restore needs. */
interface RestoreForwarderDeps extends RestoreSocketDeps {
  readonly log: Log;
  readonly restore: RestoreHandler;
}

/** The leader's ID and the addresses of its quorum port. */
interface LeaderEndpoint {
  readonly sid: bigint;
  readonly targets: readonly DialTarget[];
}

/**
 * Forwards snapshots to the leader for a restore (learner side), and receives them (leader side). The
 * forwarding connections stay open across elections.
 */
export class RestoreForwarder {
  readonly #transport: PeerTransport;
  readonly #deps: RestoreForwarderDeps;
  /** Functions that cancel the operations in progress. */
  readonly #cancelCallbacks = new Set<() => void>();

  constructor(transport: PeerTransport, deps: RestoreForwarderDeps) {
    this.#transport = transport;
    this.#deps = deps;
  }

  close(): void {
    for (const cancel of this.#cancelCallbacks) cancel();
  }

  /**
   * Takes over a learner's connection and restores the snapshot that it carries. `packet` is the initial
   * `RestoreRequest`.
   */
  accept(socket: PacketSocket, packet: QuorumPacket): void {
    const cancel = (): void => socket.fail("the server is stopping");
    this.#cancelCallbacks.add(cancel);
    const restore: RestoreHandler = (chunks, sizeBytes, sid) => {
      this.#deps.log.info(`server ${sid} is forwarding a snapshot for a client's restore request`);
      return this.#deps.restore(chunks, sizeBytes, sid);
    };
    receiveRestore(socket, packet, this.#deps, restore)
      .catch((error: unknown) => socket.fail(getErrorMessage(error)))
      .finally(() => this.#cancelCallbacks.delete(cancel));
  }

  /**
   * Forwards a snapshot to the leader and resolves to the result of the restore. If the leader does not
   * accept the snapshot, resolves to the reason without reading from `chunks`. Rejects with ZabraError if the
   * restore fails.
   * @param sid This member's ID.
   * @param timeoutMs Connection timeout for each of the leader's addresses.
   */
  async forward(
    sid: bigint,
    leader: LeaderEndpoint,
    timeoutMs: number,
    chunks: AsyncIterable<Uint8Array>,
    sizeBytes: number,
  ): Promise<RestoreResult | string> {
    let reason = "the leader's address is unknown";
    for (const target of leader.targets) {
      const sender = await this.#connect(target, leader.sid, timeoutMs);
      if (typeof sender === "string") {
        reason = sender;
        continue;
      }
      const cancel = (): void => sender.close();
      this.#cancelCallbacks.add(cancel);
      try {
        return (await sender.forward(sid, chunks, sizeBytes)) ?? unsupportedLeaderMessage;
      } finally {
        this.#cancelCallbacks.delete(cancel);
      }
    }
    return reason;
  }

  /** Connects and authenticates. On failure, resolves to the reason. */
  #connect(target: DialTarget, leaderSid: bigint, timeoutMs: number): Promise<RestoreSender | string> {
    return new Promise((resolve) => {
      const settle = (result: RestoreSender | string): void => {
        this.#cancelCallbacks.delete(stop);
        resolve(result);
      };
      let cancel: () => void = () => undefined;
      const stop = (): void => {
        cancel();
        settle("the server is stopping");
      };
      this.#cancelCallbacks.add(stop);
      const authenticate = (socket: Socket): void => {
        cancel = () => void socket.destroy();
        this.#transport.authenticate(socket, {
          onReady: () => settle(new RestoreSender(socket, leaderSid, this.#deps)),
          onError: settle,
        });
      };
      cancel = this.#transport.dial(target, timeoutMs, { onReady: authenticate, onError: settle });
    });
  }
}
