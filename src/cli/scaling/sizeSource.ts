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
  /**
   * Resolves with the desired number of servers. A size of 0 stops all servers without changing the
   * membership.
   */
  replicas(members: readonly bigint[], timeoutMs?: number): Promise<number>;
  /** Whether the container of a surplus server has exited or is terminating. */
  isGoing(sid: bigint): Promise<boolean>;
  /**
   * Resolves with the highest ID of any server that may have a volume, whether or not the server is running.
   */
  highestWithVolume(): Promise<number>;
  /** Resolves with the size that the Helm release declares, or null if there is no release. Never rejects. */
  declaredReplicas(): Promise<number | null>;
  /** Estimates `highestWithVolume` without querying the source. `ownHost` is this server's host name. */
  estimateHighestWithVolume(ownHost: string): Promise<number>;
}

/**
 * Instructions for an operator. Each method returns an imperative clause that is appended to a message and
 * ends with the command to run.
 */
export interface OperatorSteps {
  scale(replicas: bigint): string;
  /** Allows empty servers to vote. */
  initialize(sids: readonly bigint[], dataDir: string): string;
  /** Deletes the contents of both volumes of each given server. */
  deleteData(sids: readonly bigint[]): string;
  /** Shows a server's status and log. */
  inspect(sid: bigint): string;
  /** Opens an interactive ZooKeeper shell. */
  shell(sid: bigint): string;
}
