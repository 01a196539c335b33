import { Op, requests, type RawRequest } from "../../../../test/harness/rawClient.ts";

/* Requests that track their watches, and reply parsers, for the workloads. */

const statSizeBytes = 68;
const multiHeaderBytes = 9;

export interface Request extends RawRequest {
  /** The watch that the request sets if it succeeds. */
  readonly watch?: { readonly kind: "data" | "children"; readonly path: string };
}

export function getData(path: string, shouldWatch = false): Request {
  return {
    ...requests.getData(path, shouldWatch),
    ...(shouldWatch ? { watch: { kind: "data", path } } : {}),
  };
}

export function getChildren(path: string, shouldWatch = false): Request {
  return {
    ...requests.getChildren2(path, shouldWatch),
    ...(shouldWatch ? { watch: { kind: "children", path } } : {}),
  };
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
