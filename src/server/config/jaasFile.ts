import { fileURLToPath } from "node:url";
import { digestPasswords, parseJaas, type JaasEntry } from "../../core/auth/sasl/jaasSyntax.ts";
import { ZabraError } from "../../core/zabraError.ts";
import { fileError, readTextFile } from "../../node/textFile.ts";
import { saslUserPrefix, type AuthConfig } from "./authConfig.ts";
import { doubleQuotes } from "./correctedPath.ts";
import { javaProperties } from "./javaProperties.ts";
import { describe, type Settings } from "./typedValues.ts";
import { effectivePasswords } from "../../core/auth/sasl/saslNegotiation.ts";
import { readKrb5Service, type Krb5Login } from "../../core/auth/sasl/krb5LoginModule.ts";
import { buildKerberos, kerberosLogin, type KerberosConfig } from "./kerberosConfig.ts";

/** SASL settings for client authentication. */
export interface SaslConfig {
  /**
   * Path to the JAAS file (`java.security.auth.login.config`). The file does not have to contain this
   * server's section.
   */
  readonly jaasFile: string | undefined;
  /** Java properties that the file can reference as `${name}`. May include secrets. */
  readonly properties: ReadonlyMap<string, string>;
  /** Name of the server's section (`sasl.serverconfig`). */
  readonly section: string;
  /** True if the section name was set explicitly, in which case a missing section is an error. */
  readonly sectionConfigured: boolean;
  /** Secret: the password of the `super` user. */
  readonly superPassword: string | undefined;
  /**
   * Secret: passwords from the `sasl.user.<name>` settings, keyed by user. The JAAS file may define
   * additional users.
   */
  readonly users: ReadonlyMap<string, string>;
  /** Applies only if the server's section uses Kerberos. */
  readonly kerberos: KerberosConfig;
}

const FILE_KEY = "java.security.auth.login.config";

type Sections = ReadonlyMap<string, readonly JaasEntry[]>;

/**
 * Returns the path to the JAAS file, or undefined if none is configured. As in the JVM, a leading = means
 * that only this file is used, the value may be a URL, and `${name}` expands to a Java property. Zabra also
 * expands environment variables.
 */
export function jaasPath(settings: Settings): string | undefined {
  const written = settings.nonEmpty(FILE_KEY);
  if (written === undefined) return undefined;
  const properties = jaasProperties(settings);
  const path = written.replace(/^=/, "").replace(/\$\{([^{}]+)\}/g, (all, name: string) => {
    const value = name === "/" ? "/" : (properties.get(name) ?? settings.environment[name]);
    if (value === undefined)
      throw settings.refusal(FILE_KEY, `nothing replaces ${all} here`, "write the path of the JAAS file");
    return value;
  });
  if (/^file:/i.test(path)) return pathOfUrl(path, settings);
  if (/^[a-z]+:\/\//i.test(path))
    throw settings.refusal(FILE_KEY, "only files can be read", "write the path of one");
  return path;
}

/**
 * Returns true if the JAAS file or its path references the property. An unreadable file is reported
 * elsewhere.
 */
export function isUsedByJaas(settings: Settings, property: string): boolean {
  const reference = `\${${property}}`;
  if (settings.find(FILE_KEY)?.value.includes(reference) === true) return true;
  const path = jaasPath(settings);
  try {
    return path !== undefined && readTextFile(path).includes(reference);
  } catch {
    return false;
  }
}

function pathOfUrl(url: string, settings: Settings): string {
  try {
    return fileURLToPath(url);
  } catch {
    throw settings.refusal(FILE_KEY, "this is no URL of a file on this machine", "write its path");
  }
}

/**
 * Reads the sections of a JAAS file. Throws a {@link ZabraError} that includes the file name and, if known,
 * the line number.
 */
export function readJaasSections(file: string, properties: ReadonlyMap<string, string>): Sections {
  try {
    return parseJaas(plainQuotes(readTextFile(file)), file, properties).sections;
  } catch (error) {
    if (!(error instanceof ZabraError) || error.code !== "UNREADABLE_FILE") throw error;
    throw error.cause === undefined
      ? error.after(`${FILE_KEY}: ${file} `)
      : fileError(`${FILE_KEY}: cannot read ${file}`, error.cause);
  }
}

const quotes = doubleQuotes.replace('"', "");
/** Matches a quoted string, a full-width ; = { or }, or a string in typographic quotes. */
const PIECES = new RegExp(
  `"(?:[^"\\\\\\n]|\\\\.)*"|[${"；＝｛｝"}]|[${quotes}]([^${doubleQuotes}\\n]*)[${quotes}]`,
  "g",
);

/**
 * Replaces typographic quotes and full-width characters with their ASCII equivalents, except inside quoted
 * strings.
 */
function plainQuotes(text: string): string {
  return text.replace(PIECES, (all, inner: string | undefined) => {
    if (inner !== undefined) return `"${inner}"`;
    return all.startsWith('"') ? all : all.normalize("NFKC");
  });
}

/**
 * Validates the users or the Kerberos configuration in the JAAS file's server section. Client and quorum
 * sections are not checked. Warns if SASL is enabled but no users are defined, or if ZooKeeper would reject
 * the authentication. An unreadable or malformed file is reported later, when SASL needs it.
 */
export function checkJaasUsers(settings: Settings, auth: AuthConfig, sasl: SaslConfig): void {
  const { jaasFile: file, section } = sasl;
  let sections: Sections = new Map();
  try {
    if (file !== undefined) sections = readJaasSections(file, sasl.properties);
  } catch (error) {
    if (!(error instanceof ZabraError)) throw error;
    return;
  }
  const entries = sections.get(section) ?? [];
  if (kerberosLogin(entries, file ?? FILE_KEY, section, readKrb5Service) !== null) {
    if (sasl.users.size > 0)
      settings.notices.warn(
        `${file}: section ${section} logs in by Kerberos, so that no password of sasl.user.<name> counts`,
        "remove one of them",
      );
    return;
  }
  warnOddUsers(settings, `section ${section} of ${file}`, entries);
  if (sasl.users.size > 0 || digestPasswords(entries).size > 0) return warnFipsMode(settings);
  if (sasl.superPassword !== undefined) return;
  const near = [...sections.keys()].find((name) => name.toLowerCase() === section.toLowerCase());
  if (!auth.schemes.has("sasl") && near === undefined) return;
  const cause =
    file === undefined
      ? `there is no ${FILE_KEY}; name a JAAS file`
      : entries.length === 0
        ? `${file} has no section ${section}${near === undefined ? "; add it" : `, but ${near}; rename it`}`
        : `section ${section} of ${file} names none; add some`;
  settings.notices.warn(
    `${describe(FILE_KEY, settings.find(FILE_KEY))}: clients may log in by SASL, and no user is known: ${cause} with ` +
      'user_<name>="<password>"',
  );
}

/** Warns about empty passwords left by templates and about malformed user options. */
function warnOddUsers(settings: Settings, place: string, entries: readonly JaasEntry[]): void {
  for (const [user, password] of digestPasswords(entries))
    if (password === "")
      settings.notices.warn(`${place}: user_${user}="" lets everybody log in as ${user}`, "write a password");
  for (const name of entries.flatMap(({ options }) => [...options.keys()])) {
    const [, user] = /^user[-_.](.+)$/i.exec(name) ?? [];
    if (user !== undefined && !name.startsWith("user_"))
      settings.notices.warn(`${place}: ${name} names no user`, `write user_${user}="<password>"`);
  }
}

/**
 * DIFFERS: As of 3.9.6, ZooKeeper rejects DIGEST-MD5 client authentication in fips-mode. Zabra always allows
 * it.
 */
function warnFipsMode(settings: Settings): void {
  if (!settings.boolean("fips-mode")) return;
  const found = settings.find("fips-mode");
  const cause = found === undefined ? "fips-mode is on by default" : describe("fips-mode", found);
  settings.notices.warn(
    `${cause}: clients can log in by DIGEST-MD5 here all the same, but not at Apache ZooKeeper 3.9.6 ` +
      "or later",
    "set fips-mode=false, which allows it there as well, or let clients show certificates",
  );
}

/**
 * Returns the properties available as `${name}` in a JAAS file: -D options, zoo.cfg settings and the JVM's
 * standard directory properties.
 */
export function jaasProperties(settings: Settings): ReadonlyMap<string, string> {
  const properties = new Map([...javaProperties].map(([name, read]) => [name, read()]));
  for (const [name, { value }] of settings.properties) properties.set(name, value);
  return properties;
}

/** Reads the SASL settings. The JAAS file itself is read on demand. */
export function buildSasl(settings: Settings): SaslConfig {
  return {
    jaasFile: jaasPath(settings),
    properties: jaasProperties(settings),
    section: settings.text("sasl.serverconfig", "Server"),
    sectionConfigured: settings.find("sasl.serverconfig") !== undefined,
    superPassword: settings.text("SASLAuthenticationProvider.superPassword"),
    users: saslUsers(settings),
    kerberos: buildKerberos(settings),
  };
}

/** Reads the users defined by `sasl.user.<name>=<password>` settings. */
function saslUsers(settings: Settings): ReadonlyMap<string, string> {
  const users = new Map<string, string>();
  for (const [property, { value }] of settings.properties) {
    if (!property.startsWith(saslUserPrefix)) continue;
    const key = property.slice("zookeeper.".length);
    const user = property.slice(saslUserPrefix.length);
    // Templates can leave values empty, and an empty password would let anyone authenticate.
    if (user === "" || value === "")
      throw settings.refusal(
        key,
        `has no ${user === "" ? "name" : "password"}`,
        "write sasl.user.<name>=<password>",
      );
    users.set(user, value);
    settings.note(key, value);
  }
  return users;
}

/**
 * Returns the SASL user passwords from the JAAS section and the `sasl.user.*` settings. Returns null if there
 * is neither a section nor such a setting, in which case SASL is disabled for clients.
 */
export function saslPasswords(sasl: SaslConfig): ReadonlyMap<string, string> | null {
  const { users, superPassword } = sasl;
  const section = jaasUsers(sasl);
  if (section === null && users.size === 0) return null;
  return effectivePasswords(new Map([...(section ?? []), ...users]), superPassword ?? null);
}

/**
 * Returns the Kerberos configuration for verifying client tickets, or null if the server's section does not
 * use Kerberos.
 */
export function clientKerberos(sasl: SaslConfig): Krb5Login | null {
  const entries = serverEntries(sasl);
  return entries === null
    ? null
    : kerberosLogin(entries, sasl.jaasFile ?? FILE_KEY, sasl.section, readKrb5Service);
}

/**
 * Returns the passwords from the server's section of the JAAS file, or null if the section does not exist.
 */
function jaasUsers(sasl: SaslConfig): ReadonlyMap<string, string> | null {
  const entries = serverEntries(sasl);
  return entries === null ? null : digestPasswords(entries);
}

/** Returns the server's section, or null if there is none. An empty file is valid and has no sections. */
function serverEntries(sasl: SaslConfig): readonly JaasEntry[] | null {
  if (sasl.jaasFile === undefined) return null;
  const section = readJaasSections(sasl.jaasFile, sasl.properties).get(sasl.section);
  if (section === undefined) {
    if (!sasl.sectionConfigured) return null;
    throw new ZabraError(
      `${sasl.jaasFile} has no section ${sasl.section}, which sasl.serverconfig names`,
      "add it or correct the key",
    );
  }
  return section;
}
