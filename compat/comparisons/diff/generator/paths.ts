import { pick, pickWeighted } from "./pick.ts";
import type { Sequence } from "./sequence.ts";

/**
 * A small set of names, so that requests often target the same node. Some names are prefixes of others, and
 * "Aa" and "BB" have the same Java hash code.
 */
const nodeNames = ["a", "ab", "abc", "b", "c", "Aa", "BB", "a b", "é", "..."];
const maxDepth = 5;

/** Invalid paths, plus some valid special cases. */
const unusualPaths: readonly (string | null)[] = [
  null,
  "",
  "/",
  "a",
  "$R/",
  "$R//a",
  "$R/./a",
  "$R/..",
  "$R/a\u0000b",
  "$R/a\u0001",
  "$R/\u007f",
  "$R/\ufffd",
  "$R/\ud83d\ude00",
  "$R/a/",
  "/zookeeper",
  "/zookeeper/quota",
  "/zookeeper/config",
];

/** Returns the path of an existing node. */
export function pickExistingPath({ random, model }: Sequence): string {
  return pick(random, model.listPaths());
}

/** Returns a path directly below an existing node. The path often does not exist yet. */
export function pickChildPath(sequence: Sequence): string {
  const { random, model } = sequence;
  const parentPaths = model.listPaths().filter((path) => path.split("/").length < maxDepth);
  return `${pick(random, parentPaths)}/${pick(random, nodeNames.slice(0, random.chance(0.7) ? 4 : nodeNames.length))}`;
}

function pickDeletedPath({ random, model }: Sequence): string {
  return model.deletedPaths.length === 0 ? "$R/gone" : pick(random, model.deletedPaths);
}

function pickOrphanPath(sequence: Sequence): string {
  return `${pickChildPath(sequence)}/${pick(sequence.random, nodeNames)}`;
}

const pickUnusualPath = ({ random }: Sequence): string | null => pick(random, unusualPaths);

/** Returns the target path for a request, usually the path of an existing node. */
export function pickTargetPath(sequence: Sequence): string | null {
  return pickWeighted(sequence.random, [
    [70, pickExistingPath],
    [12, pickChildPath],
    [8, pickDeletedPath],
    [3, pickOrphanPath],
    [4, pickUnusualPath],
  ])(sequence);
}

/** Returns a path for a create request. */
export function pickCreatePath(sequence: Sequence): string | null {
  return pickWeighted(sequence.random, [
    [70, pickChildPath],
    [10, pickExistingPath],
    [10, pickDeletedPath],
    [5, pickOrphanPath],
    [4, pickUnusualPath],
  ])(sequence);
}

/** Returns a path to watch. The node does not need to exist. */
export function pickWatchPath(sequence: Sequence): string {
  return pickWeighted(sequence.random, [
    [60, pickExistingPath],
    [25, pickChildPath],
    [15, pickDeletedPath],
  ])(sequence);
}
