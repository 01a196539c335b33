import { appendFileSync, chmodSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { homeFolder } from "../../node/ownUser.ts";

const linesMax = 1000;

/** Lines that may contain a password or that start with whitespace are not saved. */
const secret = /^\s|^addauth\b|^redo\b|\b(?:digest|sasl|super):/i;

/** The command history from earlier sessions, stored in a file that only its owner can read. */
export class KeptHistory {
  readonly #file: string;
  /** Newest first, as `node:readline` expects. */
  readonly lines: string[];

  constructor(file = process.env["ZABRA_HISTORY"] ?? join(homeFolder(process.env), ".zabra_history")) {
    this.#file = file;
    const kept = this.#read();
    this.lines = kept.slice(-linesMax).reverse();
    if (kept.length > 2 * linesMax)
      this.#write(() => writeFileSync(file, `${kept.slice(-linesMax).join("\n")}\n`));
  }

  /** Saves a line, unless it may contain a password. */
  add(line: string): void {
    if (line === "" || secret.test(line)) return;
    this.#write(() => {
      appendFileSync(this.#file, `${line}\n`, { mode: 0o600 });
      // The mode above applies only to a new file, and an existing file may have looser permissions.
      chmodSync(this.#file, 0o600);
    });
  }

  #read(): string[] {
    try {
      return readFileSync(this.#file, "utf8").split("\n").filter(Boolean);
    } catch {
      return [];
    }
  }

  /** Ignores write errors, because an unwritable home directory should only disable the history. */
  #write(write: () => void): void {
    try {
      write();
    } catch {
      return;
    }
  }
}
