import { fstatSync } from "node:fs";
import { createRequire } from "node:module";
import { resolveKoffiPath } from "../../node/forceExit.ts";
import { setInterval } from "../../node/realTime.ts";

type Poll = (descriptors: Int16Array, count: number, timeoutMs: number) => number;

interface Koffi {
  load(library: null): { func(definition: string): Poll };
}

const pollIntervalMs = 250;
/** POLLERR and POLLHUP, which have the same values on Linux and macOS. */
const closedFlags = 0x8 | 0x10;
const pollOutFlag = 0x4;

/**
 * Calls `listener` soon after the reader of standard output has exited. Node notices that only at the next
 * write, so this function calls poll(2), as `tail -f` does. Does nothing unless koffi works.
 */
export function onOutputClosed(listener: () => void): void {
  const stats = fstatSync(1);
  const poll = stats.isFIFO() || stats.isSocket() ? loadPoll() : null;
  if (poll === null) return;
  // A `struct pollfd` has a 32-bit descriptor, the requested events and the returned events.
  const descriptor = new Int16Array(4);
  new Int32Array(descriptor.buffer)[0] = 1;
  descriptor[2] = pollOutFlag;
  setInterval(() => {
    if (poll(descriptor, 1, 0) > 0 && (descriptor[3] & closedFlags) !== 0) listener();
  }, pollIntervalMs).unref();
}

function loadPoll(): Poll | null {
  const koffiPath = resolveKoffiPath();
  if (koffiPath === null || process.platform === "win32") return null;
  try {
    const koffi: Koffi = createRequire(import.meta.url)(koffiPath);
    return koffi.load(null).func("int poll(void *fds, unsigned long count, int timeout)");
  } catch {
    return null;
  }
}
