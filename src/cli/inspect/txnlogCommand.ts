import { basename } from "node:path";
import { JuteError } from "../../../protocol/jute/juteError.ts";
import { JuteReader } from "../../../protocol/jute/reader.ts";
import { formatHex } from "../../../protocol/zxidAndHex.ts";
import { readTxn } from "../../core/requests/writes/txnOp.ts";
import { parseLogName } from "../../core/storage/fileNames.ts";
import { describeLogEnd } from "../../core/storage/logFormat.ts";
import { classifyTailStrictly, readLog, type LogScan } from "../../core/storage/logReader.ts";
import { nodeFileSystem } from "../../server/disk/nodeFileSystem.ts";
import { getErrorMessage } from "../../util/errorInspection.ts";
import { describeFileError, formatTxnLine, printFiles, toTxnRow, type LineWriter } from "./output.ts";

/** Maximum record length. Large enough for records from any server, regardless of its jute.maxbuffer. */
const maxBodyBytes = 1 << 30;

/**
 * Implements `zabra txnlog FILE…`: prints the transactions in each log file as text or JSON Lines, followed
 * by the state of the file's tail. Resolves with exit code 0, or 1 if any file could not be read completely.
 */
export async function runTxnlog(
  files: readonly string[],
  options: { readonly json: boolean },
  stdout: NodeJS.WritableStream,
): Promise<number> {
  return printFiles(files, stdout, (file, output) => printLog(file, options.json, output));
}

/**
 * Prints a log file and returns whether it is intact. A torn write at the tail counts as intact because it
 * does not prevent a server from starting.
 */
async function printLog(path: string, isJson: boolean, output: LineWriter): Promise<boolean> {
  const printProblem = (problem: string): void => {
    output.writeLine(
      isJson ? JSON.stringify({ kind: "problem", file: basename(path), problem }) : `${path}: ${problem}`,
    );
  };
  let file;
  try {
    file = await nodeFileSystem.open(path, "r");
  } catch (error) {
    printProblem(`cannot open file: ${getErrorMessage(error)}`);
    return false;
  }
  try {
    const size = await file.size();
    output.writeLine(
      isJson
        ? JSON.stringify({ kind: "file", file: basename(path), size })
        : `${path}: transaction log, ${size} bytes`,
    );
    const reader = new JuteReader(new Uint8Array(0));
    reader.lengthMax = maxBodyBytes;
    let unreadableRecordCount = 0;
    const onRecord = (bytes: Uint8Array, start: number, end: number, offset: number): void => {
      if (output.isClosed) return;
      reader.reset(bytes, start, end);
      try {
        const row = toTxnRow(readTxn(reader), offset, end - start);
        output.writeLine(isJson ? JSON.stringify(row) : formatTxnLine(row));
      } catch (error) {
        if (!(error instanceof JuteError)) throw error;
        unreadableRecordCount++;
        output.writeLine(
          isJson
            ? JSON.stringify({ kind: "problem", at: offset, len: end - start, problem: error.message })
            : `unreadable record at offset ${offset}: ${error.message}`,
        );
      }
    };
    const firstZxid = parseLogName(basename(path));
    const scan = await readLog(output.withBackpressure(file), maxBodyBytes, onRecord, { firstZxid });
    const tailStatus = classifyTailStrictly(scan.end, scan.tail);
    output.writeLine(isJson ? JSON.stringify(toEndRow(scan, tailStatus)) : formatEndLine(scan, tailStatus));
    return tailStatus !== "damaged" && unreadableRecordCount === 0;
  } catch (error) {
    printProblem(describeFileError(error));
    return false;
  } finally {
    await file.close();
  }
}

function toEndRow(scan: LogScan, tailStatus: string): Record<string, string | number> {
  const { end, validEndOffset, tail, recordCount, fileBytes } = scan;
  const row: Record<string, string | number> = {
    kind: "end",
    at: validEndOffset,
    end: end.kind,
    verdict: tailStatus,
    txns: recordCount,
    rest: fileBytes - validEndOffset,
  };
  if (tail.trailingRecords > 0) {
    row["firstZxidBehind"] = formatHex(tail.firstTrailingZxid);
    row["lastZxidBehind"] = formatHex(tail.lastTrailingZxid);
  }
  return row;
}

function formatEndLine(scan: LogScan, tailStatus: string): string {
  const { end, validEndOffset, tail, recordCount } = scan;
  if (tailStatus === "clean") return `${recordCount} transactions, ending at offset ${validEndOffset}`;
  const trailingRecordsSuffix =
    tail.trailingRecords === 0
      ? ""
      : `; followed by complete transactions ${formatHex(tail.firstTrailingZxid)} to ` +
        `${formatHex(tail.lastTrailingZxid)}`;
  return `${recordCount} transactions; ${tailStatus} at offset ${validEndOffset}: the log ${describeLogEnd(end)}${trailingRecordsSuffix}`;
}
