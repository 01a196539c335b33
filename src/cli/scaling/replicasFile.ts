import { join } from "node:path";
import { quoteShellArg } from "../../node/shellQuote.ts";
import { decodeText, readUserFileAsync, trimBlanks } from "../../node/textFile.ts";
import { getErrorCode, getErrorMessage } from "../../util/errorInspection.ts";
import { ZabraError } from "../../util/zabraError.ts";
import { formatServerIds } from "./problemReporter.ts";

/**
 * Provides the desired number of servers. A query rejects with a ZabraError if it cannot determine the
 * result. The error code is NOT_NOW if the source is merely inaccessible, which is normal for a fixed-size
 * ensemble.
 */
export interface SizeSource {
  /** The name of the source in messages. */
  readonly name: string;
  readonly instructions: OperatorInstructions;
  /** The highest server ID that may join while no size is known. */
  readonly defaultJoinLimit: number;
  /**
   * Resolves with the desired number of servers. A size of 0 stops all servers without changing the
   * membership.
   */
  getReplicas(members: readonly bigint[], timeoutMs?: number): Promise<number>;
  /** Whether the container of a server that is due for removal has exited or is terminating. */
  isTerminating(sid: bigint): Promise<boolean>;
  /**
   * Resolves with the highest ID of any server that may have a volume, whether or not the server is running.
   */
  getHighestSidWithVolume(): Promise<number>;
  /** Resolves with the size that the Helm release declares, or null if there is no release. Never rejects. */
  getDeclaredReplicas(): Promise<number | null>;
  /**
   * Estimates the result of `getHighestSidWithVolume` without querying the source. `ownHost` is this server's
   * host name.
   */
  estimateHighestSidWithVolume(ownHost: string): Promise<number>;
}

/**
 * Instructions for an operator. Each method returns an imperative clause that is appended to a message and
 * ends with the command to run.
 */
export interface OperatorInstructions {
  scale(replicas: bigint): string;
  /** Returns the instruction that allows the given servers to vote even though they have no data. */
  initialize(sids: readonly bigint[], dataDir: string): string;
  /** Returns the instruction that empties dataDir and dataLogDir on the given servers. */
  deleteData(sids: readonly bigint[]): string;
  /** Returns the instruction that shows a server's status and log. */
  inspect(sid: bigint): string;
  /** Returns the instruction that opens an interactive ZooKeeper shell. */
  openShell(sid: bigint): string;
}

/**
 * Reads the desired ensemble size from a file that all servers share. If the file is missing, no member is
 * removed.
 */
export class ReplicasFile implements SizeSource {
  readonly name: string;
  /**
   * The size of the initial server list. While the desired size is unknown, servers with higher IDs are not
   * added automatically, because their containers may not be intended to join.
   */
  readonly defaultJoinLimit: number;
  readonly instructions: OperatorInstructions = {
    scale: (replicas) => `run: echo ${replicas} >${quoteShellArg(this.name)}`,
    initialize: (sids, dataDir) =>
      `run the following command on ${formatServerIds(sids)}, and then restart: touch ` +
      `${quoteShellArg(join(dataDir, "initialize"))}`,
    deleteData: (sids) =>
      `stop ${formatServerIds(sids)}, delete the contents of dataDir and dataLogDir, and restart`,
    inspect: (sid) => `verify that server ${sid} is running, and check its log`,
    openShell: (sid) => `run zkCli.sh on server ${sid}`,
  };

  /** @param initialServerCount Number of servers in the initial server list. */
  constructor(file: string, initialServerCount: number) {
    this.name = file;
    this.defaultJoinLimit = initialServerCount;
  }

  async getReplicas(members: readonly bigint[]): Promise<number> {
    let text: string;
    try {
      text = trimBlanks(decodeText(await readUserFileAsync(this.name)));
    } catch (error) {
      if (getErrorCode(error) === "ENOENT") return Math.max(this.defaultJoinLimit, ...members.map(Number));
      throw new ZabraError(
        `${this.name} cannot be read: ${getErrorMessage(error)}`,
        "make the file readable",
        {
          code: "NOT_NOW",
        },
      );
    }
    if (/^\d{1,3}$/.test(text)) return Number(text);
    throw new ZabraError(
      `${this.name} contains ${JSON.stringify(text.slice(0, 20))}, which is not a valid number of servers`,
      "write the number of servers to the file. To keep the current size, " +
        `${this.instructions.scale(BigInt(members.length || this.defaultJoinLimit))}`,
    );
  }

  /**
   * Always resolves with true: the operator lowers the size first, and stops the containers only after their
   * servers have left the ensemble.
   */
  isTerminating(): Promise<boolean> {
    return Promise.resolve(true);
  }

  getHighestSidWithVolume(): Promise<number> {
    return Promise.resolve(this.defaultJoinLimit);
  }

  getDeclaredReplicas(): Promise<null> {
    return Promise.resolve(null);
  }

  estimateHighestSidWithVolume(): Promise<number> {
    return this.getHighestSidWithVolume();
  }
}
