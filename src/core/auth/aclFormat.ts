import type { ACL } from "../../../protocol/records/client.ts";
import { Perms } from "../../../protocol/flags.ts";

const permLetters: readonly (readonly [number, string])[] = [
  [Perms.CREATE, "c"],
  [Perms.DELETE, "d"],
  [Perms.READ, "r"],
  [Perms.WRITE, "w"],
  [Perms.ADMIN, "a"],
];

/**
 * Returns the letters for the set permission bits, in ZooKeeper's order `cdrwa`. Unknown bits are omitted.
 */
export function formatPerms(perms: number): string {
  let text = "";
  for (const [bit, letter] of permLetters) if ((perms & bit) !== 0) text += letter;
  return text;
}

/** Returns the permission bit for a letter in `cdrwa`, or 0 for any other letter. */
export function parsePermLetter(letter: string): number {
  return permLetters.find(([, candidate]) => candidate === letter)?.[0] ?? 0;
}

/**
 * Formats an ACL for the audit log (ZKUtil.aclToString): `scheme:id:perms` for each entry, with no separator.
 */
export function formatAcl(acl: readonly ACL[]): string {
  return acl.map(({ perms, id }) => `${id.scheme}:${id.id}:${formatPerms(perms)}`).join("");
}

/** Returns true if two ACLs have the same entries in the same order. */
export function isSameAcl(a: readonly ACL[], b: readonly ACL[]): boolean {
  if (a === b) return true;
  if (a.length !== b.length) return false;
  for (let i = 0; i < a.length; i++) {
    if (a[i] === b[i]) continue;
    if (a[i].perms !== b[i].perms || a[i].id.scheme !== b[i].id.scheme || a[i].id.id !== b[i].id.id)
      return false;
  }
  return true;
}
