import { javaTrim } from "../../java/javaTrim.ts";
import { ZabraError } from "../../zabraError.ts";
import { JavaPattern } from "../../java/regex/javaPattern.ts";
import { errorText } from "../../thrown.ts";
import { isKerberosName } from "./kerberosName.ts";

/** The settings that determine the ID of a client authenticated by Kerberos. */
export interface AuthToLocalSettings {
  /** security.auth_to_local: a list of rules. The first matching rule determines the short name. */
  readonly authToLocal: string;
  /** The default realm from krb5.conf, for names without a realm. Empty if none is configured. */
  readonly defaultRealm: string;
  /** kerberos.removeHostFromPrincipal */
  readonly removesHost: boolean;
  /** kerberos.removeRealmFromPrincipal */
  readonly removesRealm: boolean;
}

/**
 * Returns the short name of a principal, or null if the rule does not match. `parts` is realm, service and
 * host.
 */
type Rule = (parts: readonly string[], defaultRealm: string) => string | null;

const ruleSyntax = /^(?:(DEFAULT)|RULE:\[(\d*):([^\]]*)\](?:\(([^)]*)\))?(?:s\/([^/]*)\/([^/]*)\/(g)?)?)/;

/** Maps principals to IDs like KerberosName and SaslServerCallbackHandler. */
export class AuthToLocal {
  readonly #settings: AuthToLocalSettings;
  readonly #rules: readonly Rule[];

  /** Throws an Error that names the first rule that cannot be parsed. */
  constructor(settings: AuthToLocalSettings) {
    this.#settings = settings;
    this.#rules = readRules(settings.authToLocal);
  }

  /**
   * Returns the ID of a client authenticated as `principal`, or null for a name that ZooKeeper's handler
   * cannot parse. The rules determine the short name, and the host and realm are appended unless configured
   * otherwise. If no rule matches, the ID is the full principal, which is also the ID that clients request.
   *
   * DIFFERS: if no rule matches, ZooKeeper accepts any ID that the client requests. A user from another realm
   * could then impersonate anyone, including a super user.
   */
  authorize(principal: string): string | null {
    const { defaultRealm, removesHost, removesRealm } = this.#settings;
    if (!isKerberosName(principal)) return null;
    const at = principal.indexOf("@");
    if (at < 0) return principal;
    const realm = principal.slice(at + 1);
    const [service, host] = principal.slice(0, at).split("/", 2);
    const parts = host === undefined ? [realm, service] : [realm, service, host];
    let short: string | null;
    try {
      short = this.#shortName(parts, defaultRealm);
    } catch {
      // A pattern overflowed the stack on a long name.
      return null;
    }
    if (short === null) return principal;
    return `${short}${removesHost || host === undefined ? "" : `/${host}`}${removesRealm ? "" : `@${realm}`}`;
  }

  #shortName(parts: readonly string[], defaultRealm: string): string | null {
    for (const rule of this.#rules) {
      const found = rule(parts, defaultRealm);
      // If the short name is not a simple name, ZooKeeper gives up without trying further rules.
      if (found !== null) return /[/@]/.test(found) ? null : found;
    }
    return null;
  }
}

function readRules(text: string): Rule[] {
  const rules: Rule[] = [];
  let rest = javaTrim(text);
  while (rest !== "") {
    const found = ruleSyntax.exec(rest);
    if (found === null) throw new ZabraError(whyNoRule(rest));
    rules.push(
      found[1] === undefined ? readRule(found) : ([realm, service], own) => (realm === own ? service : null),
    );
    rest = javaTrim(rest.slice(found[0].length));
  }
  return rules;
}

function whyNoRule(rest: string): string {
  return /^\/L(?!\S)/.test(rest)
    ? "/L after a rule, for names in lower case, is known to Hadoop alone; remove it"
    : `no rule begins with ${JSON.stringify(rest)}; rules are DEFAULT or RULE:[…]…`;
}

/** Parses `RULE:[<parts>:<format>](<fits>)s/<from>/<to>/g`. */
function readRule(found: RegExpExecArray): Rule {
  const [all, , count, format = "", fits, from, to = "", repeats]: (string | undefined)[] = found;
  const parameters = [...format.matchAll(/\$(\d*)/g)].map(([, digits]) => Number(digits || NaN));
  const partsMax = Number(count);
  if (count === "" || parameters.some((index) => !(index <= partsMax)))
    throw new ZabraError(`[${count}:${format}] must have the number of parts, and $0 to that number`);
  const pattern = fits === undefined ? null : readPattern(fits, all);
  const replaced = from === undefined ? null : readReplacement(readPattern(from, all), to, repeats, all);
  return (parts) => {
    if (parts.length - 1 !== partsMax) return null;
    const base = format.replace(/\$(\d+)/g, (_all, index: string) => parts[Number(index)]);
    if (pattern !== null && !pattern.matches(base)) return null;
    return replaced === null ? base : replaced(base);
  };
}

function readPattern(source: string, rule: string | undefined): JavaPattern {
  try {
    return new JavaPattern(source);
  } catch (error) {
    throw new ZabraError(
      `${rule}: ${JSON.stringify(source)} is no regular expression that can be read here: ${errorText(error)}`,
      "",
      { cause: error },
    );
  }
}

function readReplacement(
  pattern: JavaPattern,
  to: string,
  repeats: string | undefined,
  rule: string | undefined,
): (text: string) => string {
  try {
    return pattern.replacer(to, repeats !== undefined);
  } catch (error) {
    throw new ZabraError(`${rule}: the replacement ${JSON.stringify(to)}: ${errorText(error)}`, "", {
      cause: error,
    });
  }
}
