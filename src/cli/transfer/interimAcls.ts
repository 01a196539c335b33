import { Perms } from "../../../protocol/flags.ts";
import type { ACL } from "../../../protocol/records/client.ts";
import { openAcl } from "../../client/subtree/batchOps.ts";
import type { Change } from "../../client/subtree/diff.ts";
import type { ZnodeSource } from "../../client/subtree/znodeSource.ts";
import type { ZooKeeper } from "../../client/zooKeeper.ts";
import { escapeInvisible } from "../../util/escapeInvisible.ts";
import { formatCount } from "../terminal/progress.ts";
import { readAuthSchemes } from "./readServerTree.ts";

export type AclChange = Extract<Change, { kind: "acl" }>;

const creatorAllEntry: ACL = { perms: Perms.ALL, id: { scheme: "auth", id: "" } };
/** An ACL entry that grants nothing. Used in place of an empty ACL, which servers reject. */
const noAccessEntry: ACL = { perms: 0, id: { scheme: "world", id: "anyone" } };

/**
 * Returns the interim ACLs that apply to existing znodes until their final ACLs are set. An interim ACL
 * grants other clients only the permissions that are in both the current and the final ACL, so an interrupted
 * run exposes neither old nor new data.
 */
export async function planInterimAcls(
  zk: ZooKeeper,
  changes: readonly AclChange[],
  currentZnodes: ZnodeSource,
): Promise<AclChange[]> {
  if (changes.length === 0) return [];
  const schemes = await readAuthSchemes(zk);
  // Skip interim ACLs for an unauthenticated session, which would lock itself out.
  if (schemes.every((scheme) => scheme === "ip")) return [];
  return changes.map((change) => {
    const currentAcl = currentZnodes.get(change.path)?.acl ?? [];
    const acl = intersectAcls(currentAcl.length === 0 ? openAcl : currentAcl, change.acl);
    if (!schemes.includes("super")) acl.push(creatorAllEntry);
    return { ...change, acl: acl.length === 0 ? [noAccessEntry] : acl };
  });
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
