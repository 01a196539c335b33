import { fullPath } from "./chroot.ts";
import { checkOptions, type OptionKind, type OptionKinds } from "../core/optionKinds.ts";
import { sessionOf, type ZooKeeper } from "./zooKeeper.ts";

/** Throws what a caller has to know if the client, the path or the options of a recipe cannot be. */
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

export const count: OptionKind = {
  takes: (value) => typeof value === "number" && Number.isSafeInteger(value) && value >= 1,
  write: "a whole number from 1 on",
};

export const callback: OptionKind = { takes: (value) => typeof value === "function", write: "a function" };
