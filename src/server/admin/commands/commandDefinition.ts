import type { ServerResponse } from "node:http";
import type { AuthId } from "../../../core/auth/authId.ts";
import type { ServerView } from "../../../core/metrics/serverView.ts";
import { getErrorMessage } from "../../../util/errorInspection.ts";
import type { Steps } from "../../../util/yieldPoints.ts";
import type { DataOperation } from "../status/dataAccess.ts";
import type { Caller } from "../forwardedHeaders.ts";
import type { AdminContext } from "../http/context.ts";
import type { HttpExchange } from "../http/router.ts";
import type { JsonField } from "../json.ts";

/** The HTTP status and error message for a rejected command. */
export interface Rejection {
  readonly status: number;
  readonly error: string;
}

/** An authenticated client that has all permissions on `/`. */
export interface Principal {
  readonly scheme: string;
  /** User name for logs, or null if the client did not provide one. */
  readonly user: string | null;
  /** The identities that a session with the same credentials and address would have. */
  readonly ids: readonly AuthId[];
  /** Whether the client is the superuser, or the ACL of `/` grants all permissions to its user by name. */
  readonly isNamedUser: boolean;
  /** Whether the credentials contain the superuser's name with a wrong password. */
  readonly hasWrongSuperPassword: boolean;
}

/** Allows a command once per interval (ZooKeeper's RateLimiter with a rate of 1). */
export class RateLimiter {
  readonly #intervalMs: number;
  #lastAcquiredMs = Number.NEGATIVE_INFINITY;

  constructor(intervalMs: number) {
    this.#intervalMs = intervalMs;
  }

  /** Returns true and starts a new interval if the command is allowed to run. */
  tryAcquire(nowMs: number): boolean {
    if (nowMs < this.#lastAcquiredMs + this.#intervalMs) return false;
    this.#lastAcquiredMs = nowMs;
    return true;
  }

  /** Undoes the last `tryAcquire()` so that a command that had no effect does not count toward the limit. */
  refund(): void {
    this.#lastAcquiredMs = Number.NEGATIVE_INFINITY;
  }
}

/** Per-server rate limits for commands. */
interface RateLimiters {
  readonly snapshot: RateLimiter;
  readonly restore: RateLimiter;
}

/** A command request that has passed the HTTP method and authentication checks. */
export interface CommandRequest extends HttpExchange {
  readonly context: AdminContext;
  readonly rateLimiters: RateLimiters;
  readonly caller: Caller;
  /**
   * The authenticated client, or null if the request is unauthenticated. Some commands need no
   * authentication.
   */
  readonly principal: Principal | null;
}

/**
 * The response fields, excluding `command`, or null if the command has already sent the response. An `error`
 * field describes what is wrong with the request. A command may set the status and headers before returning.
 */
export type CommandResult = Steps<JsonField> | null;

interface CommandBase {
  /** The primary name, which appears in responses, followed by the aliases. */
  readonly names: readonly [string, ...string[]];
  /** The HTTP method. Defaults to GET. */
  readonly method?: "POST";
  /** Markdown for docs/reference/http-api.md. The bundles omit all `description` fields. */
  readonly description: string;
  readonly parameters?: { readonly description: string };
  /** The response fields other than `command` and `error`. */
  readonly response?: { readonly description: string };
  /**
   * Whether the command changes state without requiring authentication. Cross-site requests for such commands
   * must be rejected.
   */
  readonly isMutating?: true;
}

/** A command that is available only while the server is serving requests. */
export interface ServingCommand extends CommandBase {
  /** Whether the client must authenticate as an identity that has all permissions in the ACL of `/`. */
  readonly requiresAuth?: true;
  /** What the command does with all data. In addition to `requiresAuth`, every ACL must permit that. */
  readonly dataOperation?: DataOperation;
  /** Whether the response includes the paths that an authenticated client may see. */
  readonly hasOptionalAuth?: true;
  runWhenServing(view: ServerView, request: CommandRequest): CommandResult | Promise<CommandResult>;
}

/** A command that is available even during an election. */
interface AlwaysAvailableCommand extends CommandBase {
  /**
   * Runs the command. `view` is null while the server is not serving requests, such as during an election.
   */
  runAlways(view: ServerView | null, request: CommandRequest): CommandResult | Promise<CommandResult>;
}

export type Command = ServingCommand | AlwaysAvailableCommand;

/** ZooKeeper's error message for a server that is not serving requests, such as during an election. */
export const notServingMessage = "This ZooKeeper instance is not currently serving requests";

/**
 * Builds the response for a command that was not executed. DIFFERS: ZooKeeper leaves `error` null in most of
 * these cases.
 *
 * @param reason A message, or an error whose message is used.
 */
export function rejectCommand(response: ServerResponse, status: number, reason: unknown): JsonField[] {
  response.statusCode = status;
  return [["error", typeof reason === "string" ? reason : getErrorMessage(reason)]];
}
