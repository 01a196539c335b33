import type { Environment } from "./settingsStore.ts";

/** The only variable that ZooKeeper's scripts pass to clients. CLIENT_AUTH, say, can be the server's. */
export const CLIENT_NAME = "CLIENT_JVMFLAGS";
const CLIENT_LIKE_NAME = /^(?!.*(?<!OB)SERVER).*CLI/i;
/** Captures the name of the variable that a word assigns. */
const ASSIGNMENT = /^\s*(?:export )?["']?(?:\$\{)?(\w+)[+:]?=/;
const REFERENCE = /\$\{?(\w+)/g;
/** Matches a reference that has no default, and is not the value of an option. */
const LIST_REFERENCE = /(?<=^|[\s"'(]|^\w+\+?=)\$(?:(\w+)|\{(\w+)\})(?![^\s"')])/g;
const KEYWORD = /^(?:[!{]|if|then|elif|else|while|until|do|\w+=.*)$/s;
const FUNCTION_DEFINITION = /\bfunction[ \t]+([\w.:-]+)|(?<![\w.:-])([\w.:-]+)[ \t]*\(\)/g;
/** The builtins that put their arguments or their input into variables. */
const ASSIGNING_BUILTINS = ["set", "read", "readarray", "mapfile", "printf -v"];

export interface OptionCopy {
  /** The name of a variable. */
  readonly source: string;
  /** The name of a variable or a command. */
  readonly target: string;
}

/** Finds where options files pass on the options for clients, also in commands that did not run. */
export class ClientOptionCopies {
  readonly #values: Environment;
  readonly #assignedNames = new Set<string>();
  readonly #sourceByVariable = new Map<string, string>();
  readonly #sourceByCommand = new Map<string, string>();

  constructor(values: Environment) {
    this.#values = values;
  }

  /** Takes the words in the order of the files, each with the earlier words of its command. */
  addWord(word: string, earlierWords: readonly string[]): void {
    const start = earlierWords.findIndex((candidate) => !KEYWORD.test(candidate));
    const [command, argument] = start < 0 ? [] : earlierWords.slice(start, start + 2);
    if (command === "alias") return;
    const variable = command === "for" ? argument : ASSIGNMENT.exec(word)?.[1];
    if (variable !== undefined) this.#assignedNames.add(variable);
    const source = this.#findSource(word);
    if (source === undefined) return;
    if (variable !== undefined && variable !== source) this.#sourceByVariable.set(variable, source);
    else if (variable === undefined && command !== undefined)
      this.#sourceByCommand.set(argument === "-v" ? `${command} -v` : command, source);
  }

  /** Returns the first copy to a variable or a function in `code` that is not named for clients. */
  findServerCopy(code: string): OptionCopy | undefined {
    const functions = Array.from(code.matchAll(FUNCTION_DEFINITION), ([, a, b]) => a ?? b);
    const assigningCommands = new Set([...ASSIGNING_BUILTINS, ...functions]);
    const calls = [...this.#sourceByCommand].filter(([command]) => assigningCommands.has(command));
    return [...this.#sourceByVariable, ...calls]
      .map(([target, source]) => ({ source, target }))
      .find(({ target }) => !CLIENT_LIKE_NAME.test(target));
  }

  #findSource(word: string): string | undefined {
    const hasOptions = (name: string): boolean =>
      this.#sourceByVariable.has(name) || /^CLIENT_JVM_?FLAGS?$/.test(name);
    // A variable that is named for clients, and that nothing sets, can be a misspelling of one that is set.
    const isMisspelled = (name: string): boolean =>
      CLIENT_LIKE_NAME.test(name) && this.#values[name] === undefined && !this.#assignedNames.has(name);
    return (
      Array.from(word.matchAll(REFERENCE), ([, name]) => name).find(hasOptions) ??
      Array.from(word.matchAll(LIST_REFERENCE), ([, bareName, name]) => bareName ?? name).find(isMisspelled)
    );
  }
}
