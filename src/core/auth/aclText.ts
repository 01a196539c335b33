import type { ACL } from "../../../protocol/records/client.ts";
import { Perms } from "../../../protocol/flags.ts";

const letters: readonly (readonly [number, string])[] = [
  [Perms.CREATE, "c"],
  [Perms.DELETE, "d"],
  [Perms.READ, "r"],
  [Perms.WRITE, "w"],
  [Perms.ADMIN, "a"],
];

/**
 * Returns the letters for the set permission bits, in ZooKeeper's order `cdrwa`. Unknown bits are omitted.
 */
export function permsText(perms: number): string {
  let text = "";
  for (const [bit, letter] of letters) if ((perms & bit) !== 0) text += letter;
  return text;
}

/** Returns the permission bit for a letter in `cdrwa`, or 0 for any other letter. */
export function permBit(letter: string): number {
  return letters.find(([, known]) => known === letter)?.[0] ?? 0;
}

/**
 * Formats an ACL for the audit log (ZKUtil.aclToString): `scheme:id:perms` for each entry, with no separator.
 */
export function aclText(acl: readonly ACL[]): string {
  return acl.map(({ perms, id }) => `${id.scheme}:${id.id}:${permsText(perms)}`).join("");
}
