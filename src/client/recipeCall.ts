import { Perms } from "../../protocol/flags.ts";
import { aclOf, type AclForm } from "./aclForm.ts";
import { fullPath } from "./chroot.ts";
import { checkOptions, type OptionKind, type OptionKinds } from "../core/optionKinds.ts";
import { sessionOf, type ZooKeeper } from "./zooKeeper.ts";

/** Options shared by all recipes that create znodes. */
export interface AclOptions {
  /**
   * The ACL of every znode that the recipe creates, including missing parents. The default is `open`. An
   * existing parent keeps its ACL, which determines who can create and delete its children.
   */
  readonly acl?: AclForm | undefined;
}

/** Validates the client, path and options of a recipe, and throws a descriptive error if any is invalid. */
export function checkRecipe<Options>(
  owner: string,
  zk: ZooKeeper,
  path: string,
  options: Options,
  kinds: OptionKinds<Options>,
  needed?: readonly string[],
): void {
  checkOptions(owner, options, kinds, needed);
  sessionOf(zk);
  fullPath(path, "");
}

/** Rejects an ACL that would let a recipe create a lock node but not read or delete it. */
export const recipeAcl: OptionKind = {
  takes(value) {
    const required = Perms.CREATE | Perms.DELETE | Perms.READ | Perms.WRITE;
    return (aclOf(value as AclForm).reduce((all, { perms }) => all | perms, 0) & required) === required;
  },
  write: '"creator", "open" or entries that grant at least "cdrw"',
};

export const count: OptionKind = {
  takes: (value) => typeof value === "number" && Number.isSafeInteger(value) && value >= 1,
  write: "a whole number from 1 on",
};

export const callback: OptionKind = { takes: (value) => typeof value === "function", write: "a function" };
