import { unless } from "./unless.ts";
import { NoNodeError, NotEmptyError } from "./zooKeeperErrors.ts";

/** Maximum number of concurrent requests. */
const requestsMax = 256;

/** The client methods that `deleteTree` needs. */
export interface TreeDeleter {
  children(path: string): Promise<string[]>;
  delete(path: string): Promise<void>;
}

/**
 * Deletes a znode and all its descendants. `remove` deletes only the znode itself. Rejects with a
 * `NoNodeError` if the znode does not exist.
 */
export async function deleteTree(
  client: TreeDeleter,
  path: string,
  remove: () => Promise<unknown>,
): Promise<void> {
  for (;;) {
    await deleteBelow(client, path);
    try {
      return void (await remove());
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
async function deleteBelow(client: TreeDeleter, path: string): Promise<void> {
  const prefix = path === "/" ? "" : path;
  const levels: string[][] = [(await client.children(path)).map((name) => `${prefix}/${name}`)];
  for (let level = levels[0]; level.length > 0; levels.push(level)) {
    const next: string[] = [];
    await eachOf(level, async (above) => {
      const names = await client.children(above).catch(unless(NoNodeError, []));
      for (const name of names) next.push(`${above}/${name}`);
    });
    level = next;
  }
  for (const level of levels.reverse())
    await eachOf(level, async (each) => {
      await client.delete(each).catch(unless(NoNodeError, undefined)).catch(unless(NotEmptyError, undefined));
    });
}

async function eachOf(paths: readonly string[], run: (path: string) => Promise<void>): Promise<void> {
  let next = 0;
  const lane = async (): Promise<void> => {
    while (next < paths.length) await run(paths[next++]);
  };
  await Promise.all(Array.from({ length: Math.min(requestsMax, paths.length) }, lane));
}
