import { toHexString } from "../../protocol/longs.ts";
import { until } from "./changedPaths.ts";
import type { Data } from "./createForm.ts";
import { again, childOf, createFolder, namesIn, newMark, remove, triesFor } from "./lostAnswers.ts";
import type { AclOptions } from "./recipeCall.ts";
import { cleanUpAfterReconnect } from "./restoredZnodes.ts";
import { withRetries } from "./retryingClient.ts";
import type { ZooKeeper } from "./zooKeeper.ts";
import { ConnectionLossError, NoNodeError, SessionExpiredError } from "./zooKeeperErrors.ts";

/** The znodes in a queue, also those of other libraries, end with the number that the servers add. */
const numbered = /\d{10}$/;

function numberOf(name: string): number {
  return Number(numbered.exec(name)?.[0]);
}

/** Returns the places among the children of a queue, the front first. */
export function placesIn(children: readonly string[]): string[] {
  return children.filter((name) => numbered.test(name)).sort((a, b) => numberOf(a) - numberOf(b));
}

/** The marks of each session's lock nodes that are waiting or held, with the paths seen after reconnects. */
const activeMarks = new WeakMap<ZooKeeper, Map<string, Set<string>>>();

async function deleteReleased(zk: ZooKeeper, ephemerals: Promise<readonly string[]>): Promise<void> {
  const ownName = new RegExp(`/(_c_${toHexString(zk.session.id)}-\\d+-[^/]+)\\d{10}$`);
  for (const path of await ephemerals) {
    const mark = ownName.exec(path)?.[1];
    if (mark === undefined) continue;
    // This may be a restored duplicate, but also the node that is held, so only `leave` may delete it.
    const seen = activeMarks.get(zk)?.get(mark);
    if (seen === undefined) await remove(zk, path);
    else seen.add(path);
  }
}

/** How a place differs from that of a lock without data. */
export interface PlaceForm extends AclOptions {
  /** What the znode holds. */
  readonly data?: Data | undefined;
  /** What stands before the number. Apache Curator tells its recipes apart by it. */
  readonly word?: string;
  /** Tells whether this place waits for one before it. By default it waits for all. */
  readonly waitsFor?: (name: string) => boolean;
  /** A folder above that of the queue, which belongs to the recipe, too. */
  readonly above?: string;
}

/**
 * A place in a queue of sessions: an ephemeral znode with a number. A lost answer leaves open whether the
 * znode was created. So its name has a mark, by which it is found again.
 */
export class QueuePlace {
  readonly #zk: ZooKeeper;
  readonly #folder: string;
  readonly #mark: string;
  readonly #form: PlaceForm;
  /** Znodes with the mark that are known. */
  #name: string | null = null;
  /** True if there may be others. */
  #isUncertain = false;
  /** The paths with this mark that the session owned after a reconnect. */
  readonly #seenPaths = new Set<string>();

  constructor(zk: ZooKeeper, folder: string, form: PlaceForm = {}) {
    this.#zk = zk;
    this.#form = form;
    this.#folder = folder;
    // Locks of Apache Curator have names of this form, so both may wait in one queue.
    this.#mark = `_c_${newMark(zk)}-${form.word ?? "lock-"}`;
  }

  /** Resolves with the path of the place when none is before it that it waits for. */
  async reach(signal: AbortSignal | undefined): Promise<string> {
    for (;;) {
      const { path, before } = await this.look(signal);
      const nearest = before.findLast(this.#form.waitsFor ?? (() => true));
      if (nearest === undefined) return path;
      // List again after any event, because a restore can bring back a duplicate that blocks the others.
      const [zk, watched] = [this.#zk, this.#pathOf(nearest)];
      let checks = 0;
      const hasChanged = async (): Promise<boolean> =>
        checks++ > 0 || (await withRetries(zk).exists(watched, { signal })) === null;
      await until(zk, [watched], signal, hasChanged);
    }
  }

  /** Takes the place, also again if its znode is gone. Resolves with its path and the names before it. */
  async look(signal: AbortSignal | undefined): Promise<{ path: string; before: string[] }> {
    for (;;) {
      signal?.throwIfAborted();
      if (this.#name === null) await this.#enter(signal);
      const names = placesIn(await namesIn(this.#zk, this.#folder, signal));
      const [own = null, ...others] = names.filter((name) => name.startsWith(this.#mark));
      // The last create has succeeded, so those before it show, too.
      for (const other of others) await remove(this.#zk, this.#pathOf(other));
      this.#isUncertain = false;
      this.#name = own;
      if (own !== null) return { path: this.#pathOf(own), before: names.slice(0, names.indexOf(own)) };
    }
  }

  /** Resolves with true if at least `count` znodes that this place waits for come before it. */
  async isOvertaken(count = 1): Promise<boolean> {
    const names = placesIn(await namesIn(this.#zk, this.#folder, undefined));
    const before = names.slice(0, Math.max(0, names.indexOf(this.#name ?? "")));
    return before.filter(this.#form.waitsFor ?? (() => true)).length >= count;
  }

  /** Gives the place up. Resolves when it is certain that no znode of it is left. */
  async leave(): Promise<void> {
    const zk = this.#zk;
    activeMarks.get(zk)?.delete(this.#mark);
    try {
      if (this.#isUncertain) {
        // The servers do the writes of a session in order. After this one, which changes nothing, reads show
        // all before.
        await remove(zk, this.#pathOf(`${this.#mark}none`));
        const names = await again(zk, () => namesIn(zk, this.#folder, undefined));
        for (const name of names) if (name.startsWith(this.#mark)) await remove(zk, this.#pathOf(name));
      } else if (this.#name !== null) {
        this.#seenPaths.add(this.#pathOf(this.#name));
      }
      for (const path of this.#seenPaths) await remove(zk, path);
      this.#seenPaths.clear();
    } catch (error) {
      // The znodes have gone with the session.
      if (!(error instanceof SessionExpiredError)) throw error;
    }
    this.#name = null;
    this.#isUncertain = false;
  }

  #pathOf(name: string): string {
    return childOf(this.#folder, name);
  }

  async #enter(signal: AbortSignal | undefined): Promise<void> {
    activeMarks.set(
      this.#zk,
      (activeMarks.get(this.#zk) ?? new Map<string, Set<string>>()).set(this.#mark, this.#seenPaths),
    );
    cleanUpAfterReconnect(this.#zk, deleteReleased);
    const path = this.#pathOf(this.#mark);
    const { data = "", above, acl } = this.#form;
    for (let tries = triesFor([data]); ;) {
      const wasUncertain = this.#isUncertain;
      this.#isUncertain = true;
      try {
        const created = await withRetries(this.#zk).create(path, data, {
          mode: "ephemeral-sequential",
          acl,
          signal,
        });
        this.#name = created.slice(created.lastIndexOf("/") + 1);
        this.#isUncertain = wasUncertain;
        return;
      } catch (error) {
        if (error instanceof ConnectionLossError && --tries > 0) continue;
        if (!(error instanceof NoNodeError)) throw error;
        if (above !== undefined) await createFolder(this.#zk, above, "container", { acl, signal });
        // If the server has just deleted the container above, `parents` would make it a persistent znode.
        await createFolder(this.#zk, this.#folder, "container", {
          acl,
          parents: above === undefined,
          signal,
        });
      }
    }
  }
}
