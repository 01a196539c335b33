#!/usr/bin/env node
import "./exitOnOldNode.ts";
import "./ignoreDebugSignal.ts";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { selectBundle, runBundledProgram } from "./bundleLoader.ts";

/*
 * The `dist/bin/zabra.js` entry point. Runs one of two bundles in the same directory: `program.js` (built
 * from src/main.ts) or `tools.js` (built from src/cli/toolMain.ts).
 */

const bundleName = selectBundle();
const bundlePath = join(import.meta.dirname, `${bundleName}.js`);

function readCodeCache(): Buffer | undefined {
  try {
    return readFileSync(join(import.meta.dirname, `${bundleName}.cache`));
  } catch {
    return undefined;
  }
}

runBundledProgram(readFileSync(bundlePath), readCodeCache(), {
  filename: bundlePath,
  resolveFrom: bundlePath,
  url: pathToFileURL(bundlePath).href,
});
