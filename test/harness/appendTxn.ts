import type { JuteWriter } from "../../protocol/jute/writer.ts";
import { OpCode } from "../../protocol/opcodes.ts";
import { encodeTxn } from "../../protocol/records/txnCodec.ts";
import { LogWriter } from "../../src/core/storage/logWriter.ts";
import { nodeFileSystem } from "../../src/server/disk/nodeFileSystem.ts";

/** The write interface of a transaction log or disk. */
interface TxnLog {
  begin(): JuteWriter;
  end(zxid: bigint): unknown;
}

/** Appends a transaction with the given body. */
export function appendTxn(log: TxnLog, zxid: bigint, body: Uint8Array): void {
  log.begin().writeBytes(body);
  log.end(zxid);
}

/** Writes a log that contains a single error transaction. */
export async function writeErrorLog(dir: string, zxid: bigint, time = 1n): Promise<void> {
  const header = { clientId: 1n, cxid: 1, zxid, time, type: OpCode.error };
  const body = encodeTxn({ header, op: { type: OpCode.error, record: { err: -101 } }, digest: null });
  await new Promise<void>((resolve, reject) => {
    const writer = new LogWriter(
      nodeFileSystem,
      { directory: dir, preAllocBytes: 0, forceSync: true, sizeLimitBytes: 0 },
      { onSynced: () => void writer.close().then(resolve, reject), onFatal: reject },
    );
    appendTxn(writer, zxid, body);
    writer.flush();
  });
}
