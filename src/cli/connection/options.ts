import type { TlsOptions } from "../../client/node/tls.ts";
import type { KerberosOptions } from "../../client/platform.ts";
import type { AuthOptions } from "../../client/session/authentication.ts";
import { parseJaas, parseKrb5Options, type JaasEntry } from "../../core/auth/sasl/jaasParser.ts";
import { wallMs } from "../../node/realTime.ts";
import { splitShellArgs } from "../../node/shellQuote.ts";
import {
  assertDecodable,
  createFileError,
  decodeText,
  readTextFile,
  readUserFile,
} from "../../node/textFile.ts";
import { parseDecodedProperties } from "../../server/config/propertiesFileParser.ts";
import { selectKeys } from "../../server/tls/keySelection.ts";
import { loadKeyStore, loadTrustStore } from "../../server/tls/keyStore.ts";
import type { StoreSettings } from "../../server/tls/settings.ts";
import { describeValue } from "../../util/optionValidation.ts";
import { ZabraError } from "../../util/zabraError.ts";
import type { ConnectionOptionSpecs } from "../arguments/commandTable.ts";
import type { OptionToken } from "../arguments/parser.ts";
import { redactPath } from "../arguments/redactArgument.ts";

/** Returns the default connect string. The Helm chart sets ZABRA_CONNECT_STRING in TLS-only pods. */
export function readDefaultConnectString(): string {
  return process.env["ZABRA_CONNECT_STRING"] || "localhost:2181";
}

export const defaultConnectString = readDefaultConnectString();

/** Connection options as given on the command line. No files have been read or validated yet. */
export interface ConnectionArgs {
  /** `host:port,host:port/chroot`. Undefined if not specified. */
  server: string | undefined;
  timeoutMs: number;
  /** Whether to allow connecting to a read-only server that is partitioned from the quorum. */
  readOnly: boolean;
  /** A client properties file, as accepted by zkCli's `-client-configuration`. */
  configFile: string | undefined;
  /** Client properties from `-Dname=value` and `--tls`, by full name. */
  readonly properties: Map<string, string>;
  /** PEM files for the trusted CAs, the client certificate and its private key. */
  readonly pem: { ca?: string; cert?: string; key?: string };
  /** Credentials in the format `scheme:identity`. */
  readonly credentials: string[];
  /** A file with one `scheme:identity` credential per line. */
  authFile: string | undefined;
  /** Kerberos options, or undefined if Kerberos is not enabled on the command line. */
  kerberos: KerberosOptions | undefined;
  serverPrincipal: string | undefined;
}

/** Returns the default connection options. The default session timeout is that of zkCli. */
export function createDefaultConnectionArgs(timeoutMs = 30_000): ConnectionArgs {
  return {
    server: undefined,
    timeoutMs,
    readOnly: false,
    configFile: undefined,
    properties: new Map(),
    pem: {},
    credentials: [],
    authFile: undefined,
    kerberos: undefined,
    serverPrincipal: undefined,
  };
}

type OptionSetter = (args: ConnectionArgs, value: string) => void;

const optionSetters: Readonly<Partial<Record<string, OptionSetter>>> = {
  server: (args, value) => (args.server = value),
  timeout: (args, value) => (args.timeoutMs = Number(value)),
  readOnly: (args) => (args.readOnly = true),
  tls: (args) => args.properties.set("zookeeper.client.secure", "true"),
  ca: (args, value) => (args.pem.ca = value),
  cert: (args, value) => (args.pem.cert = value),
  key: (args, value) => (args.pem.key = value),
  auth: (args, value) => args.credentials.push(value),
  authFile: (args, value) => (args.authFile = value),
  kerberos: (args) => (args.kerberos ??= {}),
  principal: (args, principal) => (args.kerberos = { ...args.kerberos, principal }),
  keytab: (args, keyTab) => (args.kerberos = { ...args.kerberos, keyTab }),
  serverPrincipal: (args, value) => (args.serverPrincipal = value),
  clientConfiguration: (args, value) => (args.configFile = value),
  define: (args, property) => {
    const [name, ...valueParts] = property.split("=");
    args.properties.set(name, valueParts.join("="));
  },
} satisfies Record<keyof ConnectionOptionSpecs, OptionSetter>;

/** Extracts the connection options from a command's parsed options. */
export function toConnectionArgs(tokens: readonly OptionToken[], timeoutMs?: number): ConnectionArgs {
  const args = createDefaultConnectionArgs(timeoutMs);
  for (const { key, text } of tokens) optionSetters[key]?.(args, text);
  return args;
}

/** Client properties by full name, such as `zookeeper.ssl.keyStore.location`. */
type ClientProperties = ReadonlyMap<string, string>;

/** Environment variables whose -D arguments zkCli.sh passes to its JVM. Later variables take precedence. */
const jvmFlagEnvVars = ["CLIENT_JVMFLAGS", "JVMFLAGS"];

/**
 * Collects the properties that zkCli would use, in increasing order of precedence: JVM flags, command-line
 * arguments, and the `-client-configuration` file (`ZKConfig`). Throws a `ZabraError` if that file cannot be
 * read.
 */
export function readClientProperties(
  { properties, configFile }: Pick<ConnectionArgs, "properties" | "configFile">,
  environment: Readonly<Record<string, string | undefined>> = process.env,
): ClientProperties {
  const mergedProperties = new Map<string, string>();
  for (const variableName of jvmFlagEnvVars)
    for (const arg of splitShellArgs(environment[variableName] ?? "")) {
      const match = /^-D([^=]+)(?:=([\s\S]*))?$/.exec(arg);
      if (match !== null) mergedProperties.set(match[1], match[2] ?? "");
    }
  for (const [name, value] of properties) mergedProperties.set(name, value);
  if (configFile !== undefined)
    for (const [name, value] of readPropertiesFile(configFile)) mergedProperties.set(name, value);
  return mergedProperties;
}

function readPropertiesFile(file: string): [string, string][] {
  try {
    return parseDecodedProperties(readTextFile(file)).map(({ key, value }) => [key, value.trim()]);
  } catch (error) {
    if (!(error instanceof ZabraError)) throw error;
    const location = error.line === undefined ? " " : `, line ${error.line}: `;
    throw error.withPrefix(`client configuration file ${redactPath(file) ?? file}${location}`);
  }
}

/** DIFFERS: zkCli reads a value such as `true # note` as false, and silently drops the protection. */
function readBoolean(properties: ClientProperties, name: string): boolean | undefined {
  const value = properties.get(name)?.toLowerCase();
  if (value === undefined) return undefined;
  if (/^(true|false|)$/.test(value)) return value === "true";
  throw new ZabraError(
    `${name} is ${describeValue(properties.get(name))}`,
    "use true or false, without quotes or a comment",
  );
}

/**
 * Returns the TLS options, or undefined for a plaintext connection. PEM files on the command line take
 * precedence over stores that are configured through properties. Throws a `ZabraError` if a file or store is
 * unusable.
 */
export function readClientTls(
  properties: ClientProperties,
  { ca, cert, key }: ConnectionArgs["pem"],
): TlsOptions | undefined {
  const hasPem = ca !== undefined || cert !== undefined || key !== undefined;
  if (!hasPem && readBoolean(properties, "zookeeper.client.secure") !== true) return undefined;
  if ((cert === undefined) !== (key === undefined))
    throw new ZabraError("--cert and --key must be used together");
  const hostnameVerification = readBoolean(properties, "zookeeper.ssl.hostnameVerification");
  return {
    ...loadTrustedCas(properties, ca),
    ...(cert === undefined || key === undefined
      ? loadClientKeyPair(properties)
      : { cert: readPem("--cert", cert), key: readPem("--key", key) }),
    ...(hostnameVerification === false ? { anyName: true } : {}),
  };
}

function loadTrustedCas(properties: ClientProperties, ca: string | undefined): { ca?: string | string[] } {
  if (ca !== undefined) return { ca: readPem("--ca", ca) };
  const name = "zookeeper.ssl.trustStore";
  const store = getStoreSettings(properties, name);
  return store === undefined ? {} : { ca: loadTrustStore(store, readUserFile, name) };
}

function loadClientKeyPair(properties: ClientProperties): { cert?: string; key?: string } {
  const clientKeyStoreName = "zookeeper.ssl.client.keyStore";
  const name =
    getStoreSettings(properties, clientKeyStoreName) === undefined
      ? "zookeeper.ssl.keyStore"
      : clientKeyStoreName;
  const store = getStoreSettings(properties, name);
  if (store === undefined) return {};
  const [{ cert, key }] = selectKeys(loadKeyStore(store, readUserFile, name), {
    use: "client",
    nowMs: wallMs(),
  });
  return { cert, key };
}

function getStoreSettings(properties: ClientProperties, name: string): StoreSettings | undefined {
  const location = properties.get(`${name}.location`);
  if (location === undefined || location === "") return undefined;
  return {
    location,
    password: properties.get(`${name}.password`),
    passwordPath: properties.get(`${name}.passwordPath`),
    type: properties.get(`${name}.type`),
  };
}

function readPem(option: string, file: string): string {
  try {
    return decodeText(readUserFile(file));
  } catch (error) {
    throw createFileError(`cannot read ${option} ${redactPath(file) ?? file}`, error);
  }
}

const jaasConfigProperty = "java.security.auth.login.config";

/**
 * Collects the client's credentials from the command line, the credentials file, and the JAAS file that zkCli
 * would read. Throws a `ZabraError` if any credentials are unusable.
 */
export function readClientCredentials(
  properties: ClientProperties,
  { credentials, authFile, kerberos, serverPrincipal }: ConnectionArgs,
): AuthOptions {
  const entries = [
    ...credentials,
    ...(authFile === undefined
      ? []
      : readTextFileWithLabel("credentials file", authFile, parseCredentialLines)),
  ];
  const auth = entries.map((entry) => {
    const colonIndex = entry.indexOf(":");
    // Do not include the value in the error, because it may contain a password.
    if (colonIndex < 1)
      throw new ZabraError("credentials are missing a scheme", "use the format digest:bob:secret");
    return { scheme: entry.slice(0, colonIndex), auth: entry.slice(colonIndex + 1) };
  });
  const sasl = kerberos === undefined ? readJaasCredentials(properties) : { kerberos };
  if (sasl.kerberos === undefined && serverPrincipal !== undefined)
    throw new ZabraError("--server-principal requires Kerberos authentication", "add --kerberos");
  if (sasl.kerberos === undefined) return { auth, ...sasl };
  // The Kerberos library reads the krb5.conf path only from the KRB5_CONFIG environment variable.
  const krb5Config = properties.get("java.security.krb5.conf");
  if (krb5Config !== undefined) process.env["KRB5_CONFIG"] = krb5Config;
  return { auth, kerberos: { ...sasl.kerberos, ...resolveServerPrincipal(properties, serverPrincipal) } };
}

/**
 * Reads the SASL or Kerberos credentials from the JAAS file. As in ZooKeeper, SASL is not used if the file
 * has no section for the client.
 */
function readJaasCredentials(
  properties: ClientProperties,
): Pick<AuthOptions, "sasl"> & { kerberos?: KerberosOptions } {
  const file = properties.get(jaasConfigProperty)?.replace(/^=/, "") ?? "";
  if (file === "" || properties.get("zookeeper.sasl.client")?.toLowerCase() === "false") return {};
  const sectionName = properties.get("zookeeper.sasl.clientconfig") ?? "Client";
  const [entry] = readJaasSection(file, sectionName, properties);
  if (entry === undefined) return {};
  const location = `${file}, line ${entry.line}: ${sectionName}`;
  if (entry.kind === "kerberos") return { kerberos: toKerberosOptions(entry, location) };
  const username = entry.options.get("username");
  const password = entry.options.get("password");
  if (username === undefined || password === undefined)
    throw new ZabraError(`${location} requires username="…" and password="…"`);
  return { sasl: { username, password } };
}

function toKerberosOptions(entry: JaasEntry, location: string): KerberosOptions {
  const isEnabled = (name: string): boolean => entry.options.get(name)?.toLowerCase() === "true";
  if (!isEnabled("useKeyTab") && !isEnabled("useTicketCache"))
    throw new ZabraError(
      `${location}: no source of Kerberos credentials is configured`,
      'add useTicketCache=true, or useKeyTab=true and keyTab="<path>"',
    );
  const loginConfig = parseKrb5Options(entry);
  if (!("principal" in loginConfig)) throw new ZabraError(...loginConfig).withPrefix(`${location}: `);
  const { principal, useKeyTab, keyTab, ticketCache } = loginConfig;
  const { KRB5_KTNAME: systemKeyTab = "/etc/krb5.keytab" } = process.env;
  return {
    ...(principal === null ? {} : { principal }),
    ...(useKeyTab ? { keyTab: keyTab ?? systemKeyTab } : ticketCache === null ? {} : { ticketCache }),
  };
}

/**
 * Returns the server principal, derived from the same properties as in ZooKeeper's `SaslServerPrincipal` and
 * `SecurityUtils`.
 */
function resolveServerPrincipal(
  properties: ClientProperties,
  explicitPrincipal: string | undefined,
): KerberosOptions {
  const service = properties.get("zookeeper.sasl.client.username");
  const realm = properties.get("zookeeper.server.realm");
  const isCanonicalizationDisabled =
    properties.get("zookeeper.sasl.client.canonicalize.hostname")?.toLowerCase() === "false";
  const configuredPrincipal = explicitPrincipal ?? properties.get("zookeeper.server.principal");
  if (configuredPrincipal === undefined && realm === undefined && !isCanonicalizationDisabled)
    return service === undefined ? {} : { service };
  const name = configuredPrincipal ?? `${service ?? "zookeeper"}/_HOST`;
  return { serverPrincipal: name.includes("@") || realm === undefined ? name : `${name}@${realm}` };
}

function readJaasSection(
  file: string,
  sectionName: string,
  properties: ClientProperties,
): readonly (JaasEntry | undefined)[] {
  const text = readTextFileWithLabel(jaasConfigProperty, file, String);
  return parseJaas(text, file, properties).sections.get(sectionName) ?? [];
}

/** Returns the trimmed lines that are neither blank nor comments. */
function parseCredentialLines(text: string): string[] {
  return text
    .split("\n")
    .flatMap((line, index) => (/^\s*(#|$)/.test(line) ? [] : assertDecodable(line.trim(), index + 1)));
}

function readTextFileWithLabel<T>(label: string, file: string, parse: (text: string) => T): T {
  try {
    return parse(readTextFile(file));
  } catch (error) {
    if (error instanceof ZabraError) throw error.withPrefix(`${label}: ${redactPath(file) ?? file} `);
    throw error;
  }
}
