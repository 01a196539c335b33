/**
 * Provides the desired number of servers. A query rejects with a ZabraError if the answer is uncertain. The
 * code is NOT_NOW if the source is merely inaccessible, which is normal for an ensemble of fixed size.
 */
export interface SizeSource {
  /** The name of the source in messages. */
  readonly name: string;
  readonly steps: OperatorSteps;
  /** The highest server ID that may join while no size is known. */
  readonly defaultJoinLimit: number;
  /** Resolves with the number of servers. 0 stops all servers and changes no member. */
  replicas(members: readonly bigint[], timeoutMs?: number): Promise<number>;
  /** Whether the container of a server beyond that number is gone or terminating. */
  isGoing(sid: bigint): Promise<boolean>;
  /** Resolves with the highest ID of a server that may have a volume, whether it runs or not. */
  highestWithVolume(): Promise<number>;
  /** Resolves with the size that the Helm release declares, or null without one. Never rejects. */
  declaredReplicas(): Promise<number | null>;
  /** Estimates `highestWithVolume` without querying the source. `ownHost` is the name of this server. */
  estimateHighestWithVolume(ownHost: string): Promise<number>;
}

/** Instructions for an operator. Each is an imperative that ends a message, with its command last. */
export interface OperatorSteps {
  scale(replicas: bigint): string;
  /** Lets empty servers vote. */
  initialize(sids: readonly bigint[], dataDir: string): string;
  /** Empties both volumes of these servers. */
  deleteData(sids: readonly bigint[]): string;
  /** Shows whether a server runs, and its log. */
  inspect(sid: bigint): string;
  /** Opens an interactive ZooKeeper shell. */
  shell(sid: bigint): string;
}
