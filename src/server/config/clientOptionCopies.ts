import type { Environment } from "./settingsStore.ts";

/** The only variable that ZooKeeper's scripts pass to clients. CLIENT_AUTH, say, can be the server's. */
export const CLIENT_NAME = "CLIENT_JVMFLAGS";
const CLIENT_LIKE_NAME = /^(?!.*(?<!OB)SERVER).*CLI/i;
/** Captures the name of the variable that a word assigns. */
const ASSIGNMENT = /^\s*(?:export )?["']?(?:\$\{)?(\w+)[+:]?=/;
const REFERENCE = /\$\{?(\w+|[@*])/g;
/** Matches a reference that has no default, and is not the value of an option. */
const LIST_REFERENCE = /(?<=^|[\s"'(]|^\w+\+?=)\$(?:(\w+)|\{(\w+)\})(?![^\s"')])/g;
const KEYWORD = /^(?:[!{]|if|then|elif|else|while|until|do|\w+\+?=.*)$/s;
/** The builtins that can assign to a variable whose name is not at the start of the word. */
const ASSIGNING_COMMAND = /^(?:read|readarray|mapfile|printf -v|eval|export|declare)$/;

export interface OptionCopy {
  /** The name of a variable. */
  readonly source: string;
  /** The name of a variable or a command. */
  readonly target: string;
  /** True if nothing sets the source, whose name suggests that it is a misspelling. */
  readonly isUnset: boolean;
}

/** Finds where options files pass on the options for clients, also in commands that did not run. */
export class ClientOptionCopies {
  readonly #values: Environment;
  /** The variables and commands that get each variable's value. `name()` stands for a command's arguments. */
  readonly #targetsBySource = new Map<string, Set<string>>();
  readonly #assignedNames = new Set<string>();
  /** Loop variables and local variables, which count only by where their value goes. */
  readonly #temporaryNames = new Set<string>();
  readonly #listReferences = new Set<string>();
  /** The word before each open brace, which is the name if the brace starts a function. */
  readonly #blockNames: string[] = [];
  #previousWord = "";

  constructor(values: Environment) {
    this.#values = values;
  }

  /** Takes the words in the order of the files, each with the earlier words of its command. */
  addWord(word: string, earlierWords: readonly string[]): void {
    if (word === "{") this.#blockNames.push(this.#previousWord);
    else if (word === "}") this.#blockNames.pop();
    this.#previousWord = word;
    const brace = earlierWords.lastIndexOf("{");
    const start = earlierWords.findIndex((candidate, index) => index > brace && !KEYWORD.test(candidate));
    const [command = "", argument] = start < 0 ? [] : earlierWords.slice(start, start + 2);
    if (command === "alias") return;
    const variable = command === "for" ? argument : ASSIGNMENT.exec(word)?.[1];
    if (variable !== undefined) this.#assignedNames.add(variable);
    const declaredName = variable ?? word;
    if (/^(?:for|local)$/.test(command) && !declaredName.includes("JVM"))
      this.#temporaryNames.add(declaredName);
    const target = variable ?? `${command === "printf" && argument === "-v" ? "printf -v" : command}()`;
    const argumentLists = ["set", ...this.#blockNames].map((name) => `${name}()`);
    // A loop without a list takes the arguments.
    if (command === "for" && argument === undefined) this.#addCopies(argumentLists, word);
    for (const [, name] of word.matchAll(REFERENCE))
      this.#addCopies(/^[\d@*]/.test(name) ? argumentLists : [name], target);
    for (const [, bareName, name] of word.matchAll(LIST_REFERENCE))
      this.#listReferences.add(bareName ?? name);
  }

  /** Returns the first copy that can end up in a variable that is not named for clients. */
  findServerCopy(): OptionCopy | undefined {
    const spellings = [...this.#targetsBySource.keys()].filter((name) => /^CLIENT_JVM_?FLAGS?$/.test(name));
    const unsetNames = [...this.#listReferences].filter(
      (name) =>
        CLIENT_LIKE_NAME.test(name) && this.#values[name] === undefined && !this.#assignedNames.has(name),
    );
    // The loop also visits the names that it adds.
    const sourceByName = new Map([...spellings, ...unsetNames].map((name) => [name, name]));
    for (const [name, source] of sourceByName)
      for (const target of this.#targetsBySource.get(name) ?? []) {
        const isUnset = !spellings.includes(source);
        if (this.#mayBeForServer(target, isUnset))
          return { source, target: target.replace("()", ""), isUnset };
        if (!sourceByName.has(target)) sourceByName.set(target, source);
      }
    return undefined;
  }

  #addCopies(sources: readonly string[], target: string): void {
    for (const source of sources)
      this.#targetsBySource.set(source, (this.#targetsBySource.get(source) ?? new Set<string>()).add(target));
  }

  #mayBeForServer(target: string, isUnset: boolean): boolean {
    if (target.endsWith("()")) return !isUnset && ASSIGNING_COMMAND.test(target.slice(0, -2));
    // A variable that nothing reads can be misspelled where it is used.
    const isPassedOn = this.#temporaryNames.has(target) && this.#targetsBySource.has(target);
    return !CLIENT_LIKE_NAME.test(target) && !isPassedOn;
  }
}
