#!/usr/bin/env node
import "./endOnOldNode.ts";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { builtFile, runBuiltProgram } from "./builtProgram.ts";

/*
 * The `dist/bin/zabra.js` entry point. Runs one of two bundles in the same directory: `program.js` (built
 * from src/main.ts) or `tools.js` (built from src/cli/toolMain.ts).
 */

const name = builtFile();
const program = join(import.meta.dirname, `${name}.js`);

function keptCode(): Buffer | undefined {
  try {
    return readFileSync(join(import.meta.dirname, `${name}.cache`));
  } catch {
    return undefined;
  }
}

runBuiltProgram(readFileSync(program), keptCode(), {
  filename: program,
  from: program,
  url: pathToFileURL(program).href,
});
