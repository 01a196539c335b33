import type { IncomingMessage } from "node:http";
import type { AuthId } from "../../core/auth/authId.ts";
import {
  authenticateRequest,
  parseCredentials,
  type Credentials,
  type Principal,
  type Rejection,
} from "./authentication.ts";
import {
  createHostRejection,
  createRemoteClientRejection,
  crossSiteRejection,
  notServingMessage,
  tooManyFailuresRejection,
  type Command,
} from "./commands/common.ts";
import { AuthFailureLog, AuthThrottle } from "./failedAuthThrottleAndLog.ts";
import {
  identifyCaller,
  isCrossSiteRequest,
  isListedHostName,
  isRemoteClientUsingFqdn,
  isKnownHostHeader,
  type Caller,
} from "./hostAndOriginChecks.ts";
import type { AdminContext } from "./http/context.ts";
import type { HttpExchange } from "./http/router.ts";

/** The inputs to an authentication check. */
interface AuthRequest {
  readonly request: Pick<IncomingMessage, "headers" | "socket">;
  readonly identities: readonly AuthId[];
}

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

/**
 * Authorizes AdminServer commands. DIFFERS: ZooKeeper does not check where a request comes from. With an open
 * ACL on `/` (the default), anyone who can reach its admin port can replace all data, as can any web page
 * that an operator visits.
 */
export class AccessGuard {
  readonly #context: AdminContext;
  readonly #isOpenToAnyone: boolean;
  readonly #throttle = new AuthThrottle();
  readonly #failureLog: AuthFailureLog;

  constructor(context: AdminContext, isOpenToAnyone: boolean) {
    const { lifecycle, log } = context;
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
    const result = await this.#authenticate(exchange, caller, originRejection);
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
    { headers, socket }: IncomingMessage,
    identities: readonly AuthId[],
  ): Promise<Rejection | null> {
    const { config } = this.#context;
    const request = { headers: { ...headers, authorization }, socket };
    const caller = identifyCaller(request, config.auth.useXForwardedFor);
    const result = await this.#authenticate({ request, identities }, caller, null);
    return "status" in result ? result : null;
  }

  async #authenticate(
    exchange: AuthRequest,
    caller: Caller,
    originRejection: Rejection | null,
  ): Promise<Principal | Rejection> {
    const { clock } = this.#context;
    const { authorization } = exchange.request.headers;
    const credentials = authorization === undefined ? undefined : parseCredentials(authorization);
    const { name: callerName } = caller;
    if (credentials?.scheme !== "digest" || credentials.data === null) {
      const result = this.#evaluateCredentials(credentials, exchange, caller, originRejection);
      // A header that this server cannot parse may be meant for a proxy, so it is not logged as a failure.
      if ("status" in result && credentials !== undefined && credentials !== null)
        this.#failureLog.add(callerName);
      return result;
    }
    const canProceed = await this.#throttle.waitForAttempt(callerName, clock.monotonicMs);
    clock.update();
    const result = canProceed
      ? this.#evaluateCredentials(credentials, exchange, caller, originRejection)
      : tooManyFailuresRejection;
    const isRejected = "status" in result;
    if (isRejected || result.hasWrongSuperPassword) this.#failureLog.add(callerName);
    // Only rejected attempts count toward throttling. With an open ACL, a wrong password is accepted, so the
    // response reveals nothing about the real password.
    if (canProceed && isRejected) this.#throttle.recordFailure(callerName, clock.monotonicMs);
    if (!isRejected && result.grantedTo === "user") this.#throttle.recordSuccess(callerName);
    return result;
  }

  /** Verifies the credentials and checks whether they are sufficient for this request. */
  #evaluateCredentials(
    credentials: Credentials | null | undefined,
    { identities }: AuthRequest,
    { address, isLocal, isLoopbackConnection }: Caller,
    originRejection: Rejection | null,
  ): Principal | Rejection {
    const { config, stateMachines, unlistedObserver } = this.#context;
    // An election may have started while the request was delayed by the throttle.
    if (stateMachines.core === null) return { status: 503, error: notServingMessage };
    const result = authenticateRequest(credentials, address, identities, stateMachines.core);
    if (!("status" in result) && result.grantedTo === "user") return result;
    if (unlistedObserver !== undefined)
      return { status: credentials ? 403 : 401, error: unlistedObserver.authErrorMessage };
    if ("status" in result) return result;
    // As in ZooKeeper, a local proxy may make requests on behalf of addresses listed in the ACL.
    const isTrustedProxy = result.grantedTo === "address" && isLoopbackConnection;
    const isAllowed = isLocal || isTrustedProxy || this.#isOpenToAnyone;
    return isAllowed ? (originRejection ?? result) : createRemoteClientRejection(config.auth);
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
