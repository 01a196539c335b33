import { createRequire } from "node:module";
import { Script } from "node:vm";
import v8 from "node:v8";
import zlib from "node:zlib";
import { toolCall } from "../toolNames.ts";

/** Length of the checksum that follows the compiled code in `program.cache`. */
const checksumBytes = 4;

/** The program as bundled by scripts/bundle.mjs: a single function that can be compiled ahead of time. */
type BuiltProgram = (require: NodeJS.Require, url: string) => void;

export interface ProgramPlace {
  /** Name of the program in stack traces. */
  readonly filename: string;
  /** Path or URL of the file relative to which the program resolves modules. */
  readonly from: string;
  /** Value of `import.meta.url` in the program. */
  readonly url: string;
}

/**
 * Runs a bundled program. `kept` is the V8 code cache created at build time (scripts/codeCache.mjs), which
 * reduces startup time by a quarter. V8 recompiles the program if `kept` is undefined or was created for a
 * different program or Node version.
 */
export function runBuiltProgram(source: Buffer, kept: Buffer | undefined, place: ProgramPlace): void {
  const options = { filename: place.filename, cachedData: fittingCode(source, kept) };
  const program = new Script(source.toString("latin1"), options).runInThisContext() as BuiltProgram;
  program(createRequire(place.from), place.url);
}

function fittingCode(source: Buffer, kept: Buffer | undefined): Buffer | undefined {
  if (kept === undefined || kept.length < checksumBytes) return undefined;
  const end = kept.length - checksumBytes;
  return kept.readUInt32BE(end) === programChecksum(source) ? kept.subarray(0, end) : undefined;
}

type Crc32 = (bytes: Uint8Array, seed?: number) => number;

/**
 * Returns a checksum of the program and the running Node version. A code cache is valid only if both match.
 * V8 itself checks only the source length and its own version, and a cache from a different patch release of
 * Node 20 crashes the process. Returns null if Node has no CRC-32 (before 20.15).
 */
export function programChecksum(source: Uint8Array): number | null {
  const { crc32 } = zlib as { readonly crc32?: Crc32 };
  if (crc32 === undefined) return null;
  const runtime = [process.version, process.platform, process.arch, v8.cachedDataVersionTag()].join(" ");
  return crc32(source, crc32(Buffer.from(runtime)));
}

/** Returns the name of the bundle that handles this command line, without the file extension. */
export function builtFile(): "program" | "tools" {
  return toolCall(process.argv.slice(2)) === null ? "program" : "tools";
}
