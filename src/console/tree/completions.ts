import type { ZooKeeper } from "../../client/browser/browserClient.ts";
import { followZnode } from "../followZnode.ts";
import { placeOfName } from "./levelTree.ts";

/** Completions that are shown at once. */
const completionsMax = 12;

/**
 * Returns some of the sorted names that complete a text: those that begin with it, then those that have it
 * anywhere, in capitals or not.
 */
export function completionsOf(names: readonly string[], text: string): string[] {
  const found: string[] = [];
  for (let at = placeOfName(names, text); found.length < completionsMax && names[at]?.startsWith(text); at++)
    found.push(names[at]);
  const wanted = text.toLowerCase();
  for (const name of names) {
    if (found.length >= completionsMax) break;
    if (!name.startsWith(text) && name.toLowerCase().includes(wanted)) found.push(name);
  }
  return found;
}

/** Names stay for so long whatever happens: a folder may change more often than somebody types. */
const restMs = 2000;

/** The children of the znode whose path is being typed. They are read once, and again only after a change. */
export function watchNames(zk: ZooKeeper, path: string) {
  let names: Promise<readonly string[]> | null = null;
  let readAtMs = 0;
  let isStale = false;
  /** Resolves with the sorted names, or with none if the znode cannot be read. */
  const read = (): Promise<readonly string[]> => {
    if (names !== null && !(isStale && performance.now() - readAtMs > restMs)) return names;
    isStale = false;
    readAtMs = performance.now();
    return (names = zk.children(path).catch(() => {
      // The znode may exist, or be readable, a moment later.
      isStale = true;
      return [];
    }));
  };
  return { zk, path, read, end: followZnode(zk, path, () => (isStale = true)) };
}
