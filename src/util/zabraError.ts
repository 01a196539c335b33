import { getErrorCode, isError } from "./errorInspection.ts";
import { exitCodeByErrorCode } from "./exitCodes.ts";

/** HTTP status for each error code. All other codes map to 500. */
const httpStatusByErrorCode: Readonly<Partial<Record<string, number>>> = {
  REFUSED: 400,
  BAD_REQUEST: 400,
  BAD_SNAPSHOT: 400,
  NO_LOGIN: 401,
  FORBIDDEN: 403,
  NOT_FOUND: 404,
  WRONG_METHOD: 405,
  CONFLICT: 409,
  TOO_LONG: 413,
};

export type ZabraErrorCode = keyof typeof exitCodeByErrorCode;

/** The two parts of a message: what is wrong and how to fix it. */
export type MessageParts = readonly [reason: string, hint?: string | undefined];

/** Structured details of an error. */
interface ErrorDetails {
  /** The error code. Defaults to REFUSED. */
  readonly code?: ZabraErrorCode;
  readonly file?: string;
  /** 1-based line number. */
  readonly line?: number;
  /** Name of the configuration setting. */
  readonly key?: string;
  /** Byte offset from the start of the file. */
  readonly offset?: number;
  readonly zxid?: bigint;
  /** Whether the hint is already written for a Kubernetes pod. */
  readonly hasPodHint?: boolean;
  /** The underlying error. */
  readonly cause?: unknown;
}

/**
 * Machine-readable notice codes:
 * - ENDING_CERTIFICATE: a certificate expires soon.
 * - OUTDATED_CERTIFICATE: a certificate is expired or not yet valid.
 * - REFUSED_MEMBER: the quorum certificate is expired or not yet valid, so other members reject this server.
 * - FEW_VOTERS: the ensemble is too small to tolerate a failure.
 * - OPEN_PEER_PORTS: other machines can reach the quorum and election ports without authentication.
 */
export type NoticeCode =
  | "ENDING_CERTIFICATE"
  | "OUTDATED_CERTIFICATE"
  | "REFUSED_MEMBER"
  | "FEW_VOTERS"
  | "OPEN_PEER_PORTS"
  | "NO_JAAS_FILE";

/** A nonfatal message for the operator. As in `ZabraError`, its text consists of a reason and a hint. */
export class Notice {
  readonly level: "info" | "warn" | "error";
  readonly reason: string;
  readonly hint: string;
  readonly text: string;
  readonly code: NoticeCode | null;
  /** The fingerprint of the certificate that the notice is about. */
  readonly fingerprint: string | undefined;

  constructor(
    level: Notice["level"],
    reason: string,
    hint = "",
    code: NoticeCode | null = null,
    fingerprint?: string,
  ) {
    this.fingerprint = fingerprint;
    this.level = level;
    this.reason = reason;
    this.hint = hint;
    this.text = joinMessage(reason, hint);
    this.code = code;
  }

  toString(): string {
    return this.text;
  }
}

/**
 * An error with both a human-readable message and structured details. Callers must rely on `code` and the
 * location fields, never on the message text. As with any Error, `cause` is the underlying error.
 */
export class ZabraError extends Error {
  readonly code: ZabraErrorCode;
  readonly file?: string;
  readonly line?: number;
  readonly key?: string;
  readonly offset?: number;
  readonly zxid?: bigint;
  /** @hidden */
  declare readonly hasPodHint?: boolean;
  /** Notices emitted before the error. They often explain its cause. */
  notices?: readonly Notice[];
  readonly #reason: string;
  readonly #hint: string;

  /**
   * @param reason What is wrong, and where.
   * @param hint How to fix the problem, or empty if unknown. A capitalized hint is appended as a separate
   * sentence.
   */
  constructor(reason: string, hint = "", { code = "REFUSED", cause, ...location }: ErrorDetails = {}) {
    super(joinMessage(reason, hint), cause === undefined ? undefined : { cause });
    this.name = "ZabraError";
    this.code = code;
    this.#reason = reason;
    this.#hint = hint;
    Object.assign(this, location);
  }

  /**
   * Makes `instanceof` work across bundles. The HTTP modules are bundled separately and contain their own
   * copy of this class.
   */
  static override [Symbol.hasInstance](value: unknown): value is ZabraError {
    return isError(value) && value.name === "ZabraError";
  }

  /** The message without the hint. */
  get reason(): string {
    return this.#reason;
  }

  get advice(): string {
    return this.#hint;
  }

  /** Returns a copy of this error with a prefix, such as a file name, added to its reason. */
  withPrefix(prefix: string): ZabraError {
    return new ZabraError(`${prefix}${this.reason}`, this.advice, this.details);
  }

  /** The structured details: the error's own fields (code, location, and notices) and its cause. */
  get details(): ErrorDetails {
    return Object.assign({ cause: this.cause }, this);
  }

  get exitCode(): (typeof exitCodeByErrorCode)[ZabraErrorCode] {
    return exitCodeByErrorCode[this.code];
  }
}

/**
 * Joins the reason and the hint with a semicolon, or with a period if the hint is capitalized. A leading
 * acronym, such as TLS, does not count as capitalized.
 */
function joinMessage(reason: string, hint: string): string {
  return hint === "" ? reason : `${reason}${/^[A-Z](?![A-Z])/.test(hint) ? "." : ";"} ${hint}`;
}

/** Returns the HTTP status code for an error. */
export function getHttpStatus(error: unknown): number {
  return httpStatusByErrorCode[getErrorCode(error)] ?? 500;
}
