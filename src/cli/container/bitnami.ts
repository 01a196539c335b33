import { ZabraError } from "../../util/zabraError.ts";
import type { ConfigDraft } from "./configDraft.ts";
import { findJaasFiles } from "./credentialFiles.ts";
import { hasBitnamiMembers } from "./members.ts";
import {
  bitnami2026Variables,
  bitnamiFeatures,
  bitnamiFlags,
  bitnamiSettings,
  officialSettings,
} from "./settingTables.ts";
import { splitList, type Variables } from "./variables.ts";

const AUTH_VARIABLES = [
  "ALLOW_ANONYMOUS_LOGIN",
  "ZOO_ENABLE_AUTH",
  "ZOO_SERVER_USERS",
  "ZOO_SERVER_PASSWORDS",
  "ZOO_CLIENT_USER",
  "ZOO_CLIENT_PASSWORD",
  "ZOO_ENABLE_QUORUM_AUTH",
  "ZOO_QUORUM_LEARNER_USER",
  "ZOO_QUORUM_LEARNER_PASSWORD",
  "ZOO_QUORUM_SERVER_USERS",
  "ZOO_QUORUM_SERVER_PASSWORDS",
];

/** The variables that only Bitnami's image reads. */
const exclusiveNames = [
  ...AUTH_VARIABLES,
  "ZOO_SERVER_ID",
  ...Object.keys({ ...bitnamiSettings, ...bitnamiFlags }),
  ...bitnamiFeatures.flatMap(({ flag, settings }) => [flag, ...Object.keys(settings)]),
];

/** Reads the files that `<variable>_FILE` variables name. */
export function loadBitnamiFiles(variables: Variables): void {
  const sharedNames = [
    "ALLOW_EMPTY_PASSWORD",
    "ZOO_SERVERS",
    "ZOO_DATA_LOG_DIR",
    "ZOO_LOG_LEVEL",
    "ZOO_HEAP_SIZE",
    "JVMFLAGS",
  ];
  for (const name of [...exclusiveNames, ...Object.keys(officialSettings), ...sharedNames])
    variables.loadFile(name);
}

/** Returns the variables whose name or format only Bitnami's image reads. */
export function listBitnamiVariables(variables: Variables): string[] {
  // Other Bitnami images also read this variable, so it can come from an environment file that they share.
  const sharedName = "ALLOW_EMPTY_PASSWORD";
  const isOtherImage = variables.names.some((name) =>
    /^(ZOO_MY_ID|ZOOKEEPER_(SECURE_)?CLIENT_PORT)$/.test(name),
  );
  return [
    ...(hasBitnamiMembers(variables) ? ["ZOO_SERVERS"] : []),
    ...(variables.peek(sharedName) !== undefined && !isOtherImage ? [sharedName] : []),
    ...variables.names.filter((name) => exclusiveNames.includes(name) || /^ZOO_CFG_.*[a-z]/.test(name)),
  ];
}

function listVariablesOf2026(variables: Variables): string[] {
  return bitnami2026Variables.filter((name) => variables.peek(name) !== undefined);
}

/** Returns true if both versions of the scripts accept the variables, and none of them names a version. */
function isVersionUnknown(variables: Variables): boolean {
  return (
    listVariablesOf2026(variables).length === 0 &&
    variables.peek("ALLOW_ANONYMOUS_LOGIN") === undefined &&
    variables.getFlag("ZOO_ENABLE_AUTH") === true
  );
}

/** An unknown version counts as the stricter one, so that the server opens no more than the original. */
function usesScriptsOf2026(variables: Variables): boolean {
  return listVariablesOf2026(variables).length > 0 || isVersionUnknown(variables);
}

/** Returns true if Bitnami's image would give a standalone server no plaintext port. */
export function isBitnamiTlsOnly(variables: Variables): boolean {
  return usesScriptsOf2026(variables) && variables.getFlag("ZOO_TLS_CLIENT_ENABLE") === true;
}

/** Adds the settings of Bitnami's variables. Returns the JAAS file's text, which is empty without SASL. */
export function applyBitnamiVariables(variables: Variables, draft: ConfigDraft): string {
  draft.applyTable(bitnamiSettings);
  for (const [variable, key] of Object.entries(bitnamiFlags)) {
    const isEnabled = variables.getFlag(variable);
    if (isEnabled !== undefined) draft.set(key, String(isEnabled), variable);
  }
  for (const { flag, implied, settings } of bitnamiFeatures)
    if (variables.getFlag(flag) === true) {
      draft.applyTable(settings);
      draft.addDefaults(implied, flag);
    } else warnAboutDisabledFeature(variables, flag, Object.keys(settings));
  const jaasText = applyClientAuth(variables, draft) + applyQuorumAuth(variables, draft);
  // FIPS mode forbids DIGEST-MD5.
  if (jaasText !== "" || draft.get("authProvider.1") !== undefined)
    draft.addDefaults({ "fips-mode": "false" });
  for (const name of variables.names)
    if (name.startsWith("ZOO_CFG_") && name !== "ZOO_CFG_EXTRA")
      draft.set(name.slice("ZOO_CFG_".length).replaceAll("_", "."), variables.get(name) ?? "", name);
  if (usesScriptsOf2026(variables)) draft.addDefaults({ "admin.serverAddress": "127.0.0.1" });
  // If the version is unknown, a health check in the container may need the AdminServer.
  if (listVariablesOf2026(variables).length > 0) draft.addDefaults({ "admin.enableServer": "false" });
  return jaasText;
}

/** Names the defaults of a generated zoo.cfg if the variables fit both versions of the scripts. */
export function warnAboutAssumedVersion(variables: Variables): void {
  if (isVersionUnknown(variables))
    variables.warnings.push(
      "using the stricter defaults of Bitnami's image of June 2026 because of ZOO_ENABLE_AUTH. Unless you " +
        "override them, they require SASL, keep the AdminServer on 127.0.0.1, and close the plaintext port " +
        "of a standalone TLS server. To confirm this, set ALLOW_EMPTY_PASSWORD=no, and " +
        "ZOO_ENABLE_ADMIN_SERVER=yes if you use the AdminServer. For the older defaults, set " +
        "ALLOW_ANONYMOUS_LOGIN=no",
    );
  const newerNames = listVariablesOf2026(variables).join(" and ");
  if (newerNames === "" || variables.peek("ALLOW_ANONYMOUS_LOGIN") === undefined) return;
  variables.warnings.push(
    `using the defaults of Bitnami's image of June 2026 because of ${newerNames}: the AdminServer needs ` +
      "ZOO_ENABLE_ADMIN_SERVER, and a standalone TLS server has no plaintext port. To confirm this, remove " +
      `ALLOW_ANONYMOUS_LOGIN. For the older defaults, remove ${newerNames}`,
  );
}

function warnAboutDisabledFeature(variables: Variables, flag: string, names: readonly string[]): void {
  const presentNames = names.filter((name) => variables.get(name) !== undefined);
  if (presentNames.length > 0)
    variables.warnings.push(`ignoring ${presentNames.join(", ")}, because ${flag} is not set to yes`);
}

function applyClientAuth(variables: Variables, draft: ConfigDraft): string {
  const flag = "ZOO_ENABLE_AUTH";
  // The variable has a name for each version of the scripts. If they disagree, "no" takes precedence.
  const anonymousFlag =
    variables.getFlag("ALLOW_ANONYMOUS_LOGIN") === false ||
    variables.peek("ALLOW_EMPTY_PASSWORD") === undefined
      ? "ALLOW_ANONYMOUS_LOGIN"
      : "ALLOW_EMPTY_PASSWORD";
  const allowsAnonymous = variables.getFlag(anonymousFlag);
  const isEnabled = variables.getFlag(flag);
  const enableHint = `set ZOO_ENABLE_AUTH=yes, ZOO_SERVER_USERS and ZOO_SERVER_PASSWORDS, or set ${anonymousFlag}=yes`;
  if (isEnabled !== true) {
    if (allowsAnonymous === false)
      throw new ZabraError(
        `${anonymousFlag} forbids anonymous clients, but authentication is not enabled`,
        enableHint,
      );
    // Bitnami's image does not start in this case either.
    if (
      isEnabled === undefined &&
      allowsAnonymous === undefined &&
      variables.peek("ZOO_SERVER_USERS") !== undefined
    )
      throw new ZabraError("ZOO_SERVER_USERS lists users, but authentication is not enabled", enableHint);
    warnAboutDisabledFeature(
      variables,
      flag,
      AUTH_VARIABLES.filter((name) => /^ZOO_(SERVER|CLIENT)_/.test(name)),
    );
    return "";
  }
  const users = readUsers(variables, "ZOO_SERVER_USERS", "ZOO_SERVER_PASSWORDS");
  const requiresSasl = allowsAnonymous === false || usesScriptsOf2026(variables);
  const provider = { "authProvider.1": "org.apache.zookeeper.server.auth.SASLAuthenticationProvider" };
  if (users.length === 0 && findJaasFiles(variables).length === 0) {
    const misspelledNames = variables.unhandledNames.filter((name) => /^ZOO_SERVERS?_(USER|PASS)/.test(name));
    if (requiresSasl || misspelledNames.length > 0)
      throw new ZabraError(
        `${flag} is set, but there are no users, so the server would accept anonymous clients`,
        `set ZOO_SERVER_USERS and ZOO_SERVER_PASSWORDS${misspelledNames.length > 0 ? ` instead of ${misspelledNames.join(", ")}` : ""}`,
      );
  }
  if (users.length === 0 && !requiresSasl) {
    draft.addDefaults(provider);
    variables.warnings.push(
      `without ZOO_SERVER_USERS, ${flag} does not require clients to authenticate: as in Bitnami's image, ` +
        "anonymous clients can connect unless you set sessionRequireClientSASLAuth=true",
    );
    return "";
  }
  // DIFFERS: Bitnami's older scripts only restrict the root znode's ACL, through a temporary server.
  // Requiring SASL also keeps anonymous clients out, and leaves no interval in which the tree is open.
  draft.addDefaults({ ...provider, sessionRequireClientSASLAuth: "true" }, flag);
  if (users.length === 0) return "";
  return (
    formatJaasSection("Server", users) +
    formatJaasSection("Client", readCredentials(variables, "ZOO_CLIENT_USER", "ZOO_CLIENT_PASSWORD"))
  );
}

function applyQuorumAuth(variables: Variables, draft: ConfigDraft): string {
  const flag = "ZOO_ENABLE_QUORUM_AUTH";
  const names = AUTH_VARIABLES.filter((name) => name.startsWith("ZOO_QUORUM_"));
  if (variables.getFlag(flag) !== true) {
    warnAboutDisabledFeature(variables, flag, names);
    return "";
  }
  const missingNames = names.filter((name) => variables.peek(name) === undefined);
  if (missingNames.length > 0)
    throw new ZabraError(`${flag} requires ${missingNames.join(", ")}`, "set the missing variables");
  for (const key of ["enableSasl", "learnerRequireSasl", "serverRequireSasl"])
    draft.set(`quorum.auth.${key}`, "true", flag);
  const users = readUsers(variables, "ZOO_QUORUM_SERVER_USERS", "ZOO_QUORUM_SERVER_PASSWORDS");
  const credentials = readCredentials(variables, "ZOO_QUORUM_LEARNER_USER", "ZOO_QUORUM_LEARNER_PASSWORD");
  return formatJaasSection("QuorumServer", users) + formatJaasSection("QuorumLearner", credentials);
}

type JaasOption = readonly [name: string, value: string];

function readUsers(variables: Variables, usersName: string, passwordsName: string): JaasOption[] {
  const [users, passwords] = [usersName, passwordsName].map((name) => splitList(variables.get(name)));
  if (users.length !== passwords.length)
    throw new ZabraError(
      `${usersName} and ${passwordsName} have different lengths (${users.length} and ${passwords.length})`,
      "list one password per user; commas, semicolons and spaces separate the entries",
    );
  return users.map((user, index) => [`user_${user}`, passwords[index]]);
}

function readCredentials(variables: Variables, userName: string, passwordName: string): JaasOption[] {
  const [user, password = ""] = [userName, passwordName].map((name) => variables.get(name));
  if (user === undefined) return [];
  return [
    ["username", user],
    ["password", password],
  ];
}

function formatJaasSection(section: string, options: readonly JaasOption[]): string {
  if (options.length === 0) return "";
  const quote = (text: string): string => `"${text.replace(/["\\]/g, "\\$&").replaceAll("\n", "\\n")}"`;
  const lines = options.map(([name, value]) => `\n  ${quote(name)}=${quote(value)}`).join("");
  return `${section} {\n  org.apache.zookeeper.server.auth.DigestLoginModule required${lines};\n};\n`;
}
