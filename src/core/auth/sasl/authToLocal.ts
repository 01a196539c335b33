import { getErrorMessage } from "../../../util/errorInspection.ts";
import { ZabraError } from "../../../util/zabraError.ts";
import { JavaPattern } from "../../jvm/regex/pattern.ts";
import { javaTrim } from "../../jvm/strings.ts";
import { isKerberosName } from "./userNameValidation.ts";

/** Settings that map a Kerberos principal to a ZooKeeper ID. */
export interface AuthToLocalSettings {
  /** security.auth_to_local: a list of rules. The first matching rule determines the short name. */
  readonly authToLocal: string;
  /** The default realm from krb5.conf, for names without a realm. Empty if none is configured. */
  readonly defaultRealm: string;
  /** kerberos.removeHostFromPrincipal: whether to omit the principal's host from the ID. */
  readonly shouldRemoveHost: boolean;
  /** kerberos.removeRealmFromPrincipal: whether to omit the principal's realm from the ID. */
  readonly shouldRemoveRealm: boolean;
}

/**
 * Returns a principal's short name, or null if the rule does not match. `parts` is [realm, service, host].
 */
type MappingRule = (parts: readonly string[], defaultRealm: string) => string | null;

const rulePattern = /^(?:(DEFAULT)|RULE:\[(\d*):([^\]]*)\](?:\(([^)]*)\))?(?:s\/([^/]*)\/([^/]*)\/(g)?)?)/;

/** Maps principals to IDs like KerberosName and SaslServerCallbackHandler. */
export class AuthToLocal {
  readonly #settings: AuthToLocalSettings;
  readonly #rules: readonly MappingRule[];

  /** Throws an Error that names the first rule that cannot be parsed. */
  constructor(settings: AuthToLocalSettings) {
    this.#settings = settings;
    this.#rules = parseRules(settings.authToLocal);
  }

  /**
   * Returns the ID of a client authenticated as `principal`, or null if ZooKeeper could not parse the
   * principal. The rules determine the short name, and the host and realm are appended unless configured
   * otherwise. If no rule matches, the ID is the full principal, which is the ID that clients normally
   * request.
   *
   * DIFFERS: if no rule matches, ZooKeeper accepts any ID that the client requests. A user from another realm
   * could then impersonate anyone, including a super user.
   */
  authorize(principal: string): string | null {
    const { defaultRealm, shouldRemoveHost, shouldRemoveRealm } = this.#settings;
    if (!isKerberosName(principal)) return null;
    const atIndex = principal.indexOf("@");
    if (atIndex < 0) return principal;
    const realm = principal.slice(atIndex + 1);
    const [service, host] = principal.slice(0, atIndex).split("/", 2);
    const parts = host === undefined ? [realm, service] : [realm, service, host];
    let shortName: string | null;
    try {
      shortName = this.#getShortName(parts, defaultRealm);
    } catch {
      // Matching a rule's regular expression against a long principal name overflowed the stack.
      return null;
    }
    if (shortName === null) return principal;
    return `${shortName}${shouldRemoveHost || host === undefined ? "" : `/${host}`}${shouldRemoveRealm ? "" : `@${realm}`}`;
  }

  #getShortName(parts: readonly string[], defaultRealm: string): string | null {
    for (const rule of this.#rules) {
      const shortName = rule(parts, defaultRealm);
      // As in ZooKeeper, a short name that contains `/` or `@` ends the search without a match.
      if (shortName !== null) return /[/@]/.test(shortName) ? null : shortName;
    }
    return null;
  }
}

function parseRules(text: string): MappingRule[] {
  const rules: MappingRule[] = [];
  let remainingText = javaTrim(text);
  while (remainingText !== "") {
    const match = rulePattern.exec(remainingText);
    if (match === null) throw new ZabraError(describeInvalidRule(remainingText));
    rules.push(
      match[1] === undefined
        ? parseRule(match)
        : ([realm, service], defaultRealm) => (realm === defaultRealm ? service : null),
    );
    remainingText = javaTrim(remainingText.slice(match[0].length));
  }
  return rules;
}

function describeInvalidRule(remainingText: string): string {
  return /^\/L(?!\S)/.test(remainingText)
    ? "the /L (lowercase) rule suffix is supported only by Hadoop; remove it"
    : `invalid rule at ${JSON.stringify(remainingText)}; expected DEFAULT or RULE:[…]…`;
}

/** Parses `RULE:[<parts>:<format>](<filter>)s/<from>/<to>/g`. */
function parseRule(match: RegExpExecArray): MappingRule {
  const [ruleText, , count, format = "", filter, searchSource, replacement = "", globalFlag]: (
    string | undefined
  )[] = match;
  const parameterIndexes = [...format.matchAll(/\$(\d*)/g)].map(([, digits]) => Number(digits || NaN));
  const componentCount = Number(count);
  if (count === "" || parameterIndexes.some((index) => !(index <= componentCount)))
    throw new ZabraError(
      `[${count}:${format}] must specify the number of components and must not reference a parameter ` +
        "higher than that number",
    );
  const filterPattern = filter === undefined ? null : compilePattern(filter, ruleText);
  const substitute =
    searchSource === undefined
      ? null
      : compileReplacement(compilePattern(searchSource, ruleText), replacement, globalFlag, ruleText);
  return (parts) => {
    if (parts.length - 1 !== componentCount) return null;
    const baseName = format.replace(/\$(\d+)/g, (_match, index: string) => parts[Number(index)]);
    if (filterPattern !== null && !filterPattern.matches(baseName)) return null;
    return substitute === null ? baseName : substitute(baseName);
  };
}

function compilePattern(source: string, ruleText: string | undefined): JavaPattern {
  try {
    return new JavaPattern(source);
  } catch (error) {
    throw new ZabraError(
      `${ruleText}: invalid or unsupported regular expression ${JSON.stringify(source)}: ${getErrorMessage(error)}`,
      "",
      { cause: error },
    );
  }
}

function compileReplacement(
  pattern: JavaPattern,
  replacement: string,
  globalFlag: string | undefined,
  ruleText: string | undefined,
): (text: string) => string {
  try {
    return pattern.createReplacer(replacement, globalFlag !== undefined);
  } catch (error) {
    throw new ZabraError(
      `${ruleText}: invalid replacement ${JSON.stringify(replacement)}: ${getErrorMessage(error)}`,
      "",
      {
        cause: error,
      },
    );
  }
}
