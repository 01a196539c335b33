import type { IncomingMessage } from "node:http";
import type { AuthId } from "../../core/auth/authId.ts";
import type { HttpExchange } from "../http/httpRoutes.ts";
import type { OperationsSource } from "../http/operationsSource.ts";
import { callerOf, type Caller } from "./callerAddress.ts";
import type { Command } from "./adminCommand.ts";
import { checkLogin, credentialsIn, type Credentials, type Login, type Refusal } from "./login.ts";
import { LoginPace, WrongLoginLines } from "./wrongLogins.ts";
import { fromOtherSite, fromOutside, notServing, tooManyWrong, underOtherName } from "./commandRefusals.ts";
import { isRemoteProgramUsingFqdn } from "./hostGuard.ts";
import { isListed, isServerName, isFromOtherSite } from "./crossSiteRequests.ts";

/** The inputs to an authentication check. */
interface LoginRequest {
  readonly request: Pick<IncomingMessage, "headers" | "socket">;
  readonly identities: readonly AuthId[];
}

/** The result of the access checks for a request. */
export interface Admission {
  readonly caller: Caller;
  /** Null if the command does not require authentication and the client has no valid credentials. */
  readonly login: Login | null;
  /** Null if the command may run. */
  readonly refusal: Refusal | null;
}

/**
 * Authorizes AdminServer commands. DIFFERS: ZooKeeper does not check where a request comes from. If the ACL
 * of `/` is open, as it is on a new server, anyone who can reach ZooKeeper's port can replace all data, and
 * so can any web page that an operator opens.
 */
export class Gate {
  readonly #source: OperationsSource;
  readonly #openToAnyone: boolean;
  readonly #pace = new LoginPace();
  readonly #lines: WrongLoginLines;

  constructor(source: OperationsSource, openToAnyone: boolean) {
    const { life, log } = source;
    this.#source = source;
    this.#openToAnyone = openToAnyone;
    this.#lines = new WrongLoginLines(
      (text) => log.warn(text),
      () => life.state === "stopped" || life.state === "failed",
    );
  }

  /**
   * Checks access to a command. The check may be delayed if the client has repeatedly sent wrong passwords.
   */
  async admit(command: Command, exchange: HttpExchange): Promise<Admission> {
    const caller = callerOf(exchange.request, this.#source.config.auth.useXForwardedFor);
    const needsLogin =
      ("needsLogin" in command && command.needsLogin === true) ||
      this.#source.guest?.isPublicCommand(command.names[0]) === false;
    const usesLogin = "usesLogin" in command && command.usesLogin === true;
    const changes = command.changes === true;
    const pageError = needsLogin || usesLogin || changes ? this.#pageError(exchange) : null;
    if (!needsLogin && !usesLogin && pageError === null) return { caller, login: null, refusal: null };
    const login = await this.#login(exchange, caller, pageError);
    if (!("status" in login)) return { caller, login, refusal: null };
    return { caller, login: null, refusal: needsLogin ? login : changes ? pageError : null };
  }

  /**
   * Checks credentials that use the `Authorization` header format but were sent some other way. Returns null
   * if they authorize privileged commands. The caller must already have checked the page's origin.
   */
  async judgeLogin(
    authorization: string,
    { headers, socket }: IncomingMessage,
    identities: readonly AuthId[],
  ): Promise<Refusal | null> {
    const { config } = this.#source;
    const request = { headers: { ...headers, authorization }, socket };
    const caller = callerOf(request, config.auth.useXForwardedFor);
    const login = await this.#login({ request, identities }, caller, null);
    return "status" in login ? login : null;
  }

  async #login(exchange: LoginRequest, caller: Caller, pageError: Refusal | null): Promise<Login | Refusal> {
    const { clock } = this.#source;
    const { authorization } = exchange.request.headers;
    const credentials = authorization === undefined ? undefined : credentialsIn(authorization);
    const { name } = caller;
    if (credentials?.scheme !== "digest" || credentials.data === null) {
      const login = this.#judged(credentials, exchange, caller, pageError);
      // The header may instead carry credentials for a proxy, which this server ignores.
      if ("status" in login && credentials !== undefined && credentials !== null) this.#lines.add(name);
      return login;
    }
    const isInTurn = await this.#pace.turn(name, clock.monotonicMs);
    clock.enter();
    const login = isInTurn ? this.#judged(credentials, exchange, caller, pageError) : tooManyWrong;
    const isRefused = "status" in login;
    if (isRefused || login.isWrongSuper) this.#lines.add(name);
    // If the ACL is open to everyone, the response to a wrong password reveals nothing, so no throttling is
    // needed.
    if (isInTurn && isRefused) this.#pace.wrong(name, clock.monotonicMs);
    if (!isRefused && login.grantedTo === "user") this.#pace.right(name);
    return login;
  }

  /** Verifies the credentials and checks whether they are sufficient for this request. */
  #judged(
    credentials: Credentials | null | undefined,
    { identities }: LoginRequest,
    { address, isLocal, isOverLoopback }: Caller,
    pageError: Refusal | null,
  ): Login | Refusal {
    const { config, machines, guest } = this.#source;
    // The server may have lost its role while the request was waiting.
    if (machines.core === null) return { status: 503, error: notServing };
    const login = checkLogin(credentials, address, identities, machines.core);
    if (!("status" in login) && login.grantedTo === "user") return login;
    if (guest !== undefined) return { status: credentials ? 403 : 401, error: guest.loginError };
    if ("status" in login) return login;
    // As in ZooKeeper, a local proxy may make requests on behalf of addresses listed in the ACL.
    const isVouchedFor = login.grantedTo === "address" && isOverLoopback;
    const isOpen = isLocal || isVouchedFor || this.#openToAnyone;
    return isOpen ? (pageError ?? login) : fromOutside(config.auth);
  }

  /** Rejects requests that a web page may have sent without the user's knowledge. */
  #pageError({ request }: HttpExchange): Refusal | null {
    const { headers } = request;
    const { config } = this.#source;
    if (isFromOtherSite(headers, (host) => isListed(host, config))) return fromOtherSite;
    const { host = "" } = headers;
    const ensemble = this.#source.view()?.ensemble() ?? null;
    const members = ensemble === null ? [] : [...ensemble.voters, ensemble.self ?? []].flat();
    return isServerName(host, config, members) || isRemoteProgramUsingFqdn(request)
      ? null
      : underOtherName(host);
  }
}
