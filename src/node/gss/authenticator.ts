import { randomUUID } from "node:crypto";
import type { GssResult, GssStep } from "../../core/auth/sasl/gssapi.ts";
import type { Krb5LoginOptions } from "../../core/auth/sasl/jaasParser.ts";
import { ZabraError, type MessageParts } from "../../util/zabraError.ts";
import { monotonicMs } from "../realTime.ts";
import { explainKerberosError } from "./errorHints.ts";
import type { GssIdentity, GssReply, GssRequest, GssTarget } from "./library.ts";
import { GssWorker, type GssOutcome } from "./worker.ts";

const installHints = {
  koffi: [
    "Kerberos requires the koffi npm package",
    "run npm install koffi (if you use the single executable, run the command in its directory)",
  ],
  library: [
    "Kerberos requires the libgssapi_krb5 library",
    "install it with apt-get install libgssapi-krb5-2 (Debian, Ubuntu) or dnf install krb5-libs (Red " +
      "Hat, Fedora)",
  ],
  linux: [
    "Kerberos is supported only on Linux, with the MIT Kerberos library",
    "run Zabra on Linux or in a container, or use DIGEST-MD5 or TLS client certificates",
  ],
};

/**
 * Returns a message that names the missing Kerberos dependency and explains how to install it. `reason` is
 * the underlying system error, if any.
 */
export function describeMissingDependency(
  dependency: keyof typeof installHints,
  reason: string,
): MessageParts {
  const [requirement, hint] = installHints[dependency];
  return [requirement, reason === "" ? hint : `${hint}: ${reason}`];
}

/** Performs Kerberos authentication, with this server as either the acceptor or the initiator. */
export class GssAuthenticator {
  /** This server's fully qualified principal name. */
  readonly principal: string;
  /** Realm for unqualified principals. Empty if krb5.conf has no default realm. */
  readonly defaultRealm: string;
  readonly #identity: GssIdentity;
  readonly #worker: GssWorker;
  #lastExchangeId = 0;
  #lastDiscardMs = -Infinity;

  private constructor(identity: GssIdentity, principal: string, defaultRealm: string, worker: GssWorker) {
    this.#identity = identity;
    this.principal = principal;
    this.defaultRealm = defaultRealm;
    this.#worker = worker;
  }

  /**
   * Loads the GSSAPI library and locates the keys or tickets. Does not contact the KDC, which may be down
   * during server startup. Rejects with ZabraError if a dependency or the credentials are missing.
   *
   * @param environment Environment variables for the library (`buildKerberosEnv`).
   */
  static async open(
    use: GssIdentity["use"],
    loginOptions: Krb5LoginOptions,
    environment: Readonly<Record<string, string>>,
  ): Promise<GssAuthenticator> {
    const worker = new GssWorker(environment);
    const { principal, useKeyTab, keyTab } = loginOptions;
    const { KRB5_KTNAME: systemKeyTab = "/etc/krb5.keytab" } = process.env;
    const keytabIdentity: GssIdentity = { use: "accept", principal, keyTab, ticketCache: null };
    const ticketIdentity: GssIdentity = {
      use,
      principal,
      keyTab: useKeyTab ? (keyTab ?? systemKeyTab) : null,
      // Tickets obtained from a keytab go into a cache that is private to this server.
      ticketCache: useKeyTab ? `MEMORY:${randomUUID()}` : loginOptions.ticketCache,
    };
    try {
      const realmReply = await callOrThrow(worker, { call: "defaultRealm" }, loginOptions);
      const credentialReply = await callOrThrow(
        worker,
        { call: "acquire", identity: useKeyTab ? keytabIdentity : ticketIdentity },
        loginOptions,
      );
      return new GssAuthenticator(
        use === "accept" ? keytabIdentity : ticketIdentity,
        credentialReply.name ?? "",
        realmReply.name ?? "",
        worker,
      );
    } catch (error) {
      worker.close();
      throw error;
    }
  }

  /** Starts an authentication exchange. `target` is the principal that this server authenticates to. */
  beginExchange(target = ""): GssExchange {
    return new GssExchange(this.#worker, ++this.#lastExchangeId, this.#identity, target);
  }

  /**
   * Resolves with the remaining ticket lifetime in seconds. If the lookup fails, resolves with the error
   * message instead.
   */
  async getTicketLifetime(): Promise<number | string> {
    const outcome = await this.#worker.call({ call: "acquire", identity: this.#identity });
    return outcome.ok ? outcome.reply.secondsLeft : outcome.reason;
  }

  /**
   * Discards the cached tickets, at most once per `intervalMs`, so that fresh tickets are obtained. Called
   * when another server rejects a ticket, because that server's key may have changed. Does nothing for an
   * external ticket cache, which an administrator manages.
   */
  discardTickets(intervalMs: number): void {
    const nowMs = monotonicMs();
    if (this.#identity.keyTab === null || nowMs - this.#lastDiscardMs < intervalMs) return;
    this.#lastDiscardMs = nowMs;
    this.#worker.enqueue({ call: "forget", identity: this.#identity }, () => undefined);
  }

  close(): void {
    this.#worker.close();
  }
}

/** A single authentication exchange. Call `end` after the last step. */
export class GssExchange {
  readonly #worker: GssWorker;
  readonly #id: number;
  readonly #identity: GssIdentity;
  readonly #target: GssTarget;
  #hasEnded = false;

  constructor(worker: GssWorker, id: number, identity: GssIdentity, target: GssTarget) {
    this.#worker = worker;
    this.#id = id;
    this.#identity = identity;
    this.#target = target;
  }

  /** Queues a call. `callback` is called asynchronously. */
  step({ call, bytes }: GssStep, callback: (result: GssResult) => void): void {
    // Posting a view to the worker would clone its whole buffer.
    const commonFields = { exchangeId: this.#id, bytes: new Uint8Array(bytes) };
    const identity = this.#identity;
    const request: GssRequest =
      call === "accept"
        ? { call, identity, ...commonFields }
        : call === "initiate"
          ? { call, identity, target: this.#target, ...commonFields }
          : { call, ...commonFields };
    this.#worker.enqueue(
      request,
      (outcome) => callback(toGssResult(outcome, identity)),
      () => !this.#hasEnded,
    );
  }

  end(): void {
    this.#hasEnded = true;
    this.#worker.enqueue({ call: "release", exchangeId: this.#id }, () => undefined);
  }
}

function toGssResult(outcome: GssOutcome, identity: GssIdentity): GssResult {
  if (!outcome.ok) return { ok: false, reason: explainKerberosError(outcome.reason, identity).join("; ") };
  return { ok: true, bytes: outcome.reply.bytes, peer: outcome.reply.name };
}

async function callOrThrow(
  worker: GssWorker,
  request: GssRequest,
  loginOptions: Krb5LoginOptions,
): Promise<GssReply> {
  const outcome = await worker.call(request);
  if (outcome.ok) return outcome.reply;
  const { reason, missing: missingDependency } = outcome;
  const source = loginOptions.useKeyTab
    ? `keytab ${loginOptions.keyTab ?? "(system default)"}`
    : `ticket cache ${loginOptions.ticketCache ?? "(system default)"}`;
  if (missingDependency !== undefined)
    throw new ZabraError(...describeMissingDependency(missingDependency, reason));
  const prefix = `Kerberos login failed for ${loginOptions.principal ?? "the default principal"} using ${source}: `;
  throw new ZabraError(...explainKerberosError(reason, loginOptions)).withPrefix(prefix);
}
