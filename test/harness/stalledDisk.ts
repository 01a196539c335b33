// Preload this module with `--import` to simulate a hung disk. Once the file named by STALL_FILE exists,
// no sync completes, and the first stalled sync prints "stalled" to stderr.
import fs from "node:fs";
import { BuiltinStubs } from "./builtinStubs.ts";
import { stubSyncs } from "./syncStub.ts";

const stallFile = process.env["STALL_FILE"] ?? "";
let hasReportedStall = false;

stubSyncs(new BuiltinStubs(), (sync) => {
  if (!fs.existsSync(stallFile)) return sync();
  if (!hasReportedStall) fs.writeSync(2, "stalled\n");
  hasReportedStall = true;
});
