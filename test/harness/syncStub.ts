import fs from "node:fs";
import type { BuiltinStubs } from "./builtinStubs.ts";

/** Performs the real sync, and then calls the callback of the intercepted call. */
type StartSync = () => void;

export function hasSyncFlag(fd: number): boolean {
  if (process.platform !== "linux") return false;
  const flags = /^flags:\s*(\d+)/m.exec(readFileSync(`/proc/self/fdinfo/${fd}`, "utf8"))?.[1] ?? "0";
  return (Number.parseInt(flags, 8) & fs.constants.O_DSYNC) !== 0;
}

const { readFileSync } = fs;

/**
 * Intercepts both ways to sync a log: `fdatasync`, and a `write` to a descriptor with O_DSYNC. `stub` calls
 * either `sync` or `fail`, or neither to simulate a hung disk. The data of a failed write is in the file.
 */
export function stubSyncs(
  stubs: BuiltinStubs,
  stub: (sync: StartSync, fail: (error: Error) => void) => void,
): void {
  stubs.wrap(fs, "fdatasync", (original, args) =>
    stub(() => void original(...args), args[1] as fs.NoParamCallback),
  );
  stubs.wrap(fs, "write", (original, args) => {
    if (!hasSyncFlag(Number(args[0]))) return original(...args);
    const fail = (error: Error): void =>
      void original(...args.slice(0, -1), () => (args.at(-1) as fs.NoParamCallback)(error));
    return stub(() => void original(...args), fail);
  });
}
