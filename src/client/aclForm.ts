import { Perms } from "../../protocol/flags.ts";
import type { ACL } from "../../protocol/records/client.ts";
import { permBit, permsText } from "../core/auth/aclText.ts";
import { checkOptions, shown, text, type OptionKinds } from "../core/optionKinds.ts";

/** An ACL entry. `perms` consists of letters from `cdrwa`, for create, delete, read, write and admin. */
export interface AclEntry {
  readonly scheme: string;
  readonly id: string;
  readonly perms: string;
}

/**
 * The ACL of a znode. `open` grants all permissions to anyone, and `read` grants read permission to anyone.
 * `creator` grants all permissions only to clients that authenticate as the znode's creator.
 */
export type AclForm = "open" | "read" | "creator" | readonly AclEntry[];

const shorthands: Readonly<Record<string, ACL>> = {
  open: { perms: Perms.ALL, id: { scheme: "world", id: "anyone" } },
  read: { perms: Perms.READ, id: { scheme: "world", id: "anyone" } },
  creator: { perms: Perms.ALL, id: { scheme: "auth", id: "" } },
};

const entryKinds: OptionKinds<AclEntry> = {
  scheme: text,
  id: text,
  perms: { takes: (value) => typeof value === "string", write: 'letters of "cdrwa", as in "r"' },
};

/**
 * Converts an ACL to its wire format. On invalid input, throws a TypeError that describes the expected value.
 */
export function aclOf(form: AclForm): ACL[] {
  if (typeof form === "string" && Object.hasOwn(shorthands, form)) return [shorthands[form]];
  if (!Array.isArray(form))
    throw new TypeError(`acl is ${shown(form)}; write "open", "read", "creator" or a list of entries`);
  return form.map((entry: AclEntry) => {
    checkOptions("an entry of acl", entry, entryKinds, ["scheme", "id", "perms"]);
    return { perms: permsOf(entry.perms), id: { scheme: entry.scheme, id: entry.id } };
  });
}

function permsOf(letterText: string): number {
  let perms = 0;
  for (const letter of letterText) {
    const bit = permBit(letter);
    if (bit === 0)
      throw new TypeError(`perms are ${JSON.stringify(letterText)}; write letters of "cdrwa", as in "r"`);
    perms |= bit;
  }
  return perms;
}

/** Converts an ACL from its wire format to the entries returned to the caller. */
export function aclEntries(acl: readonly ACL[] | null): AclEntry[] {
  return (acl ?? []).map(({ perms, id }) => ({
    scheme: id.scheme ?? "",
    id: id.id ?? "",
    perms: permsText(perms),
  }));
}
