import type { Codec } from "../../../../protocol/jute/schema.ts";
import { requestBodies } from "../../../../protocol/records/bodiesByOpcode.ts";
import type { ZooKeeperServer } from "../../../../src/core/requests/zooKeeperServer.ts";
import type { FileSystem } from "../../../../src/core/storage/fileSystem.ts";
import type { PeerData } from "../../../../src/core/zab/peer/peerData.ts";
import type { PeerDisk } from "../../../../src/core/zab/peer/peerDisk.ts";
import type {
  ClientListenerControl,
  ElectionNetwork,
  LearnerTransport,
  MasterConnection,
  PeerIo,
} from "../../../../src/core/zab/peer/peerIo.ts";
import type { QuorumPeer } from "../../../../src/core/zab/peer/quorumPeer.ts";
import type { QuorumConfig } from "../../../../src/core/zab/quorum/quorumConfig.ts";
import { encodeRequest } from "../../../harness/coreFrames.ts";
import type { RequestBody, RequestType } from "../clients/codec.ts";
import type { SettingOverrides } from "../settingSampler.ts";
import type { WorkloadName } from "../workloads/workloadName.ts";

/** Helpers and server state available to a mutant's hooks. */
export interface MutantContext {
  /** Schedules `callback` as an input to the peer after `delayMs` milliseconds (default 0). */
  schedule(callback: () => void, delayMs?: number): void;
  /** Notifies the peer that all transactions up to `zxid` are on disk. */
  markLogged(zxid: bigint): void;
  readonly data: PeerData;
}

/** The disk, network and client listener methods that a peer calls, combined in one object. */
export type PeerIoMethods = ElectionNetwork &
  MasterConnection &
  LearnerTransport &
  ClientListenerControl &
  Omit<PeerDisk, "drained">;

/** A text replacement in a source file under src/core. */
export interface Patch {
  readonly file: string;
  readonly before: string;
  readonly after: string;
}

/** A server with one injected bug. Mutants exist only in the simulator. */
export interface Mutant {
  /** Source patches. Only `simulateMutants.ts` applies them. */
  readonly patches?: readonly Patch[];
  /** Returns overrides for some of the peer's I/O methods. `calls` provides the original methods. */
  overrideCalls?(calls: PeerIoMethods, context: MutantContext): Partial<PeerIoMethods>;
  /** Fault kinds that expose the bug. By default, the seed selects them. */
  readonly faultKinds?: readonly string[];
  /** Workloads and settings that expose the bug. By default, the seed selects them. */
  readonly workloads?: readonly WorkloadName[];
  readonly settings?: SettingOverrides;
  /** Replaces the committed configuration that the server starts with. */
  patchConfig?(config: QuorumConfig): QuorumConfig;
  /** Replaces the proposed configuration that the server has stored, or discards it by returning null. */
  patchLastSeenConfig?(config: QuorumConfig | null): QuorumConfig | null;
  /** Wraps the server's file system to make it misbehave. */
  wrapDisk?(disk: FileSystem): FileSystem;
  /** Modifies the server's `QuorumPeer`. */
  patchPeer?(peer: QuorumPeer, context: MutantContext): void;
  /** Modifies each `ZooKeeperServer`. A new instance is created whenever the server starts serving. */
  patchServer?(server: ZooKeeperServer, context: MutantContext): void;
}

export type Mutants = Readonly<Record<string, Mutant>>;

/**
 * Replaces a method on one instance. The patch needs no cleanup, because the server creates new instances on
 * every restart or role change.
 */
export function replaceMethod<T extends object, K extends keyof T>(target: T, name: K, method: T[K]): void {
  Reflect.set(target, name, method);
}

/**
 * Applies `rewrite` to every request of the given type before the server processes it. Do not use this for
 * writes. The oracle rejects any write that no client has sent, whether or not it would notice the bug.
 */
export function rewriteRequests<K extends RequestType>(
  server: ZooKeeperServer,
  type: K,
  rewrite: (body: RequestBody<K>) => RequestBody<K>,
): void {
  const originalHandleFrame = server.handleFrame.bind(server);
  replaceMethod(server, "handleFrame", (connection, bytes, start, end) => {
    const header = new DataView(bytes.buffer, bytes.byteOffset + start);
    if (connection.phase !== "open" || header.getInt32(4) !== type)
      return originalHandleFrame(connection, bytes, start, end);
    const body = (requestBodies[type] as Codec<unknown>).decode(bytes, start + 8, end) as RequestBody<K>;
    const rewrittenFrame = encodeRequest(type, header.getInt32(0), rewrite(body));
    return originalHandleFrame(connection, rewrittenFrame, 0, rewrittenFrame.length);
  });
}

/** Returns the peer's I/O interfaces with the mutant's overrides applied. */
export function applyMutant(io: PeerIo, mutant: Mutant | null, context: MutantContext): PeerIo {
  if (mutant?.overrideCalls === undefined) return io;
  const { disk, network, master, learners, clientListener } = io;
  const getBoundMember = (target: object, name: string | symbol): unknown => {
    const member: unknown = Reflect.get(target, name, target);
    return typeof member === "function" ? member.bind(target) : member;
  };
  const originalMethods = new Proxy({} as PeerIoMethods, {
    get: (_, name) =>
      getBoundMember(
        [disk, network, master, learners, clientListener].find((component) => name in component) ?? {},
        name,
      ),
  });
  const overrides = mutant.overrideCalls(originalMethods, context);
  const wrap = <T extends object>(component: T): T =>
    new Proxy(component, {
      get: (target, name) => Reflect.get(overrides, name) ?? getBoundMember(target, name),
    });
  return {
    ...io,
    disk: wrap(disk),
    network: wrap(network),
    master: wrap(master),
    learners: wrap(learners),
    clientListener: wrap(clientListener),
  };
}

/** Returns a file system that delegates to `disk`, except for the methods in `overrides`. */
export function overrideFileSystem(disk: FileSystem, overrides: Partial<FileSystem>): FileSystem {
  return {
    open: (path, mode) => disk.open(path, mode),
    list: (directory) => disk.list(directory),
    makeDirectory: (directory) => disk.makeDirectory(directory),
    rename: (from, to) => disk.rename(from, to),
    remove: (path) => disk.remove(path),
    syncDirectory: (directory) => disk.syncDirectory(directory),
    ...overrides,
  };
}
