import { OpCode } from "../../../protocol/opcodes.ts";
import { toServerPath } from "../../client/chroot.ts";
import { parseConnectString } from "../../client/connectString.ts";
import { NoAuthError, NoNodeError } from "../../client/errors.ts";
import { decodeAcl, type AclEntry, type AclSpec } from "../../client/operationCodec.ts";
import { retryIdempotent } from "../../client/recipes/retry.ts";
import { getSession, type ZooKeeper } from "../../client/zooKeeper.ts";
import { getParentPath } from "../../util/znodePaths.ts";
import { buildConnectOptions } from "../connection/openConnection.ts";
import { defaultConnectString, type ConnectionArgs } from "../connection/options.ts";

/** Returns the ACL for the new znodes of a lock, which is that of their nearest existing ancestor. */
export async function chooseLockAcl(zk: ZooKeeper, path: string, args: ConnectionArgs): Promise<AclSpec> {
  // The chroot may not exist either, so the search uses the server's paths.
  const lockPath = toServerPath(path, parseConnectString(args.server ?? defaultConnectString).chroot);
  for (let ancestor = lockPath; ; ancestor = getParentPath(ancestor)) {
    try {
      const read = () => getSession(zk).request(OpCode.getACL, path, { path: ancestor }).reply;
      const { body } = await retryIdempotent(zk, read);
      return replaceHiddenEntries(decodeAcl(body.acl), args, ancestor === lockPath);
    } catch (error) {
      if (error instanceof NoAuthError) throw ancestor === lockPath ? error : createHiddenAclError();
      if (!(error instanceof NoNodeError) || ancestor === "/") throw error;
    }
  }
}

function createHiddenAclError(): Error {
  return new Error(
    "the server hides the ACL of the lock's ancestor, or its digest hashes, so new znodes cannot copy it. " +
      "Check --auth. Create the lock's znode first, with an --acl that admits all of its users",
  );
}

/** A server hides the hashes of digest entries from a client without the ADMIN permission. */
function replaceHiddenEntries(acl: AclEntry[], args: ConnectionArgs, hasLockZnode: boolean): AclEntry[] {
  const entries = acl.filter(({ scheme, id }) => scheme !== "digest" || !id.endsWith(":x"));
  if (entries.length === acl.length) return acl;
  const digests = (buildConnectOptions(args).auth ?? []).filter(({ scheme }) => scheme === "digest");
  const ownIds = [...new Set(digests.map(({ auth }) => String(auth)))].map(
    (auth) => `${auth.split(":")[0]}:x`,
  );
  // A user has several entries while its password is being rotated.
  const hiddenIds = acl.filter((entry) => !entries.includes(entry)).map(({ id }) => id);
  const count = (ids: string[], id: string): number => ids.filter((other) => other === id).length;
  const hasOthers = hiddenIds.some((id) => count(hiddenIds, id) > count(ownIds, id));
  if (!hasLockZnode && hasOthers) throw createHiddenAclError();
  if (ownIds.length > 0) entries.push({ scheme: "auth", id: "", perms: "cdrw" });
  // The hidden users share this lock, and must be able to watch the lock node before theirs.
  if (hasLockZnode) entries.push({ scheme: "world", id: "anyone", perms: "r" });
  return entries;
}
