import type { Words } from "../../zabraError.ts";
import type { JaasEntry } from "./jaasSyntax.ts";

/** The login options of a Krb5LoginModule entry in a JAAS section. */
export interface Krb5Login {
  /** Null if the principal comes from the ticket cache. */
  readonly principal: string | null;
  /** True if the principal authenticates with a keytab (useKeyTab). */
  readonly usesKeyTab: boolean;
  /** Path of the keytab, or null for the system default. */
  readonly keyTab: string | null;
  /** True if tickets are read from a ticket cache created by kinit (useTicketCache). */
  readonly usesTicketCache: boolean;
  /** Path of the ticket cache, or null for the system default. */
  readonly ticketCache: string | null;
}

/**
 * Reads the options of a Krb5LoginModule, enforcing Java's rules about which options depend on each other. If
 * they are inconsistent, returns the problem and a suggested fix. Other options are ignored: `storeKey`,
 * `isInitiator`, `doNotPrompt` and `refreshKrb5Config` request behavior that always applies here.
 */
export function readKrb5Login({ options }: JaasEntry): Krb5Login | Words {
  const isOn = (name: string): boolean => options.get(name)?.toLowerCase() === "true";
  const path = (name: string): string | null =>
    options.get(name)?.replace(/^file:(\/\/(?=\/))?/i, "") ?? null;
  const login = {
    principal: options.get("principal") ?? null,
    usesKeyTab: isOn("useKeyTab"),
    keyTab: path("keyTab"),
    usesTicketCache: isOn("useTicketCache"),
    ticketCache: path("ticketCache"),
  };
  if (login.keyTab !== null && !login.usesKeyTab)
    return ["keyTab has no effect without useKeyTab=true", "add that"];
  if (login.ticketCache !== null && !login.usesTicketCache)
    return ["ticketCache has no effect without useTicketCache=true", "add that"];
  if (!login.usesKeyTab && !login.usesTicketCache)
    return ["nothing proves who this server is", 'add useKeyTab=true and keyTab="<path>"'];
  if (login.usesKeyTab && login.principal === null)
    return ["a key tab needs a principal", 'add principal="<service>/<host>@<realm>"'];
  return login;
}

/**
 * Like `readKrb5Login`, but for a section that authenticates incoming connections. Verifying their tickets
 * requires a keytab.
 */
export function readKrb5Service(entry: JaasEntry): Krb5Login | Words {
  const login = readKrb5Login(entry);
  if (!("principal" in login)) return login;
  if (!login.usesKeyTab)
    return ["others can only log in with a key tab", 'add useKeyTab=true and keyTab="<path>"'];
  if (!/^[^/@]+\/[^/@]+(@[^/@]+)?$/.test(login.principal ?? ""))
    return [
      `the principal ${JSON.stringify(login.principal)} names no host`,
      "write <service>/<host>@<realm>",
    ];
  return login;
}
