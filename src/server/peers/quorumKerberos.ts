import { promises as dns } from "node:dns";
import { isIP, type Socket } from "node:net";
import { QuorumAuthStatus } from "../../../protocol/records/quorum.ts";
import { GssapiClient, GssapiServer, type GssAction, type GssResult } from "../../core/auth/sasl/gssapi.ts";
import { GssAuthenticator, type GssExchange } from "../../node/gss/authenticator.ts";
import type { QuorumKerberosConfig } from "../config/kerberosConfig.ts";
import { buildKerberosEnv, type DataDirConfig } from "../kerberos/krb5ConfAndReplayCache.ts";
import { TicketRenewer } from "../kerberos/ticketRenewal.ts";
import {
  AuthPacketReader,
  sendAuthPacket,
  type PeerAuthenticator,
  type QuorumSasl,
  type SaslListener,
} from "./quorumDigestMd5.ts";
import type { KnownHostsProvider } from "./quorumTls.ts";

/** Maximum number of cached host names. */
const maxCachedNames = 1000;
const canonicalNameCache = new Map<string, string>();

/**
 * Returns the canonical name of a host by reverse lookup, like Java's `getCanonicalHostName`. Returns `host`
 * unchanged if the lookup fails. Results are cached, because slow DNS lookups tie up the thread pool that
 * also writes the transaction log.
 */
async function resolveCanonicalName(host: string): Promise<string> {
  const cachedName = canonicalNameCache.get(host);
  if (cachedName !== undefined) return cachedName;
  try {
    const { address } = await dns.lookup(host);
    const { hostname } = await dns.lookupService(address, 0);
    const name = isIP(hostname) === 0 ? hostname : host;
    if (canonicalNameCache.size < maxCachedNames) canonicalNameCache.set(host, name);
    return name;
  } catch {
    return host;
  }
}

/**
 * Expands a short host name to its fully qualified name, such as `zk1` to `zk1.example.com`. Java uses the
 * fully qualified name in requests to the KDC.
 */
async function resolveFqdn(host: string): Promise<string> {
  if (host.includes(".") || host.includes(":") || host === "localhost") return host;
  const canonicalName = await resolveCanonicalName(host);
  return canonicalName.toLowerCase().startsWith(`${host.toLowerCase()}.`) ? canonicalName : host;
}

/** Maximum token size, in bytes. Active Directory tokens include the user's groups and can reach 64 kB. */
const maxTokenBytes = 65_536;
const emptyToken = new Uint8Array(0);

/** The subset of `GssAuthenticator` that `QuorumKerberos` uses. */
export interface KerberosCredentials extends Pick<
  GssAuthenticator,
  "principal" | "discardTickets" | "close"
> {
  beginExchange(target?: string): Pick<GssExchange, "step" | "end">;
}

export interface QuorumKerberosOptions {
  /** Credentials for outbound connections. Null if this server uses a password or does not authenticate. */
  readonly learner: KerberosCredentials | null;
  /** Authenticates inbound connections from other servers. Null if those servers use passwords. */
  readonly server: KerberosCredentials | null;
  /** Renews the Kerberos tickets of `learner`. Null if the tickets are obtained from a keytab. */
  readonly ticketRenewer: Pick<TicketRenewer, "close"> | null;
  /** DIGEST-MD5 authentication, used when `learner` or `server` is null. */
  readonly passwordAuth: QuorumSasl;
  /** Service principal of the other servers. `_HOST` is replaced with each server's host name. */
  readonly servicePrincipal: string;
  /** Realm of the other servers. Null if it is the same as this server's. */
  readonly serverRealm: string | null;
  /** Minimum interval between ticket refreshes, in ms. */
  readonly minRenewalMs: number;
  /** If true, members are identified by their canonical DNS names. */
  readonly canonicalizeHostNames: boolean;
  /** Host names of the members. Only these hosts may authenticate. */
  readonly knownHosts: KnownHostsProvider;
  /** If true, unauthenticated servers are rejected. */
  readonly isRequired: boolean;
  /** Time limit for the peer to complete authentication, in milliseconds. */
  readonly timeoutMs: number;
  /** Reports authentication failures when authentication is optional. */
  warn(message: string): void;
}

/**
 * One side of an authentication exchange: the I/O-free state machine, and callbacks that carry its packets.
 */
interface ExchangeDeps {
  readonly exchange: GssapiClient | GssapiServer;
  readonly context: ReturnType<KerberosCredentials["beginExchange"]>;
  /** Sends a token to the peer. `action.user` is set once authentication has succeeded. */
  onReply(action: GssAction & { readonly kind: "answer" }): void;
  onFailure(reason: string): void;
}

/**
 * SASL GSSAPI authentication between servers, using the same packets as QuorumSasl.
 *
 * Source: spec/peer.md#quorum-sasl, SaslQuorumAuthLearner and SaslQuorumAuthServer.
 */
export class QuorumKerberos implements PeerAuthenticator {
  readonly #options: QuorumKerberosOptions;

  constructor(options: QuorumKerberosOptions) {
    this.#options = options;
  }

  /** Authenticates to the server `host`. */
  authenticate(socket: Socket, listener: SaslListener, host: string): void {
    const { learner, passwordAuth } = this.#options;
    if (learner === null) return passwordAuth.authenticate(socket, listener);
    // Ignore socket errors during the DNS lookup, which can take seconds; the peer may disconnect meanwhile.
    const ignoreError = (): void => undefined;
    socket.on("error", ignoreError);
    void this.#getServicePrincipal(host, learner).then((target) => {
      if (socket.destroyed)
        return listener.onError("SASL: connection closed before authentication completed", "warn");
      this.#runExchange(socket, listener, learner, target);
      socket.off("error", ignoreError);
    });
  }

  #runExchange(socket: Socket, listener: SaslListener, learner: KerberosCredentials, target: string): void {
    const context = learner.beginExchange(target);
    let isAuthenticated = false;
    const driver = new ExchangeDriver({
      exchange: new GssapiClient(learner.principal),
      context,
      onReply: ({ token, user }) => {
        isAuthenticated = user !== null;
        sendAuthPacket(socket, QuorumAuthStatus.IN_PROGRESS, token);
      },
      onFailure: (reason) =>
        reader.fail(`cannot authenticate as ${learner.principal} to ${target}: ${reason}`),
    });
    const reader = new AuthPacketReader(
      socket,
      this.#options.timeoutMs,
      {
        onPacket: ({ status, token }) => {
          if (status === QuorumAuthStatus.ERROR) {
            learner.discardTickets(this.#options.minRenewalMs);
            return reader.fail(`the peer rejected ${learner.principal}; see the peer's log for the reason`);
          }
          if (!isAuthenticated) return driver.handleToken(token ?? emptyToken);
          if (status === QuorumAuthStatus.SUCCESS) reader.finish();
          else reader.fail("the peer continued the exchange after authentication completed");
        },
        onAuthMissing: (reason, hasSentOtherData) =>
          reader.fail(
            driver.isCallPending ? describeKdcTimeout(learner) : addSaslHint(reason, hasSentOtherData),
          ),
        onReady: () => {
          driver.stop();
          listener.onReady();
        },
        onError: (reason) => {
          driver.stop();
          listener.onError(`SASL: ${reason}`, "warn");
        },
      },
      maxTokenBytes,
    );
    driver.handleToken(emptyToken);
  }

  /** Authenticates a connecting server. See `QuorumSasl.verifyPeer` for optional authentication. */
  verifyPeer(socket: Socket, listener: SaslListener): void {
    const { server, passwordAuth, isRequired, timeoutMs, warn } = this.#options;
    if (server === null) return passwordAuth.verifyPeer(socket, listener);
    const context = server.beginExchange();
    let memberHosts: ReadonlySet<string> = new Set(this.#options.knownHosts());
    let hasStarted = false;
    const reject = (reason: string): void => {
      sendAuthPacket(socket, QuorumAuthStatus.ERROR, emptyToken);
      if (isRequired) return reader.fail(`authentication failed: ${reason}`);
      warn(
        `${socket.remoteAddress}: authentication failed: ${reason}; accepting the connection because ` +
          "quorum.auth.serverRequireSasl is disabled",
      );
      reader.finish();
    };
    const driver = new ExchangeDriver({
      exchange: new GssapiServer((principal, requestedId) =>
        authorizeMember(principal, requestedId, memberHosts),
      ),
      context,
      onReply: ({ token, user }) => {
        sendAuthPacket(
          socket,
          user === null ? QuorumAuthStatus.IN_PROGRESS : QuorumAuthStatus.SUCCESS,
          token,
        );
        if (user !== null) reader.finish();
      },
      onFailure: reject,
    });
    const reader = new AuthPacketReader(
      socket,
      timeoutMs,
      {
        onPacket: (packet) => {
          const token = packet.token ?? emptyToken;
          if (hasStarted || !this.#options.canonicalizeHostNames) {
            hasStarted = true;
            return driver.handleToken(token);
          }
          hasStarted = true;
          void Promise.all([...memberHosts].map(resolveCanonicalName)).then((names) => {
            memberHosts = new Set(names);
            driver.handleToken(token);
          });
        },
        onAuthMissing: (reason) => {
          if (isRequired) reader.fail(`${reason} (quorum.auth.serverRequireSasl is enabled)`);
          else if (hasStarted) reader.fail(reason);
          else reader.finish();
        },
        onReady: () => {
          driver.stop();
          listener.onReady();
        },
        onError: (reason) => {
          driver.stop();
          listener.onError(`SASL: ${reason}`, "warn");
        },
      },
      maxTokenBytes,
    );
  }

  close(): void {
    this.#options.ticketRenewer?.close();
    this.#options.learner?.close();
    this.#options.server?.close();
  }

  /** Returns a server's service principal. As in Java, it contains the fully qualified host name. */
  async #getServicePrincipal(host: string, learner: KerberosCredentials): Promise<string> {
    const { servicePrincipal, serverRealm, canonicalizeHostNames } = this.#options;
    const [, localRealm = ""] = learner.principal.split("@");
    const targetHost = canonicalizeHostNames ? await resolveCanonicalName(host) : host;
    const [name, realm = serverRealm ?? localRealm] = servicePrincipal
      .replace(/^([^/]*)\/_HOST$/, (_match, service: string) => `${service}/${targetHost.toLowerCase()}`)
      .split("@");
    const [service, principalHost = ""] = name.split("/");
    return `${service}/${(await resolveFqdn(principalHost)).toLowerCase()}@${realm}`;
  }
}

/** Drives an exchange one step at a time. The GSSAPI calls themselves run on another thread. */
class ExchangeDriver {
  readonly #deps: ExchangeDeps;
  #isStopped = false;
  /** Whether a GSSAPI call is in progress. */
  isCallPending = false;

  constructor(deps: ExchangeDeps) {
    this.#deps = deps;
  }

  handleToken(token: Uint8Array): void {
    if (this.#isStopped) return;
    if (this.isCallPending)
      return this.#deps.onFailure("the peer sent a token before the previous one was processed");
    this.#performAction(this.#deps.exchange.handleToken(token));
  }

  /** Stops the exchange and releases its security context. */
  stop(): void {
    if (this.#isStopped) return;
    this.#isStopped = true;
    this.#deps.context.end();
  }

  #performAction(action: GssAction): void {
    if (action.kind === "failure") return this.#deps.onFailure(action.reason);
    if (action.kind === "answer") return this.#deps.onReply(action);
    this.isCallPending = true;
    this.#deps.context.step(action.step, (result: GssResult) => {
      this.isCallPending = false;
      if (!this.#isStopped) this.#performAction(this.#deps.exchange.handleResult(result));
    });
  }
}

/**
 * Authorizes a principal as a member. The principal must contain a member's host name, and may not act on
 * behalf of another principal (SaslQuorumServerCallbackHandler).
 */
function authorizeMember(
  principal: string,
  requestedId: string,
  memberHosts: ReadonlySet<string>,
): { readonly user: string } | (GssAction & { readonly kind: "failure" }) {
  const fail = (reason: string): GssAction & { readonly kind: "failure" } => ({ kind: "failure", reason });
  if (principal !== requestedId)
    return fail(`${JSON.stringify(principal)} is not authorized to act as ${JSON.stringify(requestedId)}`);
  const parts = principal.split(/[/@]/);
  if (parts.length === 3 && memberHosts.has(parts[1])) return { user: principal };
  return fail(
    `${principal} is not an ensemble member: its host does not match any server.N line ` +
      `(${[...memberHosts].join(", ")})`,
  );
}

function describeKdcTimeout(learner: KerberosCredentials): string {
  return (
    `cannot obtain a ticket for ${learner.principal}: the KDC is not responding; check that it is ` +
    "running and listed in krb5.conf"
  );
}

function addSaslHint(reason: string, hasSentOtherData = false): string {
  return hasSentOtherData
    ? "the peer did not respond with a token; check that quorum.auth.enableSasl is enabled on the peer"
    : reason;
}

/**
 * Sets up Kerberos authentication between servers. The initiator and the acceptor each have their own thread,
 * so an unresponsive KDC blocks this server's outgoing authentication but not incoming authentication.
 * Rejects with ZabraError if the setup is incomplete.
 */
export async function createQuorumKerberos(
  config: QuorumKerberosConfig,
  dataDirs: DataDirConfig,
  baseOptions: Omit<QuorumKerberosOptions, "ticketRenewer" | keyof QuorumKerberosConfig>,
): Promise<QuorumKerberos> {
  const environment = buildKerberosEnv(config.krb5Config, dataDirs);
  const server =
    config.server === null ? null : await GssAuthenticator.open("accept", config.server, environment);
  try {
    const learner =
      config.learner === null ? null : await GssAuthenticator.open("initiate", config.learner, environment);
    const ticketRenewer =
      config.learner === null || learner === null || config.learner.useKeyTab
        ? null
        : new TicketRenewer(learner, config, config.learner.ticketCache, baseOptions.warn);
    const { servicePrincipal, serverRealm, canonicalizeHostNames, minRenewalMs } = config;
    return new QuorumKerberos({
      ...baseOptions,
      learner,
      server,
      ticketRenewer,
      servicePrincipal,
      serverRealm,
      canonicalizeHostNames,
      minRenewalMs,
    });
  } catch (error) {
    server?.close();
    throw error;
  }
}
