// Preload this module with `--import` to simulate a hung disk. Once the file named by STALL_FILE exists,
// fdatasync never completes, and the first stalled call prints "stalled" to stderr.
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";

const { fdatasync } = fs;
const stallFile = process.env["STALL_FILE"] ?? "";
let hasReportedStall = false;

fs.fdatasync = Object.assign((fd: number, done: fs.NoParamCallback): void => {
  if (!fs.existsSync(stallFile)) return fdatasync(fd, done);
  if (!hasReportedStall) fs.writeSync(2, "stalled\n");
  hasReportedStall = true;
}, fdatasync);
syncBuiltinESMExports();
