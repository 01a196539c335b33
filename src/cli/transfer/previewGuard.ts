import { Perms } from "../../../protocol/flags.ts";
import type { Change } from "../../client/subtree/diff.ts";
import { isSameData, type ZnodeSource } from "../../client/subtree/znodeSource.ts";
import { isSameAcl } from "../../core/auth/aclFormat.ts";
import { ZabraError } from "../../util/zabraError.ts";

/**
 * Rejects a recomputed plan that would overwrite or delete something that the preview did not show. Compares
 * contents, because the version of the data reveals neither a recreated znode nor a new ACL.
 */
export class PreviewGuard {
  /** The `aversion` that resulted from this command's last write to each ACL. */
  readonly ownAclVersions = new Map<string, number>();
  readonly #previewedZnodes: ZnodeSource;
  readonly #keptPaths: ReadonlySet<string>;

  /** @param keptPaths The znodes that the preview listed as not deleted. */
  constructor(previewedZnodes: ZnodeSource, keptPaths: ReadonlySet<string>) {
    this.#previewedZnodes = previewedZnodes;
    this.#keptPaths = keptPaths;
  }

  /**
   * Passes the changes through, and throws a `ZabraError` for the first conflict.
   *
   * @param restrictedAcls The znodes to which this command gives an interim ACL.
   * @param outcome Tells the user whether anything has been written.
   */
  *check(
    changes: Iterable<Change>,
    currentZnodes: ZnodeSource,
    restrictedAcls: ReadonlyMap<string, unknown>,
    outcome: string,
  ): Generator<Change, undefined> {
    for (const change of changes) {
      if (!this.#isSafe(change, currentZnodes, restrictedAcls.has(change.path)))
        throw new ZabraError(
          `${change.path} changed after the preview and was left as it is; ${outcome}`,
          "run the command again for a new preview",
          { code: "FAILED" },
        );
      yield change;
    }
  }

  #isSafe({ kind, path }: Change, currentZnodes: ZnodeSource, isRestricted: boolean): boolean {
    if (kind !== "create" && kind !== "set" && kind !== "acl" && kind !== "delete") return true;
    const [previewed, current] = [this.#previewedZnodes.get(path), currentZnodes.get(path)];
    // Creating a znode again would undo another client's deletion.
    if (current === undefined) return previewed === undefined;
    // A new znode is read-only while this command advances its sequence counter.
    if (previewed === undefined)
      return kind === "acl" && isRestricted && current.acl.every(({ perms }) => (perms & ~Perms.READ) === 0);
    if (previewed.session !== current.session || (kind === "delete" && this.#keptPaths.has(path)))
      return false;
    const isAclUnchanged =
      isSameAcl(previewed.acl, current.acl) || this.ownAclVersions.get(path) === current.aversion;
    return isAclUnchanged && (kind === "acl" || isSameData(previewed.data, current.data));
  }
}
