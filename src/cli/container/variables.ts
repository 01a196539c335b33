import { assertDecodable, decodeText, readUserFile } from "../../node/textFile.ts";
import type { Environment } from "../../server/config/settingsStore.ts";
import { getErrorCode, getErrorMessage } from "../../util/errorInspection.ts";
import { ZabraError } from "../../util/zabraError.ts";

/** Names of the variables that Kubernetes and Docker's links inject for other containers. */
const serviceLinkName = /_(SERVICE_(HOST|PORT)(_|$)|PORT_\d+_(TCP|UDP|SCTP)|ENV_)/;
const serviceLinkValue = /^(tcp|udp|sctp):\/\//;

/** A container's variables. Tracks which ones were handled, so that the rest can be reported. */
export class Variables {
  readonly warnings: string[] = [];
  readonly #valueByName = new Map<string, string | undefined>();
  readonly #handledNames = new Set<string>();

  /** As in the original images, an empty variable counts as unset. */
  constructor(env: Environment) {
    for (const [name, value] of Object.entries(env))
      if (value && !serviceLinkName.test(name) && !serviceLinkValue.test(value))
        this.#valueByName.set(name, value);
  }

  get names(): string[] {
    return [...this.#valueByName.keys()];
  }

  get handledNames(): string[] {
    return this.names.filter((name) => this.#handledNames.has(name));
  }

  get unhandledNames(): string[] {
    return this.names.filter((name) => !this.#handledNames.has(name));
  }

  /** Returns a value without marking the variable as handled. */
  peek(name: string): string | undefined {
    return this.#valueByName.get(name);
  }

  get(name: string): string | undefined {
    this.#handledNames.add(name);
    return this.peek(name);
  }

  /** Marks a variable as handled, and treats it as unset from now on. */
  discard(name: string): void {
    this.#handledNames.add(name);
    this.#valueByName.set(name, undefined);
  }

  /** Reads a Bitnami flag. DIFFERS: Bitnami treats an unknown value as false, which can disable security. */
  getFlag(name: string): boolean | undefined {
    const value = this.get(name);
    if (value === undefined) return undefined;
    if (isOff(value)) return false;
    if (/^(yes|true|on|1)$/i.test(unquote(value))) return true;
    throw new ZabraError(`${name}=${value} is not a boolean`, "use yes or no");
  }

  /** Replaces the value of `name` with the contents of the file in `<name>_FILE`, if that variable is set. */
  loadFile(name: string): void {
    const file = this.get(`${name}_FILE`);
    if (file === undefined) return;
    try {
      const value = assertDecodable(decodeText(readUserFile(file))).replace(/\n+$/, "");
      if (value === "") this.#valueByName.delete(name);
      else this.#valueByName.set(name, value);
    } catch (error) {
      throw new ZabraError(
        `${name}_FILE: cannot read ${file} (${getErrorCode(error) === "ENOENT" ? "ENOENT" : getErrorMessage(error)})`,
        "mount the file, or remove the variable",
      );
    }
  }
}

/** Removes enclosing quotes, which Compose keeps in the list syntax: `- NAME="value"`. */
export function unquote(value: string): string {
  return value.trim().replace(/^(["'])(.*)\1$/s, "$2");
}

export function isOff(value: string): boolean {
  return /^(no|false|off|none|0)$/i.test(unquote(value));
}

/** Splits text at the characters at which a shell splits an unquoted variable. */
export function splitAtWhitespace(text = ""): string[] {
  return text.split(/[ \t\n]+/).filter((field) => field !== "");
}

/** Splits a Bitnami list, whose separators are commas, semicolons and spaces. */
export function splitList(text = ""): string[] {
  return splitAtWhitespace(text.replace(/[,;]/g, " "));
}
