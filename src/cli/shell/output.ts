import { escapeInvisible } from "../../util/escapeInvisible.ts";
import { colorize, type Color } from "../terminal/colors.ts";

/** The shell's output streams and output mode. */
export interface OutputOptions {
  readonly writeStdout: (text: string) => void;
  readonly writeStderr: (text: string) => void;
  /** True in interactive mode, which has friendlier messages and stricter rules than zkCli. */
  readonly isInteractive: boolean;
  /** True to leave control characters in results unescaped, because a program reads them. */
  readonly isVerbatim: boolean;
  /** The same for standard error. */
  readonly isStderrVerbatim?: boolean;
  /** True if the terminal supports colors. */
  readonly hasColor: boolean;
  /** True with --json, which prints each result as one line of JSON. */
  readonly isJson: boolean;
  /** Returns whether stdout is still open. False once a consumer such as `| head` has closed the pipe. */
  readonly isOpen: () => boolean;
}

/** Thrown to end a command with the given exit code, without printing an error. */
export class CommandExit extends Error {
  readonly exitCode: number;

  constructor(exitCode: number) {
    super("the command exited");
    this.exitCode = exitCode;
  }
}

/** Writes the output of shell commands. */
export class ShellOutput {
  readonly #options: OutputOptions;
  /** True once a result has omitted znodes that the session may not read. */
  hasSkippedZnodes = false;

  constructor(options: OutputOptions) {
    this.#options = options;
  }

  get isInteractive(): boolean {
    return this.#options.isInteractive;
  }

  get isJson(): boolean {
    return this.#options.isJson;
  }

  /** Writes a result as JSON or as a line of text. Throws a `CommandExit` if the output has been closed. */
  printResult(value: unknown, formatText: () => string): void {
    if (!this.#options.isOpen()) throw new CommandExit(0);
    if (this.#options.isJson) this.#options.writeStdout(`${toJson(value)}\n`);
    else this.printLine(formatText());
  }

  /** Writes a line of text. Does nothing in JSON mode. */
  printLine(text: string): void {
    if (!this.#options.isJson) this.write(`${text}\n`);
  }

  /** Writes text without appending a newline. */
  write(text: string): void {
    if (this.#options.isVerbatim) this.#options.writeStdout(text);
    else this.#options.writeStdout(this.isInteractive ? escapeInvisible(text, "\n\t") : escapeControls(text));
  }

  /**
   * Like `printResult()`, but does not escape the line, so all of its text must have gone through
   * `colorize()`.
   */
  printStyledResult(value: unknown, formatLine: () => string): void {
    if (!this.#options.isOpen()) throw new CommandExit(0);
    if (this.#options.isJson) this.printResult(value, () => "");
    else this.#options.writeStdout(`${formatLine()}\n`);
  }

  /** Escapes and colorizes text for `printStyledResult`, as far as the output calls for either. */
  colorize(color: Color | null, text: string): string {
    if (color !== null && this.#options.hasColor) return colorize(color, text);
    return this.#options.isVerbatim ? text : escapeInvisible(text);
  }

  /** Warns that the result omits znodes that the session may not read. */
  warnSkipped(text: string): void {
    this.hasSkippedZnodes = true;
    this.warn(text);
  }

  /** Writes a line to standard error. */
  warn(text: string): void {
    const lines = this.#options.isInteractive
      ? text.split("\n").map((line) => this.colorize("red", escapeInvisible(line)))
      : [this.#options.isStderrVerbatim === true ? text : escapeControls(text)];
    this.#options.writeStderr(`${lines.join("\n")}\n`);
  }
}

/** Escapes only what can control a terminal, because scripts read zkCli's output through terminals too. */
function escapeControls(text: string): string {
  return text.replace(/(?!\r\n)\p{Cc}/gu, (char) => escapeInvisible(char, "\n\t"));
}

/** Serializes a value as JSON. 64-bit integers become hexadecimal strings, as in zkCli's output. */
function toJson(value: unknown): string {
  return escapeInvisible(
    JSON.stringify(value, (_, fieldValue: unknown) =>
      typeof fieldValue === "bigint" ? `0x${BigInt.asUintN(64, fieldValue).toString(16)}` : fieldValue,
    ),
  );
}
