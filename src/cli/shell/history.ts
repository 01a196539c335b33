import { appendFileSync, chmodSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Interface } from "node:readline";
import { Readable } from "node:stream";
import { StringDecoder } from "node:string_decoder";
import { getHomeDirectory } from "../../node/currentUser.ts";
import { readSystemFile } from "../../node/fileQueries.ts";
import { tryOr } from "../../util/tryOr.ts";

/** The source of keystrokes: a `ReadStream` from `node:tty`. */
export type Terminal = Readable & { setRawMode(isRaw: boolean): unknown };

const controlKeys = {
  cancel: "\x07",
  backspace: "\b",
  searchBackward: "\x12",
  searchForward: "\x13",
  delete: "\x7f",
};

/**
 * A stream between the terminal and readline that adds history search, which readline lacks. As in bash,
 * Ctrl-R starts an incremental search. Ctrl-R and Ctrl-S move to older and newer matches, and Ctrl-G cancels
 * the search. Any other control key accepts the match and is then passed to readline.
 */
export class HistorySearch extends Readable {
  /** The history entries, newest first. */
  history: readonly string[];
  /** False while a command is running, because there is no line to edit. */
  isEnabled = true;
  readonly #terminal: Terminal;
  readonly #decoder = new StringDecoder("utf8");
  #editor: Interface | null = null;
  /** The editor's line and prompt from before the search. Null if no search is active. */
  #savedState: { readonly line: string; readonly prompt: string } | null = null;
  #query = "";
  #matchIndex = -1;

  constructor(terminal: Terminal, history: readonly string[]) {
    super();
    this.#terminal = terminal;
    this.history = history;
    terminal.on("data", (bytes: Buffer) => this.#onInput(this.#decoder.write(bytes)));
    terminal.on("end", () => this.emit("end"));
  }

  /** Attaches the line editor that reads from this stream. */
  attach(editor: Interface): void {
    this.#editor = editor;
    editor.on("history", (history) => (this.history = history));
  }

  /**
   * Delegates to the terminal. The line editor calls this method, `pause()` and `resume()` on its input
   * stream.
   */
  setRawMode(isRaw: boolean): this {
    this.#terminal.setRawMode(isRaw);
    return this;
  }

  override pause(): this {
    this.#terminal.pause();
    return super.pause();
  }

  override resume(): this {
    this.#terminal.resume();
    return super.resume();
  }

  /** Does nothing, because input is emitted to the editor immediately as `data` events. */
  override _read(): void {}

  #onInput(input: string): void {
    let remainingInput = input;
    while (remainingInput !== "" && this.#editor !== null && this.isEnabled) {
      if (this.#savedState === null) {
        const searchKeyIndex = remainingInput.indexOf(controlKeys.searchBackward);
        if (searchKeyIndex === -1) break;
        this.#forwardToEditor(remainingInput.slice(0, searchKeyIndex));
        this.#startSearch(this.#editor);
        remainingInput = remainingInput.slice(searchKeyIndex + 1);
        continue;
      }
      const [key] = remainingInput;
      if (!this.#handleSearchKey(key)) {
        this.#endSearch(null);
        break;
      }
      remainingInput = remainingInput.slice(key.length);
    }
    this.#forwardToEditor(remainingInput);
  }

  #forwardToEditor(input: string): void {
    if (input !== "") this.emit("data", Buffer.from(input));
  }

  #startSearch(editor: Interface): void {
    this.#savedState = { line: editor.line, prompt: editor.getPrompt() };
    [this.#query, this.#matchIndex] = ["", -1];
    this.#render(editor.line, true);
  }

  /** Handles a keystroke during a search. Returns false if the key has no meaning for the search. */
  #handleSearchKey(key: string): boolean {
    const characters = Array.from(this.#query);
    if (key === controlKeys.cancel) this.#endSearch(this.#savedState?.line ?? "");
    else if (key === controlKeys.searchBackward) this.#findMatch(this.#matchIndex + 1, 1);
    else if (key === controlKeys.searchForward) this.#findMatch(this.#matchIndex - 1, -1);
    else if (key === controlKeys.delete || key === controlKeys.backspace) {
      this.#query = characters.slice(0, -1).join("");
      this.#findMatch(0, 1);
    } else if (key >= " ") {
      this.#query += key;
      this.#findMatch(Math.max(0, this.#matchIndex), 1);
    } else return false;
    return true;
  }

  /** Searches the history starting at `startIndex`. Keeps the current match if nothing is found. */
  #findMatch(startIndex: number, step: 1 | -1): void {
    const currentMatch = this.history[this.#matchIndex];
    let index = startIndex;
    while (
      index in this.history &&
      (!this.history[index].includes(this.#query) ||
        (this.history[index] === currentMatch && index !== this.#matchIndex))
    )
      index += step;
    const isFound = this.#query !== "" && index in this.history;
    if (isFound) this.#matchIndex = index;
    this.#render(
      this.history[this.#matchIndex] ?? this.#savedState?.line ?? "",
      isFound || this.#query === "",
    );
  }

  #render(line: string, isFound: boolean): void {
    this.#editor?.setPrompt(`(${isFound ? "" : "failed "}reverse-i-search)\`${this.#query}': `);
    this.#replaceLine(line);
  }

  /** Ends the search and sets the editor's line to `line`, or keeps the displayed match if `line` is null. */
  #endSearch(line: string | null): void {
    if (this.#savedState !== null) this.#editor?.setPrompt(this.#savedState.prompt);
    this.#savedState = null;
    if (line === null) this.#editor?.prompt(true);
    else this.#replaceLine(line);
  }

  #replaceLine(line: string): void {
    this.#editor?.write(null, { ctrl: true, name: "e" });
    this.#editor?.write(null, { ctrl: true, name: "u" });
    this.#editor?.write(line);
  }
}

const maxHistoryLines = 1000;

/**
 * Matches lines that are not saved: lines that may contain a password, and lines that start with whitespace.
 */
const sensitiveLinePattern = /^\s|^addauth\b|^redo\b|\b(?:digest|sasl|super):/i;

/**
 * The command history from earlier sessions, stored in a file that only its owner can read. Ignores write
 * errors, because an unwritable home directory should only disable the history.
 */
export class HistoryFile {
  readonly #file: string;
  /** The saved lines, newest first, as `node:readline` expects. */
  readonly lines: string[];

  constructor(file = process.env["ZABRA_HISTORY"] ?? join(getHomeDirectory(process.env), ".zabra_history")) {
    this.#file = file;
    const savedLines = readSystemFile(file).split("\n").filter(Boolean);
    this.lines = savedLines.slice(-maxHistoryLines).reverse();
    if (savedLines.length > 2 * maxHistoryLines)
      tryOr(() => writeFileSync(file, `${savedLines.slice(-maxHistoryLines).join("\n")}\n`), undefined);
  }

  /** Saves a line, unless it may contain a password. */
  add(line: string): void {
    if (line === "" || sensitiveLinePattern.test(line)) return;
    tryOr(() => {
      appendFileSync(this.#file, `${line}\n`, { mode: 0o600 });
      // The mode above applies only to a new file, and an existing file may have looser permissions.
      chmodSync(this.#file, 0o600);
    }, undefined);
  }
}
