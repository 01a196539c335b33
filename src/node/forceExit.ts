import { createRequire } from "node:module";

interface Koffi {
  load(library: null): { func(definition: string): (code: number) => void };
}

/** Returns the path of koffi, an optional dependency, or null if it is not installed. */
export function resolveKoffiPath(): string | null {
  try {
    return createRequire(import.meta.url).resolve("koffi");
  } catch {
    return null;
  }
}

/**
 * An `exit` listener that ends the process without waiting for its threads. Node would wait for a thread that
 * is blocked in a system library, such as the DNS resolver. Does nothing unless koffi works, on Linux.
 */
export function forceExit(exitCode: number): void {
  const koffiPath = resolveKoffiPath();
  if (koffiPath === null || process.platform !== "linux") return;
  try {
    const koffi: Koffi = createRequire(import.meta.url)(koffiPath);
    koffi.load(null).func("void _exit(int status)")(exitCode);
  } catch {
    // The process still exits once its threads have finished.
  }
}

let hasBlockedThread = false;

/** Tells `exitProcess` that an operation on the thread pool was abandoned, and may never complete. */
export function markThreadBlocked(): void {
  hasBlockedThread = true;
}

/**
 * Exits without waiting for abandoned operations or DNS lookups. Lookups cannot be canceled, and take 10 s or
 * more during an outage.
 */
export function exitProcess(exitCode: number): never {
  if (
    hasBlockedThread ||
    process.getActiveResourcesInfo().some((name) => /^Get(Addr|Name)InfoReqWrap$/.test(name))
  )
    process.on("exit", forceExit);
  process.exit(exitCode);
}
