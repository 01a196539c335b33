import { createBody, int, text } from "../../../test/support/rawClient.ts";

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
 * `lost` represents any result that leaves it unknown whether the request has taken effect or will take
 * effect later.
 */
export const Code = { ok: 0, lost: -4, noNode: -101, badVersion: -103, nodeExists: -110 } as const;

export const Mode = { persistent: 0, ephemeral: 1, sequential: 2, ephemeralSequential: 3 } as const;

const statBytes = 68;
const multiHeaderBytes = 9;

export interface Request {
  readonly type: number;
  readonly body: Buffer;
  /** The watch that the request sets if it succeeds. */
  readonly watch?: { readonly kind: "data" | "children"; readonly path: string };
}

export function create(path: string, data = "", mode: number = Mode.persistent): Request {
  return { type: Op.create, body: createBody(path, Buffer.from(data), mode) };
}

export function remove(path: string): Request {
  return { type: Op.delete, body: Buffer.concat([text(path), int(-1)]) };
}

export function setData(path: string, data: string, version = -1): Request {
  return { type: Op.setData, body: Buffer.concat([text(path), text(data), int(version)]) };
}

export function getData(path: string, watches = false): Request {
  const body = Buffer.concat([text(path), Buffer.of(watches ? 1 : 0)]);
  return { type: Op.getData, body, ...(watches ? { watch: { kind: "data", path } } : {}) };
}

export function getChildren(path: string, watches = false): Request {
  const body = Buffer.concat([text(path), Buffer.of(watches ? 1 : 0)]);
  return { type: Op.getChildren2, body, ...(watches ? { watch: { kind: "children", path } } : {}) };
}

export function sync(path: string): Request {
  return { type: Op.sync, body: text(path) };
}

export function multi(type: typeof Op.multi | typeof Op.multiRead, parts: readonly Request[]): Request {
  const bodies = parts.flatMap((part) => [int(part.type), Buffer.of(0), int(-1), part.body]);
  return { type, body: Buffer.concat([...bodies, int(-1), Buffer.of(1), int(-1)]) };
}

export function textAt(body: Buffer, at = 0): string {
  return body.toString("utf8", at + 4, at + 4 + Math.max(0, body.readInt32BE(at)));
}

/** Returns the versions from the Stat at the end of a reply. */
export function versionsOf(body: Buffer): { version: number; cversion: number } {
  const at = body.length - statBytes;
  return { version: body.readInt32BE(at + 32), cversion: body.readInt32BE(at + 36) };
}

export function childrenOf(body: Buffer): string[] {
  const names: string[] = [];
  for (let at = 4; names.length < body.readInt32BE(0); at += 4 + body.readInt32BE(at))
    names.push(textAt(body, at));
  return names;
}

/** Returns whether a multi failed, in which case the server replaces every result with an error. */
export function isRefusedMulti(body: Buffer): boolean {
  return body.readInt32BE(0) === -1;
}

/** Parses the results of a multiRead of getData requests. Throws if any result is an error. */
export function readsOf(body: Buffer): { data: string; version: number }[] {
  const reads = [];
  for (let at = 0; body[at + 4] === 0;) {
    if (body.readInt32BE(at) !== Op.getData) throw new Error("a read in a multiRead has failed");
    const start = at + multiHeaderBytes;
    at = start + 4 + body.readInt32BE(start) + statBytes;
    reads.push({ data: textAt(body, start), version: versionsOf(body.subarray(start, at)).version });
  }
  return reads;
}

/** Returns the sequence number that the server appended to the name of a sequential znode. */
export function sequenceOf(name: string): number {
  return Number(name.slice(-10));
}
