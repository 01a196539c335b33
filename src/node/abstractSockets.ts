import { ZabraError } from "../util/zabraError.ts";

/** Before 20.8, Node rejects the names of Linux's abstract sockets, truncates them, or hangs in `connect`. */
export function hasBrokenAbstractSockets(): boolean {
  return process.platform === "linux" && /^20\.[0-7]\./.test(process.versions.node);
}

/** Throws if Node is too old for the lock on a data directory, which uses abstract sockets. */
export function checkCanLockDirectories(): void {
  if (!hasBrokenAbstractSockets()) return;
  throw new ZabraError(
    `Zabra requires Node 20.8 or later to use a data directory, but found Node ${process.versions.node}`,
    "upgrade Node",
    { code: "FAILED" },
  );
}
