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

/** What a mutant may get at beside the effects that it changes. */
export interface MutantTools {
  /** Later, as an input of the member; after so many milliseconds, none by default. */
  soon(run: () => void, ms?: number): void;
  /** Tells the member that its disk has everything up to `zxid`. */
  logged(zxid: bigint): void;
  readonly data: PeerData;
}

/** What a member asks of its disk, its network and the door for clients, in one object. */
export type PeerCalls = ElectionNetwork & MasterLink & LearnerLinks & RoleDoor & Omit<PeerDisk, "done">;

/** A change to the source of a file below src/core. */
export interface Patch {
  readonly file: string;
  readonly before: string;
  readonly after: string;
}

/** A server with one fault. Only the simulator can make one. */
export interface Mutant {
  /** Its source differs. Only `simulateMutants.ts` builds such a server. */
  readonly patches?: readonly Patch[];
  /** Some of what it asks for comes to something else. */
  effects?(effects: PeerCalls, tools: MutantTools): Partial<PeerCalls>;
  /** Faults that bring it out; the seed decides by default. */
  readonly kinds?: readonly string[];
  /** Workloads and settings that bring it out; the seed decides by default. */
  readonly workloads?: readonly WorkloadName[];
  readonly settings?: Overrides;
  /** It goes by another configuration. */
  config?(config: QuorumConfig): QuorumConfig;
  /** It goes by another proposed configuration than the one that it has kept, or by none. */
  lastSeen?(config: QuorumConfig | null): QuorumConfig | null;
  /** Its files do not do what they say. */
  disk?(disk: FileSystem): FileSystem;
  /** Its part in the ensemble is another one. */
  peer?(peer: QuorumPeer, tools: MutantTools): void;
  /** What serves its clients, in each role, is another one. */
  served?(server: ZooKeeperServer, tools: MutantTools): void;
}

export type Mutants = Readonly<Record<string, Mutant>>;

/** Replaces a method of an object that is built anew for each role or life. */
export function replace<T extends object, K extends keyof T>(target: T, name: K, method: T[K]): void {
  Reflect.set(target, name, method);
}

/** The ports of a member, with the calls that a mutant changes. */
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

/** A file system of which some calls are others. */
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
