import type { KerberosForm } from "../../client/clientWorld.ts";
import { ZabraError } from "../../core/zabraError.ts";

/** Connection options as given on the command line. No files have been read or validated yet. */
export interface ConnectionForm {
  /** `host:port,host:port/chroot`. Undefined if not specified. */
  server: string | undefined;
  timeoutMs: number;
  /** Whether to allow connecting to a read-only server that is partitioned from the quorum. */
  readOnly: boolean;
  /** A client properties file, as accepted by zkCli's `-client-configuration`. */
  configuration: string | undefined;
  /** Client properties from `-Dname=value` and `--tls`, by full name. */
  readonly properties: Map<string, string>;
  /** PEM files for the trusted CAs, the client certificate and its private key. */
  readonly pem: { ca?: string; cert?: string; key?: string };
  /** Credentials in the format `scheme:identity`. */
  readonly logins: string[];
  /** A file that contains one such credential per line. */
  loginFile: string | undefined;
  /** Undefined if no option enables Kerberos. */
  kerberos: KerberosForm | undefined;
  serverPrincipal: string | undefined;
}

/** The default session timeout of zkCli, in ms. */
const timeoutMsDefault = 30_000;

/** Returns the default connection options. */
export function emptyForm(): ConnectionForm {
  return {
    server: undefined,
    timeoutMs: timeoutMsDefault,
    readOnly: false,
    configuration: undefined,
    properties: new Map(),
    pem: {},
    logins: [],
    loginFile: undefined,
    kerberos: undefined,
    serverPrincipal: undefined,
  };
}

/** Options that take a value, keyed by name without dashes. Each accepts one dash, as in zkCli, or two. */
const valueOptions: Readonly<Record<string, (form: ConnectionForm, value: string) => void>> = {
  server: (form, value) => (form.server = value),
  timeout: (form, value) => (form.timeoutMs = timeoutOf(value)),
  "client-configuration": (form, value) => (form.configuration = value),
  auth: (form, value) => form.logins.push(value),
  "auth-file": (form, value) => (form.loginFile = value),
  principal: (form, principal) => (form.kerberos = { ...form.kerberos, principal }),
  keytab: (form, keyTab) => (form.kerberos = { ...form.kerberos, keyTab }),
  "server-principal": (form, value) => (form.serverPrincipal = value),
  ca: (form, value) => (form.pem.ca = value),
  cert: (form, value) => (form.pem.cert = value),
  key: (form, value) => (form.pem.key = value),
};

const flags: Readonly<Record<string, (form: ConnectionForm) => void>> = {
  r: (form) => (form.readOnly = true),
  "read-only": (form) => (form.readOnly = true),
  kerberos: (form) => (form.kerberos ??= {}),
  tls: (form) => void form.properties.set("zookeeper.client.secure", "true"),
};

/** The `--help` text for the connection options. */
export const connectionHelp = `  --server <list>         host:port[,host:port...][/path]; $ZABRA_CONNECT_STRING or localhost:2181 by default
  --timeout <ms>          session timeout; 30000 by default
  --read-only             also take a server that is cut off from the others
  --tls                   speak TLS; trusts what Node trusts, or --ca
  --ca <pem>              certificates of the authorities that the servers may have
  --cert <pem> --key <pem>  this client's own certificate and its key
  --auth <scheme:text>    log in, as in --auth digest:bob:secret; may be repeated
  --auth-file <file>      the same from a file, a login in each line; keeps passwords out of ps
  --kerberos              log in by Kerberos, with the tickets of kinit
  --principal <name> --keytab <file>  the same with a key tab
  --server-principal <name>  that of the servers, if it is not zookeeper/<host>; may have _HOST
  --client-configuration <file>, -D<name>=<value>
                          client properties as zkCli reads them, such as zookeeper.client.secure`;

/**
 * Parses the option at the start of `words` into `form`. Returns the number of arguments consumed, or 0 if
 * the first argument is not a connection option. Throws a `ZabraError` if the value is missing or invalid.
 */
export function takeOption(form: ConnectionForm, words: readonly string[]): number {
  const [word, next] = words;
  const define = /^-D([^=]+)(?:=([\s\S]*))?$/.exec(word);
  if (define !== null) {
    form.properties.set(define[1], define[2] ?? "");
    return 1;
  }
  const found = /^--?([a-z][a-z-]*)(?:=([\s\S]*))?$/.exec(word);
  if (found === null) return 0;
  const name = found[1];
  const joined = found.at(2);
  if (joined === undefined && Object.hasOwn(flags, name)) {
    flags[name](form);
    return 1;
  }
  if (!Object.hasOwn(valueOptions, name)) return 0;
  const value = joined ?? next;
  if (value === undefined) throw new ZabraError(`${word} needs a value after it`);
  valueOptions[name](form, value);
  return joined === undefined ? 2 : 1;
}

/**
 * Extracts the connection options from a command's arguments, wherever they appear before `--`. Also returns
 * the remaining arguments in their original order.
 */
export function takeConnectionOptions(words: readonly string[]): { form: ConnectionForm; rest: string[] } {
  const form = emptyForm();
  const rest: string[] = [];
  for (let index = 0; index < words.length;) {
    if (words[index] === "--") return { form, rest: [...rest, ...words.slice(index)] };
    const taken = takeOption(form, words.slice(index));
    if (taken === 0) rest.push(words[index]);
    index += Math.max(1, taken);
  }
  return { form, rest };
}

function timeoutOf(text: string): number {
  const ms = Number(text);
  if (!Number.isInteger(ms) || ms < 1 || ms >= 2 ** 31)
    throw new ZabraError(`the timeout ${JSON.stringify(text)} is no number of milliseconds`, "write 30000");
  return ms;
}
