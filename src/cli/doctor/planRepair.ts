import { readFile } from "node:fs/promises";
import { nodeFileSystem } from "../../server/disk/nodeFileSystem.ts";
import { epochOf } from "../../../protocol/longs.ts";
import { logZxid, snapshotZxid } from "../../core/storage/fileNames.ts";
import { logHeaderBytes } from "../../core/storage/txnLogFormat.ts";
import { ZabraError } from "../../core/zabraError.ts";
import type { DataPlace } from "./dataPlace.ts";
import { rehearseStart, type Rehearsal, type RepairStep } from "./rehearseStart.ts";

/** Maximum number of startup dry runs for one plan. Each round removes the cause of one startup failure. */
const roundsMax = 20;

/** The steps that allow a server to start, and the resulting state. */
export interface RepairPlan {
  readonly steps: readonly RepairStep[];
  /** Whether the first start needs snapshot.trust.empty=true, because no snapshot is left. */
  readonly trustsEmpty: boolean;
  readonly end: Rehearsal;
}

/**
 * Finds the minimal repair that allows a server to start. Each round removes the cause of the current startup
 * failure, and then another dry run checks the remaining data. Resolves with null if no available step helps.
 */
export async function planRepair(place: DataPlace, first: Rehearsal): Promise<RepairPlan | null> {
  const steps: RepairStep[] = [];
  let trustsEmpty = false;
  let end = first;
  for (let round = 0; end.refusal !== null; round++) {
    const { refusal, lastZxid } = end;
    if (round === roundsMax || !(refusal instanceof ZabraError)) return null;
    if (refusal.code === "NO_SNAPSHOT" && !trustsEmpty) trustsEmpty = true;
    else {
      const more = await stepsFor(place, refusal, lastZxid);
      const taken = new Set(steps.map((step) => JSON.stringify(step)));
      if (more.every((step) => taken.has(JSON.stringify(step)))) return null;
      for (const step of more) {
        const same = steps.findIndex(({ path }) => path === step.path);
        if (same !== -1) steps.splice(same, 1);
        steps.push(step);
      }
    }
    const rules = trustsEmpty ? { ...place, trustEmptySnapshot: true } : place;
    end = await rehearseStart(rules, steps);
  }
  return { steps, trustsEmpty, end };
}

/** Returns the steps that remove the cause of a startup failure. */
async function stepsFor(
  { folders }: DataPlace,
  { code, file, offset }: ZabraError,
  lastZxid: bigint,
): Promise<RepairStep[]> {
  if (file !== undefined && offset !== undefined) return cutLog(folders.logs, file, offset);
  if (code === "DAMAGED_SNAPSHOT") {
    if (file !== undefined) return [{ kind: "away", path: file }];
    const names = ((await nodeFileSystem.list(folders.snapshots)) ?? []).map(({ name }) => name);
    return names
      .filter((name) => snapshotZxid(name) !== null)
      .map((name) => ({ kind: "away", path: `${folders.snapshots}/${name}` }));
  }
  if (file !== undefined && /\/(accepted|current)Epoch$/.test(file))
    return correctEpochs(folders.snapshots, lastZxid);
  return [];
}

/**
 * Returns the steps that truncate the history at an offset in a log. Later logs are moved aside, because they
 * would leave a gap.
 */
async function cutLog(folder: string, path: string, length: number): Promise<RepairStep[]> {
  const zxid = logZxid(path.slice(folder.length + 1)) ?? 0n;
  const later = ((await nodeFileSystem.list(folder)) ?? []).filter(
    ({ name }) => (logZxid(name) ?? -1n) > zxid,
  );
  return [
    length <= logHeaderBytes ? { kind: "away", path } : { kind: "cut", path, length },
    ...later.map(({ name }): RepairStep => ({ kind: "away", path: `${folder}/${name}` })),
  ];
}

/**
 * Sets currentEpoch to the epoch of the latest transaction. With a higher value, this member could be elected
 * over peers that have more data. Sets acceptedEpoch, which is a promise to reject older leaders, to the
 * highest known epoch.
 */
async function correctEpochs(folder: string, lastZxid: bigint): Promise<RepairStep[]> {
  const accepted = `${folder}/acceptedEpoch`;
  const current = `${folder}/currentEpoch`;
  const proven = lastZxid < 0n ? 0 : epochOf(lastZxid);
  const promised = Math.max(proven, await epochIn(accepted), await epochIn(current));
  return [
    { kind: "write", path: accepted, text: String(promised) },
    { kind: "write", path: current, text: String(proven) },
  ];
}

/** Reads an epoch file. Resolves with 0 if the file is missing or invalid. */
async function epochIn(path: string): Promise<number> {
  const text = (await readFile(path, "utf8").catch(() => "")).trim();
  return /^\d{1,10}$/.test(text) ? Number(text) : 0;
}
