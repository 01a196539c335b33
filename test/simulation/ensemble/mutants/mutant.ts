import type { PeerData } from "../../../../src/core/peer/peerData.ts";
import type { PeerDisk } from "../../../../src/core/peer/peerDisk.ts";
import type {
  ElectionNetwork,
  LearnerLinks,
  MasterLink,
  PeerPorts,
  RoleDoor,
} from "../../../../src/core/peer/peerPorts.ts";
import type { QuorumPeer } from "../../../../src/core/peer/quorumPeer.ts";
import type { QuorumConfig } from "../../../../src/core/quorum/quorumConfig.ts";
import type { ZooKeeperServer } from "../../../../src/core/server/zooKeeperServer.ts";
import type { FileSystem } from "../../../../src/core/storage/fileSystem.ts";
import type { Overrides } from "../draws.ts";
import type { WorkloadName } from "../workloads/workloadName.ts";

/** Helpers and state available to a mutant in addition to the effects that it overrides. */
export interface MutantTools {
  /** Schedules `run` as an input to the peer after `ms` milliseconds (default 0). */
  soon(run: () => void, ms?: number): void;
  /** Notifies the peer that all transactions up to `zxid` are on disk. */
  logged(zxid: bigint): void;
  readonly data: PeerData;
}

/** The calls that a peer makes to its disk, network and client listener, combined in one object. */
export type PeerCalls = ElectionNetwork & MasterLink & LearnerLinks & RoleDoor & Omit<PeerDisk, "done">;

/** A text replacement in a source file under src/core. */
export interface Patch {
  readonly file: string;
  readonly before: string;
  readonly after: string;
}

/** A server with one injected bug. Mutants exist only in the simulator. */
export interface Mutant {
  /** Source patches. Only `simulateMutants.ts` builds patched servers. */
  readonly patches?: readonly Patch[];
  /** Overrides some of the peer's calls. */
  effects?(effects: PeerCalls, tools: MutantTools): Partial<PeerCalls>;
  /** Fault kinds that expose the bug. By default, the seed selects them. */
  readonly kinds?: readonly string[];
  /** Workloads and settings that expose the bug. By default, the seed selects them. */
  readonly workloads?: readonly WorkloadName[];
  readonly settings?: Overrides;
  /** Replaces the committed configuration that the server starts with. */
  config?(config: QuorumConfig): QuorumConfig;
  /** Replaces the proposed configuration that the server has stored, or discards it by returning null. */
  lastSeen?(config: QuorumConfig | null): QuorumConfig | null;
  /** Wraps the server's file system to make it misbehave. */
  disk?(disk: FileSystem): FileSystem;
  /** Modifies the server's `QuorumPeer`. */
  peer?(peer: QuorumPeer, tools: MutantTools): void;
  /** Modifies the `ZooKeeperServer` that is created for each role. */
  served?(server: ZooKeeperServer, tools: MutantTools): void;
}

export type Mutants = Readonly<Record<string, Mutant>>;

/** Replaces a method of an object that is recreated for each role or restart. */
export function replace<T extends object, K extends keyof T>(target: T, name: K, method: T[K]): void {
  Reflect.set(target, name, method);
}

/** Returns the peer's ports with the mutant's overrides applied. */
export function withChanged(ports: PeerPorts, mutant: Mutant | null, tools: MutantTools): PeerPorts {
  if (mutant?.effects === undefined) return ports;
  const { disk, network, master, learners, door } = ports;
  const methodOf = (target: object, name: string | symbol): unknown => {
    const found: unknown = Reflect.get(target, name, target);
    return typeof found === "function" ? found.bind(target) : found;
  };
  const all = new Proxy({} as PeerCalls, {
    get: (_, name) =>
      methodOf([disk, network, master, learners, door].find((port) => name in port) ?? {}, name),
  });
  const calls = mutant.effects(all, tools);
  const changed = <T extends object>(port: T): T =>
    new Proxy(port, { get: (target, name) => Reflect.get(calls, name) ?? methodOf(target, name) });
  return {
    ...ports,
    disk: changed(disk),
    network: changed(network),
    master: changed(master),
    learners: changed(learners),
    door: changed(door),
  };
}

/** Returns a file system that delegates to `disk`, except for the methods overridden in `calls`. */
export function changed(disk: FileSystem, calls: Partial<FileSystem>): FileSystem {
  return {
    open: (path, mode) => disk.open(path, mode),
    list: (directory) => disk.list(directory),
    makeDirectory: (directory) => disk.makeDirectory(directory),
    rename: (from, to) => disk.rename(from, to),
    remove: (path) => disk.remove(path),
    syncDirectory: (directory) => disk.syncDirectory(directory),
    ...calls,
  };
}
