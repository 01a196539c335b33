import { errorCode, isError } from "./thrown.ts";

/**
 * Codes of what goes wrong, with the exit code of a process that ends by it. `ExitCode`
 * (src/shell/exitCodes.ts) has their names. Programs that restart servers can tell by 21 that a restart will
 * not help. DIFFERS: Apache exits with 1, as for any failed start.
 */
const exitCodes = {
  /** Somebody has asked for something, or written it into a file, that cannot be had. */
  REFUSED: 2,
  /** Wrong members of an ensemble, or a wrong myid. */
  MEMBERS: 2,
  UNREADABLE_FILE: 2,
  ERR_TLS_SETTING: 2,
  ERR_TLS_FILE: 2,
  ERR_TLS_STORE: 2,
  ERR_TLS_PASSWORD: 2,
  /** Codes of one connection: the certificate of the other side, the handshake, too many of them at once. */
  ERR_TLS_PEER: 1,
  ERR_TLS_HANDSHAKE: 1,
  ERR_TLS_HANDSHAKE_LIMIT: 1,
  /** It was closed before its first byte, so it may not even be TLS. */
  ERR_TLS_GONE: 1,
  /** Something was tried, and has failed. */
  FAILED: 1,
  /** The AdminServer, or the control of a test server, does not take a request. */
  BAD_REQUEST: 2,
  NO_LOGIN: 2,
  FORBIDDEN: 2,
  NOT_FOUND: 2,
  WRONG_METHOD: 2,
  CONFLICT: 2,
  TOO_LONG: 2,
  /** Why a running server takes no snapshot, or restores none. */
  BAD_SNAPSHOT: 1,
  NOT_NOW: 1,
  NO_MEMORY: 1,
  ELECTION_PORT: 14,
  /** The data folders at a start: no folder, not writable, in use, missing, or with strange files. */
  DATA_FOLDER: 3,
  IN_USE: 3,
  MISSING_FOLDER: 3,
  MIXED_FOLDERS: 3,
  DISK_FAULT: 3,
  NO_DATABASE: 1,
  /** The data itself. GAP: transactions are missing between two others. */
  DAMAGED_LOG: 21,
  DAMAGED_SNAPSHOT: 21,
  NO_SNAPSHOT: 21,
  GAP: 21,
  EPOCHS: 21,
  /** The disk of a running server. */
  WRITE_FAILED: 10,
  LOST_FOLDER: 20,
  FAILED_DISK: 20,
} as const;

/** Status of an answer over HTTP. It is 500 for all others. */
const statuses: Readonly<Partial<Record<string, number>>> = {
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

export type ProblemCode = keyof typeof exitCodes;

/** The two parts of a text: what is wrong, and what to do. */
export type Words = readonly [reason: string, advice?: string | undefined];

/** What is known of a problem beside its text. */
interface About {
  /** REFUSED by default. */
  readonly code?: ProblemCode;
  readonly file?: string;
  /** Counted from 1. */
  readonly line?: number;
  /** Key of a configuration. */
  readonly key?: string;
  /** In bytes from the beginning of the file. */
  readonly offset?: number;
  readonly zxid?: bigint;
  /** The error below it. */
  readonly cause?: unknown;
}

/**
 * What a notice is about, as far as programs ask for it: a certificate that ends soon, one that is out of
 * date, and the same of a member, which the others then refuse.
 */
export type NoticeCode = "ENDING_CERTIFICATE" | "OUTDATED_CERTIFICATE" | "REFUSED_MEMBER";

/** A message for an operator that ends nothing. Its text has the same two parts as that of a `ZabraError`. */
export class Notice {
  readonly level: "info" | "warn" | "error";
  readonly reason: string;
  readonly advice: string;
  readonly text: string;
  readonly code: NoticeCode | null;

  constructor(level: Notice["level"], reason: string, advice = "", code: NoticeCode | null = null) {
    this.level = level;
    this.reason = reason;
    this.advice = advice;
    this.text = joined(reason, advice);
    this.code = code;
  }

  toString(): string {
    return this.text;
  }
}

/**
 * Something that went wrong, for a person and for programs. Programs go by its code and by what it knows of
 * the place, never by its text. As in all errors, `cause` is the one below it.
 */
export class ZabraError extends Error {
  readonly code: ProblemCode;
  readonly file?: string;
  readonly line?: number;
  readonly key?: string;
  readonly offset?: number;
  readonly zxid?: bigint;
  /** Notices from before the error. They often name its cause. */
  notices?: readonly Notice[];
  readonly #reason: string;
  readonly #advice: string;

  /**
   * @param reason What is wrong, and where.
   *
   * @param advice What to do; empty if nobody knows. In upper case at its start, it is a sentence of its own.
   */
  constructor(reason: string, advice = "", { code = "REFUSED", cause, ...place }: About = {}) {
    super(joined(reason, advice), cause === undefined ? undefined : { cause });
    this.name = "ZabraError";
    this.code = code;
    this.#reason = reason;
    this.#advice = advice;
    Object.assign(this, place);
  }

  /** Also true for a copy of this class: the build keeps the HTTP modules apart, which have one. */
  static override [Symbol.hasInstance](thrown: unknown): thrown is ZabraError {
    return isError(thrown) && thrown.name === "ZabraError";
  }

  /** The message without the advice. */
  get reason(): string {
    return this.#reason;
  }

  get advice(): string {
    return this.#advice;
  }

  /** Returns the same error with words before its reason, such as the name of a file. */
  after(words: string): ZabraError {
    return new ZabraError(`${words}${this.reason}`, this.advice, this.about);
  }

  /** All that is known beside the text: the own fields, which are code, place and notices, and the cause. */
  get about(): About {
    return Object.assign({ cause: this.cause }, this);
  }

  get exitCode(): (typeof exitCodes)[ProblemCode] {
    return exitCodes[this.code];
  }
}

/** Makes a text of its two parts. An abbreviation, such as TLS, begins no sentence of its own. */
function joined(reason: string, advice: string): string {
  return advice === "" ? reason : `${reason}${/^[A-Z](?![A-Z])/.test(advice) ? "." : ";"} ${advice}`;
}

/** Returns the status of an answer over HTTP. */
export function httpStatusOf(error: unknown): number {
  return statuses[errorCode(error)] ?? 500;
}
