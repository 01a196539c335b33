import { fileURLToPath } from "node:url";
import { digestPasswords, parseJaas, type JaasEntry } from "../../core/auth/sasl/jaasSyntax.ts";
import { ZabraError } from "../../core/zabraError.ts";
import { fileError, readTextFile } from "../textFile.ts";
import { saslUserPrefix, type AuthConfig } from "./authConfig.ts";
import { doubleQuotes } from "./correctedPath.ts";
import { javaProperties } from "./javaProperties.ts";
import { describe, type Settings } from "./typedValues.ts";
import { effectivePasswords } from "../../core/auth/sasl/saslNegotiation.ts";
import { readKrb5Service, type Krb5Login } from "../../core/auth/sasl/krb5LoginModule.ts";
import { buildKerberos, kerberosLogin, type KerberosConfig } from "./kerberosConfig.ts";

/** SASL for clients. */
export interface SaslConfig {
  /** Path of the JAAS file (`java.security.auth.login.config`). It need not contain this server's section. */
  readonly jaasFile: string | undefined;
  /** Java properties that the file may use as `${name}`. Some are secret. */
  readonly properties: ReadonlyMap<string, string>;
  /** Name of the server's section (`sasl.serverconfig`). */
  readonly section: string;
  /** True if the name was configured. A missing section is then an error. */
  readonly sectionConfigured: boolean;
  /** Secret: password of the user `super`. */
  readonly superPassword: string | undefined;
  /** Secret: passwords from the keys `sasl.user.<name>`, by user. The JAAS file may have more. */
  readonly users: ReadonlyMap<string, string>;
  /** Counts if the server's section logs in by Kerberos. */
  readonly kerberos: KerberosConfig;
}

const FILE_KEY = "java.security.auth.login.config";

type Sections = ReadonlyMap<string, readonly JaasEntry[]>;

/**
 * Returns the path of the JAAS file, or undefined without one. As in the JVM, a leading = means that only
 * this file counts, the rest may be a URL, and `${name}` is a Java property. Here it may also be an
 * environment variable.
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

/** Whether the JAAS file or its path refers to a property. An unreadable file gets its error elsewhere. */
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

/** Reads the sections of a JAAS file. Throws {@link ZabraError} with the file and, if possible, the line. */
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
/** A quoted text; a full-width ; = { or }; or a text in typographic quotes. */
const PIECES = new RegExp(
  `"(?:[^"\\\\\\n]|\\\\.)*"|[${"；＝｛｝"}]|[${quotes}]([^${doubleQuotes}\\n]*)[${quotes}]`,
  "g",
);

/** Replaces typographic quotes and full-width characters with those of JAAS, except within a quoted text. */
function plainQuotes(text: string): string {
  return text.replace(PIECES, (all, inner: string | undefined) => {
    if (inner !== undefined) return `"${inner}"`;
    return all.startsWith('"') ? all : all.normalize("NFKC");
  });
}

/**
 * Checks the users of the JAAS file, or its login by Kerberos. Sections for clients and peers are not
 * checked. Warns if clients should log in but no user is known, or if Apache would refuse the logins. A file
 * that cannot be read or parsed gives an error later, when SASL needs it.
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

/** Warns of a password that a template has left empty, and of a user whose option has another form. */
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

/** DIFFERS: since 3.9.6, Apache refuses logins of clients in fips-mode. Here they always work. */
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

/** Returns the properties for `${name}` in a JAAS file: -D options, keys of zoo.cfg, the JVM's folders. */
export function jaasProperties(settings: Settings): ReadonlyMap<string, string> {
  const properties = new Map([...javaProperties].map(([name, read]) => [name, read()]));
  for (const [name, { value }] of settings.properties) properties.set(name, value);
  return properties;
}

/** Reads the keys of logins by SASL. The JAAS file itself is read when they are needed. */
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

/** Reads the users of the keys `sasl.user.<name>=<password>`. */
function saslUsers(settings: Settings): ReadonlyMap<string, string> {
  const users = new Map<string, string>();
  for (const [property, { value }] of settings.properties) {
    if (!property.startsWith(saslUserPrefix)) continue;
    const key = property.slice("zookeeper.".length);
    const user = property.slice(saslUserPrefix.length);
    // Templates leave empty values behind, and anybody could log in by such a password.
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
 * Passwords of the SASL users from the JAAS section and from the keys `sasl.user.*`. Null if neither has any:
 * SASL is then off for clients.
 */
export function saslPasswords(sasl: SaslConfig): ReadonlyMap<string, string> | null {
  const { users, superPassword } = sasl;
  const section = jaasUsers(sasl);
  if (section === null && users.size === 0) return null;
  return effectivePasswords(new Map([...(section ?? []), ...users]), superPassword ?? null);
}

/** How this server checks tickets of clients. Null if its section does not log in by Kerberos. */
export function clientKerberos(sasl: SaslConfig): Krb5Login | null {
  const entries = serverEntries(sasl);
  return entries === null
    ? null
    : kerberosLogin(entries, sasl.jaasFile ?? FILE_KEY, sasl.section, readKrb5Service);
}

/** Passwords from the server's section of the JAAS file, or null if there is no such section. */
function jaasUsers(sasl: SaslConfig): ReadonlyMap<string, string> | null {
  const entries = serverEntries(sasl);
  return entries === null ? null : digestPasswords(entries);
}

/** The server's section, or null without one. An empty file is valid and has no section. */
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
