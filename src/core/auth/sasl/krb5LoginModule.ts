import type { Words } from "../../zabraError.ts";
import type { JaasEntry } from "./jaasSyntax.ts";

/** What a Krb5LoginModule of a JAAS section says about how to log in. */
export interface Krb5Login {
  /** Null if the ticket cache decides. */
  readonly principal: string | null;
  /** True if a key tab proves the principal (useKeyTab). */
  readonly usesKeyTab: boolean;
  /** Path of the key tab. Null for the one of the system. */
  readonly keyTab: string | null;
  /** True if tickets are taken from a file of kinit's (useTicketCache). */
  readonly usesTicketCache: boolean;
  /** Path of that file. Null for the one of the system. */
  readonly ticketCache: string | null;
}

/**
 * Reads the options of a Krb5LoginModule, with the rules of Java's about what needs what. Returns
 * what is wrong and what to write if they do not fit together. The others have no effect:
 * `storeKey`, `isInitiator`, `doNotPrompt` and `refreshKrb5Config` say what is done here anyway.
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

/** Like `readKrb5Login`, for a section by which others log in here. Only a key can check their tickets. */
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
