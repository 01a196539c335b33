import { parseJavaProperties } from "../../server/config/propertiesSyntax.ts";
import { ZabraError } from "../../core/zabraError.ts";
import { splitShellWords } from "../../server/config/jvmOptions.ts";
import { readTextFile } from "../../node/textFile.ts";
import type { ConnectionForm } from "./connectionForm.ts";

/** Client properties by full name, such as `zookeeper.ssl.keyStore.location`. */
export type ClientProperties = ReadonlyMap<string, string>;

/** Environment variables whose -D arguments zkCli.sh passes to its JVM. Later variables take precedence. */
const flagVariables = ["CLIENT_JVMFLAGS", "JVMFLAGS"];

/**
 * Collects the properties that zkCli would use, in increasing order of precedence: JVM flags, command-line
 * arguments, and the `-client-configuration` file (`ZKConfig`). Throws a `ZabraError` if that file cannot be
 * read.
 */
export function readClientProperties(
  { properties, configuration }: Pick<ConnectionForm, "properties" | "configuration">,
  environment: Readonly<Record<string, string | undefined>> = process.env,
): ClientProperties {
  const found = new Map<string, string>();
  for (const variable of flagVariables)
    for (const word of splitShellWords(environment[variable] ?? "")) {
      const define = /^-D([^=]+)(?:=([\s\S]*))?$/.exec(word);
      if (define !== null) found.set(define[1], define[2] ?? "");
    }
  for (const [name, value] of properties) found.set(name, value);
  if (configuration !== undefined)
    for (const [name, value] of readFile(configuration)) found.set(name, value);
  return found;
}

function readFile(file: string): [string, string][] {
  try {
    return parseJavaProperties(readTextFile(file)).map(({ key, value }) => [key, value.trim()]);
  } catch (error) {
    if (!(error instanceof ZabraError)) throw error;
    const place = error.line === undefined ? " " : `, line ${error.line}: `;
    throw error.after(`the client configuration ${file}${place}`);
  }
}

/** Whether a value is `true` (case-insensitive), like Java's Boolean.parseBoolean. */
export function isTrue(value: string | undefined): boolean {
  return value?.toLowerCase() === "true";
}
