import { encodeCreateBody, encodeInt, encodeString } from "../../../../test/harness/rawClient.ts";

/* Hand-encoded requests for the workloads. They share no code with the server. */

export const Op = {
  create: 1,
  delete: 2,
  getData: 4,
  setData: 5,
  sync: 9,
  ping: 11,
  getChildren2: 12,
  check: 13,
  multi: 14,
  multiRead: 22,
  setWatches: 101,
  closeSession: -11,
} as const;

/**
 * Result codes. `lost` means that the outcome is unknown: the request may have been applied already, or may
 * be applied later.
 */
export const Code = { ok: 0, lost: -4, noNode: -101, badVersion: -103, nodeExists: -110 } as const;

export const Mode = { persistent: 0, ephemeral: 1, sequential: 2, ephemeralSequential: 3 } as const;

const statSizeBytes = 68;
const multiHeaderBytes = 9;

export interface Request {
  readonly type: number;
  readonly body: Buffer;
  /** The watch that the request sets if it succeeds. */
  readonly watch?: { readonly kind: "data" | "children"; readonly path: string };
}

export function create(path: string, data = "", mode: number = Mode.persistent): Request {
  return { type: Op.create, body: encodeCreateBody(path, Buffer.from(data), mode) };
}

export function remove(path: string): Request {
  return { type: Op.delete, body: Buffer.concat([encodeString(path), encodeInt(-1)]) };
}

export function setData(path: string, data: string, version = -1): Request {
  return {
    type: Op.setData,
    body: Buffer.concat([encodeString(path), encodeString(data), encodeInt(version)]),
  };
}

export function getData(path: string, shouldWatch = false): Request {
  const body = Buffer.concat([encodeString(path), Buffer.of(shouldWatch ? 1 : 0)]);
  return { type: Op.getData, body, ...(shouldWatch ? { watch: { kind: "data", path } } : {}) };
}

export function getChildren(path: string, shouldWatch = false): Request {
  const body = Buffer.concat([encodeString(path), Buffer.of(shouldWatch ? 1 : 0)]);
  return { type: Op.getChildren2, body, ...(shouldWatch ? { watch: { kind: "children", path } } : {}) };
}

export function sync(path: string): Request {
  return { type: Op.sync, body: encodeString(path) };
}

export function multi(type: typeof Op.multi | typeof Op.multiRead, ops: readonly Request[]): Request {
  const bodies = ops.flatMap((op) => [encodeInt(op.type), Buffer.of(0), encodeInt(-1), op.body]);
  return { type, body: Buffer.concat([...bodies, encodeInt(-1), Buffer.of(1), encodeInt(-1)]) };
}

export function readString(body: Buffer, offset = 0): string {
  return body.toString("utf8", offset + 4, offset + 4 + Math.max(0, body.readInt32BE(offset)));
}

/** Returns the versions from the Stat at the end of a reply. */
export function parseVersions(body: Buffer): { version: number; cversion: number } {
  const offset = body.length - statSizeBytes;
  return { version: body.readInt32BE(offset + 32), cversion: body.readInt32BE(offset + 36) };
}

export function parseChildren(body: Buffer): string[] {
  const names: string[] = [];
  for (let offset = 4; names.length < body.readInt32BE(0); offset += 4 + body.readInt32BE(offset))
    names.push(readString(body, offset));
  return names;
}

/** Returns whether a multi failed, in which case the server replaces every result with an error. */
export function isFailedMulti(body: Buffer): boolean {
  return body.readInt32BE(0) === -1;
}

/** Parses the results of a multiRead of getData requests. Throws if any result is an error. */
export function parseMultiRead(body: Buffer): { data: string; version: number }[] {
  const reads = [];
  for (let offset = 0; body[offset + 4] === 0;) {
    if (body.readInt32BE(offset) !== Op.getData) throw new Error("a read in a multiRead failed");
    const start = offset + multiHeaderBytes;
    offset = start + 4 + body.readInt32BE(start) + statSizeBytes;
    reads.push({
      data: readString(body, start),
      version: parseVersions(body.subarray(start, offset)).version,
    });
  }
  return reads;
}

/** Returns the sequence number that the server appended to the name of a sequential znode. */
export function parseSequenceNumber(name: string): number {
  return Number(name.slice(-10));
}
