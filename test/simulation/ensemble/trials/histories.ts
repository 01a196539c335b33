import { getEpoch, makeZxid } from "../../../../protocol/zxidAndHex.ts";
import type { SeededRandom } from "../../random.ts";
import type { Position } from "../oracles/protocol/member.ts";
import { pick } from "./membership.ts";

/** The last epoch in which a server can have logged transactions before a trial. */
export const lastEpoch = 3;

/** The zxids of a server's transactions, oldest first. */
export type Zxids = readonly bigint[];

/** The ensemble began with a standalone server's transaction. */
const importedLog: Zxids = [1n];

/** What a server has stored. */
export interface StoredState {
  acceptedEpoch: number;
  currentEpoch: number;
  zxids: Zxids;
}

export function getLastZxid(zxids: Zxids): bigint {
  return zxids.at(-1) ?? 0n;
}

export function getPosition({ currentEpoch, zxids }: StoredState): Position {
  return { epoch: currentEpoch, zxid: getLastZxid(zxids) };
}

export function isSameHistory(a: Zxids, b: Zxids): boolean {
  return a.length === b.length && a.every((zxid, index) => zxid === b[index]);
}

/** The logs of the earlier leaders. Each leader has continued a part of an earlier leader's log. */
export class Histories {
  readonly #random: SeededRandom;
  readonly #logByEpoch: Zxids[] = [importedLog];

  constructor(random: SeededRandom) {
    this.#random = random;
    for (let epoch = 1; epoch <= lastEpoch; epoch++) {
      const inherited = this.#pickLog(random.chance(0.7) ? epoch - 1 : random.nextInt(epoch));
      const proposed = Array.from({ length: random.nextInt(5) }, (_, i) => makeZxid(epoch, i + 1));
      this.#logByEpoch.push([...(inherited.length > 0 ? inherited : importedLog), ...proposed]);
    }
  }

  getLog(epoch: number): Zxids {
    return this.#logByEpoch[epoch];
  }

  /** Returns the history with which the leader of `epoch` started. */
  getInitialHistory(epoch: number): Zxids {
    return this.#logByEpoch[epoch].filter((zxid) => getEpoch(zxid) < epoch);
  }

  pickState(currentEpoch: number): StoredState {
    const acceptedEpoch = currentEpoch + pick(this.#random, [0, 0, 0, 1, 2]);
    return { acceptedEpoch, currentEpoch, zxids: this.#pickLog(currentEpoch) };
  }

  /** Returns the log of a server that has synchronized with the leader of `epoch`. */
  #pickLog(epoch: number): Zxids {
    const log = this.#logByEpoch[epoch];
    const { length } = this.getInitialHistory(epoch);
    return log.slice(0, length + this.#random.nextInt(log.length - length + 1));
  }
}
