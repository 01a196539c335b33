import { join } from "node:path";
import { expect } from "chai";
import { TreeLoader } from "../../../../src/core/requests/maintenance/treeAndSessionRecovery.ts";
import type { SessionTimeouts } from "../../../../src/core/requests/sessions/sessionTracker.ts";
import { recover } from "../../../../src/core/storage/startupRecovery.ts";
import { DataTree } from "../../../../src/core/tree/dataTree.ts";
import { createGzipInflater } from "../../../../src/server/disk/gzip.ts";
import { nodeFileSystem } from "../../../../src/server/disk/nodeFileSystem.ts";
import {
  listGoldenDiskSets,
  readDecodedRows,
  withGoldenCopy,
  type DecodedRow,
} from "../../../harness/goldenDisk.ts";

/**
 * Matches the data sets that must fail to load: those that ZooKeeper rejects, and those that Zabra rejects
 * because valid transactions follow a corrupt record.
 */
const rejectedDataSetPattern = /^(damaged_(bad_|cut_header|no_eor)|snapbad_no_snapshot$)/;
/**
 * Data sets that contain the data directories of several servers, which decode.py merges into one listing.
 * test/unit/core/storage/startupRecovery.test.ts covers each server separately.
 */
const multiServerDataSets = new Set(["ensemble_reconfig"]);

interface Row extends Omit<DecodedRow, "digest"> {
  readonly clientId?: string;
  readonly txn?: { readonly timeOut?: number };
  readonly digest?: { readonly treeDigest?: string };
}

/** Computes the expected sessions, last zxid and tree digest of a data set from the output of decode.py. */
function computeExpectedState(dataSet: string): {
  sessions: Map<bigint, number>;
  lastZxid: bigint;
  digest: bigint | null;
} {
  const rows = readDecodedRows(dataSet) as readonly Row[];
  const parseFileZxid = (name: string): bigint => BigInt(`0x${name.split(".")[1]}`);
  const snapshots = rows.filter(
    (row) => row.file?.startsWith("snapshot.") === true && row.nodes !== undefined,
  );
  const intactSnapshots = snapshots.filter((row) => row.problem === undefined && !isCorrupt(row));
  intactSnapshots.sort((a, b) => (parseFileZxid(a.file ?? "") < parseFileZxid(b.file ?? "") ? 1 : -1));
  const [snapshot] = intactSnapshots;
  const sessions = new Map(
    Object.entries(snapshot?.sessions ?? {}).map(([id, timeout]) => [BigInt(id), timeout]),
  );
  let lastZxid = snapshot === undefined ? 0n : parseFileZxid(snapshot.file ?? "");
  let digest: bigint | null = null;
  const records = rows.filter((row) => row.zxid !== undefined && row.type !== undefined);
  records.sort((a, b) => (BigInt(a.zxid ?? 0) < BigInt(b.zxid ?? 0) ? -1 : 1));
  for (const row of records) {
    const zxid = BigInt(row.zxid ?? 0);
    if (zxid <= lastZxid) continue;
    lastZxid = zxid;
    const id = BigInt(row.clientId ?? 0);
    if (row.type === "createSession") sessions.set(id, row.txn?.timeOut ?? 0);
    if (row.type === "closeSession") sessions.delete(id);
    if (row.digest?.treeDigest !== undefined) digest = BigInt(row.digest.treeDigest);
  }
  return { sessions, lastZxid, digest };
}

function isCorrupt(row: Row): boolean {
  const seals = Reflect.get(row, "seals") as [boolean, string][] | undefined;
  return seals !== undefined && seals.some(([isValid]) => !isValid);
}

describe("recovery from a data directory written by ZooKeeper", () => {
  for (const dataSet of listGoldenDiskSets().filter(
    (name) => !rejectedDataSetPattern.test(name) && !multiServerDataSets.has(name),
  )) {
    it(`restores the sessions, last zxid and digest of ${dataSet}`, () =>
      withGoldenCopy(dataSet, async (dir) => {
        const snapshotDir = join(dir, "data", "version-2");
        const logDir = dataSet === "split_dirs" ? join(dir, "log", "version-2") : snapshotDir;
        const treeOptions = { extendedTypesEnabled: true, emulate353TTLNodes: false, digestEnabled: true };
        const tree = new DataTree(treeOptions);
        const timeouts: SessionTimeouts = new Map();
        const loader = new TreeLoader(tree, timeouts, true, 4_000_000, () => undefined);
        const { lastZxid } = await recover(
          nodeFileSystem,
          { snapshots: snapshotDir, logs: logDir },
          {
            maxJuteLength: 4_000_000,
            trustEmptySnapshot: dataSet.endsWith("trusted"),
            datadirAutocreate: true,
            dbAutocreate: true,
          },
          loader,
          loader,
          { warn: () => undefined, onProgress: () => undefined },
          createGzipInflater,
        );
        const expected = computeExpectedState(dataSet);
        expect(lastZxid).to.equal(expected.lastZxid);
        expect(new Map(timeouts)).to.deep.equal(expected.sessions);
        if (expected.digest !== null) expect(tree.getDigest()).to.equal(expected.digest);
        expect(loader.mismatchCount).to.equal(0);
      }));
  }
});
