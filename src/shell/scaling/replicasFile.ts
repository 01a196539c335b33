import { readFile } from "node:fs/promises";
import { errorCode, errorText } from "../../core/thrown.ts";
import { ZabraError } from "../../core/zabraError.ts";
import { shellWord } from "../shellWord.ts";
import type { SizeSource } from "./sizeSource.ts";

/** A file with the number of servers, which all of them read. Without the file, nobody is removed. */
export class ReplicasFile implements SizeSource {
  readonly name: string;
  readonly #firstCount: number;

  /** @param firstCount Number of servers in the first list. */
  constructor(file: string, firstCount: number) {
    this.name = file;
    this.#firstCount = firstCount;
  }

  async replicas(members: readonly bigint[]): Promise<number> {
    let text: string;
    try {
      text = (await readFile(this.name, "utf8")).trim();
    } catch (error) {
      if (errorCode(error) === "ENOENT") return Math.max(this.#firstCount, ...members.map(Number));
      throw new ZabraError(`${this.name} cannot be read: ${errorText(error)}`, "let the server read it");
    }
    if (/^\d{1,3}$/.test(text)) return Number(text);
    throw new ZabraError(
      `${this.name} has ${JSON.stringify(text.slice(0, 20))}, which is no number of servers`,
      `write one: ${this.command(3n)}`,
    );
  }

  /** Whoever lowers the number stops the containers after they have left. */
  isGoing(): Promise<boolean> {
    return Promise.resolve(true);
  }

  highestWithVolume(): Promise<number> {
    return Promise.resolve(this.#firstCount);
  }

  command(replicas: bigint): string {
    return `echo ${replicas} >${shellWord(this.name)}`;
  }
}
