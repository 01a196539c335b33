import { randomBytes } from "node:crypto";
import type { Duplex } from "node:stream";
import { nodeHashFunctions } from "../../node/hashFunctions.ts";
import { clearTimeout, monotonicMs, setTimeout } from "../../node/realTime.ts";
import type { ClientPlatform, Link, LinkListener } from "../platform.ts";
import { setLinkErrorCode } from "../session/connectErrors.ts";

/** The Node platform services for the client library, independent of the transport. */
export const nodePlatform: Omit<ClientPlatform, "open"> = {
  setTimer(ms, callback) {
    const timer = setTimeout(callback, ms);
    return () => clearTimeout(timer);
  },
  nowMs: monotonicMs,
  randomBytes,
  digests: nodeHashFunctions,
  resolveSrv: async (name, timeoutMs) => (await import("./resolveSrv.ts")).resolveSrv(name, timeoutMs),
  kerberosLogin: async (options, exchange) =>
    (await import("./kerberos.ts")).authenticateGssapi(options, exchange),
};

/** Wraps a duplex stream in a `Link`. `mapError` converts a stream error into the close reason. */
export function createStreamLink(
  stream: Duplex,
  listener: LinkListener,
  mapError: (error: Error) => Error,
): Link {
  let reason = setLinkErrorCode("CLOSED_BY_SERVER", new Error("the server closed the connection"));
  let isDestroyed = false;
  stream.on("data", (chunk: Uint8Array) => {
    if (!isDestroyed) listener.onBytes(chunk);
  });
  stream.on("error", (error) => (reason = mapError(error)));
  stream.on("close", () => {
    if (!isDestroyed) listener.onClose(reason);
  });
  return {
    send: (bytes) => void stream.write(bytes),
    destroy() {
      isDestroyed = true;
      stream.destroy();
    },
  };
}
