/** Says how many servers there are to be. Each call rejects with a ZabraError if the answer is in doubt. */
export interface SizeSource {
  /** What is asked, for messages. */
  readonly name: string;
  /** Resolves with the number of servers. 0 is a stop of all, and changes no member. */
  replicas(members: readonly bigint[]): Promise<number>;
  /** Whether the container of a server beyond that number is gone, or told to end. */
  isGoing(sid: bigint): Promise<boolean>;
  /** Resolves with the highest number of a server that may have a volume, whether it runs or not. */
  highestWithVolume(): Promise<number>;
  /** Returns the command that sets the number. */
  command(replicas: bigint): string;
}
