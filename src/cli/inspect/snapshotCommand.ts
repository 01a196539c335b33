import { basename } from "node:path";
import type { ACL } from "../../../protocol/records/client.ts";
import { formatHex } from "../../../protocol/zxidAndHex.ts";
import { defaultSizeOptions } from "../../client/subtree/subtreeSizes.ts";
import { inspectSnapshot, type SnapshotNode } from "../../core/storage/snapshotFormat.ts";
import { readSnapshot } from "../../core/storage/snapshotReader.ts";
import type { SnapshotSink } from "../../core/storage/types.ts";
import { computeNodeDigest, DigestSum } from "../../core/tree/znode/nodeDigest.ts";
import { StatOffset } from "../../core/tree/znode/statLayout.ts";
import { createGzipInflater } from "../../server/disk/gzip.ts";
import { nodeFileSystem } from "../../server/disk/nodeFileSystem.ts";
import type { Command } from "../parsedCommand.ts";
import {
  describeFileError,
  formatAcl,
  formatData,
  printFiles,
  toAclRow,
  type LineWriter,
  type JsonRow,
  type JsonValue,
} from "./output.ts";
import { printSubtreeSizes } from "./snapshotSizes.ts";

type SnapshotOptions = Pick<Extract<Command, { kind: "txnlog" | "snapshot" }>, "json" | "du">;

/** Maximum record length. Large enough for records from any server, regardless of its jute.maxbuffer. */
const maxJuteLength = 1 << 30;

/**
 * Implements `zabra snapshot FILE…`: prints the sessions, ACLs and nodes in each snapshot file as text or
 * JSON Lines, followed by a summary. With `--du`, prints the largest subtrees instead. Resolves with exit
 * code 0, or 1 if any file is not a valid snapshot.
 */
export async function runSnapshot(
  files: readonly string[],
  options: SnapshotOptions,
  stdout: NodeJS.WritableStream,
): Promise<number> {
  return printFiles(
    files,
    stdout,
    (file, output) => printSnapshot(file, options, output),
    options.du !== undefined,
  );
}

async function printSnapshot(
  path: string,
  { json: isJson, du }: SnapshotOptions,
  output: LineWriter,
): Promise<boolean> {
  const name = basename(path);
  let file;
  try {
    file = await nodeFileSystem.open(path, "r");
    const size = await file.size();
    output.writeLine(
      isJson ? JSON.stringify({ kind: "file", file: name, size }) : `${path}: snapshot, ${size} bytes`,
    );
    const throttledFile = output.withBackpressure(file);
    const { problem } = await inspectSnapshot(throttledFile);
    if (problem !== null) throw new Error(problem);
    const read = (sink: SnapshotSink): Promise<unknown> =>
      readSnapshot(throttledFile, maxJuteLength, sink, createGzipInflater);
    if (du !== undefined) {
      const { root = "/", depth = defaultSizeOptions.depth, count = defaultSizeOptions.count } = du;
      return await printSubtreeSizes(read, { root, depth, count }, isJson, output);
    }
    const printer = new SnapshotPrinter(output, isJson);
    await read(printer);
    printer.printSummary(name);
    return true;
  } catch (error) {
    const problem = describeFileError(error);
    output.writeLine(
      isJson
        ? JSON.stringify({ kind: "problem", file: name, problem })
        : `${path}: unusable snapshot: ${problem}`,
    );
    return false;
  } finally {
    await file?.close();
  }
}

/** Prints loaded records and computes the tree digest. */
class SnapshotPrinter implements SnapshotSink {
  readonly #output: LineWriter;
  readonly #isJson: boolean;
  readonly #digestSum = new DigestSum();
  readonly #summary: JsonRow = {};
  #digestSuffix = "";
  #sessionCount = 0;
  #nodeCount = 0;
  #dataBytes = 0;

  constructor(output: LineWriter, isJson: boolean) {
    this.#output = output;
    this.#isJson = isJson;
  }

  #print(row: JsonRow, line: string): void {
    this.#output.writeLine(this.#isJson ? JSON.stringify(row) : line);
  }

  reset(): void {
    // Nothing to reset, because each file gets a new printer.
  }

  addSession(id: bigint, timeoutMs: number): void {
    this.#sessionCount++;
    this.#print(
      { kind: "session", session: formatHex(id), timeout: timeoutMs },
      `session ${formatHex(id)} timeout ${timeoutMs} ms`,
    );
  }

  addAcl(id: bigint, acl: ACL[] | null): void {
    const aclRows: JsonValue = acl === null ? null : acl.map(toAclRow);
    this.#print({ kind: "acl", aclId: Number(id), acl: aclRows }, `acl ${id} ${formatAcl(aclRows)}`);
  }

  addNode({ path, data, aclId, bytes, statOffset }: SnapshotNode): void {
    this.#nodeCount++;
    this.#dataBytes += data?.length ?? 0;
    this.#digestSum.add(computeNodeDigest(path, data, bytes, statOffset));
    if (this.#output.isClosed) return;
    const view = new DataView(bytes.buffer, bytes.byteOffset + statOffset);
    const formatLongAt = (offset: number): string => formatHex(view.getBigInt64(offset));
    const displayPath = path === "" ? "/" : path;
    const row: JsonRow = {
      kind: "node",
      path,
      znode: displayPath,
      data: data === null ? null : Buffer.from(data).toString("hex"),
      aclId,
      czxid: formatLongAt(StatOffset.czxid),
      mzxid: formatLongAt(StatOffset.mzxid),
      ctime: Number(view.getBigInt64(StatOffset.ctime)),
      mtime: Number(view.getBigInt64(StatOffset.mtime)),
      version: view.getInt32(StatOffset.version),
      cversion: view.getInt32(StatOffset.cversion),
      aversion: view.getInt32(StatOffset.aversion),
      ephemeralOwner: formatLongAt(StatOffset.ephemeralOwner),
      pzxid: formatLongAt(StatOffset.pzxid),
    };
    if (this.#isJson) return this.#output.writeLine(JSON.stringify(row));
    const statFields = Object.entries(row).slice(4);
    this.#output.writeLine(
      [
        displayPath,
        formatData(row["data"]),
        ...statFields.map(([name, value]) => `${name} ${String(value)}`),
      ].join(" "),
    );
  }

  setDigest(zxid: bigint, version: number, digest: bigint | null): void {
    const value = digest === null ? null : formatHex(digest);
    const storedDigest = { zxid: formatHex(zxid), version, value };
    this.#digestSuffix = `, stored digest ${JSON.stringify(storedDigest)}`;
    this.#summary["digest"] = { ...storedDigest, treeDigest: value };
  }

  setLastProcessedZxid(zxid: bigint): void {
    this.#summary["lastProcessedZxid"] = formatHex(zxid);
  }

  finishSnapshot(): void {
    // The caller prints the summary, because only the caller knows the file name.
  }

  printSummary(name: string): void {
    const { lastProcessedZxid } = this.#summary;
    const computedDigest = formatHex(this.#digestSum.toBigInt());
    const counts = { sessions: this.#sessionCount, nodes: this.#nodeCount, dataBytes: this.#dataBytes };
    const row: JsonRow = { kind: "summary", file: name, ...counts, ...this.#summary, computedDigest };
    const lastZxidSuffix =
      lastProcessedZxid === undefined ? "" : `, last processed zxid ${String(lastProcessedZxid)}`;
    this.#print(
      row,
      `${counts.sessions} sessions, ${counts.nodes} nodes, ${counts.dataBytes} bytes of data, ` +
        `tree digest ${computedDigest}${this.#digestSuffix}${lastZxidSuffix}`,
    );
  }
}
