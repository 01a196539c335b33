import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { errorCode, errorText } from "../../core/thrown.ts";
import { ZabraError } from "../../core/zabraError.ts";
import { shellWord } from "../../node/shellWord.ts";
import type { OperatorSteps, SizeSource } from "./sizeSource.ts";
import { named } from "./troubleNote.ts";

/**
 * Reads the desired ensemble size from a file that all servers share. If the file is missing, no member is
 * removed.
 */
export class ReplicasFile implements SizeSource {
  readonly name: string;
  /**
   * A container that is not in the initial server list may be running even though it is not meant to join.
   */
  readonly defaultJoinLimit: number;
  readonly steps: OperatorSteps = {
    scale: (replicas) => `run: echo ${replicas} >${shellWord(this.name)}`,
    initialize: (sids, dataDir) =>
      `run this in ${named(sids)}, followed by a restart: touch ${shellWord(join(dataDir, "initialize"))}`,
    deleteData: (sids) => `stop ${named(sids)}, empty dataDir and dataLogDir, and start again`,
    inspect: (sid) => `see whether server ${sid} is running, and read its log`,
    shell: (sid) => `run this in server ${sid}: zkCli.sh`,
  };

  /** @param firstCount Number of servers in the initial server list. */
  constructor(file: string, firstCount: number) {
    this.name = file;
    this.defaultJoinLimit = firstCount;
  }

  async replicas(members: readonly bigint[]): Promise<number> {
    let text: string;
    try {
      text = (await readFile(this.name, "utf8")).trim();
    } catch (error) {
      if (errorCode(error) === "ENOENT") return Math.max(this.defaultJoinLimit, ...members.map(Number));
      throw new ZabraError(`${this.name} cannot be read: ${errorText(error)}`, "make the file readable", {
        code: "NOT_NOW",
      });
    }
    if (/^\d{1,3}$/.test(text)) return Number(text);
    throw new ZabraError(
      `${this.name} has ${JSON.stringify(text.slice(0, 20))}, which is no number of servers`,
      `write the number into the file. For the current size, ${this.steps.scale(BigInt(members.length || this.defaultJoinLimit))}`,
    );
  }

  /**
   * Always true: the operator lowers the size first, and stops the containers after they have left the
   * ensemble.
   */
  isGoing(): Promise<boolean> {
    return Promise.resolve(true);
  }

  highestWithVolume(): Promise<number> {
    return Promise.resolve(this.defaultJoinLimit);
  }

  declaredReplicas(): Promise<null> {
    return Promise.resolve(null);
  }

  estimateHighestWithVolume(): Promise<number> {
    return this.highestWithVolume();
  }
}
