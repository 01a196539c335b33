import { visibleText } from "../../core/visibleText.ts";

const codes = { red: 31, green: 32, yellow: 33, blue: 34, dim: 2 } as const;
export type Colour = keyof typeof codes;

/** Returns whether the terminal should use colors. Source: https://no-color.org. */
export function hasColours(environment: Readonly<Record<string, string | undefined>>): boolean {
  return (environment["NO_COLOR"] ?? "") === "" && environment["TERM"] !== "dumb";
}

/** Colorizes text and escapes any control characters in it. */
export function paint(colour: Colour, text: string): string {
  return `\x1b[${codes[colour]}m${visibleText(text)}\x1b[0m`;
}

/** The shell's output streams and output mode. */
export interface OutputForm {
  readonly out: (text: string) => void;
  readonly err: (text: string) => void;
  /** True in interactive mode, where control characters are escaped and errors use friendlier messages. */
  readonly isPerson: boolean;
  /** True if the terminal supports colors. */
  readonly isColoured: boolean;
  /** True with --json, which prints each result as one line of JSON. */
  readonly isJson: boolean;
  /**
   * Returns whether the output still has a reader. False once a consumer such as `| head` has closed the
   * pipe.
   */
  readonly isRead: () => boolean;
}

/** Exits a command silently with the given exit code. */
export class CommandEnd extends Error {
  readonly exitCode: number;

  constructor(exitCode: number) {
    super("the command has ended");
    this.exitCode = exitCode;
  }
}

/** Writes the output of shell commands. */
export class CliOutput {
  readonly #form: OutputForm;

  constructor(form: OutputForm) {
    this.#form = form;
  }

  get isPerson(): boolean {
    return this.#form.isPerson;
  }

  get isJson(): boolean {
    return this.#form.isJson;
  }

  /** Writes a result as JSON or as a line of text. Throws a `CommandEnd` if the output has been closed. */
  show(value: unknown, text: () => string): void {
    if (!this.#form.isRead()) throw new CommandEnd(0);
    if (this.#form.isJson) this.#form.out(`${jsonOf(value)}\n`);
    else this.line(text());
  }

  /** Writes a line of text. Does nothing in JSON mode. */
  line(text: string): void {
    if (!this.#form.isJson) this.raw(`${text}\n`);
  }

  /** Writes text without appending a newline. */
  raw(text: string): void {
    this.#form.out(this.#form.isPerson ? visibleText(text, "\n\t") : text);
  }

  /** Writes a result as JSON or as a line assembled from `paint` calls. */
  showPainted(value: unknown, line: () => string): void {
    if (!this.#form.isRead()) throw new CommandEnd(0);
    if (this.#form.isJson) this.show(value, () => "");
    else this.#form.out(`${line()}\n`);
  }

  /**
   * Prepares text for `showPainted`: escapes it in interactive mode, and colorizes it if colors are enabled.
   */
  paint(colour: Colour | null, text: string): string {
    if (colour !== null && this.#form.isColoured) return paint(colour, text);
    return this.#form.isPerson ? visibleText(text) : text;
  }

  /** Writes a line to standard error. */
  warn(text: string): void {
    const lines = this.#form.isPerson ? text.split("\n").map((line) => this.paint("red", line)) : [text];
    this.#form.err(`${lines.join("\n")}\n`);
  }
}

/** Serializes a value as JSON. 64-bit integers become hexadecimal strings, as in zkCli's output. */
function jsonOf(value: unknown): string {
  return visibleText(
    JSON.stringify(value, (_, part: unknown) =>
      typeof part === "bigint" ? `0x${BigInt.asUintN(64, part).toString(16)}` : part,
    ),
  );
}
