// Writes a V8 code cache in the format that src/cli/launch/bundleLoader.ts reads.
import { writeFileSync } from "node:fs";
import { programChecksum } from "../dist/src/cli/launch/bundleLoader.js";
import { setGcFlag } from "../dist/src/node/runtimeInternals.js";

/** Whether this Node version can compute the checksum that ties a code cache to its source. */
export const canWriteCodeCache = programChecksum(Buffer.alloc(0)) !== null;

/** Writes a script's code cache. `source` is the script's raw bytes. */
export function writeCodeCache(script, source, cachePath) {
  // V8 rejects a code cache that was created with different flags than at startup, so reset the flag that the
  // running server changes (see gcTuning.ts).
  setGcFlag("semi-space-growth-factor", 2);
  const checksum = Buffer.alloc(4);
  checksum.writeUInt32BE(programChecksum(source));
  writeFileSync(cachePath, Buffer.concat([script.createCachedData(), checksum]));
}
