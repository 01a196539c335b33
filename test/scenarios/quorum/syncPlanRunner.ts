import { getCounter, getEpoch } from "../../../protocol/zxidAndHex.ts";
import { CommittedLog } from "../../../src/core/storage/committedLog.ts";
import { planSync } from "../../../src/core/zab/leader/learnerSyncer.ts";
import { formatZxid, parseZxid } from "./learnerRunner.ts";

/**
 * Runs a sync planning scenario. Given the leader's history and a learner's last zxid, reports what the
 * leader sends to that learner.
 */
export class SyncPlanRunner {
  #committedLog = new CommittedLog();
  #diskZxids: bigint[] = [];
  #lastZxid = 0n;

  run([verb, ...args]: string[]): string[] {
    if (verb === "committed-log") this.#committedLog = this.#buildLog(args);
    else if (verb === "disk-log") this.#diskZxids = parseZxidRanges(args);
    else if (verb === "sync")
      return [this.#describePlan(parseZxid(args[0]), args.includes("force-snapshot"))];
    else throw new Error(`unknown command ${verb}`);
    return [];
  }

  #buildLog(args: string[]): CommittedLog {
    const log = new CommittedLog();
    for (const zxid of parseZxidRanges(args)) {
      log.add({ zxid, data: new Uint8Array(0) });
      this.#lastZxid = zxid;
    }
    return log;
  }

  #describePlan(peerZxid: bigint, forceSnapshot: boolean): string {
    const diskZxids = this.#diskZxids;
    const { kind, zxid, startZxid, loggedZxid, proposals } = planSync(peerZxid, {
      lastProcessedZxid: this.#lastZxid,
      committedLog: this.#committedLog,
      forceSnapshot,
      checkedZxid: diskZxids.includes(peerZxid) ? this.#committedLog.minZxid : null,
    });
    const zxids = [
      ...diskZxids.filter((entry) => entry > startZxid && entry <= loggedZxid),
      ...proposals.map((entry) => entry.zxid),
    ];
    const suffix = zxids.length === 0 ? "" : ` with ${zxids.map(formatZxid).join(" ")}`;
    return `${kind} ${formatZxid(zxid)}${suffix}`;
  }
}

/** Parses zxid ranges such as `1:3-5 2:1`. */
function parseZxidRanges(args: string[]): bigint[] {
  return args.flatMap((range) => {
    const [firstZxidText, lastCounter] = range.split("-");
    const firstZxid = parseZxid(firstZxidText);
    const count = lastCounter === undefined ? 1 : Number(lastCounter) - getCounter(firstZxid) + 1;
    return Array.from({ length: count }, (_, i) =>
      parseZxid(`${getEpoch(firstZxid)}:${getCounter(firstZxid) + i}`),
    );
  });
}
