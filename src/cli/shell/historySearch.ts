import type { Interface } from "node:readline";
import { Readable } from "node:stream";
import { StringDecoder } from "node:string_decoder";

/** The source of keystrokes: a `ReadStream` from `node:tty`. */
export type Terminal = Readable & { setRawMode(isRaw: boolean): unknown };

const keys = { giveUp: "\x07", backspace: "\b", older: "\x12", newer: "\x13", delete: "\x7f" };

/**
 * Sits between a terminal and its line editor to add history search, which the editor lacks. As in bash,
 * Ctrl-R starts an incremental search. Ctrl-R and Ctrl-S move to older and newer matches, and Ctrl-G cancels
 * the search. Any other control key accepts the match and is then passed to the editor.
 */
export class HistorySearch extends Readable {
  /** The history entries, newest first. */
  history: readonly string[];
  /** False while a command is running, because there is no line to edit. */
  isOn = true;
  readonly #terminal: Terminal;
  readonly #decoder = new StringDecoder("utf8");
  #editor: Interface | null = null;
  /** The editor's line and prompt from before the search. Null if no search is active. */
  #before: { readonly line: string; readonly prompt: string } | null = null;
  #text = "";
  #at = -1;

  constructor(terminal: Terminal, history: readonly string[]) {
    super();
    this.#terminal = terminal;
    this.history = history;
    terminal.on("data", (bytes: Buffer) => this.#take(this.#decoder.write(bytes)));
    terminal.on("end", () => this.emit("end"));
  }

  /** Attaches the line editor that reads from this stream. */
  serve(editor: Interface): void {
    this.#editor = editor;
    editor.on("history", (history) => (this.history = history));
  }

  /** The editor controls the terminal through this method, `pause` and `resume`. */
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

  #take(typed: string): void {
    let rest = typed;
    while (rest !== "" && this.#editor !== null && this.isOn) {
      if (this.#before === null) {
        const start = rest.indexOf(keys.older);
        if (start === -1) break;
        this.#pass(rest.slice(0, start));
        this.#begin(this.#editor);
        rest = rest.slice(start + 1);
        continue;
      }
      const [key] = rest;
      if (!this.#search(key)) {
        this.#end(null);
        break;
      }
      rest = rest.slice(key.length);
    }
    this.#pass(rest);
  }

  #pass(typed: string): void {
    if (typed !== "") this.emit("data", Buffer.from(typed));
  }

  #begin(editor: Interface): void {
    this.#before = { line: editor.line, prompt: editor.getPrompt() };
    [this.#text, this.#at] = ["", -1];
    this.#show(editor.line, true);
  }

  /** Handles a keystroke during a search. Returns false if the key has no meaning for the search. */
  #search(key: string): boolean {
    const letters = Array.from(this.#text);
    if (key === keys.giveUp) this.#end(this.#before?.line ?? "");
    else if (key === keys.older) this.#find(this.#at + 1, 1);
    else if (key === keys.newer) this.#find(this.#at - 1, -1);
    else if (key === keys.delete || key === keys.backspace) {
      this.#text = letters.slice(0, -1).join("");
      this.#find(0, 1);
    } else if (key >= " ") {
      this.#text += key;
      this.#find(Math.max(0, this.#at), 1);
    } else return false;
    return true;
  }

  /** Searches the history starting at index `from`. Keeps the current match if nothing is found. */
  #find(from: number, step: 1 | -1): void {
    const shown = this.history[this.#at];
    let at = from;
    while (
      at in this.history &&
      (!this.history[at].includes(this.#text) || (this.history[at] === shown && at !== this.#at))
    )
      at += step;
    const isFound = this.#text !== "" && at in this.history;
    if (isFound) this.#at = at;
    this.#show(this.history[this.#at] ?? this.#before?.line ?? "", isFound || this.#text === "");
  }

  #show(line: string, isFound: boolean): void {
    this.#editor?.setPrompt(`(${isFound ? "" : "failed "}reverse-i-search)\`${this.#text}': `);
    this.#write(line);
  }

  /** Ends the search and sets the editor's line to `line`, or keeps the displayed match if `line` is null. */
  #end(line: string | null): void {
    if (this.#before !== null) this.#editor?.setPrompt(this.#before.prompt);
    this.#before = null;
    if (line === null) this.#editor?.prompt(true);
    else this.#write(line);
  }

  #write(line: string): void {
    this.#editor?.write(null, { ctrl: true, name: "e" });
    this.#editor?.write(null, { ctrl: true, name: "u" });
    this.#editor?.write(line);
  }
}
