import { Perms } from "../../../../protocol/flags.ts";
import type { ACL } from "../../../../protocol/records/client.ts";
import type { Change } from "../../../client/subtree/diff.ts";
import { findSessionEntries, getIdentityKey, type Identities } from "../../../client/subtree/storedAcl.ts";
import type { ZnodeSource } from "../../../client/subtree/znodeSource.ts";
import { formatPerms, isSameAcl } from "../../../core/auth/aclFormat.ts";
import { getParentPath } from "../../../util/znodePaths.ts";
import { formatCount, formatPath } from "../format.ts";
import { formatPathList, type ReportLine } from "./report.ts";

const permissionNames = ["create", "delete", "read", "write", "admin"];

/** Formats the identity of an ACL entry, without the password hash of a digest. */
export function formatIdentity({ scheme, id }: ACL["id"]): string {
  return formatPath(`${scheme}:${scheme === "digest" ? id?.split(":")[0] : id}`);
}

/** Expands `cdrwa` letters to permission names. */
export function formatPermissions(permissionLetters: string): string {
  return permissionNames.filter((name) => permissionLetters.includes(name[0])).join(", ") || "none";
}

export const isSuperuser = (identities: Identities): boolean =>
  identities.some(({ scheme }) => scheme === "super");

/** The user who is changing an ACL. */
export interface CurrentUser {
  readonly identities: Identities;
  /** `name:hash` for the current login, or null if the browser cannot compute it. */
  readonly digest: string | null;
}

const combinePerms = (acl: readonly ACL[]): number => acl.reduce((mask, { perms }) => mask | perms, 0);

/** Returns the scheme and ID for a temporary ACL entry that grants access to this session. */
const getSessionAclId = (identities: Identities): ACL["id"] =>
  identities.some(({ scheme }) => scheme !== "ip") ? { scheme: "auth", id: "" } : identities[0];

const formatSessionAclId = (id: ACL["id"]): string => (id.id ? formatIdentity(id) : "the current user");

const stripReadPermission = (entry: ACL): ACL => ({ ...entry, perms: entry.perms & ~Perms.READ });

/** Whether `entry` grants read access to an identity that may lack read access under `acl`. */
const hasExtraReadAccess = (entry: ACL, acl: readonly ACL[]): boolean =>
  (entry.perms & Perms.READ) !== 0 &&
  !acl.some(
    (otherEntry) =>
      otherEntry.perms & Perms.READ &&
      ["world:anyone", getIdentityKey(entry)].includes(getIdentityKey(otherEntry)),
  );

/**
 * An ACL change. If `isEarly` is set, the change precedes the data writes. `temporaryIdentity` identifies the
 * temporary ACL entry that the change removes.
 */
export type AclChange = Extract<Change, { kind: "acl" }> & { isEarly?: true; temporaryIdentity?: string };

/**
 * Reorders ACL changes so that read access is revoked before a znode receives new data. If the new ACL would
 * block the remaining writes or expose the old data, the znode gets an interim ACL until the data is written.
 */
export function addEarlyAclChanges(
  changes: readonly Change[],
  existingZnodes: ZnodeSource,
  identities: Identities,
): Change[] {
  const writtenPaths = new Set(changes.flatMap(({ kind, path }) => (kind === "set" ? path : [])));
  const parentPaths = new Set(
    changes.flatMap(({ kind, path }) =>
      kind === "raise" ? path : kind === "create" ? getParentPath(path) : [],
    ),
  );
  return changes.flatMap((change): Change | AclChange[] => {
    if (change.kind !== "acl" || !writtenPaths.has(change.path)) return change;
    const { path, acl, version } = change;
    const oldAcl = existingZnodes.get(path)?.acl ?? [];
    if (!oldAcl.some((entry) => hasExtraReadAccess(entry, acl))) return change;
    const interimAcl = acl.map((entry) =>
      hasExtraReadAccess(entry, oldAcl) ? stripReadPermission(entry) : entry,
    );
    const requiredPerms = Perms.WRITE | (parentPaths.has(path) ? Perms.CREATE | Perms.DELETE : 0);
    const isAllowed =
      isSuperuser(identities) || (requiredPerms & ~combinePerms(findSessionEntries(acl, identities))) === 0;
    if (isAllowed && isSameAcl(interimAcl, acl)) return [{ ...change, isEarly: true }];
    // If the server cannot report the session's identities, keep the old entries so that the session retains
    // access.
    const id = identities.length === 0 ? null : getSessionAclId(identities);
    interimAcl.push(...(id ? [{ id, perms: requiredPerms | Perms.ADMIN }] : oldAcl.map(stripReadPermission)));
    return [
      { ...change, acl: interimAcl, isEarly: true },
      {
        ...change,
        version: (version + 1) | 0,
        temporaryIdentity: id ? formatSessionAclId(id) : "the previously authorized users",
      },
    ];
  });
}

/**
 * Adds a temporary ACL entry to each new parent whose ACL would stop the session from creating children.
 * Appends changes that set the final ACLs.
 */
export function addTemporaryAcls(changes: readonly Change[], identities: Identities): readonly Change[] {
  if (identities.length === 0 || isSuperuser(identities)) return changes;
  const id = getSessionAclId(identities);
  const requiredPermsByPath = new Map<string, number>();
  const isMove = changes.some(({ kind }) => kind === "delete");
  for (const { kind, path } of changes)
    if (kind === "raise") requiredPermsByPath.set(path, Perms.CREATE | Perms.DELETE);
    else if (kind === "create" && !requiredPermsByPath.has(getParentPath(path)))
      requiredPermsByPath.set(getParentPath(path), Perms.CREATE);
  const restoreChanges: AclChange[] = [];
  const updatedChanges = changes.map((change) => {
    const { path } = change;
    const requiredPerms = requiredPermsByPath.get(path);
    if (change.kind !== "create" || requiredPerms === undefined) return change;
    const { acl } = change.znode;
    const deniedPerms = acl.length === 0 ? 0 : ~combinePerms(findSessionEntries(acl, identities));
    if (isMove && requiredPerms === Perms.CREATE && deniedPerms & Perms.DELETE)
      throw new Error(
        `Cannot move to ${formatPath(path)}: the source's ACL does not allow you to delete its children`,
      );
    if ((requiredPerms & deniedPerms) === 0) return change;
    restoreChanges.push({ kind: "acl", path, acl, version: 0, temporaryIdentity: formatSessionAclId(id) });
    return {
      ...change,
      znode: { ...change.znode, acl: [...acl, { id, perms: requiredPerms | Perms.ADMIN }] },
    };
  });
  return updatedChanges.concat(restoreChanges);
}

/**
 * Describes which identities lose which permissions under a new ACL, starting with the current user.
 * Uncertain cases are reported as losses.
 *
 * @param currentAcls Each distinct existing ACL and the number of znodes that have it.
 */
export function describeLostAccess(
  currentAcls: Iterable<readonly [acl: readonly ACL[], count: number]>,
  newAcl: readonly ACL[],
  { identities, digest }: CurrentUser,
): string[] {
  const permsByIdentity = new Map<string, number>();
  for (const entry of newAcl)
    permsByIdentity.set(
      getIdentityKey(entry),
      (permsByIdentity.get(getIdentityKey(entry)) ?? 0) | entry.perms,
    );
  const worldPerms = permsByIdentity.get("world:anyone") ?? 0;
  const newSessionEntries = findSessionEntries(newAcl, identities);
  const [userLosses, otherLosses] = [new Map<string, number>(), new Map<string, number>()];
  for (const [acl, count] of currentAcls) {
    const recordLoss = (lossCounts: Map<string, number>, subject: string, lostPerms: number): void => {
      if (formatPerms(lostPerms) === "") return;
      const line = `${subject} ${formatPermissions(formatPerms(lostPerms))}`;
      lossCounts.set(line, (lossCounts.get(line) ?? 0) + count);
    };
    const oldSessionEntries = findSessionEntries(acl, identities);
    // A digest entry with the current username may contain the hash of a different password.
    const isDefiniteMatch = (entry: ACL): boolean =>
      entry.id.scheme !== "digest" ||
      entry.id.id === digest ||
      (digest === null &&
        oldSessionEntries.some((oldEntry) => getIdentityKey(oldEntry) === getIdentityKey(entry)));
    const lostPerms =
      combinePerms(oldSessionEntries) & ~combinePerms(newSessionEntries.filter(isDefiniteMatch));
    const isUncertain = (lostPerms & combinePerms(newSessionEntries)) !== 0;
    // Servers before ZooKeeper 3.7 do not report the session's identities.
    if (identities.length === 0 && newAcl.some(({ id }) => id.scheme !== "world"))
      recordLoss(userLosses, "Unless an entry matches your session, you will lose", lostPerms);
    else if (!isSuperuser(identities))
      recordLoss(
        userLosses,
        isUncertain ? "Unless the hash matches your password, you will lose" : "You will lose",
        lostPerms,
      );
    for (const entry of acl) {
      const { scheme, id } = entry.id;
      const authPerms = scheme === "digest" && id === digest ? (permsByIdentity.get("auth:") ?? 0) : 0;
      const subject = scheme === "world" ? "Everyone else" : formatIdentity(entry.id);
      recordLoss(
        otherLosses,
        `${subject} will lose`,
        entry.perms & ~(worldPerms | authPerms | (permsByIdentity.get(getIdentityKey(entry)) ?? 0)),
      );
    }
  }
  return [...userLosses, ...otherLosses].map(
    ([line, count]) => `${line} access to ${formatCount(count, "znode")}.`,
  );
}

/** Lists the znodes on which the given steps involve a temporary ACL entry. */
export function formatTemporaryAcls(
  steps: readonly AclStep[],
  prefix: string,
  maxItems?: number,
): ReportLine[] {
  const temporarySteps = steps.filter(({ temporaryIdentity }) => temporaryIdentity);
  const paths = temporarySteps.map(({ changes }) => changes[0].path);
  return formatPathList(
    `${prefix} a temporary admin ACL entry for ${temporarySteps[0]?.temporaryIdentity} on #`,
    paths,
    "warning",
    maxItems,
  );
}

interface AclStep {
  readonly temporaryIdentity?: string | undefined;
  readonly changes: readonly { readonly path: string }[];
}
