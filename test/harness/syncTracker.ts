import fs from "node:fs";
import type { FileHandle } from "node:fs/promises";
import { join, relative } from "node:path";
import { BuiltinStubs } from "./builtinStubs.ts";
import { hasSyncFlag } from "./syncStub.ts";

/** Returns a file's content, or the names and inodes in a directory. */
function readState(path: string): string {
  if (fs.statSync(path).isFile()) return fs.readFileSync(path, "latin1");
  return listEntries(path)
    .map((entry) => `${relative(path, entry)}=${getInode(entry)}`)
    .join();
}

function getInode(path: string): bigint {
  return fs.statSync(path, { bigint: true }).ino;
}

/** Omits sockets, which are used as locks. */
function listEntries(dir: string): string[] {
  const entries = fs.readdirSync(dir, { withFileTypes: true }).filter((entry) => !entry.isSocket());
  return entries.map(({ name }) => join(dir, name));
}

function listTree(path: string): string[] {
  return fs.statSync(path).isFile() ? [path] : [path, ...listEntries(path).flatMap(listTree)];
}

/**
 * Replaces Node's sync functions to track which files and directories below a root would survive a power
 * failure. A sync takes effect when it completes, and covers the state at its start.
 */
export class SyncTracker {
  syncCount = 0;
  /** The sync that advances `syncCount` to this number fails with EIO. */
  failingSyncNumber = 0;
  readonly #root: string;
  readonly #stubs = new BuiltinStubs();
  readonly #syncedStateByInode = new Map<bigint, string>();
  readonly #earlyRenames: string[] = [];

  constructor(root: string) {
    this.#root = root;
  }

  /** Starts tracking. The existing files count as synced. */
  async start(): Promise<void> {
    for (const path of listTree(this.#root)) this.#syncedStateByInode.set(getInode(path), readState(path));
    const handle = await fs.promises.open(this.#root);
    await handle.close();
    for (const name of ["sync", "datasync"]) {
      this.#stubs.wrap(Object.getPrototypeOf(handle) as object, name, (_, _args, file) =>
        this.#sync((file as FileHandle).fd),
      );
      this.#stubs.wrap(fs, `f${name}Sync`, (_, [fd]) => this.#beginSync(Number(fd))());
      this.#stubs.wrap(fs, `f${name}`, (_, [fd, callback]) => {
        const done = callback as fs.NoParamCallback;
        this.#sync(Number(fd)).then(() => done(null), done);
      });
    }
    this.#stubs.wrap(fs, "write", (original, args) => {
      if (!hasSyncFlag(Number(args[0]))) return original(...args);
      const [fd, bytes, offset, length, position, done] = args as [
        number,
        Uint8Array,
        number,
        number,
        number,
        (error: unknown, count?: number) => void,
      ];
      fs.writeSync(fd, bytes, offset, length, position);
      return this.#sync(fd, [position, position + length]).then(() => done(null, length), done);
    });
    for (const [owner, name] of [
      [fs, "renameSync"],
      [fs.promises, "rename"],
    ] as const)
      this.#stubs.wrap(owner, name, (original, args) => {
        this.#earlyRenames.push(...this.#listUnsynced(String(args[0])));
        return original(...args);
      });
  }

  stop(): void {
    this.#stubs.restore();
  }

  /** The relative paths that have unsynced changes, or that had some when they were renamed. */
  get unsyncedPaths(): string[] {
    return [...this.#earlyRenames, ...this.#listUnsynced(this.#root)];
  }

  #listUnsynced(root: string): string[] {
    return listTree(root)
      .filter((path) => (this.#syncedStateByInode.get(getInode(path)) ?? "") !== readState(path))
      .map((path) => relative(this.#root, path) || ".");
  }

  /** @param range The only bytes that are synced, for a write with O_DSYNC. */
  async #sync(fd: number, range?: readonly [number, number]): Promise<void> {
    const complete = this.#beginSync(fd, range);
    await new Promise(setImmediate);
    complete();
  }

  #beginSync(fd: number, range?: readonly [number, number]): () => void {
    const { ino } = fs.fstatSync(fd, { bigint: true });
    const path = listTree(this.#root).find((candidate) => getInode(candidate) === ino);
    const state = path === undefined ? "" : readState(path);
    return () => {
      if (++this.syncCount === this.failingSyncNumber)
        throw Object.assign(new Error("EIO: i/o error"), { code: "EIO" });
      const synced = this.#syncedStateByInode.get(ino) ?? "";
      this.#syncedStateByInode.set(
        ino,
        range === undefined
          ? state
          : synced.slice(0, range[0]).padEnd(range[0], "\0") + state.slice(...range) + synced.slice(range[1]),
      );
    };
  }
}
