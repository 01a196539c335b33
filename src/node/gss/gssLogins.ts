import { randomUUID } from "node:crypto";
import type { GssResult, GssStep } from "../../core/auth/sasl/gssStep.ts";
import type { Krb5Login } from "../../core/auth/sasl/krb5LoginModule.ts";
import { steadyMs } from "../realTime.ts";
import { ZabraError, type Words } from "../../core/zabraError.ts";
import { kerberosAdvice } from "./kerberosAdvice.ts";
import type { GssIdentity, GssReply, GssRequest, GssTarget } from "./gssLibrary.ts";
import { GssThread, type GssOutcome } from "./gssThread.ts";

const install = {
  koffi: [
    "Kerberos needs the npm package koffi",
    "install it: npm install koffi (for the single executable, in its folder)",
  ],
  library: [
    "Kerberos needs the library libgssapi_krb5",
    "install it: apt-get install libgssapi-krb5-2 (Debian, Ubuntu), or dnf install krb5-libs (Red Hat, Fedora)",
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
export function installWords(missing: keyof typeof install, reason: string): Words {
  const [needs, advice] = install[missing];
  return [needs, reason === "" ? advice : `${advice}: ${reason}`];
}

/** Kerberos authentication in one direction, with this server as either the acceptor or the initiator. */
export class GssLogins {
  /** This server's fully qualified principal name. */
  readonly principal: string;
  /** Realm for unqualified principals. Empty if krb5.conf has no default realm. */
  readonly defaultRealm: string;
  readonly #identity: GssIdentity;
  readonly #thread: GssThread;
  #lastNumber = 0;
  #forgottenMs = -Infinity;

  private constructor(identity: GssIdentity, principal: string, defaultRealm: string, thread: GssThread) {
    this.#identity = identity;
    this.principal = principal;
    this.defaultRealm = defaultRealm;
    this.#thread = thread;
  }

  /**
   * Loads the library and locates the keys or tickets. Does not contact the KDC, which may be down during
   * server startup. Rejects with ZabraError if anything is missing.
   *
   * @param environment Environment variables for the library (`kerberosEnvironment`).
   */
  static async open(
    use: GssIdentity["use"],
    login: Krb5Login,
    environment: Readonly<Record<string, string>>,
  ): Promise<GssLogins> {
    const thread = new GssThread(environment);
    const { principal, usesKeyTab, keyTab } = login;
    const { KRB5_KTNAME: systemKeyTab = "/etc/krb5.keytab" } = process.env;
    const keys: GssIdentity = { use: "accept", principal, keyTab, ticketCache: null };
    const tickets: GssIdentity = {
      use,
      principal,
      keyTab: usesKeyTab ? (keyTab ?? systemKeyTab) : null,
      // Tickets obtained from a keytab go into a cache that is private to this server.
      ticketCache: usesKeyTab ? `MEMORY:${randomUUID()}` : login.ticketCache,
    };
    try {
      const realm = await ask(thread, { call: "defaultRealm" }, login);
      const found = await ask(thread, { call: "acquire", identity: usesKeyTab ? keys : tickets }, login);
      return new GssLogins(use === "accept" ? keys : tickets, found.name ?? "", realm.name ?? "", thread);
    } catch (error) {
      thread.close();
      throw error;
    }
  }

  /** Starts an authentication exchange. `target` is the principal that this server authenticates to. */
  begin(target = ""): GssLogin {
    return new GssLogin(this.#thread, ++this.#lastNumber, this.#identity, target);
  }

  /** Resolves with the remaining ticket lifetime in seconds, or with an error message if the check fails. */
  async secondsLeft(): Promise<number | string> {
    const outcome = await this.#thread.ask({ call: "acquire", identity: this.#identity });
    return outcome.ok ? outcome.reply.secondsLeft : outcome.reason;
  }

  /**
   * Discards the cached tickets so that new ones are obtained, at most once per `pauseMs`. Called when
   * another server rejects a ticket, because that server's key may have changed. Tickets in an external
   * ticket cache are managed by an administrator and are left untouched.
   */
  forgetTickets(pauseMs: number): void {
    const nowMs = steadyMs();
    if (this.#identity.keyTab === null || nowMs - this.#forgottenMs < pauseMs) return;
    this.#forgottenMs = nowMs;
    this.#thread.run({ call: "forget", identity: this.#identity }, () => undefined);
  }

  close(): void {
    this.#thread.close();
  }
}

/** A single authentication exchange. Call `end` after the last step. */
export class GssLogin {
  readonly #thread: GssThread;
  readonly #number: number;
  readonly #identity: GssIdentity;
  readonly #target: GssTarget;
  #isOver = false;

  constructor(thread: GssThread, number: number, identity: GssIdentity, target: GssTarget) {
    this.#thread = thread;
    this.#number = number;
    this.#identity = identity;
    this.#target = target;
  }

  /** Queues a call. The step's bytes are copied immediately, and `done` is called asynchronously. */
  step({ call, bytes: view }: GssStep, done: (result: GssResult) => void): void {
    const common = { login: this.#number, bytes: view.slice() };
    const identity = this.#identity;
    const request: GssRequest =
      call === "accept"
        ? { call, identity, ...common }
        : call === "initiate"
          ? { call, identity, target: this.#target, ...common }
          : { call, ...common };
    this.#thread.run(
      request,
      (outcome) => done(resultOf(outcome, identity)),
      () => !this.#isOver,
    );
  }

  end(): void {
    this.#isOver = true;
    this.#thread.run({ call: "release", login: this.#number }, () => undefined);
  }
}

function resultOf(outcome: GssOutcome, own: GssIdentity): GssResult {
  if (!outcome.ok) return { ok: false, reason: kerberosAdvice(outcome.reason, own).join("; ") };
  return { ok: true, bytes: outcome.reply.bytes, peer: outcome.reply.name };
}

async function ask(thread: GssThread, request: GssRequest, login: Krb5Login): Promise<GssReply> {
  const outcome = await thread.ask(request);
  if (outcome.ok) return outcome.reply;
  const { reason, missing } = outcome;
  const source = login.usesKeyTab
    ? `the key tab ${login.keyTab ?? "of the system"}`
    : `the ticket cache ${login.ticketCache ?? "of the system"}`;
  if (missing !== undefined) throw new ZabraError(...installWords(missing, reason));
  const who = `cannot log in by Kerberos as ${login.principal ?? "anybody"} with ${source}: `;
  throw new ZabraError(...kerberosAdvice(reason, login)).after(who);
}
