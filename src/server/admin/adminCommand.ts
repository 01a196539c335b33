import type { ServerView } from "../../core/stats/serverView.ts";
import type { Steps } from "../../core/steps.ts";
import type { HttpExchange } from "../http/httpRoutes.ts";
import type { OperationsSource } from "../http/operationsSource.ts";
import type { Caller } from "./callerAddress.ts";
import type { Field } from "./json.ts";
import type { Login } from "./login.ts";
import type { RateLimits } from "./rateLimit.ts";

/** A command request that has passed the HTTP method and authentication checks. */
export interface CommandRequest extends HttpExchange {
  readonly source: OperationsSource;
  readonly limits: RateLimits;
  readonly caller: Caller;
  /** Null if the command does not require authentication and the client has no valid credentials. */
  readonly login: Login | null;
}

/**
 * The response fields, excluding `command`. An `error` field describes what is wrong with the request. A
 * command may set the status and headers before returning. Null if the command has already sent the response.
 */
export type Answer = Steps<Field> | null;

interface NamedCommand {
  /** The primary name, which appears in responses, followed by the aliases. */
  readonly names: readonly [string, ...string[]];
  /** Omitted for GET commands. */
  readonly method?: "POST";
  /**
   * Whether the command changes state without requiring authentication. Cross-site requests for such commands
   * must be rejected.
   */
  readonly changes?: true;
}

/** A command that is available only while the server is serving requests. */
export interface ServingCommand extends NamedCommand {
  /** Whether the client must authenticate as an identity that has all permissions in the ACL of `/`. */
  readonly needsLogin?: true;
  /** Whether the response includes more detail for a client that has all permissions on `/`. */
  readonly usesLogin?: true;
  whenServing(view: ServerView, request: CommandRequest): Answer | Promise<Answer>;
}

/** A command that is available even during an election. */
export interface LastingCommand extends NamedCommand {
  /** @param view Null while this server has no role, such as during an election. */
  always(view: ServerView | null, request: CommandRequest): Answer | Promise<Answer>;
}

export type Command = ServingCommand | LastingCommand;
