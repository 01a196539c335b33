import type { ReadRequest } from "../steps.ts";
import { pickExistingPath, pickTargetPath } from "./paths.ts";
import { pick } from "./pick.ts";
import type { ModelConn, Sequence } from "./sequence.ts";

/** Generates an exists, getData or getChildren request that sets a watch with 50% probability. */
export function generateWatchableRead(sequence: Sequence, conn: ModelConn): ReadRequest {
  const { random } = sequence;
  const op = pick(random, ["exists", "getData", "getChildren", "getChildren2"] as const);
  const path = pickTargetPath(sequence);
  const watch = random.chance(0.5);
  if (watch && path !== null) conn.watchedPaths.push(path);
  return { op, path, watch };
}

/** Generates a read that cannot set a watch. */
export function generatePlainRead(sequence: Sequence): ReadRequest {
  const { random } = sequence;
  const op = pick(random, ["getACL", "getACL", "sync", "getAllChildrenNumber", "whoAmI"] as const);
  return op === "whoAmI" ? { op } : { op, path: pickTargetPath(sequence) };
}

/**
 * Generates a getEphemerals request. Its argument is a string prefix, which may end in the middle of a path
 * component.
 */
export function generateGetEphemerals(sequence: Sequence): ReadRequest {
  const { random } = sequence;
  if (random.chance(0.2)) return { op: "getEphemerals", path: pick(random, [null, "", "/", " ", "$R"]) };
  const path = pickExistingPath(sequence);
  const prefix = random.chance(0.5) && path.length > 3 ? path.slice(0, -1) : path;
  return { op: "getEphemerals", path: prefix };
}
