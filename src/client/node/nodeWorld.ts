import { randomBytes } from "node:crypto";
import type { Duplex } from "node:stream";
import { nodeHashFunctions } from "../../node/nodeHashFunctions.ts";
import { clearTimeout, setTimeout, steadyMs } from "../../node/realTime.ts";
import type { ClientWorld, Link, LinkEvents } from "../clientWorld.ts";

/** The Node platform services for the client library, independent of the transport. */
export const nodeWorld: Omit<ClientWorld, "open"> = {
  after(ms, run) {
    const timer = setTimeout(run, ms);
    return () => clearTimeout(timer);
  },
  nowMs: steadyMs,
  randomBytes,
  digests: nodeHashFunctions,
  resolveSrv: async (name, timeoutMs) => (await import("./resolveSrv.ts")).resolveSrv(name, timeoutMs),
  logInByKerberos: async (form, exchange) => (await import("./gssapiLogin.ts")).gssapiLogin(form, exchange),
};

/** Returns a link over a stream. `explain` converts a stream error into the close reason. */
export function linkOver(stream: Duplex, events: LinkEvents, explain: (error: Error) => Error): Link {
  let reason = new Error("the server has closed the connection");
  let isDropped = false;
  stream.on("data", (chunk: Uint8Array) => {
    if (!isDropped) events.onBytes(chunk);
  });
  stream.on("error", (error) => (reason = explain(error)));
  stream.on("close", () => {
    if (!isDropped) events.onClosed(reason);
  });
  return {
    send: (bytes) => void stream.write(bytes),
    drop() {
      isDropped = true;
      stream.destroy();
    },
  };
}
