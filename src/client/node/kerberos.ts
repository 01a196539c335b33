import { createHash } from "node:crypto";
import { accessSync, constants } from "node:fs";
import { GssapiClient, type GssResult } from "../../core/auth/sasl/gssapi.ts";
import { describeMissingDependency, GssExchange } from "../../node/gss/authenticator.ts";
import { explainKerberosError, isKdcUnreachable, isTicketExpired } from "../../node/gss/errorHints.ts";
import type { GssIdentity, GssTarget } from "../../node/gss/library.ts";
import { GssWorker } from "../../node/gss/worker.ts";
import { clearTimeout, setTimeout } from "../../node/realTime.ts";
import { getErrorCode } from "../../util/errorInspection.ts";
import { AuthFailedError } from "../errors.ts";
import type { KerberosOptions, SaslExchange } from "../platform.ts";

/** The GSSAPI worker thread, shared by all sessions. It does not keep the process alive while idle. */
const gssWorker = new GssWorker({});
let lastExchangeId = 0;

/**
 * Authenticates with SASL GSSAPI (RFC 4752). Rejects with an `AuthFailedError` on failure. If no KDC
 * responds, rejects with a plain `Error` instead, because a retry may succeed.
 */
export async function authenticateGssapi(options: KerberosOptions, exchange: SaslExchange): Promise<void> {
  const identity = createIdentity(options);
  const createError = (reason: string, isKdcDown = isKdcUnreachable(reason)): Error => {
    const message = `Kerberos authentication to ${exchange.host} failed: ${reason}`;
    if (!isKdcDown) return new AuthFailedError("", message);
    exchange.onKdcDown?.(message);
    return new Error(message);
  };
  const withTimeout = <T>(promise: Promise<T>): Promise<T> =>
    new Promise((resolve, reject) => {
      const timeoutMessage = `Cannot contact any KDC within ${Math.round(exchange.timeoutMs)} ms`;
      const onTimeout = (): void =>
        reject(createError(explainKerberosError(timeoutMessage, identity).join("; "), true));
      const timer = setTimeout(onTimeout, exchange.timeoutMs);
      promise.then(resolve, reject).finally(() => clearTimeout(timer));
    });
  const principal = await withTimeout(acquireCredentials(identity, createError));
  const gssExchange = new GssExchange(
    gssWorker,
    ++lastExchangeId,
    identity,
    getTarget(options, exchange.host),
  );
  const client = new GssapiClient(principal);
  try {
    for (let action = client.handleToken(new Uint8Array(0)); ;) {
      if (action.kind === "failure") throw createError(action.reason);
      if (action.kind === "call") {
        const { step } = action;
        action = client.handleResult(
          await withTimeout(new Promise<GssResult>((resolve) => gssExchange.step(step, resolve))),
        );
        continue;
      }
      const token = await exchange.send(action.token ?? new Uint8Array(0)).catch((error: unknown) => {
        if (!(error instanceof AuthFailedError)) throw error;
        // The server's key may have changed, so make the next session request new tickets.
        if (identity.keyTab !== null) gssWorker.enqueue({ call: "forget", identity }, () => undefined);
        throw createError(`the server rejected ${principal}; see the server log for the reason`);
      });
      if (action.user !== null) return;
      if (token === null)
        throw createError("the server does not support SASL authentication; remove the kerberos option");
      action = client.handleToken(token);
    }
  } finally {
    gssExchange.end();
  }
}

function createIdentity({ principal, keyTab, ticketCache }: KerberosOptions): GssIdentity {
  const baseIdentity = { use: "initiate", principal: principal ?? null, isClient: true } as const;
  if (keyTab === undefined) return { ...baseIdentity, keyTab: null, ticketCache: ticketCache ?? null };
  // Sessions with the same keytab and principal share an in-memory ticket cache, separate from the user's
  // cache.
  const cacheName = createHash("sha256").update(`${principal}\0${keyTab}`).digest("hex");
  return { ...baseIdentity, keyTab, ticketCache: `MEMORY:${cacheName}` };
}

function getTarget({ service = "zookeeper", serverPrincipal }: KerberosOptions, host: string): GssTarget {
  return serverPrincipal?.replaceAll("_HOST", () => host.toLowerCase()) ?? { service, host };
}

/** Acquires Kerberos credentials and resolves with the full principal name. */
async function acquireCredentials(
  identity: GssIdentity,
  createError: (reason: string) => Error,
): Promise<string> {
  const { keyTab } = identity;
  try {
    // Check that the keytab is readable, because the Kerberos library would only report missing tickets.
    if (keyTab !== null) accessSync(keyTab.replace(/^FILE:/, ""), constants.R_OK);
  } catch (error) {
    throw createError(
      `cannot read keytab ${keyTab} (${getErrorCode(error)}); check its path and permissions`,
    );
  }
  let result = await gssWorker.call({ call: "acquire", identity });
  if (!result.ok && keyTab !== null && isTicketExpired(result.reason)) {
    // Discard expired tickets first. Otherwise, the Kerberos library hides why it cannot get new tickets and
    // waits 30 s before retrying.
    await gssWorker.call({ call: "forget", identity });
    result = await gssWorker.call({ call: "acquire", identity });
  }
  if (result.ok) return result.reply.name ?? "";
  const { missing, reason } = result;
  throw createError(
    (missing === undefined
      ? explainKerberosError(reason, identity)
      : describeMissingDependency(missing, reason)
    ).join("; "),
  );
}
