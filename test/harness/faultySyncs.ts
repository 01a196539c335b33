// Preload this module with `--import` to inject disk faults. While FAULT_DIR has a file named `failing`,
// every sync fails with EIO, and with `untruncatable` so does ftruncate. A file named `stall` makes the next
// fsyncSync block for the number of milliseconds in that file. A file named `mountinfo` replaces the mount
// table.
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { join } from "node:path";
import { BuiltinStubs } from "./builtinStubs.ts";
import { stubSyncs } from "./syncStub.ts";

const { fsyncSync, ftruncate, readFileSync } = fs;
const getPath = (name: string): string => join(process.env["FAULT_DIR"] ?? "", name);

function fail(done: (error: Error) => void): void {
  setImmediate(done, Object.assign(new Error("EIO: i/o error"), { code: "EIO" }));
}

stubSyncs(new BuiltinStubs(), (sync, failSync) =>
  fs.existsSync(getPath("failing")) ? fail(failSync) : sync(),
);
Object.assign(fs, {
  ftruncate: (fd: number, length: number, done: fs.NoParamCallback) =>
    fs.existsSync(getPath("untruncatable")) ? fail(done) : ftruncate(fd, length, done),
  readFileSync(path: fs.PathOrFileDescriptor, encoding?: BufferEncoding) {
    const isReplaced = path === "/proc/self/mountinfo" && fs.existsSync(getPath("mountinfo"));
    return readFileSync(isReplaced ? getPath("mountinfo") : path, encoding);
  },
  fsyncSync(fd: number) {
    if (fs.existsSync(getPath("stall"))) {
      const stallMs = Number(fs.readFileSync(getPath("stall"), "utf8"));
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, stallMs);
      fs.rmSync(getPath("stall"));
    }
    fsyncSync(fd);
  },
});
syncBuiltinESMExports();
