import type { KerberosForm } from "../../client/clientWorld.ts";
import { ZabraError } from "../../core/zabraError.ts";

/** How to reach the servers, as a command line says it. Nothing is read or checked yet. */
export interface ConnectionForm {
  /** `host:port,host:port/chroot`. Undefined if no option names it. */
  server: string | undefined;
  timeoutMs: number;
  /** Whether a server will do that is cut off from the others. */
  readOnly: boolean;
  /** A file with client properties, as zkCli's `-client-configuration` takes it. */
  configuration: string | undefined;
  /** Client properties from `-Dname=value` and `--tls`, by full name. */
  readonly properties: Map<string, string>;
  /** Files in PEM: trusted authorities, the client's own certificate, its key. */
  readonly pem: { ca?: string; cert?: string; key?: string };
  /** Logins as `scheme:identity`. */
  readonly logins: string[];
  /** A file with such a login in each line. */
  loginFile: string | undefined;
  /** Undefined if no option asks for Kerberos. */
  kerberos: KerberosForm | undefined;
  serverPrincipal: string | undefined;
}

/** Session timeout of zkCli, in ms. */
const timeoutMsDefault = 30_000;

/** Returns the form of a command line without options. */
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

/** Options with a value, by name without dashes. Each works with one dash, as in zkCli, and with two. */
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

/** What `--help` of a tool says about these options. */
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
 * Takes an option at the beginning of `words` into the form. Returns the number of words that it has, or 0 if
 * the first word is no option of the connection. Throws a `ZabraError` for a value that is missing or wrong.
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
 * Takes the options of the connection out of a tool's words, wherever they stand before `--`. Returns the
 * other words in their order.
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
