import { createHash, timingSafeEqual } from "node:crypto";
import { ZabraError } from "../../core/zabraError.ts";
import type { IncomingHttpHeaders } from "node:http";
import { isIP } from "node:net";

/** Host header values that local programs use to reach the loopback interface. */
const ownHost = /^(?:localhost|127(?:\.\d{1,3}){3}|\[::1\])(?::\d+)?$/i;

/** Whether an address is reachable only from this machine. */
function isLoopback(host: string): boolean {
  const plain = host.replace(/^\[(.*)\]$/, "$1");
  return plain === "localhost" || plain === "::1" || (isIP(plain) === 4 && plain.startsWith("127."));
}

/** Throws a `ZabraError` if the control API would be reachable from other machines without a token. */
export function checkAddress(host: string, token: string | undefined): void {
  if (token === "") throw new ZabraError("the token is empty", "write one that nobody guesses");
  if (isLoopback(host) || token !== undefined) return;
  throw new ZabraError(`others could break this server at ${host}`, "add a token that calls have to carry");
}

/**
 * Throws a `ZabraError` if a request is not authorized. If a token is configured, every request must include
 * it. Otherwise the control API listens only on the loopback interface, and must reject requests from web
 * pages in a local browser. Those requests either have an Origin header or use another host name that
 * resolves to this machine.
 */
export function checkCaller(headers: IncomingHttpHeaders, token: string | undefined): void {
  if (token !== undefined) {
    if (isEqual(headers.authorization ?? "", `Bearer ${token}`)) return;
    throw new ZabraError("the token is missing or wrong", "send the header Authorization: Bearer <token>", {
      code: "NO_LOGIN",
    });
  }
  const { host = "", origin } = headers;
  if (!ownHost.test(host))
    throw new ZabraError(
      `the Host is ${JSON.stringify(host)}`,
      "call 127.0.0.1, or start with --host and --token",
      { code: "FORBIDDEN" },
    );
  const site = headers["sec-fetch-site"];
  if (origin !== undefined || (site !== undefined && site !== "none"))
    throw new ZabraError("web pages cannot call this", "use curl or a test", { code: "FORBIDDEN" });
}

/** Compares in constant time, so that timing reveals nothing about the token. */
function isEqual(found: string, wanted: string): boolean {
  const hash = (text: string): Buffer => createHash("sha256").update(text).digest();
  return timingSafeEqual(hash(found), hash(wanted));
}
