import type { ACL } from "../../../protocol/records/client.ts";
import { ipProvider } from "../../core/auth/providers/ip.ts";
import { isRedactedAcl } from "./znodeSource.ts";

/**
 * A session's identities as reported by `whoAmI`. A digest identity has only the username, without the hash.
 */
export type Identities = readonly { readonly scheme: string; readonly id: string }[];

export const getIdentityKey = ({ id }: ACL): string => `${id.scheme}:${id.id}`;

/** Returns the entries that may apply to a session. */
export function findSessionEntries(acl: readonly ACL[], identities: Identities): ACL[] {
  return acl.filter(
    ({ id: { scheme, id } }) =>
      scheme === "world" ||
      identities.some((identity) => {
        if (scheme === "auth") return identity.scheme !== "ip";
        if (scheme !== identity.scheme || id === null) return false;
        return scheme === "ip"
          ? ipProvider.matches(identity.id, id)
          : identity.id === (scheme === "digest" ? id.split(":")[0] : id);
      }),
  );
}

/**
 * Returns whether `actualAcl` is the stored form of `requestedAcl`. The server removes duplicates, replaces
 * `auth` with the session's identities, and hides password hashes from sessions without the admin permission.
 */
export function matchesStoredAcl(
  actualAcl: readonly ACL[],
  requestedAcl: readonly ACL[],
  identities: Identities,
): boolean {
  const isMatch = (storedEntry: ACL, entry: ACL): boolean => {
    if (storedEntry.perms !== entry.perms) return false;
    if (entry.id.scheme !== "auth")
      return isRedactedAcl([storedEntry])
        ? entry.id.scheme === "digest" && storedEntry.id.id?.split(":")[0] === entry.id.id?.split(":")[0]
        : getIdentityKey(storedEntry) === getIdentityKey(entry);
    if (["world", "ip"].includes(storedEntry.id.scheme ?? "")) return false;
    return identities.length === 0 || findSessionEntries([storedEntry], identities).length > 0;
  };
  return (
    actualAcl.every((storedEntry) => requestedAcl.some((entry) => isMatch(storedEntry, entry))) &&
    requestedAcl.every((entry) => actualAcl.some((storedEntry) => isMatch(storedEntry, entry)))
  );
}
