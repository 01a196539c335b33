import { writeSync } from "node:fs";
import { nodeFault } from "./nodeVersion.ts";

// Imported first. On an unsupported Node version, exits with a one-line message instead of a stack trace.

if (nodeFault !== null) {
  writeSync(2, `${nodeFault}\n`);
  process.exit(1);
}
