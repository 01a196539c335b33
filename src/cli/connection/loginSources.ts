import type { KerberosForm } from "../../client/clientWorld.ts";
import type { LoginForm } from "../../client/connectionLogin.ts";
import { parseJaas, type JaasEntry } from "../../core/auth/sasl/jaasSyntax.ts";
import { readKrb5Login } from "../../core/auth/sasl/krb5LoginModule.ts";
import { ZabraError } from "../../core/zabraError.ts";
import { readTextFile } from "../../node/textFile.ts";
import type { ClientProperties } from "./clientProperties.ts";
import type { ConnectionForm } from "./connectionForm.ts";

const jaasKey = "java.security.auth.login.config";

/**
 * Returns the client's credentials: those from the command line and the credentials file, and the user or
 * principal from the JAAS file that zkCli would read. Throws a `ZabraError` if any credentials are unusable.
 */
export function readClientLogins(
  properties: ClientProperties,
  { logins, loginFile, kerberos, serverPrincipal }: ConnectionForm,
): LoginForm {
  const lines = loginFile === undefined ? [] : readText("the file of logins", loginFile).split("\n");
  const written = [...logins, ...lines.filter((line) => line !== "" && !line.startsWith("#"))];
  const auth = written.map((login) => {
    const colon = login.indexOf(":");
    // Do not include the value in the error, because it may contain a password.
    if (colon < 1) throw new ZabraError("a login has no scheme", "write it as digest:bob:secret");
    return { scheme: login.slice(0, colon), auth: login.slice(colon + 1) };
  });
  const sasl = kerberos === undefined ? jaasLogin(properties) : { kerberos };
  if (sasl.kerberos === undefined && serverPrincipal !== undefined)
    throw new ZabraError("--server-principal needs a login by Kerberos", "add --kerberos");
  if (sasl.kerberos === undefined) return { auth, ...sasl };
  // The Kerberos library reads this path only from the environment variable.
  const krb5Config = properties.get("java.security.krb5.conf");
  if (krb5Config !== undefined) process.env["KRB5_CONFIG"] = krb5Config;
  return { auth, kerberos: { ...sasl.kerberos, ...serverName(properties, serverPrincipal) } };
}

/** As in ZooKeeper, SASL is not used if the JAAS file has no section for the client. */
function jaasLogin(properties: ClientProperties): Pick<LoginForm, "sasl"> & { kerberos?: KerberosForm } {
  const file = properties.get(jaasKey)?.replace(/^=/, "") ?? "";
  if (file === "" || properties.get("zookeeper.sasl.client")?.toLowerCase() === "false") return {};
  const section = properties.get("zookeeper.sasl.clientconfig") ?? "Client";
  const [entry] = readSection(file, section, properties);
  if (entry === undefined) return {};
  const place = `${file}, line ${entry.line}: ${section}`;
  if (entry.kind === "kerberos") return { kerberos: kerberosOf(entry, place) };
  const username = entry.options.get("username");
  const password = entry.options.get("password");
  if (username === undefined || password === undefined)
    throw new ZabraError(`${place} needs username="…" and password="…"`);
  return { sasl: { username, password } };
}

function kerberosOf(entry: JaasEntry, place: string): KerberosForm {
  const isOn = (name: string): boolean => entry.options.get(name)?.toLowerCase() === "true";
  if (!isOn("useKeyTab") && !isOn("useTicketCache"))
    throw new ZabraError(
      `${place}: nothing proves who this client is`,
      'add useTicketCache=true, or useKeyTab=true and keyTab="<path>"',
    );
  const login = readKrb5Login(entry);
  if (!("principal" in login)) throw new ZabraError(...login).after(`${place}: `);
  const { principal, usesKeyTab, keyTab, ticketCache } = login;
  const { KRB5_KTNAME: systemKeyTab = "/etc/krb5.keytab" } = process.env;
  return {
    ...(principal === null ? {} : { principal }),
    ...(usesKeyTab ? { keyTab: keyTab ?? systemKeyTab } : ticketCache === null ? {} : { ticketCache }),
  };
}

/**
 * Returns the server principal, based on the properties that `SaslServerPrincipal` and `SecurityUtils` use.
 */
function serverName(properties: ClientProperties, given: string | undefined): KerberosForm {
  const service = properties.get("zookeeper.sasl.client.username");
  const realm = properties.get("zookeeper.server.realm");
  const isAsWritten =
    properties.get("zookeeper.sasl.client.canonicalize.hostname")?.toLowerCase() === "false";
  const written = given ?? properties.get("zookeeper.server.principal");
  if (written === undefined && realm === undefined && !isAsWritten)
    return service === undefined ? {} : { service };
  const name = written ?? `${service ?? "zookeeper"}/_HOST`;
  return { serverPrincipal: name.includes("@") || realm === undefined ? name : `${name}@${realm}` };
}

function readSection(
  file: string,
  section: string,
  properties: ClientProperties,
): readonly (JaasEntry | undefined)[] {
  return parseJaas(readText(jaasKey, file), file, properties).sections.get(section) ?? [];
}

function readText(what: string, file: string): string {
  try {
    return readTextFile(file);
  } catch (error) {
    if (error instanceof ZabraError) throw error.after(`${what}: ${file} `);
    throw error;
  }
}
