import { CliError } from "./cliError.ts";

/** The options that a command accepts. */
export interface OptionsForm {
  /** Names of the options that take no value, without the leading dash. */
  readonly flags?: readonly string[];
  /** Names of the options that take a value. */
  readonly values?: readonly string[];
  /** Mutually exclusive options. If one is required, `required` is the text for the missing-option error. */
  readonly group?: { readonly names: readonly string[]; readonly required?: string };
}

/** A parsed command line. */
export interface ParsedWords {
  /** The positional arguments, excluding the command name. */
  readonly args: readonly string[];
  /** The first value of each option; "" for a flag. */
  readonly options: ReadonlyMap<string, string>;
}

/**
 * Parses options and arguments like the DefaultParser in Apache Commons CLI 1.5, which zkCli uses. Options
 * may follow arguments, `-sw` means `-s -w`, `-v5` and `-v=5` mean `-v 5`, and `--` ends option parsing.
 * Throws a `CliError` that includes the name of the Java exception, because scripts see it.
 */
export function parseWords(words: readonly string[], form: OptionsForm): ParsedWords {
  return new WordParser(form).parse(words);
}

class WordParser {
  readonly #flags: ReadonlySet<string>;
  readonly #values: ReadonlySet<string>;
  readonly #group: OptionsForm["group"];
  readonly #args: string[] = [];
  readonly #options = new Map<string, string>();
  #selected: string | null = null;
  /** The option whose value comes next. */
  #open: string | null = null;

  constructor({ flags = [], values = [], group }: OptionsForm) {
    this.#flags = new Set(flags);
    this.#values = new Set(values);
    this.#group = group;
  }

  parse(words: readonly string[]): ParsedWords {
    for (const [index, word] of words.entries()) {
      if (word === "--" && this.#open === null) {
        this.#args.push(...words.slice(index + 1));
        break;
      }
      this.#take(word);
    }
    this.#requireValue();
    if (this.#group?.required !== undefined && this.#selected === null)
      throw javaError("MissingOptionException", `Missing required option: ${this.#group.required}`);
    return { args: this.#args, options: this.#options };
  }

  #take(word: string): void {
    if (this.#open !== null && (!this.#isOption(word) || /^-\d+(\.\d*)?$/.test(word))) {
      this.#setValue(this.#open, withoutQuotes(word));
    } else if (word.startsWith("--") || (word.startsWith("-") && word !== "-")) {
      this.#takeOption(word);
    } else {
      this.#args.push(word);
    }
  }

  #isKnown(name: string): boolean {
    return this.#flags.has(name) || this.#values.has(name);
  }

  #isOption(word: string): boolean {
    if (!word.startsWith("-") || word.length === 1) return false;
    const name = word.slice(1).split("=")[0];
    return this.#isKnown(name) || (name !== "" && this.#isKnown(name[0]));
  }

  #takeOption(word: string): void {
    const text = word.slice(1);
    const equal = text.indexOf("=");
    if (word.startsWith("--")) throw unknownOption(word);
    if (this.#isKnown(text)) return this.#add(text);
    if (equal === -1) return this.#takeJoined(word);
    const name = text.slice(0, equal);
    if (!this.#values.has(name)) throw unknownOption(word);
    this.#add(name);
    this.#setValue(name, text.slice(equal + 1));
  }

  /** Parses combined options such as `-sw` or `-v5`. */
  #takeJoined(word: string): void {
    for (let i = 1; i < word.length; i++) {
      const name = word[i];
      if (!this.#isKnown(name)) throw unknownOption(word);
      this.#add(name);
      if (this.#open !== null && i + 1 < word.length) return this.#setValue(name, word.slice(i + 1));
    }
  }

  #add(name: string): void {
    this.#requireValue();
    if (this.#group?.names.includes(name) === true) {
      if (this.#selected !== null && this.#selected !== name)
        throw javaError(
          "AlreadySelectedException",
          `The option '${name}' was specified but an option from this group has already been selected: '${this.#selected}'`,
        );
      this.#selected = name;
    }
    if (this.#values.has(name)) this.#open = name;
    else this.#options.set(name, "");
  }

  #setValue(name: string, value: string): void {
    if (!this.#options.has(name)) this.#options.set(name, value);
    this.#open = null;
  }

  #requireValue(): void {
    if (this.#open !== null)
      throw javaError("MissingArgumentException", `Missing argument for option: ${this.#open}`);
  }
}

function withoutQuotes(word: string): string {
  return /^"[^"]*"$/.test(word) ? word.slice(1, -1) : word;
}

function unknownOption(word: string): CliError {
  return javaError("UnrecognizedOptionException", `Unrecognized option: ${word}`);
}

function javaError(name: string, message: string): CliError {
  return new CliError(`org.apache.commons.cli.${name}: ${message}`, { sentence: message });
}
