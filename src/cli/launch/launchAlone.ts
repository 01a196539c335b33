import { pathToFileURL } from "node:url";
import { getRawAsset } from "node:sea";
import { builtFile, runBuiltProgram } from "./builtProgram.ts";

/*
 * Entry point of the single executable built by scripts/binary.mjs. Like launch.ts, runs one of the two
 * bundles, which are embedded in the executable.
 */

const name = builtFile();

/** Returns an embedded file without copying it. The buffer must not be written to. */
function asset(name: string): Buffer {
  const content = getRawAsset(name);
  return typeof content === "string" ? Buffer.from(content) : Buffer.from(content);
}

function keptCode(): Buffer | undefined {
  try {
    return asset(`${name}.cache`);
  } catch {
    // The executable was built on another platform, so it has no compatible code cache.
    return undefined;
  }
}

// Node sets this to the command as typed. Using the full path tells other code that there is no script, and
// how to relaunch this program.
process.argv[1] = process.execPath;
runBuiltProgram(asset(`${name}.js`), keptCode(), {
  filename: `${name}.js`,
  from: process.execPath,
  url: pathToFileURL(process.execPath).href,
});
