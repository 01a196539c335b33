import { createHash } from "node:crypto";
import { hasLineContinuation } from "../../server/config/propertiesFileParser.ts";
import type { SettingTable } from "./settingTables.ts";
import type { Variables } from "./variables.ts";

interface DraftEntry {
  readonly value: string;
  /** The variable that the value comes from, or null for a default. */
  readonly variable: string | null;
}

/** The settings of a zoo.cfg that is being generated. */
export class ConfigDraft {
  readonly entryByKey = new Map<string, DraftEntry>();
  readonly #variables: Variables;

  constructor(variables: Variables) {
    this.#variables = variables;
  }

  get(key: string): string | undefined {
    return this.entryByKey.get(key)?.value;
  }

  /** Sets a value, and warns if it replaces a different value from another variable. */
  set(key: string, value: string, variable: string | null = null): void {
    const previous = this.entryByKey.get(key);
    if (previous?.variable && variable !== null && previous.value !== value)
      this.#variables.warnings.push(`${variable} overrides ${previous.variable}, because both set ${key}`);
    this.entryByKey.set(key, { value, variable });
  }

  /** Sets the values that are not set yet. */
  addDefaults(values: Readonly<Record<string, string>>, variable: string | null = null): void {
    for (const [key, value] of Object.entries(values))
      if (!this.entryByKey.has(key)) this.set(key, value, variable);
  }

  applyTable(table: SettingTable): void {
    for (const [variable, key] of Object.entries(table)) {
      const value = this.#variables.get(variable);
      if (value !== undefined) this.set(key, value, variable);
    }
  }

  /** As in the original images, backslashes in a value are escapes. A value never spans lines. */
  format(): string {
    return Array.from(this.entryByKey, ([key, { value }]) => {
      const line = `${key}=${value}`.replace(/[\r\n]+$/, "").replace(/\r\n?|\n/g, "\\n");
      return hasLineContinuation(line) ? `${line}\\\n` : `${line}\n`;
    }).join("");
  }
}

function formatHeader(body: string): string {
  const checksum = createHash("sha256").update(body).digest("hex").slice(0, 16);
  return `# The entry point rewrites this file at every start, unless you edit it. Checksum: ${checksum}\n`;
}

/** Adds the header by which {@link isRegenerable} recognizes a file. */
export function markRegenerable(body: string): string {
  return formatHeader(body) + body;
}

/** Returns true if the entry point wrote the text, and neither the user nor a reconfiguration changed it. */
export function isRegenerable(text: string): boolean {
  return text === markRegenerable(text.slice(text.indexOf("\n") + 1));
}
