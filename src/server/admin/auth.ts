import { Perms } from "../../../protocol/flags.ts";
import type { AccessControl } from "../../core/auth/accessControl.ts";
import type { AuthId } from "../../core/auth/authId.ts";
import type { ZooKeeperServer } from "../../core/requests/zooKeeperServer.ts";
import type { Tree } from "../../core/tree/tree.ts";
import type { AuthConfig } from "../config/serverConfig.ts";
import type { PeerCertificates } from "../tls/certificateVerifier.ts";
import { AuthFailureLog, AuthThrottle } from "./authThrottle.ts";
import { CertificateAuthenticator } from "./certificateAuth.ts";
import {
  notServingMessage,
  type Command,
  type Principal,
  type Rejection,
} from "./commands/commandDefinition.ts";
import { DataAccess, type DataOperation } from "./status/dataAccess.ts";
import { identifyCaller, type Caller } from "./forwardedHeaders.ts";
import {
  isCrossSiteRequest,
  isKnownHostHeader,
  isListedHostName,
  isRemoteClientUsingFqdn,
} from "./hostAndOriginChecks.ts";
import type { AdminContext } from "./http/context.ts";
import type { HttpExchange } from "./http/router.ts";

/** The result of the access checks for a request. */
export interface AccessDecision {
  readonly caller: Caller;
  /**
   * The authenticated client, or null if the request is unauthenticated. Some commands need no
   * authentication.
   */
  readonly principal: Principal | null;
  /** The reason for rejecting the command, or null if the command may run. */
  readonly rejection: Rejection | null;
}

/** What a request must satisfy in addition to the ACL of `/`. */
interface Requirements {
  /** Applies unless the client is a named user. */
  readonly originRejection: Rejection | null;
  readonly operation?: DataOperation | undefined;
  readonly hasOptionalAuth?: boolean;
}

const noRequirements: Requirements = { originRejection: null };

/**
 * Authorizes AdminServer commands. DIFFERS: ZooKeeper does not check where a request comes from. With an open
 * ACL on `/` (the default), anyone who can reach its admin port can replace all data, as can any web page
 * that an operator visits.
 */
export class AccessGuard {
  readonly certificateAuthenticator: CertificateAuthenticator;
  readonly #context: AdminContext;
  readonly #isOpenToAnyone: boolean;
  readonly #throttle = new AuthThrottle();
  readonly #failureLog: AuthFailureLog;

  constructor(context: AdminContext, isOpenToAnyone: boolean) {
    const { lifecycle, log } = context;
    this.certificateAuthenticator = new CertificateAuthenticator(context);
    this.#context = context;
    this.#isOpenToAnyone = isOpenToAnyone;
    this.#failureLog = new AuthFailureLog(
      (text) => log.warn(text),
      () => lifecycle.state === "stopped" || lifecycle.state === "failed",
    );
  }

  /**
   * Checks access to a command. The check may be delayed if the client has repeatedly sent wrong passwords.
   */
  async authorize(command: Command, exchange: HttpExchange): Promise<AccessDecision> {
    const caller = identifyCaller(exchange.request, this.#context.config.auth.useXForwardedFor);
    const requiresAuth =
      ("requiresAuth" in command && command.requiresAuth === true) ||
      this.#context.unlistedObserver?.isPublicCommand(command.names[0]) === false;
    const hasOptionalAuth = "hasOptionalAuth" in command && command.hasOptionalAuth === true;
    const isMutating = command.isMutating === true;
    const originRejection =
      requiresAuth || hasOptionalAuth || isMutating ? this.#checkOrigin(exchange) : null;
    if (!requiresAuth && !hasOptionalAuth && originRejection === null)
      return { caller, principal: null, rejection: null };
    const { request, certificates } = exchange;
    const result = await this.#authenticate(request.headers.authorization, certificates, caller, {
      originRejection,
      operation: "dataOperation" in command ? command.dataOperation : undefined,
      hasOptionalAuth,
    });
    if (!("status" in result)) return { caller, principal: result, rejection: null };
    return {
      caller,
      principal: null,
      rejection: requiresAuth ? result : isMutating ? originRejection : null,
    };
  }

  /**
   * Verifies credentials in `Authorization` header format that were sent outside the request headers. Returns
   * null if they authorize privileged commands, or a rejection otherwise. The caller must check the Origin
   * header first.
   */
  async verifyCredentials(
    authorization: string,
    caller: Caller,
    certificates: PeerCertificates | undefined,
  ): Promise<Rejection | null> {
    const result = await this.#authenticate(authorization, certificates, caller, noRequirements);
    return "status" in result ? result : null;
  }

  /**
   * Returns whether credentials pass `verifyCredentials` with the current ACL of `/`. Does not throttle, so
   * pass a password only after `verifyCredentials` has accepted it.
   */
  isAuthorized(authorization: string, caller: Caller, certificateIds: readonly AuthId[]): boolean {
    const credentials = parseCredentials(authorization);
    const identities = credentials?.scheme === "x509" ? certificateIds : [];
    return !("status" in this.#evaluateCredentials(credentials, identities, caller, noRequirements));
  }

  /**
   * Returns the identities that `addauth digest <credentials>` would give a client, or null if the caller has
   * sent too many wrong passwords of the superuser. Other users do not wait, because they can share a proxy.
   */
  async authenticateDigest(
    credentials: string,
    { name, clientAddress }: Caller,
    { access, tree }: { readonly access: AccessControl; readonly tree: Tree },
  ): Promise<readonly AuthId[] | null> {
    const { clock } = this.#context;
    const connection = { remoteAddress: clientAddress, authIds: [], acls: tree };
    const result = access.authenticate("digest", Buffer.from(credentials), connection);
    if (!result.ok) return [];
    const isWrong = result.isWrongSuperPassword === true;
    if (!isWrong && result.addedIds.every(({ scheme }) => scheme !== "super")) return result.addedIds;
    clock.update();
    if (!(await this.#throttle.waitForAttempt(name, clock.monotonicMs))) return null;
    clock.update();
    if (isWrong) {
      this.#failureLog.add(name);
      this.#throttle.recordFailure(name, clock.monotonicMs);
    } else this.#throttle.recordSuccess(name);
    return result.addedIds;
  }

  async #authenticate(
    authorization: string | undefined,
    certificates: PeerCertificates | undefined,
    caller: Caller,
    requirements: Requirements,
  ): Promise<Principal | Rejection> {
    const { clock } = this.#context;
    const credentials = authorization === undefined ? undefined : parseCredentials(authorization);
    const { name: callerName } = caller;
    if (credentials?.scheme !== "digest" || credentials.data === null) {
      const { identities, error } = await this.certificateAuthenticator.authenticate(
        credentials?.scheme === "x509" ? certificates : undefined,
        caller.address,
      );
      if (error !== undefined) return { status: 401, error: `Not authenticated: ${error}` };
      const result = this.#evaluateCredentials(credentials, identities, caller, requirements);
      // A header that this server cannot parse may be meant for a proxy, so it is not logged as a failure.
      if ("status" in result && credentials !== undefined && credentials !== null)
        this.#failureLog.add(callerName);
      return result;
    }
    const canProceed = await this.#throttle.waitForAttempt(callerName, clock.monotonicMs);
    clock.update();
    const result = canProceed
      ? this.#evaluateCredentials(credentials, [], caller, requirements)
      : tooManyFailuresRejection;
    const isRejected = "status" in result;
    if (isRejected || result.hasWrongSuperPassword) this.#failureLog.add(callerName);
    // An open ACL accepts a wrong password. That attempt counts toward throttling only if the response can
    // differ from that for the real password.
    const isFailure = isRejected || (result.hasWrongSuperPassword && requirements.hasOptionalAuth === true);
    if (canProceed && isFailure) this.#throttle.recordFailure(callerName, clock.monotonicMs);
    if (!isFailure && result.isNamedUser) this.#throttle.recordSuccess(callerName);
    return result;
  }

  /** Verifies the credentials and checks whether they are sufficient for this request. */
  #evaluateCredentials(
    credentials: Credentials | null | undefined,
    identities: readonly AuthId[],
    caller: Caller,
    { originRejection, operation }: Requirements,
  ): Principal | Rejection {
    const { config, stateMachines, unlistedObserver } = this.#context;
    // An election may have started while the request was delayed by the throttle.
    if (stateMachines.core === null) return { status: 503, error: notServingMessage };
    const result = authenticateRequest(credentials, caller, identities, stateMachines.core);
    if (unlistedObserver !== undefined && ("status" in result || !result.isNamedUser))
      return { status: credentials ? 403 : 401, error: unlistedObserver.authErrorMessage };
    if ("status" in result) return result;
    if (!result.isNamedUser) {
      if (!caller.isLocal && !this.#isOpenToAnyone) return createRemoteClientRejection(config.auth);
      if (originRejection !== null) return originRejection;
    }
    if (operation === undefined) return result;
    // The ACL of `/` is open by default, so any client can add its own name there.
    const access = new DataAccess(stateMachines.core, config, result.ids);
    return access.canPerform(operation) ? result : createDataRejection(access, operation, config.auth);
  }

  /** Returns a rejection if the request may be a CSRF or DNS rebinding attack, or null otherwise. */
  #checkOrigin({ request }: HttpExchange): Rejection | null {
    const { headers } = request;
    const { config } = this.#context;
    if (isCrossSiteRequest(headers, (host) => isListedHostName(host, config))) return crossSiteRejection;
    const { host = "" } = headers;
    const ensemble = this.#context.getView()?.getEnsemble() ?? null;
    const members = ensemble === null ? [] : [...ensemble.voters, ensemble.self ?? []].flat();
    return isKnownHostHeader(host, config, members) || isRemoteClientUsingFqdn(request)
      ? null
      : createHostRejection(host);
  }
}

/** A parsed `Authorization: <scheme> [data]` header, such as `digest super:secret`. */
export interface Credentials {
  readonly scheme: string;
  /** The text after the scheme, or null if the header contains only the scheme. */
  readonly data: Buffer | null;
}

/** Schemes that can authenticate an HTTP request. All other schemes require a ZooKeeper client connection. */
const httpAuthSchemes: ReadonlySet<string> = new Set(["digest", "x509", "ip"]);

const notAuthenticatedRejection: Rejection = { status: 401, error: "Not authenticated" };
const noCertificateRejection: Rejection = {
  status: 401,
  error:
    "Not authenticated: no client certificate was presented; the server requests a certificate only if " +
    "the request uses HTTPS and admin.needClientAuth=true",
};

/** Parses an Authorization header. Returns null if the format or scheme is not supported. */
export function parseCredentials(authorization: string): Credentials | null {
  const [scheme = "", data, ...extraParts] = authorization.replace(/(?<! ) +$/, "").split(" ");
  if (extraParts.length > 0 || !httpAuthSchemes.has(scheme)) return null;
  // Node decodes each header byte as one character (latin1).
  return { scheme, data: data === undefined ? null : Buffer.from(data, "latin1") };
}

/**
 * Authenticates a request as ZooKeeper does (Commands.handleAuthentication). The client must have all
 * permissions on `/`.
 *
 * @param credentials Undefined if the request has no Authorization header.
 * @param identities Identities derived from the client certificate.
 */
function authenticateRequest(
  credentials: Credentials | null | undefined,
  { address, clientAddress }: Caller,
  identities: readonly AuthId[],
  { options: { access }, tree }: ZooKeeperServer,
): Principal | Rejection {
  if (credentials === undefined) return { status: 401, error: "Auth info is missing for the command" };
  if (credentials === null) return notAuthenticatedRejection;
  const { scheme, data } = credentials;
  const result = access.authenticate(scheme, data, { remoteAddress: address, authIds: identities });
  if (!result.ok)
    return scheme === "x509" && identities.length === 0 ? noCertificateRejection : notAuthenticatedRejection;
  // A certificate can also identify the client as the superuser.
  const ids = [...(scheme === "x509" ? identities : []), ...result.addedIds];
  const acl = tree.getAcl(tree.find("/"));
  const requiredPerms = [Perms.READ, Perms.WRITE, Perms.CREATE, Perms.DELETE, Perms.ADMIN];
  if (!requiredPerms.every((perm) => access.isAllowed(acl, perm, ids)))
    return { status: 403, error: "Not authorized" };
  const schemeId = ids.find((id) => id.scheme === scheme);
  // A value without a colon could be a password, so it must not be logged as a user name.
  const isSecret = scheme === "digest" && data?.includes(":") !== true;
  return {
    scheme,
    user: schemeId === undefined || isSecret ? null : access.getUserName(schemeId),
    ids: [...ids.filter((id) => id.scheme !== "ip"), { scheme: "ip", id: clientAddress }],
    isNamedUser: scheme !== "ip" && access.isExplicitlyAllowed(acl, Perms.ALL, ids),
    hasWrongSuperPassword: result.isWrongSuperPassword === true,
  };
}

export const tooManyFailuresRejection: Rejection = {
  status: 429,
  error: "too many failed authentication attempts from this address; try again in a few seconds",
};

export const crossSiteRejection: Rejection = {
  status: 403,
  error:
    "cross-site request rejected; run the command from the command list page, use a client such as " +
    "curl, or add the requesting page's host to admin.hostNames",
};

/** Builds the rejection for a request whose Host header does not match any of this server's names. */
export function createHostRejection(host: string): Rejection {
  const quotedHost = JSON.stringify(host.slice(0, 100));
  return {
    status: 403,
    error:
      `the Host header ${quotedHost} is not a known name of this server; use the server's IP address, ` +
      "authenticate as the superuser, or add the name to admin.hostNames",
  };
}

/** Builds the rejection for a remote client that is authorized only by an open ACL or by its IP address. */
function createRemoteClientRejection(auth: AuthConfig): Rejection {
  return createSuperuserRejection(
    "remote clients can run this command only as the superuser or as a named user that has all permissions in the ACL of /",
    auth,
  );
}

/** Builds the rejection for a client that may not download or replace all data. It names no znode. */
function createDataRejection(
  { isAdmitted }: DataAccess,
  operation: DataOperation,
  auth: AuthConfig,
): Rejection {
  const cause = isAdmitted
    ? "the ACL of at least one znode restricts this client"
    : "the client port requires authentication that this request lacks";
  return createSuperuserRejection(`this command would ${operation} all data, but ${cause}`, auth);
}

function createSuperuserRejection(reason: string, { superDigest, digestAlg }: AuthConfig): Rejection {
  const authHint = "authenticate as the superuser with the header Authorization: digest <user>:<password>";
  const hashHint =
    digestAlg === "SHA1"
      ? "printf %s 'super:<password>' | openssl dgst -sha1 -binary | base64"
      : `base64-encoded ${digestAlg} hash of super:<password>`;
  const settingHint = `DigestAuthenticationProvider.superDigest=super:<hash> in zoo.cfg (hash: ${hashHint})`;
  const hint = superDigest === undefined ? `set ${settingHint} and ${authHint}` : authHint;
  return {
    status: 403,
    error: `Not authorized: ${reason}; ${hint}, or set admin.openToAnyone=true to allow all clients`,
  };
}
