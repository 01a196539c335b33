import { Perms } from "../../../protocol/flags.ts";
import type { ACL } from "../../../protocol/records/client.ts";
import { creatorAllEntry, noAccessEntry, openAcl } from "../../client/subtree/batchOps.ts";
import type { Change } from "../../client/subtree/diff.ts";
import type { ZnodeSource } from "../../client/subtree/znodeSource.ts";
import type { ZooKeeper } from "../../client/zooKeeper.ts";
import { ipProvider } from "../../core/auth/providers/ip.ts";
import { escapeInvisible } from "../../util/escapeInvisible.ts";
import { ZabraError } from "../../util/zabraError.ts";
import { formatCount } from "../terminal/progress.ts";
import { readIdentities } from "./readServerTree.ts";

export type AclChange = Extract<Change, { kind: "acl" }>;

/**
 * Returns the interim ACLs that apply to existing znodes until their final ACLs are set. An interim ACL
 * grants other clients only the permissions that are in both the current and the final ACL, so an interrupted
 * run exposes neither old nor new data.
 *
 * An ACL can name an unauthenticated session only by its address, which other clients may share. Such a
 * session therefore restricts only the znodes that would expose what it writes, and is rejected unless their
 * final ACLs let that address read.
 *
 * @param writtenPaths The paths of the `changes` whose znodes also get new data or children.
 */
export async function planInterimAcls(
  zk: ZooKeeper,
  changes: readonly AclChange[],
  writtenPaths: ReadonlySet<string>,
  currentZnodes: ZnodeSource,
): Promise<AclChange[]> {
  if (changes.length === 0) return [];
  const restrict = (change: AclChange, ownEntries: readonly ACL[]): AclChange => {
    const currentAcl = currentZnodes.get(change.path)?.acl ?? [];
    const acl = [...intersectAcls(currentAcl.length === 0 ? openAcl : currentAcl, change.acl), ...ownEntries];
    return { ...change, acl: acl.length === 0 ? [noAccessEntry] : acl };
  };
  const identities = await readIdentities(zk);
  if (identities.some(({ scheme }) => scheme === "super"))
    return changes.map((change) => restrict(change, []));
  if (identities.some(({ scheme }) => scheme !== "ip"))
    return changes.map((change) => restrict(change, [creatorAllEntry]));
  const address = identities.at(0);
  return changes
    .filter(({ path, acl }) => writtenPaths.has(path) && !canRead(acl, ({ scheme }) => scheme === "world"))
    .map((change) => {
      // A server that does not report identities rejects this entry if the session is unauthenticated.
      if (address === undefined) return restrict(change, [creatorAllEntry]);
      if (
        !canRead(change.acl, ({ scheme, id }) => scheme === "ip" && ipProvider.matches(address.id, id ?? ""))
      )
        throw createUnauthenticatedError(change.path);
      return restrict(change, [{ perms: Perms.ALL, id: address }]);
    });
}

function canRead(acl: readonly ACL[], isReader: (id: ACL["id"]) => boolean): boolean {
  return acl.some(({ perms, id }) => (perms & Perms.READ) !== 0 && isReader(id));
}

export function createUnauthenticatedError(path: string): ZabraError {
  return new ZabraError(
    `${path}: an unauthenticated session would have to write this znode before it restricts its ACL, which ` +
      "would expose the data",
    "authenticate with --auth or --auth-file as a superuser, or as a user whom the new ACL admits. For an ip " +
      "ACL, you can instead run the command from an address that the ACL admits",
    { code: "FAILED" },
  );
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
