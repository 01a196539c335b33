import { readFileSync } from "node:fs";
import { gzipSync } from "node:zlib";
import { goldenDiskPath } from "./goldenDisk.ts";

/** An invalid file that a user might mistake for a backup. */
export interface BadBackup {
  readonly what: string;
  readonly bytes: Buffer<ArrayBuffer>;
  /** The error that every command must report when it reads the file. */
  readonly cause: RegExp;
}

/** Returns a snapshot written by ZooKeeper, in each compression format. */
export function goodBackups(): Readonly<Record<"none" | "gz" | "snappy", Buffer<ArrayBuffer>>> {
  const read = (path: string): Buffer<ArrayBuffer> => Buffer.from(readFileSync(goldenDiskPath(path)));
  return {
    none: read("snap_checked/data/version-2/snapshot.59"),
    gz: read("snap_gz/data/version-2/snapshot.59.gz"),
    snappy: read("snap_snappy/data/version-2/snapshot.59.snappy"),
  };
}

/** Returns corrupt backups and files that are not backups at all. */
export function badBackups(): readonly BadBackup[] {
  const { none, gz, snappy } = goodBackups();
  const json = '{\n  "command" : "snapshot",\n  "error" : "not serving"\n}';
  const [ended, followed] = [/ends early|its end is missing|unexpected end/, /more follows/];
  return [
    { what: "an empty file", bytes: Buffer.alloc(0), cause: /it is empty/ },
    { what: "zeros", bytes: Buffer.alloc(100_000), cause: /it has zeros/ },
    {
      what: "a web page",
      bytes: Buffer.from("<html>\n<h1>502"),
      cause: /it is text and no snapshot: <html> <h1>502/,
    },
    { what: "an error as JSON", bytes: Buffer.from(json), cause: /text and no snapshot: .*not serving/ },
    { what: "other bytes", bytes: Buffer.alloc(9000, "\u0001x"), cause: /does not start with ZKSN/ },
    { what: "a log", bytes: Buffer.from("ZKLG\0\0\0\x02".repeat(9)), cause: /it is a transaction log/ },
    { what: "a packed text", bytes: gzipSync("<html>"), cause: /text and no snapshot: <html>/ },
    { what: "a snapshot packed twice", bytes: gzipSync(gz), cause: /compressed twice: unpack it once/ },
    { what: "half a snapshot", bytes: none.subarray(0, none.length / 2), cause: ended },
    { what: "half a gz snapshot", bytes: gz.subarray(0, gz.length / 2), cause: ended },
    { what: "half a snappy snapshot", bytes: snappy.subarray(0, snappy.length / 2), cause: ended },
    { what: "a snapshot and garbage", bytes: Buffer.concat([none, Buffer.from("garbage")]), cause: followed },
    { what: "a gz snapshot and zeros", bytes: Buffer.concat([gz, Buffer.alloc(99)]), cause: followed },
    { what: "two snapshots", bytes: Buffer.concat([none, none]), cause: followed },
    { what: "two gz snapshots", bytes: Buffer.concat([gz, gz]), cause: followed },
    { what: "two snappy snapshots", bytes: Buffer.concat([snappy, snappy]), cause: followed },
  ];
}
