import type { Words } from "../../core/zabraError.ts";

/** The identity whose credentials a call used. */
export interface KeyOwner {
  /** Null for the ticket cache's default principal. */
  readonly principal: string | null;
  /** Null for the system keytab, or if only a ticket cache is used. */
  readonly keyTab: string | null;
  /** True for a client, which needs different advice than a server. */
  readonly isClient?: boolean;
}

const expired = /ticket expired|credentials?.* expired/i;
const kdcAway = /cannot (contact|find) (any )?kdc/i;

/** Returns true if the library's error message indicates an expired ticket. */
export function hasExpired(reason: string): boolean {
  return expired.test(reason);
}

/** Returns true if the library's error message indicates that no KDC is reachable. */
export function isKdcAway(reason: string): boolean {
  return kdcAway.test(reason);
}

/** Suggested fixes for the library's error messages, which state only the cause. */
const advice: readonly (readonly [RegExp, (own: KeyOwner) => string])[] = [
  [/clock skew|ticket not yet valid/i, () => "set the clocks of both machines and of the KDC"],
  [
    expired,
    ({ isClient }) =>
      isClient === true ? "get a new ticket: kinit" : "the other end needs a new ticket (kinit)",
  ],
  [
    /cannot find key .* kvno|cannot decrypt ticket|key version|preauthentication failed/i,
    (own) => `its key has changed at the KDC; add the present one to the key tab: ${ktadd(own)}`,
  ],
  [
    /no key table entry found|no suitable keys/i,
    (own) =>
      `the key tab lacks its key, or the one of the ticket's encryption type; add the present ones: ${ktadd(own)}`,
  ],
  [
    /encryption type .* not (permitted|supported)|no support for encryption type/i,
    () =>
      "give the principals keys of another type at the KDC (aes256-cts, aes128-cts), or allow this one in krb5.conf " +
      "(permitted_enctypes, allow_weak_crypto)",
  ],
  [kdcAway, () => "see that it runs, and that krb5.conf names it"],
  [
    /server \S+ not found in kerberos database/i,
    ({ isClient }) =>
      isClient === true
        ? "call the server by the host in its principal, or name that principal"
        : "add it to the KDC, or correct the host in server.N",
  ],
  [/not found in kerberos database/i, () => "add it to the KDC, or correct the principal"],
  [
    /key table file .* not found|permission denied/i,
    (own) => `correct its path or its permissions, or write it: ${ktadd(own)}`,
  ],
  [/is a replay/i, () => "a token counts once: the other end must make a new one for each login"],
  [
    /no credentials cache found|no kerberos credentials|credentials cache file .* not found/i,
    (own) =>
      own.isClient === true && own.keyTab !== null
        ? `the key tab has no key of ${own.principal}; klist -k ${own.keyTab} lists what it has`
        : "get a ticket: kinit",
  ],
];

/**
 * Strips the generic prefix from a library error message and adds a suggested fix. `own` is the identity that
 * made the call.
 */
export function kerberosAdvice(reason: string, own: KeyOwner): Words {
  const cause = reason
    .replace(
      /^(Unspecified GSS failure\. {2}Minor code may provide more information|No credentials were supplied, or the credentials were unavailable or inaccessible): (?=.)/,
      "",
    )
    .replace(/: Success$/, "");
  const [, asked, tried] =
    /ticket for (\S+) using keytab key for (\S+)$/.exec(cause) ??
    swapped(/key for (\S+) kvno \d+ in keytab \(request ticket server (\S+)\)$/.exec(cause)) ??
    [];
  if (asked !== tried)
    return [
      `the other end asks for ${asked}, and this server is ${tried}`,
      "the host must be the one by which it is called, in the key tab and in the JAAS file",
    ];
  const found = advice.find(([words]) => words.test(cause));
  return found === undefined ? [cause] : [cause, found[1](own)];
}

function swapped(found: RegExpExecArray | null): readonly string[] | null {
  return found === null ? null : [found[0], found[2], found[1]];
}

/**
 * Returns instructions for exporting the current keys to a keytab. With `-norandkey`, other servers' keytabs
 * and existing tickets remain valid.
 */
function ktadd({ principal, keyTab }: KeyOwner): string {
  const file = keyTab ?? "/etc/krb5.keytab";
  return (
    `in kadmin.local on the KDC, ktadd -norandkey -k ${file} ${principal ?? "<principal>"} ` +
    `(with a copy of the file, if that is another machine); klist -ke ${file} lists what it has`
  );
}
