import "./ignoreDebugSignal.ts";
import { getRawAsset } from "node:sea";
import { pathToFileURL } from "node:url";
import { runBundledProgram, selectBundle } from "./bundleLoader.ts";

/*
 * Entry point of the single executable built by scripts/binary.mjs. Like launch.ts, runs one of the two
 * bundles, which are embedded in the executable.
 */

const bundleName = selectBundle();

/** Returns an embedded file without copying it. The buffer must not be written to. */
function readAsset(name: string): Buffer {
  const content = getRawAsset(name);
  return typeof content === "string" ? Buffer.from(content) : Buffer.from(content);
}

function readCodeCache(): Buffer | undefined {
  try {
    return readAsset(`${bundleName}.cache`);
  } catch {
    // The executable was built on another platform, so it has no compatible code cache.
    return undefined;
  }
}

// Node sets argv[1] to the command as typed. Replace it with `process.execPath`, so that `getRelaunchArgs()`
// knows that there is no script path.
process.argv[1] = process.execPath;
runBundledProgram(readAsset(`${bundleName}.js`), readCodeCache(), {
  filename: `${bundleName}.js`,
  resolveFrom: process.execPath,
  url: pathToFileURL(process.execPath).href,
});
