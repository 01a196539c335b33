import { JuteError } from "../jute/juteError.ts";
import type { JuteReader } from "../jute/reader.ts";
import { buffer, codec, int, long, record, ustring, vector, type Infer } from "../jute/schema.ts";
import type { JuteWriter } from "../jute/writer.ts";
import { ACL } from "./client.ts";

/**
 * Records for the parts of a snapshot file, numbered in file order (spec/disk.md#snapshot-format). Parts 2 to
 * 5 also form the body that a leader sends after SNAP. Use the individual records to read a snapshot
 * incrementally, and `SnapshotBody` when all the bytes are in memory.
 */

/**
 * Snapshot part 1, and also the header of every transaction log. ZooKeeper writes a `dbid` of 0 in logs and
 * -1 in snapshots, and never checks it. In a log that starts an epoch, Zabra stores the previous zxid in this
 * field to detect missing transactions.
 */
export const FileHeader = record("FileHeader", { magic: int, version: int, dbid: long });
export type FileHeader = Infer<typeof FileHeader>;

/** Values of FileHeader.magic: "ZKSN" and "ZKLG". */
export const FileMagic = { snapshot: 0x5a4b534e, log: 0x5a4b4c47 } as const;

/** Value of FileHeader.version in logs and snapshots. */
export const fileVersion = 2;

/** Snapshot part 2: a global session. `timeout` is in milliseconds. */
export const SnapshotSession = record("SnapshotSession", { sessionId: long, timeout: int });
export type SnapshotSession = Infer<typeof SnapshotSession>;

/**
 * Snapshot part 3: an ACL and the ID by which znodes refer to it. Each server numbers its ACLs independently.
 */
export const AclEntry = record("AclEntry", { id: long, acl: vector(ACL) });
export type AclEntry = Infer<typeof AclEntry>;

/**
 * The persisted part of a znode's stat (60 bytes). Unlike in `Stat`, `cversion` counts only child creations.
 */
export const StatPersisted = record("StatPersisted", {
  czxid: long,
  mzxid: long,
  ctime: long,
  mtime: long,
  version: int,
  cversion: int,
  aversion: int,
  ephemeralOwner: long,
  pzxid: long,
});
export type StatPersisted = Infer<typeof StatPersisted>;

/**
 * A `SnapshotNode` without its path. `acl` is an AclEntry.id, or -1 for world:anyone with all permissions.
 */
export const DataNode = record("DataNode", { data: buffer, acl: long, stat: StatPersisted });
export type DataNode = Infer<typeof DataNode>;

/** Snapshot part 4: a znode. The root has the path "", and a parent always precedes its children. */
export const SnapshotNode = record("SnapshotNode", {
  path: ustring,
  data: buffer,
  acl: long,
  stat: StatPersisted,
});
export type SnapshotNode = Infer<typeof SnapshotNode>;

/** Snapshot part 5: the end marker of the znode list, written in place of the next path. */
export const nodesEndPath = "/";

/**
 * Snapshot part 6: the unsigned Adler-32 of all preceding bytes, followed by "/". Parts 7 and 8 also end with
 * a seal.
 */
export const Seal = record("Seal", { adler: long, path: ustring });
export type Seal = Infer<typeof Seal>;

/** Snapshot part 7: the tree digest at `zxid`, as a signed 64-bit value (digest version 2). */
export const SnapshotDigest = record("SnapshotDigest", { zxid: long, version: int, digest: long });
export type SnapshotDigest = Infer<typeof SnapshotDigest>;

/** The format of `SnapshotDigest` before digest version 2, with the digest as a hexadecimal string. */
export const SnapshotDigestV1 = record("SnapshotDigestV1", { zxid: long, version: int, digest: ustring });
export type SnapshotDigestV1 = Infer<typeof SnapshotDigestV1>;

/**
 * Snapshot part 8: `lastProcessedZxid` when the snapshot completed. On startup, the server uses the zxid in
 * the file name instead.
 */
export const SnapshotZxid = record("SnapshotZxid", { zxid: long });
export type SnapshotZxid = Infer<typeof SnapshotZxid>;

/** The signature that a leader sends after the snapshot body in a SNAP sync. */
export const snapSignature = "BenWasHere";

/** The sessions, ACLs and znodes of a snapshot, exactly as stored. Only their encoding is validated. */
export interface SnapshotBody {
  sessions: SnapshotSession[];
  acls: AclEntry[];
  nodes: SnapshotNode[];
}

/** Codec for the body of SNAP and of a snapshot file. Each node's data is a view of the input bytes. */
export const SnapshotBody = codec<SnapshotBody>("SnapshotBody", 12, readBody, writeBody);

const sessionVector = vector(SnapshotSession);
const aclVector = vector(AclEntry);

function readBody(reader: JuteReader): SnapshotBody {
  const readSection = <T>(name: string, read: () => T): T => {
    try {
      return read();
    } catch (error) {
      throw error instanceof JuteError ? error.within(name) : error;
    }
  };
  return {
    // ZooKeeper loops while the count is positive, so it treats a null list as empty.
    sessions: readSection("sessions", () => sessionVector.read(reader)) ?? [],
    acls: readSection("acls", () => aclVector.read(reader)) ?? [],
    nodes: readSection("nodes", () => readNodes(reader)),
  };
}

function readNodes(reader: JuteReader): SnapshotNode[] {
  const nodes: SnapshotNode[] = [];
  for (;;) {
    const path = reader.readString();
    if (path === nodesEndPath) return nodes;
    nodes.push({ path, ...DataNode.read(reader) });
  }
}

function writeBody(writer: JuteWriter, body: SnapshotBody): void {
  sessionVector.write(writer, body.sessions);
  aclVector.write(writer, body.acls);
  for (const node of body.nodes) SnapshotNode.write(writer, node);
  writer.writeString(nodesEndPath);
}
