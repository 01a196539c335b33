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

/** Maximum token size, in bytes. Active Directory tokens include the user's groups and can reach 64 kB. */
const tokenBytesMax = 65_536;
const nothing = new Uint8Array(0);

/** The subset of `GssLogins` that this class uses. */
export interface KerberosSide extends Pick<GssLogins, "principal" | "forgetTickets" | "close"> {
  begin(target?: string): Pick<GssLogin, "step" | "end">;
}

export interface QuorumKerberosOptions {
  /** Authenticates to other servers. Null if this server uses a password or does not authenticate. */
  readonly learner: KerberosSide | null;
  /** Authenticates servers that connect to this one. Null if they use passwords. */
  readonly server: KerberosSide | null;
  /** Renews the tickets of `learner`. Null if they are obtained from a keytab. */
  readonly renewal: Pick<TicketRenewal, "close"> | null;
  /** The fallback used when `learner` or `server` is null. */
  readonly passwords: QuorumSasl;
  /** Service principal of the other servers. `_HOST` is replaced with each server's host name. */
  readonly servicePrincipal: string;
  /** Realm of the other servers. Null if it is the same as this server's. */
  readonly serverRealm: string | null;
  /** Minimum interval between ticket refreshes, in ms. */
  readonly renewalMsMin: number;
  /** If true, members are identified by their canonical DNS names. */
  readonly canonicalizes: boolean;
  /** Host names of the members. Only these hosts may authenticate. */
  readonly knownHosts: KnownHosts;
  /** If true, unauthenticated servers are rejected. */
  readonly isRequired: boolean;
  /** Time limit for the peer to complete authentication, in milliseconds. */
  readonly patienceMs: number;
  /** Reports authentication failures when authentication is optional. */
  warn(message: string): void;
}

/**
 * One side of an authentication exchange: the I/O-free state machine, and callbacks that carry its packets.
 */
interface Talk {
  readonly exchange: GssapiClient | GssapiServer;
  readonly login: ReturnType<KerberosSide["begin"]>;
  /** Sends a token, or completes authentication once the user is known. */
  answer(move: GssMove & { readonly kind: "answer" }): void;
  failure(reason: string): void;
}

/**
 * SASL GSSAPI authentication between servers, using the same packets as QuorumSasl.
 *
 * Source: spec/peer.md#quorum-sasl, SaslQuorumAuthLearner and SaslQuorumAuthServer.
 */
export class QuorumKerberos implements PeerLogins {
  readonly #options: QuorumKerberosOptions;

  constructor(options: QuorumKerberosOptions) {
    this.#options = options;
  }

  /** Authenticates to the server `host`. */
  prove(socket: Socket, end: SaslEnd, host: string): void {
    const { learner, passwords } = this.#options;
    if (learner === null) return passwords.prove(socket, end);
    // The DNS lookup can take seconds, during which the peer may close the connection.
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

  /** Authenticates a server that has connected, with the same leniency as `QuorumSasl.check`. */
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

  /** Returns a server's service principal. As in Java, it contains the fully qualified host name. */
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

/** Drives an exchange one step at a time. The GSSAPI calls themselves run on another thread. */
class Steps {
  readonly #talk: Talk;
  #isOver = false;
  /** Whether a GSSAPI call is in progress. */
  isWaiting = false;

  constructor(talk: Talk) {
    this.#talk = talk;
  }

  take(token: Uint8Array): void {
    if (this.#isOver) return;
    if (this.isWaiting) return this.#talk.failure("it does not wait for its turn");
    this.#go(this.#talk.exchange.take(token));
  }

  /** Stops the exchange and releases its security context. */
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

/**
 * A member may not act on behalf of another principal, and its principal must contain a member's host name
 * (SaslQuorumServerCallbackHandler).
 */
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
