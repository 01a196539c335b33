// All uses of undocumented Node and V8 APIs belong in this file, except for the Buffer methods in
// protocol/jute/strings.ts. These functions do not throw if an API is removed.
// test/unit/node/runtimeInternals.test.ts checks each API against the running Node version.
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";

function readField(target: unknown, name: string): unknown {
  return Reflect.get(Object(target), name);
}

/** Returns the socket that a TLSSocket wraps, or undefined if Node does not expose it. */
export function getWrappedSocket(tlsSocket: object): unknown {
  return readField(tlsSocket, "_parent");
}

/**
 * Replaces the SecureContext of a tls.Server. Returns true on success, or false if this Node version does not
 * support it.
 */
export function replaceSecureContext(tlsServer: object, context: object): boolean {
  return (
    readField(tlsServer, "_sharedCreds") !== undefined && Reflect.set(tlsServer, "_sharedCreds", context)
  );
}

/**
 * Makes a tls.Server emit `secureConnection` for a socket in a handshake, even if the peer's certificate is
 * untrusted. Node would otherwise destroy the socket before the certificate can be read. OpenSSL still sends
 * an alert if the certificate is missing.
 */
export function keepUnauthorizedSocket(tlsSocket: object): void {
  Reflect.set(tlsSocket, "_rejectUnauthorized", false);
}

/** Prevents a stream from coalescing buffered writes. */
export function disableWritev(stream: object): void {
  Reflect.defineProperty(stream, "_writev", { value: null });
}

/** Returns a socket's file descriptor, or null on Windows or if the socket is closed. */
export function getFileDescriptor(socket: object): number | null {
  const fd = readField(readField(socket, "_handle"), "fd");
  return typeof fd === "number" && fd >= 0 ? fd : null;
}

/**
 * Returns how many bytes of a TCP or TLS socket's current write the kernel has not accepted yet, or 0 if that
 * is unknown. Unlike `writableLength`, the number decreases during the write.
 */
export function getWriteQueueBytes(socket: object): number {
  const size = readField(readField(getWrappedSocket(socket) ?? socket, "_handle"), "writeQueueSize");
  return typeof size === "number" ? size : 0;
}

let readBufferSymbols: readonly (symbol | undefined)[] | undefined;

/**
 * Makes a socket read into `buffer` and call `onRead`, like the `onread` option of `net.connect`, which Node
 * does not offer for accepted sockets. Returns false if the runtime does not allow that.
 */
export function setReadBuffer(
  socket: object,
  buffer: Uint8Array,
  onRead: (this: never, length: number, buffer: Uint8Array) => void,
): boolean {
  // Bun and Deno imitate some of Node's internal fields, but not their behavior.
  if ("bun" in process.versions || "deno" in process.versions) return false;
  const handle = readField(socket, "_handle");
  const useUserBuffer = readField(handle, "useUserBuffer");
  if (typeof useUserBuffer !== "function") return false;
  readBufferSymbols ??= ["kBuffer", "kBufferCb"].map((name) =>
    Object.getOwnPropertySymbols(socket).find(({ description }) => description === name),
  );
  const [bufferSymbol, callbackSymbol] = readBufferSymbols;
  if (bufferSymbol === undefined || callbackSymbol === undefined) return false;
  Reflect.set(socket, bufferSymbol, buffer);
  Reflect.set(socket, callbackSymbol, onRead);
  useUserBuffer.call(handle, buffer);
  return true;
}

/**
 * Returns a function that enables or disables blocking mode on a stream's file descriptor, or null if the
 * stream does not support this.
 */
export function getBlockingSetter(stream: object): ((isBlocking: boolean) => void) | null {
  const handle = readField(stream, "_handle");
  const method = readField(handle, "setBlocking");
  return typeof method === "function" ? (isBlocking) => void method.call(handle, isBlocking) : null;
}

/** Returns true if this process has loaded the node:test runner. */
export function isNodeTestLoaded(): boolean {
  const loadedModules = readField(process, "moduleLoadList");
  return Array.isArray(loadedModules) && loadedModules.includes("NativeModule internal/test_runner/harness");
}

/** For use in an async_hooks `init` hook: unrefs the resource if it is a TCP server handle. */
export function unrefServerHandle(type: string, resource: { unref?(): void }): void {
  // Deferred because Node has not finished constructing the handle yet.
  if (type === "TCPSERVERWRAP") void Promise.resolve().then(() => resource.unref?.());
}

/** V8 flags that only tune the garbage collector. */
export const gcFlags = [
  "semi-space-growth-factor",
  "heap-growing-percent",
  "incremental-marking-soft-trigger",
  "incremental-marking-hard-trigger",
] as const;

/** The latest Node major version known to support these flags. V8 prints an error for an unknown flag. */
const maxTestedNodeMajor = 26;

/** Sets a V8 flag at runtime. Does nothing on Node versions newer than `maxTestedNodeMajor`. */
export function setGcFlag(name: (typeof gcFlags)[number], value: number): void {
  if (Number.parseInt(process.versions.node) <= maxTestedNodeMajor) setFlagsFromString(`--${name}=${value}`);
}

let gc: unknown;

/** Runs a garbage collection of the young generation (minor) or the whole heap (major), if V8 allows it. */
export function runGc(type: "minor" | "major"): void {
  if (gc === undefined) {
    setFlagsFromString("--expose-gc");
    gc = runInNewContext("globalThis.gc") ?? null;
  }
  if (typeof gc !== "function") return;
  // For a major collection, pass no argument. Node 20 runs a minor collection if given any argument.
  if (type === "major") gc();
  else gc({ type });
  // Collect again, because V8 frees buffers in the background and counts them as external memory until the
  // next collection.
  gc({ type: "minor" });
}
