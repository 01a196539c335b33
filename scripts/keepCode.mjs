// Writes what V8 has compiled, in the form that src/shell/launch/builtProgram.ts reads.
import { writeFileSync } from "node:fs";
import { setGcFlag } from "../dist/src/node/nodeInternals.js";
import { programChecksum } from "../dist/src/shell/launch/builtProgram.js";

/** Where there is no checksum nothing could tell whether the code fits. */
export const canKeepCode = programChecksum(Buffer.alloc(0)) !== null;

/** Writes what is compiled of a script. `source` has its bytes. */
export function keepCode(script, source, target) {
  // A running server has changed this flag (youngGeneration.ts). The code has to fit the flags of a start.
  setGcFlag("semi-space-growth-factor", 2);
  const checksum = Buffer.alloc(4);
  checksum.writeUInt32BE(programChecksum(source));
  writeFileSync(target, Buffer.concat([script.createCachedData(), checksum]));
}
