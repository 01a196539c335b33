import { fstatSync } from "node:fs";
import { opCodeName } from "../../../protocol/opcodes.ts";
import type { ACL } from "../../../protocol/records/client.ts";
import { formatHex } from "../../../protocol/zxidAndHex.ts";
import { formatPerms } from "../../core/auth/aclFormat.ts";
import type { DecodedTxn, TxnOp } from "../../core/requests/writes/txnOp.ts";
import type { ReadableFile } from "../../core/storage/fileSystem.ts";
import { formatMegabytes } from "../../util/byteSizes.ts";
import { getErrorCode, getErrorMessage } from "../../util/errorInspection.ts";
import { escapeInvisible } from "../../util/escapeInvisible.ts";
import { setProgress, withProgress } from "../terminal/progress.ts";

/**
 * Writes lines to a stream. Respects backpressure to limit memory use, and stops silently if the consumer
 * closes the pipe.
 */
export class LineWriter {
  /** True once the consumer has closed the pipe, as `| head` does. Further output is discarded. */
  isClosed = false;
  readonly #stream: NodeJS.WritableStream;
  #pendingLines: string[] = [];
  #pendingLength = 0;
  #needsDrain = false;
  #resolveDrain: () => void = () => undefined;
  readonly #onDrain = (): void => {
    this.#needsDrain = false;
    this.#resolveDrain();
  };
  readonly #onError = (): void => {
    this.isClosed = true;
    this.#resolveDrain();
  };

  constructor(stream: NodeJS.WritableStream) {
    this.#stream = stream;
    stream.on("drain", this.#onDrain);
    stream.on("error", this.#onError);
  }

  /** Writes a line, escaping any characters that could break the line or hide or reorder its text. */
  writeLine(text: string): void {
    if (this.isClosed) return;
    const escapedText = escapeInvisible(text);
    this.#pendingLines.push(escapedText);
    this.#pendingLength += escapedText.length;
    if (this.#pendingLength > 64 * 1024) this.#flush();
  }

  #flush(): void {
    if (this.#pendingLines.length === 0 || this.isClosed) return;
    const text = `${this.#pendingLines.join("\n")}\n`;
    this.#pendingLines = [];
    this.#pendingLength = 0;
    if (!this.#stream.write(text)) this.#needsDrain = true;
  }

  /** Resolves when the stream can accept more data. */
  async waitForDrain(): Promise<void> {
    this.#flush();
    if (this.#needsDrain && !this.isClosed)
      await new Promise<void>((resolve) => (this.#resolveDrain = resolve));
  }

  /** Wraps a file so that it is read only as fast as the output is consumed. */
  withBackpressure(file: ReadableFile): ReadableFile {
    return {
      size: () => file.size(),
      read: async (target, length, position) => {
        await this.waitForDrain();
        setProgress(`read ${formatMegabytes(position)}`);
        return file.read(target, length, position);
      },
    };
  }

  async end(): Promise<void> {
    await this.waitForDrain();
    this.#stream.off("drain", this.#onDrain);
    // If the pipe is closed, keep the error handler so that late write errors are still caught.
    if (!this.isClosed) this.#stream.off("error", this.#onError);
  }
}

/**
 * Prints the files in order, stopping if the output pipe is closed. Resolves with exit code 0, or 1 if any
 * `printFile` call returned false.
 *
 * @param isOutputDeferred Whether `printFile` prints its results only after it has read the file.
 */
export async function printFiles(
  files: readonly string[],
  stream: NodeJS.WritableStream,
  printFile: (file: string, output: LineWriter) => Promise<boolean>,
  isOutputDeferred = false,
): Promise<number> {
  const output = new LineWriter(stream);
  // Progress would mix with output that reaches a terminal, directly or through a pager.
  const isQuiet = stream !== process.stdout || !(isOutputDeferred || fstatSync(process.stdout.fd).isFile());
  let exitCode = 0;
  for (const file of files) {
    if (output.isClosed) break;
    if (!(await withProgress(`reading ${file}`, () => printFile(file, output), isQuiet))) exitCode = 1;
  }
  await output.end();
  return exitCode;
}

/** Returns a message explaining why a file cannot be printed. */
export function describeFileError(error: unknown): string {
  return getErrorCode(error) === "EISDIR"
    ? "is a directory; specify the files in it"
    : getErrorMessage(error);
}

/**
 * A value in JSON output. Data is hex-encoded, IDs and zxids are formatted as 0x…, and an ACL entry is
 * [perms, scheme, id].
 */
export type JsonValue =
  string | number | boolean | null | readonly JsonValue[] | { readonly [name: string]: JsonValue };
export type JsonRow = Record<string, JsonValue>;

/** Converts a transaction to a JSON object whose keys are the Jute field names. */
export function toTxnRow(txn: DecodedTxn, offset: number, length: number): JsonRow {
  const { header, op, digest } = txn;
  const row: JsonRow = {
    kind: "txn",
    at: offset,
    len: length,
    clientId: formatHex(header.clientId),
    cxid: header.cxid,
    zxid: formatHex(header.zxid),
    time: toJsonNumber(header.time),
    type: opCodeName(header.type),
    txn: toOpRow(op),
  };
  if (digest !== null) row["digest"] = { version: 2, treeDigest: formatHex(digest) };
  return row;
}

function toOpRow(op: TxnOp): JsonRow {
  if (Array.isArray(op.record)) {
    return {
      txns: op.record.map((subTxn: TxnOp) => ({ type: opCodeName(subTxn.type), ...toOpRow(subTxn) })),
    };
  }
  const row: JsonRow = {};
  for (const [name, value] of Object.entries(op.record ?? {})) row[name] = toJsonValue(value);
  return row;
}

function toJsonValue(value: unknown): JsonValue {
  if (ArrayBuffer.isView(value))
    return Buffer.from(value.buffer, value.byteOffset, value.byteLength).toString("hex");
  if (typeof value === "bigint") return toJsonNumber(value);
  if (Array.isArray(value)) return value.map((item) => (isAcl(item) ? toAclRow(item) : toJsonValue(item)));
  if (typeof value === "string" || typeof value === "number" || typeof value === "boolean") return value;
  return null;
}

/** Returns a number if JSON can represent the value exactly, and a decimal string otherwise. */
function toJsonNumber(value: bigint): number | string {
  const numericValue = Number(value);
  return Number.isSafeInteger(numericValue) ? numericValue : String(value);
}

/**
 * Formats a timestamp as ISO 8601. A corrupt timestamp outside the valid date range is printed as a number.
 */
function formatTimestamp(timeMs: number): string {
  const date = new Date(timeMs);
  return Number.isNaN(date.getTime()) ? `time ${timeMs}` : date.toISOString();
}

function isAcl(item: unknown): item is ACL {
  return typeof item === "object" && item !== null && "perms" in item;
}

export function toAclRow({ perms, id }: ACL): JsonValue {
  return [perms, id.scheme, id.id];
}

/** Formats a transaction as one human-readable line. Data is displayed as text if possible. */
export function formatTxnLine(row: JsonRow): string {
  const { clientId, cxid, zxid, time, type, txn, digest } = row;
  const timestamp = formatTimestamp(Number(time));
  const parts = [
    `${timestamp} session ${String(clientId)} cxid ${String(cxid)} zxid ${String(zxid)} ${String(type)}`,
  ];
  parts.push(formatRecord(txn));
  if (isJsonObject(digest)) parts.push(`digest ${String(digest["treeDigest"])}`);
  return parts.filter((part) => part !== "").join(" ");
}

function formatRecord(record: JsonValue): string {
  if (!isJsonObject(record)) return "";
  const { txns } = record;
  if (Array.isArray(txns)) {
    return `[${txns.map((subTxn) => (isJsonObject(subTxn) ? `${String(subTxn["type"])} ${formatRecord(subTxn)}` : "")).join("; ")}]`;
  }
  const parts: string[] = [];
  for (const [name, value] of Object.entries(record)) {
    if (name === "type") continue;
    if (name === "path") parts.push(String(value));
    else if (name === "data") parts.push(formatData(value));
    else if (name === "acl") parts.push(`acl ${formatAcl(value)}`);
    else parts.push(`${name} ${Array.isArray(value) ? `[${value.join(", ")}]` : String(value)}`);
  }
  return parts.join(" ");
}

/** Formats up to 64 bytes of data for display, as quoted text or hex. */
export function formatData(hex: JsonValue): string {
  if (typeof hex !== "string") return "data null";
  const bytes = Buffer.from(hex, "hex");
  const preview = bytes.subarray(0, 64);
  const text = preview.toString("utf8");
  const isPrintable = !/[\p{Cc}\ufffd]/u.test(text);
  const ellipsis = bytes.length > preview.length ? "…" : "";
  const content = isPrintable
    ? `${JSON.stringify(text)}${ellipsis}`
    : `0x${preview.toString("hex")}${ellipsis}`;
  return `data ${bytes.length} bytes ${content}`;
}

export function formatAcl(acl: JsonValue): string {
  if (!Array.isArray(acl)) return "null";
  return acl
    .map((entry) => (Array.isArray(entry) ? `${formatPerms(Number(entry[0]))}:${entry[1]}:${entry[2]}` : ""))
    .join(",");
}

function isJsonObject(value: JsonValue | undefined): value is { readonly [name: string]: JsonValue } {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}
