import { createHash } from "node:crypto";
import { accessSync, constants } from "node:fs";
import { GssapiClient } from "../../core/auth/sasl/gssapiClient.ts";
import type { GssResult } from "../../core/auth/sasl/gssStep.ts";
import { errorCode } from "../../core/thrown.ts";
import type { GssIdentity, GssTarget } from "../../node/gss/gssLibrary.ts";
import { GssLogin, installWords } from "../../node/gss/gssLogins.ts";
import { GssThread } from "../../node/gss/gssThread.ts";
import { hasExpired, isKdcAway, kerberosAdvice } from "../../node/gss/kerberosAdvice.ts";
import { clearTimeout, setTimeout } from "../../node/realTime.ts";
import type { KerberosForm, SaslExchange } from "../clientWorld.ts";
import { AuthFailedError } from "../zooKeeperErrors.ts";

/** Shared by all sessions in the process. An idle thread does not keep the process alive. */
const thread = new GssThread({});
let lastNumber = 0;

/**
 * Authenticates with SASL GSSAPI (RFC 4752). Rejects with an `AuthFailedError` that describes the cause, or
 * with a different error if no KDC responds, because that failure may be transient.
 */
export async function gssapiLogin(form: KerberosForm, exchange: SaslExchange): Promise<void> {
  const identity = identityOf(form);
  const fail = (reason: string): Error => {
    const message = `cannot log in by Kerberos at ${exchange.host}: ${reason}`;
    if (!isKdcAway(reason)) return new AuthFailedError("", message);
    exchange.onKdcAway?.(message);
    return new Error(message);
  };
  const inTime = <T>(call: Promise<T>): Promise<T> =>
    new Promise((resolve, reject) => {
      const silence = `Cannot contact any KDC within ${Math.round(exchange.patienceMs)} ms`;
      const late = (): void => reject(fail(kerberosAdvice(silence, identity).join("; ")));
      const timer = setTimeout(late, exchange.patienceMs);
      call.then(resolve, reject).finally(() => clearTimeout(timer));
    });
  const principal = await inTime(principalOf(identity, fail));
  const login = new GssLogin(thread, ++lastNumber, identity, targetOf(form, exchange.host));
  const client = new GssapiClient(principal);
  try {
    for (let move = client.take(new Uint8Array(0)); ;) {
      if (move.kind === "failure") throw fail(move.reason);
      if (move.kind === "call") {
        const { step } = move;
        move = client.done(await inTime(new Promise<GssResult>((done) => login.step(step, done))));
        continue;
      }
      const token = await exchange.send(move.token ?? new Uint8Array(0)).catch((error: unknown) => {
        if (!(error instanceof AuthFailedError)) throw error;
        // The server's key may have changed, so make the next session request new tickets.
        if (identity.keyTab !== null) thread.run({ call: "forget", identity }, () => undefined);
        throw fail(`the server refuses ${principal}; its log says why`);
      });
      if (move.user !== null) return;
      if (token === null) throw fail("the server does not log in clients by SASL; leave out Kerberos");
      move = client.take(token);
    }
  } finally {
    login.end();
  }
}

function identityOf({ principal, keyTab, ticketCache }: KerberosForm): GssIdentity {
  const own = { use: "initiate", principal: principal ?? null, isClient: true } as const;
  if (keyTab === undefined) return { ...own, keyTab: null, ticketCache: ticketCache ?? null };
  // Sessions with the same keytab and principal share an in-memory ticket cache, separate from the user's
  // cache.
  const name = createHash("sha256").update(`${principal}\0${keyTab}`).digest("hex");
  return { ...own, keyTab, ticketCache: `MEMORY:${name}` };
}

function targetOf({ service = "zookeeper", serverPrincipal }: KerberosForm, host: string): GssTarget {
  return serverPrincipal?.replaceAll("_HOST", () => host.toLowerCase()) ?? { service, host };
}

/** Finds or obtains tickets and resolves with the full name of their principal. */
async function principalOf(identity: GssIdentity, fail: (reason: string) => Error): Promise<string> {
  const { keyTab } = identity;
  try {
    // Check the keytab first, because the Kerberos library would only report that it has no tickets.
    if (keyTab !== null) accessSync(keyTab.replace(/^FILE:/, ""), constants.R_OK);
  } catch (error) {
    throw fail(
      `the key tab ${keyTab} cannot be read (${errorCode(error)}); correct its path or its permissions`,
    );
  }
  let outcome = await thread.ask({ call: "acquire", identity });
  if (!outcome.ok && keyTab !== null && hasExpired(outcome.reason)) {
    // While it holds expired tickets, the library hides why it cannot get new ones and waits 30 s before
    // retrying.
    await thread.ask({ call: "forget", identity });
    outcome = await thread.ask({ call: "acquire", identity });
  }
  if (outcome.ok) return outcome.reply.name ?? "";
  const { missing, reason } = outcome;
  throw fail(
    (missing === undefined ? kerberosAdvice(reason, identity) : installWords(missing, reason)).join("; "),
  );
}
