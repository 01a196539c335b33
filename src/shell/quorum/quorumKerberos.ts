import type { Socket } from "node:net";
import { QuorumAuthPacket, quorumAuthMagic, QuorumAuthStatus } from "../../../protocol/records/quorum.ts";
import { GssapiClient } from "../../core/auth/sasl/gssapiClient.ts";
import { GssapiServer } from "../../core/auth/sasl/gssapiServer.ts";
import type { GssMove, GssResult } from "../../core/auth/sasl/gssStep.ts";
import type { GssLogin, GssLogins } from "../../node/gss/gssLogins.ts";
import type { TicketRenewal } from "../kerberos/ticketRenewal.ts";
import { AuthPackets } from "./authPackets.ts";
import { canonicalName, fullName } from "./canonicalName.ts";
import type { KnownHosts } from "./peerTls.ts";
import type { PeerLogins } from "./peerTransport.ts";
import type { QuorumSasl, SaslEnd } from "./quorumSasl.ts";

/** Longest token, in bytes. Those of Active Directory list the groups of a user and reach 64 kB. */
const tokenBytesMax = 65_536;
const nothing = new Uint8Array(0);

/** What this class needs of `GssLogins`. */
export interface KerberosSide extends Pick<GssLogins, "principal" | "forgetTickets" | "close"> {
  begin(target?: string): Pick<GssLogin, "step" | "end">;
}

export interface QuorumKerberosOptions {
  /** Logs in at other servers. Null if this server does so by a password, or not at all. */
  readonly learner: KerberosSide | null;
  /** Checks servers that log in here. Null if they have passwords. */
  readonly server: KerberosSide | null;
  /** Looks after the tickets of `learner`. Null if a key tab gets them. */
  readonly renewal: Pick<TicketRenewal, "close"> | null;
  /** Serves where `learner` or `server` is null. */
  readonly passwords: QuorumSasl;
  /** Principal of the others, in which `_HOST` stands for the name of each. */
  readonly servicePrincipal: string;
  /** Realm of the others. Null if it is that of this server. */
  readonly serverRealm: string | null;
  /** Shortest time between two sets of new tickets, in ms. */
  readonly renewalMsMin: number;
  /** True if members count by the names that the DNS has for them. */
  readonly canonicalizes: boolean;
  /** Host names of the members. Only they may log in. */
  readonly knownHosts: KnownHosts;
  /** True if servers without a login are refused. */
  readonly isRequired: boolean;
  /** Time limit for the other end, in milliseconds. */
  readonly patienceMs: number;
  /** Reports failed logins when none is required. */
  warn(message: string): void;
}

/** One end of a login: the pure exchange, and the packets that carry it. */
interface Talk {
  readonly exchange: GssapiClient | GssapiServer;
  readonly login: ReturnType<KerberosSide["begin"]>;
  /** Sends a token, or ends the login once the user is known. */
  answer(move: GssMove & { readonly kind: "answer" }): void;
  failure(reason: string): void;
}

/**
 * SASL GSSAPI between servers, in the packets that QuorumSasl uses, too.
 *
 * Source: spec/peer.md#quorum-sasl, SaslQuorumAuthLearner and SaslQuorumAuthServer.
 */
export class QuorumKerberos implements PeerLogins {
  readonly #options: QuorumKerberosOptions;

  constructor(options: QuorumKerberosOptions) {
    this.#options = options;
  }

  /** Logs in at the server `host`. */
  prove(socket: Socket, end: SaslEnd, host: string): void {
    const { learner, passwords } = this.#options;
    if (learner === null) return passwords.prove(socket, end);
    // The DNS may take seconds, in which the other server may end.
    const ignore = (): void => undefined;
    socket.on("error", ignore);
    void this.#targetOf(host, learner).then((target) => {
      if (socket.destroyed) return end.failed("SASL: closed before it had logged in", "warn");
      this.#logIn(socket, end, learner, target);
      socket.off("error", ignore);
    });
  }

  #logIn(socket: Socket, end: SaslEnd, learner: KerberosSide, target: string): void {
    const login = learner.begin(target);
    let isProved = false;
    const steps = new Steps({
      exchange: new GssapiClient(learner.principal),
      login,
      answer: ({ token, user }) => {
        isProved = user !== null;
        send(socket, QuorumAuthStatus.IN_PROGRESS, token);
      },
      failure: (reason) => packets.fail(`no login as ${learner.principal} at ${target}: ${reason}`),
    });
    const packets = new AuthPackets(
      socket,
      this.#options.patienceMs,
      {
        packet: ({ status, token }) => {
          if (status === QuorumAuthStatus.ERROR) {
            learner.forgetTickets(this.#options.renewalMsMin);
            return packets.fail(`it refuses the login of ${learner.principal}; its log has the reason`);
          }
          if (!isProved) return steps.take(token ?? nothing);
          if (status === QuorumAuthStatus.SUCCESS) packets.finish();
          else packets.fail("it goes on with a login that is over");
        },
        other: (reason) => packets.fail(steps.isWaiting ? noTicket(learner) : explained(reason)),
        ready: () => {
          steps.stop();
          end.ready();
        },
        failed: (reason) => {
          steps.stop();
          end.failed(`SASL: ${reason}`, "warn");
        },
      },
      tokenBytesMax,
    );
    steps.take(nothing);
  }

  /** Checks the login of a server that has connected, with the same leniency as `QuorumSasl.check`. */
  check(socket: Socket, end: SaslEnd): void {
    const { server, passwords, isRequired, patienceMs, warn } = this.#options;
    if (server === null) return passwords.check(socket, end);
    const login = server.begin();
    let hosts: ReadonlySet<string> = new Set(this.#options.knownHosts());
    let hasBegun = false;
    const refuse = (reason: string): void => {
      send(socket, QuorumAuthStatus.ERROR, nothing);
      if (isRequired) return packets.fail(`its login failed: ${reason}`);
      warn(
        `${socket.remoteAddress}: its login failed: ${reason}; it is let through, since quorum.auth.serverRequireSasl is off`,
      );
      packets.finish();
    };
    const steps = new Steps({
      exchange: new GssapiServer((principal, requested) => authorizeMember(principal, requested, hosts)),
      login,
      answer: ({ token, user }) => {
        send(socket, user === null ? QuorumAuthStatus.IN_PROGRESS : QuorumAuthStatus.SUCCESS, token);
        if (user !== null) packets.finish();
      },
      failure: refuse,
    });
    const packets = new AuthPackets(
      socket,
      patienceMs,
      {
        packet: ({ token: view }) => {
          const token = view?.slice() ?? nothing;
          if (hasBegun || !this.#options.canonicalizes) {
            hasBegun = true;
            return steps.take(token);
          }
          hasBegun = true;
          void Promise.all([...hosts].map(canonicalName)).then((names) => {
            hosts = new Set(names);
            steps.take(token);
          });
        },
        other: (reason) => {
          if (isRequired) packets.fail(`${reason}, which quorum.auth.serverRequireSasl asks for`);
          else if (hasBegun) packets.fail(reason);
          else packets.finish();
        },
        ready: () => {
          steps.stop();
          end.ready();
        },
        failed: (reason) => {
          steps.stop();
          end.failed(`SASL: ${reason}`, "warn");
        },
      },
      tokenBytesMax,
    );
  }

  close(): void {
    this.#options.renewal?.close();
    this.#options.learner?.close();
    this.#options.server?.close();
  }

  /** Returns the principal of a server. Like Java, it has the full name of the host. */
  async #targetOf(host: string, learner: KerberosSide): Promise<string> {
    const { servicePrincipal, serverRealm, canonicalizes } = this.#options;
    const [, ownRealm = ""] = learner.principal.split("@");
    const called = canonicalizes ? await canonicalName(host) : host;
    const [name, realm = serverRealm ?? ownRealm] = servicePrincipal
      .replace(/^([^/]*)\/_HOST$/, (_all, service: string) => `${service}/${called.toLowerCase()}`)
      .split("@");
    const [service, written = ""] = name.split("/");
    return `${service}/${(await fullName(written)).toLowerCase()}@${realm}`;
  }
}

/** Takes the moves of an exchange one after the other, whose calls are made elsewhere. */
class Steps {
  readonly #talk: Talk;
  #isOver = false;
  /** Whether a call is under way. */
  isWaiting = false;

  constructor(talk: Talk) {
    this.#talk = talk;
  }

  take(token: Uint8Array): void {
    if (this.#isOver) return;
    if (this.isWaiting) return this.#talk.failure("it does not wait for its turn");
    this.#go(this.#talk.exchange.take(token));
  }

  /** Forgets the login. */
  stop(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#talk.login.end();
  }

  #go(move: GssMove): void {
    if (move.kind === "failure") return this.#talk.failure(move.reason);
    if (move.kind === "answer") return this.#talk.answer(move);
    this.isWaiting = true;
    this.#talk.login.step(move.step, (result: GssResult) => {
      this.isWaiting = false;
      if (!this.#isOver) this.#go(this.#talk.exchange.done(result));
    });
  }
}

/** A member may act for nobody else, and its principal has its host (SaslQuorumServerCallbackHandler). */
function authorizeMember(
  principal: string,
  requested: string,
  hosts: ReadonlySet<string>,
): { readonly user: string } | (GssMove & { readonly kind: "failure" }) {
  const fail = (reason: string): GssMove & { readonly kind: "failure" } => ({ kind: "failure", reason });
  if (principal !== requested)
    return fail(`${JSON.stringify(principal)} may not act for ${JSON.stringify(requested)}`);
  const parts = principal.split(/[/@]/);
  if (parts.length === 3 && hosts.has(parts[1])) return { user: principal };
  return fail(`${principal} is no member: no server.N has its host, only ${[...hosts].join(", ")}`);
}

function noTicket(learner: KerberosSide): string {
  return `no ticket for ${learner.principal} yet: the KDC does not answer; see that it runs, and that krb5.conf names it`;
}

function explained(reason: string): string {
  return reason === "it does not log in"
    ? "its answer is no token; is quorum.auth.enableSasl on there?"
    : reason;
}

function send(socket: Socket, status: number, token: Uint8Array | null): void {
  socket.write(QuorumAuthPacket.encode({ magic: quorumAuthMagic, status, token }));
}
