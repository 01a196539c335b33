import { adler32 } from "../../../protocol/checksums.ts";
import { JuteWriter } from "../../../protocol/jute/writer.ts";
import { OpCode } from "../../../protocol/opcodes.ts";
import { txnDigestVersion } from "../../../protocol/records/txn.ts";
import { encodeTxn } from "../../../protocol/records/txnCodec.ts";
import { formatHex, getCounter, getEpoch, makeZxid } from "../../../protocol/zxidAndHex.ts";
import {
  expectedDirectoryIdFileName,
  formatLogName,
  historyFileName,
} from "../../../src/core/storage/fileNames.ts";
import { formatHistoryRecord } from "../../../src/core/storage/historyFile.ts";
import { endOfRecordMarker, logHeaderBytes, writeLogHeader } from "../../../src/core/storage/logFormat.ts";
import { writeSnapshot } from "../../../src/core/storage/snapshotWriter.ts";
import { DataTree } from "../../../src/core/tree/dataTree.ts";
import { openAcl } from "../../harness/coreClient.ts";
import { defaultCoreOptions, defaultStorageOptions } from "../../harness/defaultOptions.ts";
import { createDeflater } from "../../simulation/ensemble/syncGzip.ts";
import { SimulatedDisk } from "../../simulation/simulatedDisk.ts";
import { parseZxid } from "../quorum/learnerRunner.ts";
import type { Fields } from "./notation.ts";

export const dataDir = "/data/version-2";
const emptyTree = new DataTree(defaultCoreOptions.prep, 7);

/** Returns the disk that a `server` command describes. It is empty unless the command has a zxid. */
export async function createDisk(fields: Fields): Promise<SimulatedDisk> {
  const disk = new SimulatedDisk();
  const putText = (path: string, text: string | number): void => disk.putFile(path, Buffer.from(`${text}`));
  if (fields.has("initialize")) putText("/data/initialize", "");
  // The date is in the future of the simulated clock, which the server treats as the current time.
  if (fields.has("just-repaired")) putText(`${dataDir}/repairs`, "2100-01-01T00:00:00Z\n");
  const zxidText = fields.get("zxid");
  if (zxidText === undefined) return disk;
  const zxid = parseZxid(zxidText);
  const currentEpoch = fields.get("epoch") ?? getEpoch(zxid);
  putText(`${dataDir}/currentEpoch`, currentEpoch);
  putText(`${dataDir}/acceptedEpoch`, fields.get("accepted") ?? currentEpoch);
  if (!fields.has("uncommitted")) putText(`${dataDir}/committedZxid`, `${formatHex(zxid)}\n`);
  if (fields.has("history")) {
    const baseZxid = parseZxid(fields.get("base") ?? "0:0");
    const history = {
      id: BigInt(fields.get("history") ?? 0),
      baseZxid,
      firstEpoch: getEpoch(baseZxid) + 1,
      originTimeMs: BigInt(fields.get("origin") ?? 250),
      epochs: [{ id: 1n, endZxid: makeZxid(getEpoch(zxid), 0) }],
    };
    const epoch = Number(fields.get("history-epoch") ?? currentEpoch);
    const record = {
      history,
      epoch,
      isCommitted: !fields.has("uncommitted-history"),
      sharedConfigVersion: 0n,
    };
    putText(`${dataDir}/${historyFileName}`, formatHistoryRecord(record));
  }
  if (fields.has("deleted-log")) putText(`${dataDir}/newestLog`, formatLogName(makeZxid(getEpoch(zxid), 1)));
  const hasLostLogs = fields.has("lost-logs");
  const sessions = new Map(fields.has("session") ? [[1n, Number(fields.get("session"))]] : []);
  const source = emptyTree.createSnapshot(hasLostLogs ? zxid : 0n, sessions);
  await writeSnapshot(disk, dataDir, source, defaultStorageOptions.snapshot, async () => 100, createDeflater);
  if (hasLostLogs) putText(`${dataDir}/${expectedDirectoryIdFileName}`, "another directory");
  if (hasLostLogs || fields.has("deleted-log") || getCounter(zxid) === 0) return disk;
  const logPath = `${dataDir}/${formatLogName(makeZxid(getEpoch(zxid), 1))}`;
  disk.putFile(logPath, encodeLog(zxid, fields.has("digest-mismatch")));
  if (fields.has("corrupt")) disk.flipBits(logPath, logHeaderBytes + 20, 1);
  return disk;
}

/** Encodes a log that creates one znode per transaction, from the start of the epoch to `lastZxid`. */
function encodeLog(lastZxid: bigint, hasWrongDigest: boolean): Uint8Array {
  const writer = new JuteWriter();
  const logHeader = new Uint8Array(logHeaderBytes);
  writeLogHeader(logHeader, 0n);
  writer.writeBytes(logHeader);
  for (let zxid = makeZxid(getEpoch(lastZxid), 1); zxid <= lastZxid; zxid++) {
    const record = { path: `/${zxid}`, data: null, acl: openAcl, ephemeral: false, parentCVersion: -1 };
    const body = encodeTxn({
      header: { clientId: 1n, cxid: 1, zxid, time: BigInt(getCounter(zxid) * 250), type: OpCode.create },
      op: { type: OpCode.create, record },
      digest: hasWrongDigest && zxid === lastZxid ? { version: txnDigestVersion, treeDigest: 1n } : null,
    });
    writer.writeLong(BigInt(adler32(body, 0, body.length)));
    writer.writeInt(body.length);
    writer.writeBytes(body);
    writer.writeBytes(Uint8Array.of(endOfRecordMarker));
  }
  return writer.copy();
}
