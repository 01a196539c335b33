import { NoNodeError, NotEmptyError } from "./errors.ts";
import { ignoreError } from "./ignoreError.ts";

/** Maximum number of concurrent requests during a recursive delete. */
const maxConcurrentDeletes = 256;

/** The client methods that `deleteTree` needs. */
interface TreeDeleter {
  children(path: string): Promise<string[]>;
  delete(path: string): Promise<void>;
}

/**
 * Deletes all descendants of a znode, then calls `deleteRoot` to delete the znode itself. Rejects with a
 * `NoNodeError` if the znode does not exist.
 */
export async function deleteTree(
  client: TreeDeleter,
  path: string,
  deleteRoot: () => Promise<unknown>,
): Promise<void> {
  for (;;) {
    await deleteDescendants(client, path);
    try {
      return void (await deleteRoot());
    } catch (error) {
      // Retry if another client has created a new child.
      if (!(error instanceof NotEmptyError)) throw error;
    }
  }
}

/**
 * Deletes all descendants of a znode, deepest first. Tolerates concurrent creates and deletes by other
 * clients.
 */
async function deleteDescendants(client: TreeDeleter, path: string): Promise<void> {
  const prefix = path === "/" ? "" : path;
  const levels: string[][] = [(await client.children(path)).map((name) => `${prefix}/${name}`)];
  for (let level = levels[0]; level.length > 0; levels.push(level)) {
    const nextLevel: string[] = [];
    await forEachConcurrently(level, async (parent) => {
      const names = await client.children(parent).catch(ignoreError(NoNodeError, []));
      for (const name of names) nextLevel.push(`${parent}/${name}`);
    });
    level = nextLevel;
  }
  for (const level of levels.reverse())
    await forEachConcurrently(level, async (descendant) => {
      await client
        .delete(descendant)
        .catch(ignoreError(NoNodeError, undefined))
        .catch(ignoreError(NotEmptyError, undefined));
    });
}

async function forEachConcurrently(
  paths: readonly string[],
  run: (path: string) => Promise<void>,
): Promise<void> {
  let nextIndex = 0;
  const runWorker = async (): Promise<void> => {
    while (nextIndex < paths.length) await run(paths[nextIndex++]);
  };
  await Promise.all(Array.from({ length: Math.min(maxConcurrentDeletes, paths.length) }, runWorker));
}
