import { writeSync } from "node:fs";
import { nodeFault } from "./nodeVersion.ts";

// Imported first. Ends the program on an older Node with one sentence instead of a stack trace.

if (nodeFault !== null) {
  writeSync(2, `${nodeFault}\n`);
  process.exit(1);
}
