import { randomUUID } from "node:crypto";
import { Perms } from "../../../protocol/flags.ts";
import type { ACL } from "../../../protocol/records/client.ts";
import { creatorAllEntry, openAcl } from "../../client/subtree/batchOps.ts";
import type { Change } from "../../client/subtree/diff.ts";
import type { ZnodeSource } from "../../client/subtree/znodeSource.ts";
import type { ZooKeeper } from "../../client/zooKeeper.ts";
import { escapeInvisible } from "../../util/escapeInvisible.ts";
import { ZabraError } from "../../util/zabraError.ts";
import { formatCount } from "../terminal/progress.ts";
import { readAuthSchemes } from "./readServerTree.ts";

export type AclChange = Extract<Change, { kind: "acl" }>;

/** An ACL entry that grants nothing. Used in place of an empty ACL, which servers reject. */
const noAccessEntry: ACL = { perms: 0, id: { scheme: "world", id: "anyone" } };

/** The sessions that were unauthenticated until `planAnonymousAcls` added credentials. */
const temporarilyAuthenticated = new WeakSet<ZooKeeper>();

/**
 * Returns the interim ACLs that apply to existing znodes until their final ACLs are set. An interim ACL
 * grants other clients only the permissions that are in both the current and the final ACL, so an interrupted
 * run exposes neither old nor new data.
 *
 * @param authEntryPath A znode that is to get an ACL with the `auth` scheme, if there is one.
 */
export async function planInterimAcls(
  zk: ZooKeeper,
  changes: readonly AclChange[],
  currentZnodes: ZnodeSource,
  authEntryPath: string | null,
): Promise<AclChange[]> {
  if (changes.length === 0) return [];
  const schemes = await readAuthSchemes(zk);
  if (temporarilyAuthenticated.has(zk) || schemes.every((scheme) => scheme === "ip"))
    return planAnonymousAcls(zk, changes, authEntryPath);
  return changes.map((change) => {
    const currentAcl = currentZnodes.get(change.path)?.acl ?? [];
    const acl = intersectAcls(currentAcl.length === 0 ? openAcl : currentAcl, change.acl);
    if (!schemes.includes("super")) acl.push(creatorAllEntry);
    return { ...change, acl: acl.length === 0 ? [noAccessEntry] : acl };
  });
}

/**
 * No ACL can admit an unauthenticated session and exclude all other clients, so the session authenticates
 * with a random password. That password is lost if the command is interrupted. The interim ACL therefore
 * includes the whole final ACL, whose users can finish the work, and a znode that anyone may read gets none.
 */
async function planAnonymousAcls(
  zk: ZooKeeper,
  changes: readonly AclChange[],
  authEntryPath: string | null,
): Promise<AclChange[]> {
  const privateChanges = changes.filter(
    ({ acl }) => !acl.some(({ perms, id }) => id.scheme === "world" && (perms & Perms.READ) !== 0),
  );
  if (privateChanges.length > 0 && !temporarilyAuthenticated.has(zk)) {
    // The entry would admit only the random password.
    if (authEntryPath !== null)
      throw new ZabraError(
        `${authEntryPath}: an ACL with the auth scheme needs an authenticated session`,
        "authenticate with --auth or --auth-file, or name the users in the ACL",
        { code: "FAILED" },
      );
    await zk.addAuth("digest", `zabra-temporary:${randomUUID()}`);
    temporarilyAuthenticated.add(zk);
  }
  return privateChanges.map((change) => ({ ...change, acl: [...change.acl, creatorAllEntry] }));
}

/** Returns the warning to print if the command exits before replacing these interim ACLs. */
export function formatRestrictedAclWarning(interimAcls: readonly AclChange[]): string {
  const otherPathsSuffix = interimAcls.length === 1 ? "" : ` and ${formatCount(interimAcls.length - 1)} more`;
  return (
    `warning: ${escapeInvisible(interimAcls[0].path)}${otherPathsSuffix} may have a restricted ACL until ` +
    "this command completes, so clients may get NoAuth errors"
  );
}

/** Intersects two ACLs. Different IDs are assumed not to overlap, which can only make the result stricter. */
function intersectAcls(leftAcl: readonly ACL[], rightAcl: readonly ACL[]): ACL[] {
  return leftAcl.flatMap((leftEntry) =>
    rightAcl.flatMap((rightEntry) => {
      const perms = leftEntry.perms & rightEntry.perms;
      if (leftEntry.id.scheme === "world") return [{ perms, id: rightEntry.id }];
      const isSameId = leftEntry.id.scheme === rightEntry.id.scheme && leftEntry.id.id === rightEntry.id.id;
      return isSameId || rightEntry.id.scheme === "world" ? [{ perms, id: leftEntry.id }] : [];
    }),
  );
}
